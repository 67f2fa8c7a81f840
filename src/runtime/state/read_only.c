/* read_only.c - see read_only.h. */
#include "runtime/state/read_only.h"

#include <stdio.h>

#include "runtime/member/options.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "store/checkpoint/flush.h"
#include "store/io/hash.h"

/* The checks may take 1 / COST_DIVISOR of the time. */
enum { COST_DIVISOR = 100, FOLDER_BYTES = sizeof((struct run_place){0}.path) + 16 };

uint32_t read_only_first(const struct onward *ow)
{
    return ONWARD_MAX_ARRAYS - ow->state->read_only.count;
}

bool read_only_any(const struct onward *ow)
{
    return ow->state->read_only.count > 0;
}

static const struct checkpoint_array *arrays_of(const struct onward *ow)
{
    return ow->arrays + read_only_first(ow);
}

uint64_t read_only_bytes(const struct onward *ow)
{
    uint64_t bytes = 0;
    for (uint32_t i = read_only_first(ow); i < ONWARD_MAX_ARRAYS; i++)
        bytes += state_array_bytes(ow, i);
    return bytes;
}

uint64_t read_only_signature(const struct onward *ow)
{
    return read_only_any(ow) ? checkpoint_signature(arrays_of(ow), ow->state->read_only.count) : 0;
}

static const char *name_folder(const struct onward *ow, char folder[FOLDER_BYTES])
{
    snprintf(folder, FOLDER_BYTES, "%s/read-only", ow->run.path);
    return folder;
}

static uint64_t sum_of(const struct onward *ow, uint32_t index)
{
    const void *data = ow->arrays[index].data;
    return data ? XXH3_64bits(data, shards_held_bytes(ow, index)) : 0;
}

static void note_filled(struct onward *ow)
{
    for (uint32_t i = read_only_first(ow); i < ONWARD_MAX_ARRAYS; i++)
        ow->state->read_only.sums[i] = sum_of(ow, i);
    ow->state->read_only.is_filled = true;
}

static const char *find_changed(const struct onward *ow)
{
    for (uint32_t i = read_only_first(ow); i < ONWARD_MAX_ARRAYS; i++)
        if (sum_of(ow, i) != ow->state->read_only.sums[i])
            return ow->arrays[i].name;
    return NULL;
}

/* Routines such as pdormqr change their input for a while, and a loss may have interrupted one. */
int read_only_lay_out(struct onward *ow, int rank, int size, int64_t step)
{
    struct read_only *own = &ow->state->read_only;
    int code = ONWARD_OK;
    if (own->is_filled && own->rank == rank && own->size == size && step > 0 && !find_changed(ow))
        return ONWARD_OK;
    own->is_filled = false;
    own->rank = rank;
    own->size = size;
    for (uint32_t i = read_only_first(ow); i < ONWARD_MAX_ARRAYS && code == ONWARD_OK; i++)
        code = shards_replace(ow, i, rank, size);
    return code;
}

int read_only_bring(struct onward *ow, int64_t step)
{
    const struct read_only *own = &ow->state->read_only;
    char folder[FOLDER_BYTES];
    struct error error = {0};
    if (!read_only_any(ow) || own->is_filled || step == 0)
        return ONWARD_OK;
    int code = checkpoint_read(name_folder(ow, folder), 0, arrays_of(ow), own->count, &error);
    if (code == ONWARD_ERR_IO) {
        handle_await_disk();
        code = checkpoint_read(folder, 0, arrays_of(ow), own->count, &error);
    }
    if (code != ONWARD_OK)
        return error_set(&ow->error, ONWARD_ERR_INPUT,
                         "the read-only arrays that step 0 has saved cannot be read: %.400s",
                         error.text);
    note_filled(ow);
    return ONWARD_OK;
}

static int write_part(struct onward *ow, const char *folder, struct error *error)
{
    const struct checkpoint_id id = handle_checkpoint_id(ow, ow->role.epoch, 0);
    struct checkpoint_shard shard;
    return checkpoint_write_shard(folder, &id, arrays_of(ow), ow->state->read_only.count,
                                  (uint32_t)ow->role.rank, (uint32_t)ow->role.size, &shard, error);
}

/* Also removes the parts that an interrupted step 0 has left. */
static int commit(struct onward *ow, const char *folder, struct error *error)
{
    const struct checkpoint_id id = handle_checkpoint_id(ow, ow->role.epoch, 0);
    const struct copy_id parts = {
        .incarnation = id.incarnation, .epoch = id.epoch, .shard_count = (uint32_t)ow->role.size};
    if (ow->role.rank != 0)
        return ONWARD_OK;
    int code = flush_describe(folder, arrays_of(ow), ow->state->read_only.count, error);
    if (code == ONWARD_OK)
        code = flush_commit(folder, ow->options.task, &parts, NULL, error);
    return code == ONWARD_OK
               ? checkpoint_retain(folder, &id, &(struct checkpoint_keep){.newest = 1}, error)
               : code;
}

/* Returns true once all workers have done the stage. */
static bool do_together(struct onward *ow,
                        int (*stage)(struct onward *, const char *, struct error *))
{
    char folder[FOLDER_BYTES], text[WARNING_BYTES];
    struct error error = {0};
    int code = stage(ow, name_folder(ow, folder), &error);
    if (code == ONWARD_ERR_IO) {
        handle_await_disk();
        code = stage(ow, folder, &error);
    }
    if (code != ONWARD_OK) {
        snprintf(text, sizeof text, "the read-only arrays cannot be saved: %.200s", error.text);
        onward_fail(ow, text);
    } else if (transport_max(ow->transport, &(int64_t){0}, 1) != ONWARD_OK) {
        transport_note_loss(ow->transport);
        return false;
    }
    return code == ONWARD_OK;
}

static bool save(struct onward *ow)
{
    double limit_s = options_change_limit_s(&ow->options, read_only_bytes(ow));
    mark_busy(ow, clock_ns() + duration_ns(limit_s));
    bool is_saved = do_together(ow, write_part) && do_together(ow, commit);
    mark_busy(ow, 0);
    if (is_saved)
        note_filled(ow);
    return is_saved;
}

/* A loss would silently undo a change. A mistake of the program usually shows in its first steps.
 */
static bool check(struct onward *ow)
{
    char text[WARNING_BYTES];
    int64_t step = ow->complete_step, begin_ns = clock_ns();
    if (begin_ns < ow->state->read_only.check_ns && (step & (step - 1)) != 0 &&
        step + 1 < ow->options.step_count)
        return true;
    const char *name = find_changed(ow);
    ow->state->read_only.check_ns = begin_ns + COST_DIVISOR * (clock_ns() - begin_ns);
    if (!name)
        return true;
    snprintf(text, sizeof text,
             "the read-only array '%s' has changed, in step %lld or shortly before: expected only "
             "step 0 to write it",
             name, (long long)step);
    onward_fail(ow, text);
    return false;
}

bool read_only_end_step(struct onward *ow)
{
    return !read_only_any(ow) || (ow->complete_step == 0 ? save(ow) : check(ow));
}
