/* own_state.c - see own_state.h. */
#include "runtime/state/own_state.h"

#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/pages.h"
#include "runtime/controller/control.h"
#include "runtime/state/host_room.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "store/checkpoint/checkpoint_ragged.h"
#include "store/checkpoint/slab.h"

/* The early copies of a large state may take a thirtieth of the time. */
enum { EARLY_COST_DIVISOR = 30 };

/* Each part has one byte until it is restored or filled. */
static int lay_out(void *context, const struct onward_role *role, struct onward_slab *slab)
{
    (void)context;
    onward_slab_block(slab, 0, (uint64_t)role->size, role->rank, role->size);
    return 1;
}

int own_state_declare(struct onward *ow)
{
    uint64_t length = (uint64_t)ow->options.fixed_ranks;
    int array,
        code = onward_shard(ow, "ranks.bytes", ONWARD_BYTE, 1, &length, lay_out, NULL, &array);
    ow->arrays[0].is_ragged = code == ONWARD_OK;
    ow->state->own.step = ow->state->own.passed_step = -1;
    if (ow->control)
        controller_skip_final_checkpoint(ow->control->core);
    return code;
}

int own_state_declare_lent(struct onward *ow, int64_t refused_incarnation)
{
    ow->state->own.is_lent = true;
    ow->state->own.refused_incarnation = refused_incarnation;
    return own_state_declare(ow);
}

bool own_state_is_used(const struct onward *ow)
{
    return ow->arrays[0].is_ragged;
}

bool own_state_is_gone(const struct onward *ow)
{
    return own_state_is_used(ow) && ow->complete_step >= ow->options.step_count;
}

bool own_state_is_absent(const struct onward *ow)
{
    return own_state_is_gone(ow) ||
           (own_state_is_used(ow) && ow->state->own.passed_step == ow->complete_step);
}

bool own_state_is_wanted(const struct onward *ow, bool is_due)
{
    const struct own_state *own = &ow->state->own;
    return own_state_is_used(ow) && !own_state_is_absent(ow) && own->step != ow->complete_step &&
           (is_due || own->is_lent);
}

bool own_state_refuses(const struct onward *ow, int64_t incarnation)
{
    return own_state_is_used(ow) && incarnation <= ow->state->own.refused_incarnation;
}

const struct own_loan *own_state_loan(const struct onward *ow)
{
    return own_state_is_used(ow) && ow->state->own.is_lent ? &ow->state->own.loan : NULL;
}

/* A script's first copies are slow, and they show what cannot be copied. So they come after 2, 4,
 * 8 steps and so on, whatever they cost. Large ones keep a least distance. */
int64_t own_state_longest_interval(const struct onward *ow, int64_t step_ns)
{
    const struct own_loan *loan = own_state_loan(ow);
    if (!loan || ow->complete_step == 0)
        return INT64_MAX;
    int64_t least = loan->is_large ? EARLY_COST_DIVISOR * loan->filling_ns / step_ns : 0;
    return ow->complete_step > least ? ow->complete_step : least;
}

static struct array_part *held(const struct onward *ow)
{
    return ow->state->protected[0].held;
}

const void *own_state_restored(struct onward *ow, uint64_t *size)
{
    const struct own_file *file = &ow->state->own.restored;
    *size = held(ow)->elements;
    if (epoch_action(ow)->source == SOURCE_FRESH)
        return NULL;
    return file->base ? file->base + file->offset : held(ow)->data;
}

const struct own_file *own_state_restored_file(const struct onward *ow)
{
    return &ow->state->own.restored;
}

void own_state_drop_restored(struct onward *ow)
{
    struct own_file *file = &ow->state->own.restored;
    if (!file->base)
        return;
    munmap(file->base, file->offset + file->size);
    close(file->fd);
    file->base = NULL;
}

static int lack_memory(uint64_t size, struct error *error)
{
    return error_set(error, ONWARD_ERR_MEMORY, "no memory for %llu bytes of a rank's state",
                     (unsigned long long)size);
}

static int resize(struct array_part *part, uint64_t size, struct error *error)
{
    void *data = realloc(part->data, size);
    if (!data)
        return lack_memory(size, error);
    part->data = data;
    return ONWARD_OK;
}

void own_state_begin(struct onward *ow)
{
    struct own_state *own = &ow->state->own;
    own->begin_ns = clock_ns();
    own->room_bytes = own->room_bytes > 0 ? own->room_bytes : held(ow)->elements;
    held(ow)->elements = 0;
}

int own_state_add(struct onward *ow, const void *bytes, uint64_t size)
{
    struct own_state *own = &ow->state->own;
    struct array_part *part = held(ow);
    uint64_t needed = part->elements + size;
    if (needed > own->room_bytes) {
        if (resize(part, needed + needed / 4, &ow->error) != ONWARD_OK)
            return ONWARD_ERR_MEMORY;
        own->room_bytes = needed + needed / 4;
    }
    if (size > 0)
        memcpy((char *)part->data + part->elements, bytes, size);
    part->elements = needed;
    return ONWARD_OK;
}

static void describe(struct onward *ow, void *bytes, int64_t filling_ns)
{
    struct array_part *part = held(ow);
    ow->arrays[0].data = bytes;
    ow->arrays[0].dims[0] = part->elements;
    part->slabs[0] = slab_whole(1, &part->elements);
    ow->state->own.step = ow->complete_step;
    ow->state->own.filling_ns = filling_ns;
}

void own_state_lend(struct onward *ow, const struct own_loan *loan)
{
    ow->state->own.loan = *loan;
    ow->arrays[0].is_lent = loan->is_large;
    held(ow)->elements = loan->size;
    describe(ow, loan->bytes, loan->filling_ns);
}

void own_state_end(struct onward *ow)
{
    const struct own_file *file = &ow->state->own.restored;
    if (file->base)
        own_state_lend(ow, &(struct own_loan){.bytes = file->base + file->offset,
                                              .size = file->size,
                                              .filled_ns = clock_ns(),
                                              .is_large = true});
    else
        describe(ow, held(ow)->data, clock_ns() - ow->state->own.begin_ns);
}

void own_state_pass(struct onward *ow)
{
    ow->state->own.passed_step = ow->complete_step;
}

void own_state_skip_to(struct onward *ow, int64_t step)
{
    ow->complete_step = step - 1;
}

int64_t own_state_filling_ns(const struct onward *ow)
{
    return ow->state->own.filling_ns;
}

/* Takes over `fd`, which is -1 after an error. */
static void *map(struct onward *ow, int fd, uint64_t offset, uint64_t size, int protection,
                 struct error *error)
{
    char *base = fd < 0 ? MAP_FAILED : mmap(NULL, offset + size, protection, MAP_SHARED, fd, 0);
    if (base == MAP_FAILED) {
        if (fd >= 0)
            close(fd);
        if (fd >= 0 || protection == PROT_READ)
            lack_memory(size, error);
        return NULL;
    }
    ow->state->own.restored = (struct own_file){fd, base, offset, size};
    ow->state->protected[0].incoming->elements = size;
    return base + offset;
}

int own_state_map(struct onward *ow, int fd, uint64_t offset, uint64_t size, struct error *error)
{
    own_state_drop_restored(ow);
    return map(ow, fcntl(fd, F_DUPFD_CLOEXEC, 0), offset, size, PROT_READ, error)
               ? ONWARD_OK
               : ONWARD_ERR_MEMORY;
}

void *own_state_expect(struct onward *ow, uint64_t size, uint32_t ranks_on_host,
                       struct error *error)
{
    struct array_part *part = ow->state->protected[0].incoming;
    if (own_state_loan(ow)) {
        own_state_drop_restored(ow);
        return map(ow, host_room_open_scratch(ow, size, size * ranks_on_host, error), 0, size,
                   PROT_READ | PROT_WRITE, error);
    }
    void *data = pages_allocate(size);
    if (!data) {
        lack_memory(size, error);
        return NULL;
    }
    free(part->data);
    part->data = data;
    part->elements = size;
    return part->data;
}

int own_state_read_checkpoint(struct onward *ow, int64_t step, uint32_t rank,
                              uint32_t ranks_on_host)
{
    struct checkpoint_array array = ow->arrays[0];
    struct onward_slab slab;
    int code = checkpoint_find_ragged(ow->run.path, step, rank, (uint32_t)ow->options.fixed_ranks,
                                      array.dims, &slab, &ow->error);
    if (code != ONWARD_OK)
        return code;
    array.slabs = &slab;
    array.slab_count = 1;
    array.data =
        own_state_expect(ow, slab_elements(&slab, 1, array.dims), ranks_on_host, &ow->error);
    return array.data ? checkpoint_read(ow->run.path, step, &array, 1, &ow->error)
                      : ONWARD_ERR_MEMORY;
}

static uint64_t newest_checkpoint_bytes(const struct onward *ow)
{
    struct checkpoint_entry *entries = NULL;
    size_t count = 0;
    int code = checkpoint_list(ow->run.path, NULL, &entries, &count, NULL);
    uint64_t bytes = code == ONWARD_OK && count > 0 ? entries[0].bytes : 0;
    free(entries);
    return bytes;
}

static uint64_t largest_copy_bytes(const struct onward *ow)
{
    struct saved_place place = handle_place(ow);
    struct saved_list list = {0};
    char path[PATH_MAX];
    struct stat status;
    uint64_t bytes = 0;
    saved_list(&place, SAVED_COPIES, &list, NULL); /* copies_find reports an error */
    for (uint32_t i = 0; i < list.count; i++)
        if (copy_path(&place, &list.files[i].id, path, NULL) == ONWARD_OK &&
            stat(path, &status) == 0 && (uint64_t)status.st_size > bytes)
            bytes = (uint64_t)status.st_size;
    free(list.files);
    return bytes;
}

uint64_t own_state_stored_bytes(const struct onward *ow)
{
    if (!own_state_is_used(ow))
        return 0;
    return ow->dedicated ? newest_checkpoint_bytes(ow)
                         : largest_copy_bytes(ow) * (uint64_t)ow->options.fixed_ranks;
}
