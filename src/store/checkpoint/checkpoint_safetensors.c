/* checkpoint_safetensors.c - exports one model of a Python program with task.keep().
 *
 * The text at the start of kept.bytes says where each tensor is (doc/developers/kept.md). One pass
 * over the shard files copies the tensors through a small buffer. Tied weights are written under
 * each of their names, since only the model's class knows which name may be left out. */
#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/words.h"
#include "store/checkpoint/checkpoint_frozen.h"
#include "store/checkpoint/checkpoint_text.h"
#include "store/checkpoint/slab.h"
#include "store/io/file.h"
#include "store/io/h5.h"

enum { LENGTH_BYTES = 8, BUFFER_BYTES = 1 << 22 };

static const struct type {
    const char *torch, *numpy, *name;
    uint64_t width;
} types[] = {{"float64", "<f8", "F64", 8},      {"int64", "<i8", "I64", 8},
             {"uint64", "<u8", "U64", 8},       {"complex64", "<c8", "C64", 8},
             {"float32", "<f4", "F32", 4},      {"int32", "<i4", "I32", 4},
             {"uint32", "<u4", "U32", 4},       {"float16", "<f2", "F16", 2},
             {"bfloat16", "", "BF16", 2},       {"int16", "<i2", "I16", 2},
             {"uint16", "<u2", "U16", 2},       {"int8", "|i1", "I8", 1},
             {"uint8", "|u1", "U8", 1},         {"bool", "|b1", "BOOL", 1},
             {"float8_e5m2", "", "F8_E5M2", 1}, {"float8_e4m3fn", "", "F8_E4M3", 1}};

struct tensor {
    const char *name;
    const struct type *type;
    const json_t *shape;
    const char *frozen; /* the name of its own file, or NULL */
    bool is_sharded;
    uint64_t from;        /* its place in kept.bytes and kept.tail together, or in each shard */
    uint64_t share_bytes; /* of a full shard; all of it unless it is sharded */
    uint64_t bytes, to;   /* `to` counts from the end of the header */
};

struct job {
    const char *path;
    struct kept_text kept;
    struct tensor *tensors;
    size_t tensor_count;
    uint64_t header_bytes;
    int fd;
    char *buffer;
    struct error *error;
};

static int refuse(const struct job *job, const char *what)
{
    return error_set(job->error, ONWARD_ERR_INPUT, "checkpoint of step %" PRId64 ": %s",
                     job->kept.master.id.step, what);
}

/* Returns the description of the tensor that `value` stands for, or NULL for any other value. */
static const json_t *find_place(const struct job *job, const json_t *value)
{
    const char *kind = json_string_value(json_object_get(value, "?"));
    return kind && strcmp(kind, "tensor") == 0
               ? json_array_get(json_object_get(job->kept.head, "tensors"),
                                kept_text_count(json_object_get(value, "=")))
               : NULL;
}

static bool is_model(const struct job *job, json_t *state)
{
    const char *key;
    json_t *value;
    json_object_foreach(state, key, value) if (find_place(job, value)) return true;
    return false;
}

/* Without a wish it is the only kept model, or else the one named "model". */
static int choose_model(const struct job *job, const char **name, json_t **model)
{
    char names[200], text[400];
    struct words words = words_start(names, sizeof names);
    const char *key, *only = NULL;
    size_t count = 0;
    json_t *value, *values = json_object_get(json_object_get(job->kept.head, "tree"), "values");
    json_object_foreach(values, key, value)
    {
        if (is_model(job, value))
            words_add(&words, "%s%s", count++ ? ", " : "", only = key);
    }
    *name = *name ? *name : count == 1 ? only : "model";
    *model = json_object_get(values, *name);
    if (is_model(job, *model))
        return ONWARD_OK;
    snprintf(text, sizeof text, "no kept model is called %.60s; expected %s%s", *name,
             count ? "--model with one of: " : "a model in task.keep()", count ? names : "");
    return refuse(job, text);
}

static const struct type *find_type(const char *name)
{
    for (size_t i = 0; name && *name && i < sizeof types / sizeof *types; i++)
        if (strcmp(name, types[i].torch) == 0 || strcmp(name, types[i].numpy) == 0)
            return &types[i];
    return NULL;
}

/* Returns false unless the tensor lies within its array. */
static bool measure(const struct job *job, const json_t *place, struct tensor *tensor)
{
    int index = tensor->is_sharded ? job->kept.shards_array : job->kept.bytes_array;
    if (index == KEPT_NO_ARRAY)
        return false;
    const uint64_t *dims = job->kept.master.arrays[index].dims;
    uint64_t row_bytes = tensor->type->width;
    uint64_t rows =
        json_array_size(tensor->shape) ? kept_text_count(json_array_get(tensor->shape, 0)) : 1;
    for (size_t d = 1; d < json_array_size(tensor->shape); d++)
        if (__builtin_mul_overflow(row_bytes, kept_text_count(json_array_get(tensor->shape, d)),
                                   &row_bytes))
            return false;
    if (dims[0] == 0 || __builtin_mul_overflow(rows, row_bytes, &tensor->bytes))
        return false;
    tensor->share_bytes = (rows + dims[0] - 1) / dims[0] * row_bytes;
    tensor->from = tensor->is_sharded
                       ? kept_text_count(json_object_get(place, "shard_at"))
                       : job->kept.tensors_begin + kept_text_count(json_object_get(place, "at"));
    uint64_t end = dims[1];
    if (!tensor->is_sharded && job->kept.tail_array != KEPT_NO_ARRAY) {
        const uint64_t *tail = job->kept.master.arrays[job->kept.tail_array].dims;
        end += tail[0] * tail[1];
    }
    return tensor->bytes == 0 || tensor->frozen ||
           (tensor->from <= end && tensor->share_bytes <= end - tensor->from);
}

/* torch.compile puts a prefix before each name, which the model's own class does not know. */
static int list_tensors(struct job *job, json_t *model)
{
    static const char compiled[] = "_orig_mod.";
    char text[300];
    const char *key;
    json_t *value;
    job->tensors = calloc(json_object_size(model), sizeof *job->tensors);
    if (!job->tensors)
        return error_set(job->error, ONWARD_ERR_MEMORY, "no memory to list the tensors");
    json_object_foreach(model, key, value)
    {
        const json_t *place = find_place(job, value);
        if (!place)
            continue;
        struct tensor *tensor = &job->tensors[job->tensor_count++];
        tensor->name = strncmp(key, compiled, strlen(compiled)) ? key : key + strlen(compiled);
        tensor->type = find_type(json_string_value(json_object_get(place, "type")));
        tensor->shape = json_object_get(place, "shape");
        tensor->frozen = json_string_value(json_object_get(place, "frozen"));
        tensor->is_sharded = json_object_get(place, "shard_at") != NULL;
        if (tensor->type && measure(job, place, tensor))
            continue;
        snprintf(text, sizeof text, "tensor %.200s %s", key,
                 tensor->type ? "is not within the stored bytes"
                              : "has a type that safetensors lacks");
        return refuse(job, text);
    }
    return ONWARD_OK;
}

static json_t *describe(const struct tensor *tensor)
{
    json_t *shape = json_array();
    for (size_t d = 0; d < json_array_size(tensor->shape); d++)
        json_array_append_new(
            shape, json_integer((json_int_t)kept_text_count(json_array_get(tensor->shape, d))));
    return json_pack("{s:s, s:o, s:[I, I]}", "dtype", tensor->type->name, "shape", shape,
                     "data_offsets", (json_int_t)tensor->to,
                     (json_int_t)(tensor->to + tensor->bytes));
}

/* The format allows no gaps. So the widest types come first, and every tensor is aligned. */
static int write_header(struct job *job)
{
    json_t *header = json_pack("{s:{s:s}}", "__metadata__", "format", "pt");
    uint64_t end = 0;
    int failed = 0;
    for (uint64_t width = 8; width > 0; width /= 2)
        for (size_t i = 0; i < job->tensor_count; i++) {
            struct tensor *tensor = &job->tensors[i];
            if (tensor->type->width != width)
                continue;
            tensor->to = end;
            end += tensor->bytes;
            failed |= json_object_set_new(header, tensor->name, describe(tensor));
        }
    size_t text_bytes = failed ? 0 : json_dumpb(header, NULL, 0, JSON_COMPACT);
    uint64_t length = (text_bytes + 7) / 8 * 8;
    char *bytes = length ? malloc(LENGTH_BYTES + length) : NULL;
    int code = bytes ? ONWARD_OK
                     : error_set(job->error, ONWARD_ERR_MEMORY, "no memory to list the tensors");
    job->header_bytes = LENGTH_BYTES + length;
    if (bytes) {
        memcpy(bytes, &length, LENGTH_BYTES);
        memset(bytes + LENGTH_BYTES, ' ', length);
        json_dumpb(header, bytes + LENGTH_BYTES, length, JSON_COMPACT);
        code = file_write_at(job->fd, bytes, job->header_bytes, 0, job->path, job->error);
    }
    json_decref(header);
    free(bytes);
    return code;
}

/* Copies the tensor's bytes from `begin` to before `end`. The first is at `offset` in the file. */
static int copy_range(const struct job *job, struct checkpoint_source *source, uint64_t offset,
                      uint64_t begin, uint64_t end, const struct tensor *tensor)
{
    int code = ONWARD_OK;
    end = end < tensor->bytes ? end : tensor->bytes;
    for (uint64_t at = begin; at < end && code == ONWARD_OK; at += BUFFER_BYTES) {
        size_t bytes = end - at < BUFFER_BYTES ? (size_t)(end - at) : BUFFER_BYTES;
        code = summed_file_read(&source->summed, job->buffer, bytes, offset + (at - begin),
                                job->error);
        if (code == ONWARD_OK)
            code = file_write_at(job->fd, job->buffer, bytes, job->header_bytes + tensor->to + at,
                                 job->path, job->error);
    }
    return code;
}

/* Copies what one part of an array has of the tensor. `offset` is where that part is in the file.
 */
static int copy_share(const struct job *job, struct checkpoint_source *source, uint64_t offset,
                      int array, const struct onward_slab *slab, const struct tensor *tensor)
{
    const struct checkpoint_array *arrays = job->kept.master.arrays;
    const uint64_t row = slab->start[0], *dims = arrays[array].dims;
    if (tensor->is_sharded)
        return copy_range(job, source, offset + tensor->from, row * tensor->share_bytes,
                          (row + 1) * tensor->share_bytes, tensor);
    uint64_t first =
        row * dims[1] + (array == job->kept.tail_array ? arrays[job->kept.bytes_array].dims[1] : 0);
    uint64_t end = first + slab_extent(slab, 0, dims) * dims[1];
    uint64_t begin = first > tensor->from ? first : tensor->from;
    return begin < end ? copy_range(job, source, offset + (begin - first), begin - tensor->from,
                                    end - tensor->from, tensor)
                       : ONWARD_OK;
}

struct frozen_copy {
    const struct job *job;
    const struct tensor *tensor;
};

static int copy_frozen(void *context, const void *piece, size_t bytes, uint64_t at)
{
    const struct frozen_copy *copy = context;
    const struct job *job = copy->job;
    return file_write_at(job->fd, piece, bytes, job->header_bytes + copy->tensor->to + at,
                         job->path, job->error);
}

static int copy_parts(const struct job *job, struct checkpoint_source *source, uint32_t rank,
                      int array)
{
    struct checkpoint_part part;
    uint64_t offset = 0;
    int code = ONWARD_OK;
    for (uint32_t k = 0; array != KEPT_NO_ARRAY && code == ONWARD_OK &&
                         checkpoint_part_of(&job->kept.master, (uint32_t)array, rank, k, &part);
         k++) {
        code = checkpoint_source_locate(source, &job->kept.master.arrays[array], &part, &offset,
                                        job->error);
        for (size_t i = 0; i < job->tensor_count && code == ONWARD_OK; i++)
            if (!job->tensors[i].frozen &&
                job->tensors[i].is_sharded == (array == job->kept.shards_array))
                code = copy_share(job, source, offset, array, &part.slab, &job->tensors[i]);
    }
    return code;
}

static int write_tensors(struct job *job)
{
    char temporary[PATH_MAX + 64];
    struct checkpoint_source source = {0};
    if (!(job->buffer = malloc(BUFFER_BYTES)))
        return error_set(job->error, ONWARD_ERR_MEMORY, "no memory to copy the tensors");
    int code = file_temporary(job->path, temporary, sizeof temporary, &job->fd, job->error);
    if (code != ONWARD_OK)
        return code;
    code = write_header(job);
    for (uint32_t rank = 0; rank < job->kept.master.shard_count && code == ONWARD_OK; rank++) {
        if ((code = kept_text_open_shard(&job->kept, rank, &source, job->error)) != ONWARD_OK)
            break;
        code = copy_parts(job, &source, rank, job->kept.bytes_array);
        if (code == ONWARD_OK)
            code = copy_parts(job, &source, rank, job->kept.shards_array);
        if (code == ONWARD_OK)
            code = copy_parts(job, &source, rank, job->kept.tail_array);
        checkpoint_source_close(&source);
    }
    for (size_t i = 0; i < job->tensor_count && code == ONWARD_OK; i++)
        if (job->tensors[i].frozen)
            code =
                frozen_read(job->kept.run, job->tensors[i].frozen, job->tensors[i].bytes,
                            copy_frozen, &(struct frozen_copy){job, &job->tensors[i]}, job->error);
    return file_finish(code, job->fd, temporary, job->path, NULL, job->error);
}

static int write_model(struct job *job, const char *name, bool replace)
{
    char directory[PATH_MAX], path[PATH_MAX], place[PATH_MAX];
    json_t *model;
    int code = choose_model(job, &name, &model);
    if (code == ONWARD_OK)
        code = list_tensors(job, model);
    const json_t *configs = json_object_get(json_object_get(job->kept.head, "tree"), "configs");
    const char *config = json_string_value(json_object_get(configs, name));
    if (code == ONWARD_OK && config)
        code = file_parent(directory, sizeof directory, job->path, job->error);
    if (code == ONWARD_OK && config)
        code = file_join(path, sizeof path, directory, "config.json", job->error);
    if (code == ONWARD_OK && config)
        code = checkpoint_export_place(place, path, replace, job->error);
    if (code == ONWARD_OK)
        code = write_tensors(job);
    return code == ONWARD_OK && config ? file_replace(place, config, strlen(config), job->error)
                                       : code;
}

int checkpoint_export_model(const char *run, int64_t step, const char *name, const char *place,
                            bool replace, struct error *error)
{
    H5_QUIET;
    struct job job = {.path = place, .error = error};
    int code = kept_text_open(&job.kept, run, step, error);
    if (code != ONWARD_OK)
        return code;
    uint64_t format = kept_text_count(json_object_get(job.kept.head, "format"));
    code = format == 1 || format == 2
               ? write_model(&job, name, replace)
               : refuse(&job, "a .safetensors file needs a Python program with task.keep() and "
                              "task.steps(); expected FILE.h5 or FILE.npz");
    free(job.tensors);
    free(job.buffer);
    kept_text_close(&job.kept);
    return code;
}
