/* kept.c - see kept.h. */
#include "runtime/state/kept.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "runtime/member/marks.h"
#include "runtime/state/read_only.h"

static const char bytes_name[] = CHECKPOINT_KEPT_BYTES, origin_name[] = CHECKPOINT_KEPT_ORIGIN;
static const char shards_name[] = CHECKPOINT_KEPT_SHARDS, tail_name[] = CHECKPOINT_KEPT_TAIL;

static void *find_own_total(void *context, size_t bytes)
{
    struct kept *kept = context;
    if (kept->own_total && bytes <= kept->own_total_bytes)
        return kept->own_total;
    void *grown = pages_allocate(bytes + 1);
    if (!grown)
        return NULL;
    if (kept->own_total)
        memcpy(grown, kept->own_total, kept->own_total_bytes);
    free(kept->own_total);
    kept->own_total_bytes = bytes;
    return kept->own_total = grown;
}

int kept_create(struct onward *ow, onward_save *save, void *context)
{
    if (ow->kept || ow->array_count > 0 || read_only_any(ow) || ow->role.epoch > 0 ||
        ow->options.service)
        return error_set(&ow->error, ONWARD_ERR_ORDER,
                         "onward_keep: expected one call, before the first onward_next, in a task "
                         "without protected arrays");
    struct kept *kept = calloc(1, sizeof *kept);
    if (!kept)
        return error_set(&ow->error, ONWARD_ERR_MEMORY, "onward_keep: no memory");
    kept->save = save;
    kept->context = context;
    kept->find_total = find_own_total;
    kept->total_context = kept;
    kept->place = &kept->own_place;
    ow->kept = kept;
    return ONWARD_OK;
}

void kept_release(struct onward *ow)
{
    if (!ow->kept)
        return;
    kept_drop_arrival(ow);
    free(ow->kept->own_total);
    free(ow->kept->holders);
    free(ow->kept);
}

void kept_use_place(struct onward *ow, struct kept_place *place)
{
    ow->kept->place = place ? place : &ow->kept->own_place;
    ow->kept->is_summing = false;
}

int64_t kept_step(const struct onward *ow)
{
    return ow->kept->place->round > 0 ? ow->kept->place->step : -1;
}

bool kept_is_between_steps(const struct onward *ow)
{
    return ow->kept->place->round > 0 && ow->kept->place->step_round == 0;
}

bool kept_may_lack_data(const struct onward *ow)
{
    const struct kept_arrival *arrival = &ow->kept->arrival;
    return arrival->file.base && !arrival->is_stored && !arrival->origin.is_finished &&
           arrival->origin.step < ow->options.step_count;
}

struct kept_origin kept_origin(const struct onward *ow)
{
    const struct kept_place *place = ow->kept->place;
    return (struct kept_origin){place->round, place->step, place->is_finished};
}

static bool passes_arrival_on(const struct onward *ow)
{
    const struct kept *kept = ow->kept;
    return kept->arrival.file.base && kept->arrival.origin.round == kept->place->round &&
           !kept_may_lack_data(ow);
}

/* A newcomer to a finished task never loads the state, but may have to write the last checkpoint.
 * The mark lets the launcher blame a program that hangs in its callback. */
static const void *save_share(struct onward *ow, int rank, int count, size_t *bytes)
{
    struct kept *kept = ow->kept;
    if (passes_arrival_on(ow)) {
        *bytes = kept->arrival.bytes;
        return kept->arrival.file.base;
    }
    *bytes = 0;
    kept->place->saver_rank = rank;
    kept->place->saver_count = count;
    mark_place(ow, BEAT_STEP);
    const void *state = kept->save(kept->context, bytes);
    mark_place(ow, BEAT_INSIDE);
    if (!state)
        *bytes = 0;
    return *bytes > 0 ? state : NULL;
}

const void *kept_save(struct onward *ow, size_t *bytes)
{
    return save_share(ow, 0, 1, bytes);
}

bool onward_is_for_newcomer(const struct onward *ow)
{
    return ow->kept && ow->kept->is_for_newcomer;
}

void onward_share_saving(struct onward *ow, bool shares)
{
    if (ow->kept)
        ow->kept->place->shares_saving = shares;
}

void onward_saver(const struct onward *ow, uint32_t *rank, uint32_t *count)
{
    bool is_share = ow->kept && ow->kept->place->saver_count > 0;
    *rank = is_share ? (uint32_t)ow->kept->place->saver_rank : 0;
    *count = is_share ? (uint32_t)ow->kept->place->saver_count : 1;
}

void kept_drop_arrival(struct onward *ow)
{
    pages_file_close(&ow->kept->arrival.file);
    ow->kept->arrival = (struct kept_arrival){0};
}

void *kept_expect(struct onward *ow, size_t bytes)
{
    kept_drop_arrival(ow);
    if (!pages_file_create(&ow->kept->arrival.file, bytes)) {
        error_set(&ow->error, ONWARD_ERR_MEMORY, "no memory for the %zu bytes of the state", bytes);
        return NULL;
    }
    ow->kept->arrival.bytes = bytes;
    return ow->kept->arrival.file.base;
}

/* The first two arrays are single rows, which worker 0 writes: the workers' bytes need not be
 * equal. The tail is a replicated array, whose rows all workers write. */
static void describe(struct kept_arrays *made, const void *state, size_t bytes, uint64_t tail_rows,
                     struct kept_origin *origin)
{
    struct checkpoint_array *arrays = made->arrays;
    size_t head_bytes = bytes - tail_rows * ONWARD_TAIL_ROW_BYTES;
    arrays[0] = (struct checkpoint_array){
        .type = ONWARD_BYTE, .ndims = 2, .dims = {1, head_bytes}, .data = (void *)state};
    arrays[1] =
        (struct checkpoint_array){.type = ONWARD_INT64, .ndims = 2, .dims = {1, 3}, .data = origin};
    strcpy(arrays[0].name, bytes_name);
    strcpy(arrays[1].name, origin_name);
    if (tail_rows == 0)
        return;
    arrays[made->count] = (struct checkpoint_array){.type = ONWARD_BYTE,
                                                    .ndims = 2,
                                                    .dims = {tail_rows, ONWARD_TAIL_ROW_BYTES},
                                                    .data = (char *)state + head_bytes};
    strcpy(arrays[made->count++].name, tail_name);
}

static struct onward_tail find_tail(const char *state, size_t bytes)
{
    struct onward_tail tail = {0};
    if (bytes > sizeof tail)
        memcpy(&tail, state + bytes - sizeof tail, sizeof tail);
    bool is_valid = memcmp(tail.magic, ONWARD_TAIL_MAGIC, sizeof tail.magic) == 0 &&
                    tail.rows <= (bytes - 1) / ONWARD_TAIL_ROW_BYTES;
    return is_valid ? tail : (struct onward_tail){0};
}

bool kept_is_saver(const struct onward *ow)
{
    return ow->role.rank == 0 || ow->kept->place->shares_saving;
}

void kept_return_lent(struct onward *ow)
{
    if (ow->kept && ow->kept->lent) {
        munmap(ow->kept->lent, ow->kept->lent_bytes);
        ow->kept->lent = NULL;
    }
}

int kept_make_arrays(struct onward *ow, bool has_shards, struct kept_arrays *made,
                     struct error *error)
{
    size_t bytes = 1;
    const void *state = "";
    if (kept_is_saver(ow) || passes_arrival_on(ow))
        state = save_share(ow, ow->role.rank, ow->kept->place->shares_saving ? ow->role.size : 1,
                           &bytes);
    if (!state)
        return error_set(error, ONWARD_ERR_GAVE_UP, "the program could not save its state");
    struct onward_tail tail = find_tail(state, bytes);
    ow->kept->lent = tail.rows > 0 ? pages_map_again(state, bytes) : NULL;
    ow->kept->lent_bytes = bytes;
    ow->kept->saved = kept_origin(ow);
    made->count = KEPT_ARRAY_COUNT + has_shards;
    made->layout = tail.layout + tail.rows;
    describe(made, ow->kept->lent ? ow->kept->lent : state, bytes, tail.rows, &ow->kept->saved);
    if (ow->kept->lent)
        made->arrays[0].is_lent = made->arrays[made->count - 1].is_lent = true;
    return ONWARD_OK;
}

struct checkpoint_array kept_describe_shards(uint64_t count, uint64_t shard_bytes)
{
    struct checkpoint_array array = {
        .type = ONWARD_BYTE, .ndims = 2, .dims = {count, shard_bytes}, .sharded = true};
    strcpy(array.name, shards_name);
    return array;
}

static int find_shapes(struct onward *ow, int64_t step, size_t *bytes, uint64_t *tail_rows,
                       struct checkpoint_array *shards)
{
    struct checkpoint_array *stored = NULL;
    uint32_t count = 0;
    int code = checkpoint_describe(ow->run.path, step, &stored, &count, &ow->error);
    *bytes = 0;
    for (uint32_t i = 0; i < count && code == ONWARD_OK; i++) {
        if (strcmp(stored[i].name, bytes_name) == 0 && stored[i].ndims == 2)
            *bytes = stored[i].dims[1];
        if (strcmp(stored[i].name, tail_name) == 0 && stored[i].dims[1] == ONWARD_TAIL_ROW_BYTES)
            *tail_rows = stored[i].dims[0];
        if (strcmp(stored[i].name, shards_name) == 0)
            *shards = kept_describe_shards(stored[i].dims[0], stored[i].dims[1]);
    }
    free(stored);
    if (code != ONWARD_OK || *bytes > 0)
        return code;
    return error_set(&ow->error, ONWARD_ERR_INPUT,
                     "checkpoint of step %lld: it is from a program with protected arrays, or "
                     "with task.batches; expected that program, or another task",
                     (long long)step);
}

/* The Python module decides by itself whether a finished program trains on (_steps/ending.py). */
static bool is_of_python(const char *state, size_t bytes)
{
    static const char head[] = "{\"tree\":";
    return bytes > sizeof(uint64_t) + sizeof head &&
           memcmp(state + sizeof(uint64_t), head, sizeof head - 1) == 0;
}

int kept_read_checkpoint(struct onward *ow, int64_t step, uint32_t rank, uint32_t size)
{
    struct kept_arrays made = {0};
    uint64_t tail_rows = 0;
    struct kept_origin origin;
    size_t bytes;
    int code = find_shapes(ow, step, &bytes, &tail_rows, &made.arrays[KEPT_ARRAY_COUNT]);
    bool has_shards = made.arrays[KEPT_ARRAY_COUNT].sharded;
    if (code == ONWARD_OK && has_shards)
        code = checkpoint_verify_share(ow->run.path, step, rank, size, &ow->error);
    if (code != ONWARD_OK)
        return code;
    bytes += tail_rows * ONWARD_TAIL_ROW_BYTES;
    void *state = kept_expect(ow, bytes);
    if (!state)
        return ONWARD_ERR_MEMORY;
    made.count = KEPT_ARRAY_COUNT + has_shards;
    describe(&made, state, bytes, tail_rows, &origin);
    code = checkpoint_read(ow->run.path, step, made.arrays, made.count, &ow->error);
    if (code == ONWARD_OK) {
        origin.is_finished = origin.is_finished && !is_of_python(state, bytes);
        ow->kept->arrival.origin = origin;
    }
    ow->kept->arrival.is_stored = true;
    ow->kept->arrival.has_shards = has_shards;
    return code;
}
