/* flush.c - see flush.h. */
#include "store/checkpoint/flush.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/grow.h"
#include "store/checkpoint/checkpoint_internal.h"
#include "store/checkpoint/checkpoint_part.h"
#include "store/checkpoint/checkpoint_ragged.h"
#include "store/checkpoint/copy.h"
#include "store/checkpoint/slab.h"
#include "store/copies/local.h"
#include "store/io/file.h"
#include "store/io/h5.h"
#include "store/io/hash.h"
#include "store/rundir/run_file.h"

static const char file_name[] = "arrays.json";

struct description {
    uint32_t count;
    bool has_shards;
    struct checkpoint_array arrays[ONWARD_MAX_ARRAYS];
    uint64_t bytes[ONWARD_MAX_ARRAYS];
};

/* ---- arrays.json ---- */

/* A program's names need not be UTF-8, so each text is a list of its bytes if it has to be. */
static json_t *encode_text(const char *text)
{
    json_t *plain = json_string(text), *list = plain ? NULL : json_array();
    for (; list && *text; text++)
        json_array_append_new(list, json_integer((unsigned char)*text));
    return plain ? plain : list;
}

static void decode_text(const json_t *stored, char *text, size_t text_bytes)
{
    snprintf(text, text_bytes, "%s", json_is_string(stored) ? json_string_value(stored) : "");
    for (size_t i = 0; i < json_array_size(stored) && i + 1 < text_bytes; i++)
        text[i] = (char)json_integer_value(json_array_get(stored, i));
}

static json_t *encode(const struct checkpoint_array *array)
{
    json_t *shape = json_array();
    for (int d = 0; d < array->ndims; d++)
        json_array_append_new(shape,
                              json_integer(array->is_ragged ? 0 : (json_int_t)array->dims[d]));
    return json_pack("{s:o, s:i, s:o, s:b, s:b, s:o, s:o}", "name", encode_text(array->name),
                     "type", array->type, "shape", shape, "sharded", array->sharded, "ragged",
                     array->is_ragged, "labels", encode_text(array->labels), "unit",
                     encode_text(array->unit));
}

/* `array` is zeroed, because the signature of the slots covers all of its bytes. */
static bool decode(json_t *stored, struct checkpoint_array *array)
{
    json_t *name, *shape, *labels, *unit;
    int is_sharded, is_ragged;
    if (json_unpack(stored, "{s:o, s:i, s:o, s:b, s:b, s:o, s:o}", "name", &name, "type",
                    &array->type, "shape", &shape, "sharded", &is_sharded, "ragged", &is_ragged,
                    "labels", &labels, "unit", &unit) != 0 ||
        json_array_size(shape) > CHECKPOINT_MAX_DIMS)
        return false;
    decode_text(name, array->name, sizeof array->name);
    decode_text(labels, array->labels, sizeof array->labels);
    decode_text(unit, array->unit, sizeof array->unit);
    array->sharded = is_sharded;
    array->is_ragged = is_ragged;
    array->ndims = (int)json_array_size(shape);
    for (int d = 0; d < array->ndims; d++)
        array->dims[d] = (uint64_t)json_integer_value(json_array_get(shape, (size_t)d));
    return true;
}

int flush_describe(const char *run, const struct checkpoint_array *arrays, uint32_t array_count,
                   struct error *error)
{
    json_t *list = json_array(), *before = run_file_load(run, file_name);
    for (uint32_t i = 0; i < array_count; i++)
        json_array_append_new(list, encode(&arrays[i]));
    int code = json_equal(list, before) ? ONWARD_OK
                                        : run_file_save(run, file_name, json_incref(list), error);
    json_decref(before);
    json_decref(list);
    return code;
}

bool flush_is_described(const char *run)
{
    json_t *list = run_file_load(run, file_name);
    bool is_described = json_array_size(list) > 0;
    json_decref(list);
    return is_described;
}

/* The caller frees *result, also after an error. */
static int load(const char *run, struct description **result, struct error *error)
{
    struct description *all = *result = calloc(1, sizeof *all);
    if (!all)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory to describe the arrays");
    json_t *list = run_file_load(run, file_name);
    bool fits = json_array_size(list) > 0 && json_array_size(list) <= ONWARD_MAX_ARRAYS;
    for (; fits && all->count < json_array_size(list); all->count++) {
        struct checkpoint_array *array = &all->arrays[all->count];
        fits = decode(json_array_get(list, all->count), array) &&
               h5_array_bytes(array->type, array->ndims, array->dims, &all->bytes[all->count]) &&
               (!array->is_ragged || (array->sharded && array->ndims == 1));
        all->has_shards |= array->sharded;
    }
    json_decref(list);
    return fits && checkpoint_check_arrays(all->arrays, all->count, NULL) == ONWARD_OK
               ? ONWARD_OK
               : error_set(error, ONWARD_ERR_INPUT, "%.400s/%s: expected a list of arrays", run,
                           file_name);
}

static struct checkpoint_id checkpoint_of(const char *task, const struct copy_id *state)
{
    struct checkpoint_id id = {"", state->incarnation, state->epoch, state->step};
    snprintf(id.task, sizeof id.task, "%s", task);
    return id;
}

/* ---- slots ---- */

struct slots_visit {
    struct description *all;
    const char *run;
    struct checkpoint_id id;
    int64_t digest;
};

static int take_digest(void *context, void *const *data, struct error *error)
{
    struct slots_visit *visit = context;
    uint64_t sum = 0;
    (void)error;
    for (uint32_t i = 0; i < visit->all->count; i++)
        sum = XXH3_64bits_withSeed(data[i], visit->all->bytes[i], sum);
    visit->digest = (int64_t)(sum >> 1 | 1);
    return ONWARD_OK;
}

static int write_slots(void *context, void *const *data, struct error *error)
{
    struct slots_visit *visit = context;
    struct checkpoint_shard shard;
    for (uint32_t i = 0; i < visit->all->count; i++)
        visit->all->arrays[i].data = data[i];
    return checkpoint_write_shard(visit->run, &visit->id, visit->all->arrays, visit->all->count, 0,
                                  1, &shard, error);
}

static int find_slots(const struct saved_place *place, const struct description *all,
                      struct local_copy **copy, struct error *error)
{
    const struct local_id id = {.place = *place,
                                .signature = checkpoint_signature(all->arrays, all->count),
                                .incarnation = INT64_MAX,
                                .array_count = all->count,
                                .bytes = all->bytes};
    return local_find(&id, NULL, NULL, NULL, copy, error);
}

static int list_slots(const struct saved_place *place, struct description *all, flush_found *found,
                      void *context, struct error *error)
{
    struct local_copy *copy = NULL;
    struct slots_visit visit = {.all = all};
    int code = find_slots(place, all, &copy, error);
    for (uint32_t i = 0; i < local_copy_count(copy); i++) {
        struct copy_id id = local_copy_id(copy);
        id.shard_count = 1;
        if (local_visit(copy, i, take_digest, &visit, NULL) == ONWARD_OK)
            found(context, &id, visit.digest);
    }
    local_forget(copy);
    return code;
}

static int flush_slots(const struct saved_place *place, const struct copy_id *id, int64_t digest,
                       struct slots_visit *visit, struct error *error)
{
    struct local_copy *copy = NULL;
    int code = find_slots(place, visit->all, &copy, error);
    const struct copy_id held = copy ? local_copy_id(copy) : (struct copy_id){.step = -1};
    uint32_t count = saved_compare(&held, id) == 0 ? local_copy_count(copy) : 0, i = 0;
    while (i < count &&
           (local_visit(copy, i, take_digest, visit, NULL) != ONWARD_OK || visit->digest != digest))
        i++;
    if (code == ONWARD_OK)
        code = i < count ? local_visit(copy, i, write_slots, visit, error)
                         : error_set(error, ONWARD_ERR_NOT_FOUND, "the copy of step %lld is gone",
                                     (long long)id->step);
    local_forget(copy);
    return code;
}

/* ---- copies of shards ---- */

static int shard_path(char *path, const char *run, const struct copy_id *id,
                      struct checkpoint_shard *shard, struct error *error)
{
    const struct checkpoint_id state = checkpoint_of("", id);
    checkpoint_name_shard(shard, &state, id->shard, id->shard_count);
    return checkpoint_shard_path(path, run, id->step, shard->file, error);
}

static int flush_shard(const char *run, const struct saved_place *place, const struct copy_id *id,
                       struct error *error)
{
    char source[PATH_MAX], folder[PATH_MAX], path[PATH_MAX], temporary[PATH_MAX + 64];
    struct checkpoint_shard shard = {.bytes = 0};
    struct summed_file summed;
    int fd = -1, code = copy_path(place, id, source, error);
    if (code == ONWARD_OK)
        code = shard_path(path, run, id, &shard, error);
    if (code == ONWARD_OK)
        code = checkpoint_shards_path(folder, run, id->step, error);
    if (code == ONWARD_OK)
        code = file_make_directories(folder, error);
    if (code != ONWARD_OK ||
        (code = summed_file_open(&summed, source, NULL, NULL, error)) != ONWARD_OK)
        return code;
    if ((code = file_temporary(path, temporary, sizeof temporary, &fd, error)) == ONWARD_OK)
        code = file_finish(summed_file_copy(&summed, fd, path, error), fd, temporary, path, NULL,
                           error);
    summed_file_close(&summed);
    return code;
}

int flush_list(const char *run, const struct saved_place *place, flush_found *found, void *context,
               struct error *error)
{
    struct description *all;
    struct saved_list list = {0};
    int code = load(run, &all, error);
    if (code == ONWARD_OK)
        code = all->has_shards ? saved_list(place, SAVED_COPIES, &list, error)
                               : list_slots(place, all, found, context, error);
    for (uint32_t i = 0; i < list.count; i++)
        found(context, &list.files[i].id, 0);
    free(list.files);
    free(all);
    return code;
}

int flush_write(const char *run, const struct saved_place *place, const struct copy_id *id,
                int64_t digest, struct error *error)
{
    struct slots_visit visit = {.run = run, .id = checkpoint_of(place->task, id)};
    if (digest == 0)
        return flush_shard(run, place, id, error);
    int code = load(run, &visit.all, error);
    if (code == ONWARD_OK)
        code = flush_slots(place, id, digest, &visit, error);
    free(visit.all);
    return code;
}

/* ---- the commit ---- */

struct slab_list {
    struct checkpoint_slab *slabs;
    uint32_t count;
};

static int add_slab(struct slab_list *list, struct checkpoint_slab slab, struct error *error)
{
    if (list->count == CHECKPOINT_MAX_SLABS)
        return error_set(error, ONWARD_ERR_LIMIT, "the copies have more than %d hyperslabs",
                         CHECKPOINT_MAX_SLABS);
    void *grown = grow_by_one(list->slabs, list->count, sizeof slab);
    if (!grown)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for the copies' hyperslabs");
    list->slabs = grown;
    list->slabs[list->count++] = slab;
    return ONWARD_OK;
}

/* Also checks that the shard has the described array. The master checks that no part is missing. */
static int take_parts(struct checkpoint_source *source, const struct copy_id *id,
                      struct checkpoint_array array, uint32_t number, struct slab_list *list,
                      struct error *error)
{
    uint64_t first, count, offset;
    struct checkpoint_part part = {.index = 0};
    if (!array.sharded) {
        checkpoint_rows(array.dims[0], id->shard_count, id->shard, &first, &count);
        part.slab = slab_rows(array.ndims, array.dims, first, count);
        return count > 0 ? checkpoint_source_locate(source, &array, &part, &offset, error)
                         : ONWARD_OK;
    }
    int code =
        array.is_ragged ? checkpoint_source_measure(source, &array, array.dims, error) : ONWARD_OK;
    for (; code == ONWARD_OK && checkpoint_source_find_part(source, &array, &part); part.index++)
        if ((code = checkpoint_source_locate(source, &array, &part, &offset, error)) == ONWARD_OK)
            code = add_slab(list, (struct checkpoint_slab){number, id->shard, part.slab}, error);
    return code;
}

static int take_shard(const struct checkpoint_commit *commit, const struct copy_id *id,
                      struct checkpoint_shard *shard, struct slab_list *list, struct error *error)
{
    char path[PATH_MAX];
    struct checkpoint_source source = {.path = ""};
    int code = shard_path(path, commit->run, id, shard, error);
    if (code != ONWARD_OK ||
        (code = checkpoint_source_open(&source, path, NULL, error)) != ONWARD_OK)
        return code;
    summed_file_identify(&source.summed, &shard->bytes, shard->sum);
    code = checkpoint_source_check_id(&source, commit->id, id->shard, id->shard_count, error);
    if (code == ONWARD_OK)
        code = checkpoint_source_check_count(&source, commit->array_count, error);
    for (uint32_t i = 0; i < commit->array_count && code == ONWARD_OK; i++)
        code = take_parts(&source, id, commit->arrays[i], i, list, error);
    checkpoint_source_close(&source);
    return code;
}

int flush_commit(const char *run, const char *task, const struct copy_id *state,
                 const struct fence *fence, struct error *error)
{
    H5_QUIET;
    const struct checkpoint_id id = checkpoint_of(task, state);
    struct checkpoint_shard *shards = calloc(state->shard_count, sizeof *shards);
    struct description *all;
    struct slab_list list = {NULL, 0};
    struct checkpoint_commit commit = {
        .run = run, .id = &id, .shards = shards, .shard_count = state->shard_count};
    int code = load(run, &all, error);
    if (code == ONWARD_OK && !shards)
        code = error_set(error, ONWARD_ERR_MEMORY, "no memory for %u shards", state->shard_count);
    if (code == ONWARD_OK) {
        commit.arrays = all->arrays;
        commit.array_count = all->count;
    }
    struct copy_id each = *state;
    for (each.shard = 0; code == ONWARD_OK && each.shard < each.shard_count; each.shard++)
        code = take_shard(&commit, &each, &shards[each.shard], &list, error);
    if (code == ONWARD_OK) {
        checkpoint_join_ragged(all->arrays, all->count, list.slabs, list.count);
        commit.slabs = list.slabs;
        commit.slab_count = list.count;
        code = checkpoint_write_master(&commit, fence, error);
    }
    free(list.slabs);
    free(shards);
    free(all);
    return code;
}

/* ---- a flush of one host ---- */

struct host_choice {
    struct copy_id id;
    int64_t digest; /* 0: there are no slots, or they differ */
    uint32_t count;
};

static void choose_slots(void *context, const struct copy_id *id, int64_t digest)
{
    struct host_choice *choice = context;
    choice->digest = choice->count++ == 0 || digest == choice->digest ? digest : 0;
    choice->id = *id;
}

struct first_master {
    const struct fence *fence;
    char path[PATH_MAX];
};

/* Members may have committed the same step meanwhile. They then remove all other shards of it. */
static int check_first(const void *context, struct error *error)
{
    const struct first_master *master = context;
    int code = fence_check(master->fence, error);
    return code == ONWARD_OK && access(master->path, F_OK) == 0
               ? error_set(error, ONWARD_ERR_NOT_FOUND, "%.400s: exists already", master->path)
               : code;
}

int flush_host(const char *run, const struct saved_place *place, int64_t incarnation,
               const struct fence *fence, struct error *error)
{
    struct host_choice choice = {.count = 0};
    struct checkpoint_entry *entries = NULL;
    size_t count = 0;
    int code = flush_list(run, place, choose_slots, &choice, error);
    if (code == ONWARD_OK)
        code = checkpoint_list(run, place->task, &entries, &count, error);
    bool is_new = choice.digest != 0 && choice.id.incarnation == incarnation && choice.id.step > 0;
    for (size_t i = 0; i < count; i++)
        is_new &= !entries[i].usable || entries[i].id.step < choice.id.step;
    free(entries);
    if (code == ONWARD_OK && !is_new)
        code = error_set(error, ONWARD_ERR_NOT_FOUND, "this host has no copy of an unsaved step");
    struct first_master master = {.fence = fence};
    const struct fence if_first = {check_first, &master};
    if (code == ONWARD_OK)
        code = checkpoint_master_path(master.path, run, choice.id.step, error);
    if (code == ONWARD_OK)
        code = flush_write(run, place, &choice.id, choice.digest, error);
    return code == ONWARD_OK ? flush_commit(run, place->task, &choice.id, &if_first, error) : code;
}
