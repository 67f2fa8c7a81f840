/* own_state.c - see own_state.h. */
#include "runtime/state/own_state.h"

#include <fcntl.h>
#include <limits.h>
#include <math.h>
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

/* The early copies may take a thirtieth of the time. Those of a small state also have a second. */
enum { EARLY_COST_DIVISOR = 30, FREE_EARLY_NS = 1000000000 };

/* The second round brings the bytes of the first one again, which costs a large part little. */
enum { FIRST_ROUND_BYTES = 4 << 20, TWO_ROUNDS_BYTES = 4 * FIRST_ROUND_BYTES };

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
        controller_want_final_checkpoint(ow->control->core, false);
    return code;
}

int own_state_declare_lent(struct onward *ow, int64_t refused_incarnation, own_preview *preview,
                           void *context)
{
    ow->state->own.is_lent = true;
    ow->state->own.preview = preview;
    ow->state->own.preview_context = context;
    ow->state->own.refused_incarnation = refused_incarnation;
    return own_state_declare(ow);
}

bool own_state_is_used(const struct onward *ow)
{
    return ow->arrays[0].is_ragged;
}

int own_state_lay_out(struct onward *ow, const struct seats *seats, int32_t worker)
{
    struct own_state *own = &ow->state->own;
    if (!own_state_is_used(ow))
        return ONWARD_OK;
    own_state_release(ow);
    if (!(own->parts = calloc(served_count(&ow->served, worker) + 1, sizeof *own->parts)))
        return error_set(&ow->error, ONWARD_ERR_MEMORY, "no memory for the ranks' states");
    for (int32_t rank = -1; (rank = served_next(&ow->served, worker, rank)) >= 0;)
        own->parts[own->part_count++].rank = (uint32_t)rank;
    for (const struct seat *seat = seats->list; seat < seats->list + seats->count; seat++)
        if (!strcmp(seat->host, ow->host))
            own->ranks_on_host += served_count(&ow->served, seat->rank);
    return ONWARD_OK;
}

static void await_pages(struct own_state *own)
{
    if (own->is_reserving)
        background_end(&own->reserving);
    own->lacks_pages = own->is_reserving = false;
}

void own_state_release(struct onward *ow)
{
    struct own_state *own = &ow->state->own;
    await_pages(own);
    own_state_drop_restored(ow);
    free(own->parts);
    own->parts = NULL;
    own->part_count = own->ranks_on_host = 0;
}

uint32_t own_state_ranks_on_host(const struct onward *ow)
{
    return ow->state->own.ranks_on_host;
}

static uint32_t count_ranks(const struct onward *ow)
{
    return served_total(&ow->served, (uint32_t)ow->options.fixed_ranks);
}

uint32_t own_state_shard_count(const struct onward *ow)
{
    return own_state_is_used(ow) ? ow->state->own.part_count : 1;
}

struct own_shard own_state_shard(const struct onward *ow, uint32_t part)
{
    if (!own_state_loan(ow))
        return (struct own_shard){(uint32_t)ow->role.rank, (uint32_t)ow->role.size, ow->arrays,
                                  NULL};
    const struct own_part *own = &ow->state->own.parts[part];
    return (struct own_shard){own->rank, count_ranks(ow), &own->array, &own->loan};
}

int own_state_share_out(uint32_t count, background_job *job, void *context, struct error *error)
{
    if (count > 1 && checkpoint_may_thread())
        return background_for_each(count, job, context, error);
    int code = ONWARD_OK;
    for (uint32_t i = 0; i < count && code == ONWARD_OK; i++)
        code = job(context, i, error);
    return code;
}

int own_state_for_each(const struct onward *ow, background_job *job, void *context,
                       struct error *error)
{
    return own_state_share_out(own_state_shard_count(ow), job, context, error);
}

bool own_state_is_gone(const struct onward *ow)
{
    return own_state_is_used(ow) && ow->complete_step >= ow->options.step_count;
}

bool own_state_is_absent(const struct onward *ow)
{
    return (own_state_is_gone(ow) && !ow->state->own.has_last) ||
           (own_state_is_used(ow) && ow->state->own.passed_step == ow->complete_step);
}

bool own_state_is_wanted(const struct onward *ow, bool is_checkpoint_due)
{
    const struct own_state *own = &ow->state->own;
    return own_state_is_used(ow) && !own_state_is_absent(ow) && own->step != ow->complete_step &&
           (is_checkpoint_due || (copies_are_due(ow) && !own->lacks_pages) || own->is_lent);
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
    /* The intervals double, so the step's logarithm is the number of the copies so far. */
    bool is_dear = (double)loan->filling_ns * log2(2 * (double)ow->complete_step) > FREE_EARLY_NS;
    int64_t least = loan->is_large || is_dear ? EARLY_COST_DIVISOR * loan->filling_ns / step_ns : 0;
    return ow->complete_step > least ? ow->complete_step : least;
}

static struct array_part *held(const struct onward *ow)
{
    return ow->state->protected[0].held;
}

const void *own_state_restored(struct onward *ow, uint64_t *size)
{
    *size = held(ow)->elements;
    return epoch_action(ow)->source == SOURCE_FRESH ? NULL : held(ow)->data;
}

const struct own_file *own_state_restored_file(const struct onward *ow, uint32_t part)
{
    return &ow->state->own.parts[part].restored;
}

static void drop_restored(struct own_part *part)
{
    struct own_file *file = &part->restored;
    if (!file->base)
        return;
    munmap(file->base, file->offset + file->size);
    close(file->fd);
    part->incoming = file->base = NULL;
}

void own_state_drop_restored(struct onward *ow)
{
    for (uint32_t i = 0; i < ow->state->own.part_count; i++)
        drop_restored(&ow->state->own.parts[i]);
}

static int lack_memory(uint64_t size, struct error *error)
{
    return error_set(error, ONWARD_ERR_MEMORY, "no memory for %llu bytes of a rank's state",
                     (unsigned long long)size);
}

/* Moves the part into a scratch file. The kernel can drop the pages of such a file on a disk. */
static int map_scratch(struct onward *ow, struct array_part *part, uint64_t size,
                       struct error *error)
{
    int fd = host_room_open_scratch(ow, size, size * ow->state->own.ranks_on_host, error);
    if (fd < 0)
        return ONWARD_ERR_MEMORY;
    void *data = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
    close(fd);
    if (data == MAP_FAILED)
        return lack_memory(size, error);
    if (part->elements > 0)
        memcpy(data, part->data, part->elements);
    shards_free_data(part);
    part->data = data;
    part->mapped_bytes = size;
    return ONWARD_OK;
}

/* Returns whether each rank of this host can have so many bytes more, beside the program's peak. */
static bool has_memory(const struct onward *ow, uint64_t size)
{
    int64_t host_bytes = (int64_t)(size * ow->state->own.ranks_on_host);
    if (host_bytes < STORAGE_SMALL_BYTES)
        return true;
    struct memory_use use = memory_look("", 0);
    int64_t peak_bytes =
        (int64_t)(use.private_bytes + memory_returned_bytes() * ow->state->own.ranks_on_host);
    int64_t noted_bytes = host_room_read_peak(ow);
    return host_room_free_memory(&use, peak_bytes > noted_bytes ? peak_bytes : noted_bytes) >=
           host_bytes;
}

static int resize(struct onward *ow, struct array_part *part, uint64_t size)
{
    if (part->mapped_bytes > 0 || !has_memory(ow, size))
        return map_scratch(ow, part, size, &ow->error);
    void *data = realloc(part->data, size);
    if (!data)
        return lack_memory(size, &ow->error);
    part->data = data;
    return ONWARD_OK;
}

/* A restore had to guess the program's size, so the first filling chooses the part's place again.
 */
void own_state_begin(struct onward *ow, bool is_for_checkpoint)
{
    struct own_state *own = &ow->state->own;
    await_pages(own);
    own->may_be_put_off = !is_for_checkpoint;
    own->begin_ns = clock_ns();
    if (own->room_bytes == 0 && held(ow)->mapped_bytes > 0)
        shards_free_data(held(ow));
    else if (own->room_bytes == 0)
        own->room_bytes = held(ow)->elements;
    own->filled_bytes = held(ow)->elements < own->room_bytes ? held(ow)->elements : own->room_bytes;
    held(ow)->elements = 0;
}

int own_state_add(struct onward *ow, const void *bytes, uint64_t size)
{
    struct own_state *own = &ow->state->own;
    struct array_part *part = held(ow);
    uint64_t needed = part->elements + size;
    if (needed > own->room_bytes) {
        own->lacks_pages |=
            own->may_be_put_off && copies_may_await_pages(ow, needed - own->filled_bytes);
        if (own->lacks_pages) /* No byte has to move with the buffer. */
            part->elements = 0;
        if (resize(ow, part, needed + needed / 4) != ONWARD_OK)
            return ONWARD_ERR_MEMORY;
        own->room_bytes = needed + needed / 4;
    }
    if (size > 0 && !own->lacks_pages)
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

/* The task's array describes the largest part, by which the time limits of transfers go. */
void own_state_lend(struct onward *ow, uint32_t part, const struct own_loan *loan)
{
    struct own_part *own = &ow->state->own.parts[part];
    ow->state->own.loan = own->loan = *loan;
    if (part == 0 || loan->size > held(ow)->elements) {
        held(ow)->elements = loan->size;
        describe(ow, loan->bytes, loan->filling_ns);
    }
    own->slab = slab_whole(1, &loan->size);
    own->array = ow->arrays[0];
    own->array.data = loan->bytes;
    own->array.dims[0] = loan->size;
    own->array.slabs = &own->slab;
    own->array.is_lent = loan->is_large;
}

static void reserve_pages(void *argument)
{
    const struct array_part *part = argument;
    pages_touch(part->data, part->elements);
}

bool own_state_lacks_pages(const struct onward *ow)
{
    return ow->state->own.lacks_pages;
}

void own_state_look_for_pages(struct onward *ow)
{
    struct own_state *own = &ow->state->own;
    if (!own->is_reserving || background_is_done(&own->reserving))
        await_pages(own);
}

void own_state_end(struct onward *ow)
{
    struct own_state *own = &ow->state->own;
    if (!own->is_lent)
        describe(ow, held(ow)->data, clock_ns() - own->begin_ns);
    if (own->lacks_pages) {
        own->step = -1;
        own->is_reserving = background_begin(&own->reserving, BACKGROUND_NORMAL, reserve_pages,
                                             held(ow), NULL) == ONWARD_OK;
    }
    for (uint32_t i = 0; i < own->part_count && own->parts[i].restored.base; i++)
        own_state_lend(ow, i,
                       &(struct own_loan){.bytes = own->parts[i].incoming,
                                          .size = own->parts[i].restored.size,
                                          .filled_ns = clock_ns(),
                                          .is_large = true});
}

void own_state_pass(struct onward *ow)
{
    ow->state->own.passed_step = ow->complete_step;
}

void own_state_keep_last(struct onward *ow)
{
    ow->state->own.has_last = true;
    ow->state->own.passed_step = -1;
}

void own_state_skip_to(struct onward *ow, int64_t step)
{
    ow->complete_step = step - 1;
}

int64_t own_state_filling_ns(const struct onward *ow)
{
    return ow->state->own.filling_ns;
}

bool own_state_begin_first_round(struct onward *ow, uint64_t worker_bytes)
{
    struct own_state *own = &ow->state->own;
    own->is_in_first_round =
        own->preview &&
        worker_bytes * (uint64_t)ow->options.fixed_ranks / count_ranks(ow) >= TWO_ROUNDS_BYTES;
    return own->is_in_first_round;
}

void own_state_end_first_round(struct onward *ow, const struct own_lineup *lineup)
{
    struct own_state *own = &ow->state->own;
    if (lineup->worker >= 0)
        own->preview(own->preview_context, lineup);
    own_state_drop_restored(ow);
    own->preview = NULL;
    own->is_in_first_round = false;
}

uint64_t own_state_round_bytes(const struct onward *ow, uint64_t length)
{
    return ow->state->own.is_in_first_round && length > FIRST_ROUND_BYTES ? FIRST_ROUND_BYTES
                                                                          : length;
}

struct own_part *own_state_find(const struct onward *ow, uint32_t rank)
{
    for (uint32_t i = 0; i < ow->state->own.part_count; i++)
        if (ow->state->own.parts[i].rank == rank)
            return &ow->state->own.parts[i];
    return NULL;
}

/* Takes over `fd`. */
static int map(struct own_part *part, int fd, uint64_t offset, uint64_t size, int protection,
               struct error *error)
{
    char *base = mmap(NULL, offset + size, protection, MAP_SHARED, fd, 0);
    if (base == MAP_FAILED) {
        close(fd);
        return lack_memory(size, error);
    }
    part->restored = (struct own_file){fd, base, offset, size};
    part->incoming = base + offset;
    return ONWARD_OK;
}

int own_state_map(struct own_part *part, int fd, uint64_t offset, uint64_t size,
                  struct error *error)
{
    int own_fd = fcntl(fd, F_DUPFD_CLOEXEC, 0);
    drop_restored(part);
    return own_fd < 0 ? lack_memory(size, error)
                      : map(part, own_fd, offset, size, PROT_READ, error);
}

int own_state_expect(struct onward *ow, struct own_part *part, uint64_t size, struct error *error)
{
    const struct own_state *own = &ow->state->own;
    struct array_part *buffer = ow->state->protected[0].incoming;
    if (own->is_lent) {
        drop_restored(part);
        int fd = host_room_open_scratch(ow, size, size * own->ranks_on_host, error);
        return fd < 0 ? ONWARD_ERR_MEMORY : map(part, fd, 0, size, PROT_READ | PROT_WRITE, error);
    }
    shards_free_data(buffer);
    buffer->elements = 0;
    if (has_memory(ow, (1 + HOST_ROOM_PEAK_FACTOR) * size))
        buffer->data = pages_allocate(size);
    else if (map_scratch(ow, buffer, size, error) != ONWARD_OK)
        return ONWARD_ERR_MEMORY;
    if (!(part->incoming = buffer->data))
        return lack_memory(size, error);
    buffer->elements = size;
    return ONWARD_OK;
}

struct reading {
    struct onward *ow;
    struct checkpoint_ragged *stored;
};

static int read_part(void *context, uint32_t index, struct error *error)
{
    const struct reading *reading = context;
    struct own_part *part = &reading->ow->state->own.parts[index];
    uint64_t bytes =
        own_state_round_bytes(reading->ow, checkpoint_ragged_length(reading->stored, part->rank));
    int code = own_state_expect(reading->ow, part, bytes, error);
    return code == ONWARD_OK
               ? checkpoint_read_ragged(reading->stored, part->rank, part->incoming, bytes, error)
               : code;
}

int own_state_read_checkpoint(struct onward *ow, int64_t step)
{
    struct reading reading = {ow, NULL};
    int code = checkpoint_open_ragged(ow->run.path, step, ow->arrays, count_ranks(ow),
                                      &reading.stored, &ow->error);
    if (code == ONWARD_OK)
        code = own_state_for_each(ow, read_part, &reading, &ow->error);
    checkpoint_close_ragged(reading.stored);
    return code;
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
    return ow->dedicated ? newest_checkpoint_bytes(ow) : largest_copy_bytes(ow) * count_ranks(ow);
}
