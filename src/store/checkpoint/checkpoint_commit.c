/* checkpoint_commit.c - commits a checkpoint by writing its master. The master's virtual datasets
 * show whole arrays, and its attributes list the shards with their checksums. */
#ifdef HAVE_CONFIG_H
#include "config.h"
#endif
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/element.h"
#include "store/checkpoint/checkpoint.h"
#include "store/checkpoint/checkpoint_internal.h"
#include "store/checkpoint/checkpoint_part.h"
#include "store/checkpoint/slab.h"
#include "store/io/file.h"
#include "store/io/h5.h"
#include "store/io/image.h"

/* HDF5 keeps each shard of a virtual dataset open. It reports no shard that it cannot open, even
 * for lack of descriptors, and shows the fill value instead. So a master with more shards than this
 * maps each array to the *index*, a file beside the shards whose datasets map the shards.
 *
 * Such a dataset has a type from which HDF5 cannot convert. The shards' elements go straight into
 * the reader's type, and only the fill value meets that conversion. A read is thus right, or fails.
 */
enum { MOST_DIRECT_SHARDS = 8 };

/* A virtual dataset while it is laid out. */
struct mapping {
    const struct checkpoint_commit *commit;
    const struct checkpoint_array *array;
    const char *folder; /* of the shards, as seen from the file that is laid out */
    hid_t creation, whole;
    uint64_t elements; /* elements mapped so far */
    uint64_t weight;   /* the slab_weight of those elements */
};

/* Maps one piece from slab_split to its box in the shard's dataset, which begins at `start`. */
static int map_piece(struct mapping *mapping, const struct onward_slab *piece, hid_t part,
                     const uint64_t *start, const char *source, const char *name)
{
    int ndims = mapping->array->ndims;
    hsize_t begin[CHECKPOINT_MAX_DIMS], extents[CHECKPOINT_MAX_DIMS],
        numbers[4][CHECKPOINT_MAX_DIMS];
    for (int d = 0; d < ndims; d++) {
        begin[d] = start[d];
        extents[d] = piece->count[d] * piece->block[d];
        numbers[0][d] = piece->start[d];
        numbers[1][d] = piece->stride[d];
        numbers[2][d] = piece->count[d];
        numbers[3][d] = piece->block[d];
    }
    if (H5Sselect_hyperslab(mapping->whole, H5S_SELECT_SET, numbers[0], numbers[1], numbers[2],
                            numbers[3]) < 0 ||
        H5Sselect_hyperslab(part, H5S_SELECT_SET, begin, NULL, extents, NULL) < 0 ||
        H5Pset_virtual(mapping->creation, mapping->whole, source, name, part) < 0)
        return -1;
    return 0;
}

/* Maps the part of the whole array that a shard's dataset holds. */
static int map_part(struct mapping *mapping, uint32_t shard, const struct checkpoint_part *part)
{
    const struct checkpoint_array *array = mapping->array;
    const struct checkpoint_commit *commit = mapping->commit;
    char source[CHECKPOINT_SHARD_BYTES + 64], name[CHECKPOINT_NAME_BYTES + 16];
    struct onward_slab pieces[SLAB_MAX_PIECES];
    uint64_t starts[SLAB_MAX_PIECES][ONWARD_MAX_DIMS];
    hsize_t extents[CHECKPOINT_MAX_DIMS];
    for (int d = 0; d < array->ndims; d++)
        extents[d] = slab_extent(&part->slab, d, array->dims);
    snprintf(source, sizeof source, "%s%s", mapping->folder, commit->shards[shard].file);
    checkpoint_part_name(name, array, part->index);
    int count = slab_split(&part->slab, array->ndims, array->dims, pieces, starts);
    H5_AUTO hid_t space = H5Screate_simple(array->ndims, extents, NULL);
    for (int i = 0; i < count; i++)
        if (space < 0 || map_piece(mapping, &pieces[i], space, starts[i], source, name) != 0)
            return -1;
    mapping->elements += slab_elements(&part->slab, array->ndims, array->dims);
    mapping->weight =
        slab_weight_sum(mapping->weight, slab_weight(&part->slab, array->ndims, array->dims));
    return 0;
}

static int map_rows(struct mapping *mapping)
{
    const struct checkpoint_array *array = mapping->array;
    uint32_t size = mapping->commit->shard_count;
    for (uint32_t shard = 0; shard < size; shard++) {
        uint64_t first = 0, count = 0;
        checkpoint_rows(array->dims[0], size, shard, &first, &count);
        struct checkpoint_part part = {0, slab_rows(array->ndims, array->dims, first, count)};
        if (count > 0 && map_part(mapping, shard, &part) != 0)
            return -1;
    }
    return 0;
}

static int map_slabs(struct mapping *mapping)
{
    const struct checkpoint_commit *commit = mapping->commit;
    uint32_t index = (uint32_t)(mapping->array - commit->arrays), number = 0, last = UINT32_MAX;
    for (uint32_t i = 0; i < commit->slab_count; i++) {
        const struct checkpoint_slab *slab = &commit->slabs[i];
        if (slab->array != index)
            continue;
        number = slab->shard == last ? number + 1 : 0;
        last = slab->shard;
        struct checkpoint_part part = {number, slab->slab};
        if (map_part(mapping, slab->shard, &part) != 0)
            return -1;
    }
    return 0;
}

/* Writes the dimension labels, in the format of H5DSset_label, and the unit. */
static int put_description(hid_t dataset, const struct checkpoint_array *array, struct error *error)
{
    char labels[CHECKPOINT_LABELS_BYTES], *rest = labels;
    const char *names[CHECKPOINT_MAX_DIMS];
    memcpy(labels, array->labels, sizeof labels);
    for (int d = 0; d < array->ndims; d++) {
        char *name = rest ? strsep(&rest, ",") : NULL;
        names[d] = name ? name : "";
    }
    int code = ONWARD_OK;
    if (array->labels[0])
        code = h5_put_texts(dataset, "DIMENSION_LABELS", H5T_VARIABLE, (uint64_t)array->ndims,
                            names, error);
    return code == ONWARD_OK && array->unit[0] ? h5_put_text(dataset, "units", array->unit, error)
                                               : code;
}

/* Every element of the array must be in exactly one part. */
static int check_cover(const struct mapping *mapping, struct error *error)
{
    const struct checkpoint_array *array = mapping->array;
    const struct onward_slab all = slab_whole(array->ndims, array->dims);
    uint64_t elements = slab_elements(&all, array->ndims, array->dims);
    if (mapping->elements != elements)
        return error_set(error, ONWARD_ERR_INPUT,
                         "array %s: the parts of the workers have %" PRIu64
                         " elements, expected each of the %" PRIu64 " once",
                         array->name, mapping->elements, elements);
    if (mapping->weight != slab_weight(&all, array->ndims, array->dims))
        return error_set(error, ONWARD_ERR_INPUT,
                         "array %s: the parts of the workers share elements and leave out as many, "
                         "expected each of the %" PRIu64 " once",
                         array->name, elements);
    return ONWARD_OK;
}

static int map_shards(struct mapping *mapping)
{
    return mapping->array->sharded ? map_slabs(mapping) : map_rows(mapping);
}

static int map_index(struct mapping *mapping)
{
    char source[CHECKPOINT_SHARD_BYTES + 64];
    snprintf(source, sizeof source, "%s%s" CHECKPOINT_INDEX_ENDING, mapping->folder,
             mapping->commit->shards[0].file);
    return H5Pset_virtual(mapping->creation, mapping->whole, source, mapping->array->name,
                          mapping->whole);
}

/* Returns a float with a normalization that HDF5 accepts, and converts to no other type. A compound
 * gets such members, since HDF5 converts it only to a compound with the same names. */
static hid_t make_unconvertible(hid_t like)
{
    hid_t type = H5Tcopy(H5T_NATIVE_FLOAT);
    bool is_made = H5Tset_norm(type, H5T_NORM_MSBSET) >= 0;
    if (H5Tget_class(like) == H5T_COMPOUND) {
        H5_AUTO hid_t member = type;
        unsigned count = (unsigned)H5Tget_nmembers(like);
        type = H5Tcreate(H5T_COMPOUND, count * sizeof(float));
        for (unsigned i = 0; is_made && i < count; i++) {
            char *name = H5Tget_member_name(like, i);
            is_made = name && H5Tinsert(type, name, i * sizeof(float), member) >= 0;
            H5free_memory(name);
        }
    }
    if (!is_made && type >= 0)
        H5Idec_ref(type);
    return is_made ? type : H5I_INVALID_HID;
}

/* The master's fill value has all bits set. That is NaN in every floating type, also in those that
 * an array of bytes holds. HDF5 would convert a NaN of any type, so the index has a number. Paths
 * are relative, so that the run directory can be moved. */
static int add_virtual(struct image *image, const struct checkpoint_commit *commit,
                       const struct checkpoint_array *array, bool is_index, struct error *error)
{
    static const float number[] = {1.5f, 1.5f};
    unsigned char missing[ELEMENT_MOST_BYTES];
    memset(missing, 0xff, sizeof missing);
    char folder[40] = "";
    bool maps_shards = is_index || commit->shard_count <= MOST_DIRECT_SHARDS;
    if (!is_index)
        snprintf(folder, sizeof folder, "step-%08" PRId64 ".shards/", commit->id->step);
    hsize_t extents[CHECKPOINT_MAX_DIMS];
    for (int i = 0; i < array->ndims; i++)
        extents[i] = array->dims[i];
    H5_AUTO hid_t whole = H5Screate_simple(array->ndims, extents, NULL);
    H5_AUTO hid_t creation = H5Pcreate(H5P_DATASET_CREATE);
    H5_AUTO hid_t element = h5_create_type(array->type);
    H5_AUTO hid_t type = is_index ? make_unconvertible(element) : H5Tcopy(element);
    struct mapping mapping = {commit, array, folder, creation, whole, 0, 0};
    if (whole < 0 || creation < 0 || type < 0 ||
        H5Pset_fill_value(creation, type, is_index ? (const void *)number : missing) < 0 ||
        (maps_shards ? map_shards(&mapping) : map_index(&mapping)) != 0 || H5Sselect_all(whole) < 0)
        return h5_fail(error, ONWARD_ERR_IO, "cannot map array %s", array->name);
    int code = maps_shards ? check_cover(&mapping, error) : ONWARD_OK;
    if (code != ONWARD_OK)
        return code;
    H5_AUTO hid_t dataset = h5_create_dataset(image->file, array->name, type, whole, creation);
    if (dataset < 0)
        return h5_fail(error, ONWARD_ERR_IO, "cannot lay out array %s", array->name);
    return put_description(dataset, array, error);
}

/* An array without elements has no part in any shard and nothing to map. */
static int add_array(struct image *image, const struct checkpoint_commit *commit,
                     const struct checkpoint_array *array, struct error *error)
{
    if (checkpoint_row_bytes(array) > 0)
        return add_virtual(image, commit, array, false, error);
    return image_array(image, array->name, array->type, array->ndims, array->dims, NULL, NULL, NULL,
                       error);
}

/* Writes the shards' names, sizes and checksums as three attributes. */
static int put_shards(hid_t file, const struct checkpoint_shard *shards, uint32_t size,
                      struct error *error)
{
    char(*names)[CHECKPOINT_SHARD_BYTES] = calloc(size, sizeof *names);
    char(*sums)[CHECKPOINT_SUM_BYTES] = calloc(size, sizeof *sums);
    uint64_t *bytes = calloc(size, sizeof *bytes);
    int code = ONWARD_OK;
    if (!names || !sums || !bytes)
        code = error_set(error, ONWARD_ERR_MEMORY, "out of memory for %" PRIu32 " shards", size);
    for (uint32_t i = 0; i < size && code == ONWARD_OK; i++) {
        snprintf(names[i], sizeof *names, "%s", shards[i].file);
        snprintf(sums[i], sizeof *sums, "%s", shards[i].sum);
        bytes[i] = shards[i].bytes;
    }
    if (code == ONWARD_OK)
        code = h5_put_texts(file, "shard_names", sizeof *names, size, names, error);
    if (code == ONWARD_OK)
        code = h5_put_list(file, "shard_bytes", H5T_NATIVE_UINT64, size, bytes, error);
    if (code == ONWARD_OK)
        code = h5_put_texts(file, "shard_xxh128", sizeof *sums, size, sums, error);
    free(names);
    free(sums);
    free(bytes);
    return code;
}

/* Writes the arrays' names and shapes as attributes. onward reads these instead of the virtual
 * datasets, whose mappings have no HDF5 checksum and open slowly with many shards. */
static int put_arrays(hid_t file, const struct checkpoint_array *arrays, uint32_t array_count,
                      struct error *error)
{
    char(*names)[CHECKPOINT_NAME_BYTES] = calloc(array_count + 1, sizeof *names);
    uint64_t(*shapes)[CHECKPOINT_SHAPE_NUMBERS] = calloc(array_count + 1, sizeof *shapes);
    int code = h5_put_int(file, "array_count", array_count, error);
    if (!names || !shapes)
        code = error_set(error, ONWARD_ERR_MEMORY, "out of memory for %" PRIu32 " arrays",
                         array_count);
    for (uint32_t i = 0; i < array_count && code == ONWARD_OK; i++) {
        snprintf(names[i], sizeof *names, "%s", arrays[i].name);
        shapes[i][0] = (uint64_t)arrays[i].type;
        shapes[i][1] = (uint64_t)arrays[i].ndims;
        for (int k = 0; k < arrays[i].ndims; k++)
            shapes[i][2 + k] = arrays[i].dims[k];
    }
    if (code == ONWARD_OK && array_count > 0)
        code = h5_put_texts(file, "array_names", sizeof *names, array_count, names, error);
    if (code == ONWARD_OK && array_count > 0)
        code = h5_put_list(file, "array_shapes", H5T_NATIVE_UINT64,
                           (uint64_t)array_count * CHECKPOINT_SHAPE_NUMBERS, shapes, error);
    free(names);
    free(shapes);
    return code;
}

/* Writes slab_table, which tells onward's readers which shard holds each hyperslab. */
static int put_slabs(hid_t file, const struct checkpoint_slab *slabs, uint32_t slab_count,
                     struct error *error)
{
    uint64_t(*numbers)[CHECKPOINT_SLAB_NUMBERS] = calloc(slab_count, sizeof *numbers);
    if (!numbers)
        return error_set(error, ONWARD_ERR_MEMORY, "out of memory for %" PRIu32 " hyperslabs",
                         slab_count);
    for (uint32_t i = 0; i < slab_count; i++) {
        numbers[i][0] = slabs[i].array;
        numbers[i][1] = slabs[i].shard;
        memcpy(&numbers[i][2], &slabs[i].slab, sizeof slabs[i].slab);
    }
    int code = h5_put_list(file, "slab_table", H5T_NATIVE_UINT64,
                           (uint64_t)slab_count * CHECKPOINT_SLAB_NUMBERS, numbers, error);
    free(numbers);
    return code;
}

static int format_version(const struct checkpoint_commit *commit)
{
    for (uint32_t i = 0; i < commit->array_count; i++)
        if (element_reals(commit->arrays[i].type) == 2)
            return CHECKPOINT_COMPLEX_VERSION;
    return CHECKPOINT_FORMAT_VERSION;
}

static int put_id(hid_t file, const struct checkpoint_commit *commit, struct error *error)
{
    const struct checkpoint_id *id = commit->id;
    const struct {
        const char *name;
        int64_t value;
    } numbers[] = {{"format_version", format_version(commit)},
                   {"step", id->step},
                   {"epoch", id->epoch},
                   {"incarnation", id->incarnation}};
    char now[40];
    time_text(now, sizeof now);
    int code = h5_put_text(file, "task", id->task, error);
    if (code == ONWARD_OK)
        code = h5_put_text(file, "time", now, error);
    if (code == ONWARD_OK)
        code = h5_put_text(file, "onward_version", PACKAGE_VERSION, error);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers && code == ONWARD_OK; i++)
        code = h5_put_int(file, numbers[i].name, numbers[i].value, error);
    return code;
}

static int put_metric(hid_t file, const struct checkpoint_metric *metric, struct error *error)
{
    if (!metric || !metric->name[0])
        return ONWARD_OK;
    int code = h5_put_text(file, "metric", metric->name, error);
    return code == ONWARD_OK ? h5_put_double(file, "metric_value", metric->value, error) : code;
}

/* Checks that each shard exists with its reported size. */
static int check_shards(const char *run, const struct checkpoint_id *id,
                        const struct checkpoint_shard *shards, uint32_t size, struct error *error)
{
    if (size == 0 || size > CHECKPOINT_MAX_SHARDS)
        return error_set(error, ONWARD_ERR_ARGUMENT, "%" PRIu32 " shards: expected 1 to %d", size,
                         CHECKPOINT_MAX_SHARDS);
    for (uint32_t i = 0; i < size; i++) {
        char path[PATH_MAX];
        struct stat status;
        if (strnlen(shards[i].file, CHECKPOINT_SHARD_BYTES) == CHECKPOINT_SHARD_BYTES ||
            strnlen(shards[i].sum, CHECKPOINT_SUM_BYTES) != CHECKPOINT_SUM_BYTES - 1)
            return error_set(error, ONWARD_ERR_ARGUMENT, "shard %" PRIu32 " has no name or sum", i);
        int code = checkpoint_shard_path(path, run, id->step, shards[i].file, error);
        if (code != ONWARD_OK)
            return code;
        if (stat(path, &status) != 0)
            return error_set_errno(error, ONWARD_ERR_NOT_FOUND, errno, "%s: no such shard", path);
        if ((uint64_t)status.st_size != shards[i].bytes)
            return error_set(error, ONWARD_ERR_CORRUPT, "%s: has %lld bytes, expected %" PRIu64,
                             path, (long long)status.st_size, shards[i].bytes);
    }
    return ONWARD_OK;
}

static int check_slabs(const struct checkpoint_commit *commit, struct error *error)
{
    const struct checkpoint_slab *before = NULL;
    if (commit->slab_count > CHECKPOINT_MAX_SLABS)
        return error_set(error, ONWARD_ERR_LIMIT, "%" PRIu32 " hyperslabs: expected at most %d",
                         commit->slab_count, CHECKPOINT_MAX_SLABS);
    for (uint32_t i = 0; i < commit->slab_count; i++) {
        const struct checkpoint_slab *slab = &commit->slabs[i];
        bool fits = slab->array < commit->array_count && slab->shard < commit->shard_count &&
                    commit->arrays[slab->array].sharded;
        bool is_ordered = !before || before->shard < slab->shard ||
                          (before->shard == slab->shard && before->array <= slab->array);
        if (!fits || !is_ordered)
            return error_set(error, ONWARD_ERR_ARGUMENT,
                             "hyperslab %" PRIu32 ": is of no sharded array, or out of order", i);
        before = slab;
    }
    return ONWARD_OK;
}

static int fill_master(struct image *image, const struct checkpoint_commit *commit,
                       struct error *error)
{
    int code = put_id(image->file, commit, error);
    if (code == ONWARD_OK)
        code = put_shards(image->file, commit->shards, commit->shard_count, error);
    if (code == ONWARD_OK)
        code = put_arrays(image->file, commit->arrays, commit->array_count, error);
    if (code == ONWARD_OK && commit->slab_count > 0)
        code = put_slabs(image->file, commit->slabs, commit->slab_count, error);
    for (uint32_t i = 0; i < commit->array_count && code == ONWARD_OK; i++)
        code = add_array(image, commit, &commit->arrays[i], error);
    return code;
}

static int write_index(const struct checkpoint_commit *commit, const struct fence *fence,
                       struct error *error)
{
    char name[CHECKPOINT_SHARD_BYTES + 16], path[PATH_MAX];
    struct image image;
    snprintf(name, sizeof name, "%s" CHECKPOINT_INDEX_ENDING, commit->shards[0].file);
    int code = checkpoint_shard_path(path, commit->run, commit->id->step, name, error);
    if (code == ONWARD_OK)
        code = image_open(&image, IMAGE_UNGUARDED, error);
    if (code != ONWARD_OK)
        return code;
    image.fence = fence;
    for (uint32_t i = 0; i < commit->array_count && code == ONWARD_OK; i++)
        if (checkpoint_row_bytes(&commit->arrays[i]) > 0)
            code = add_virtual(&image, commit, &commit->arrays[i], true, error);
    if (code == ONWARD_OK)
        code = image_save(&image, path, NULL, NULL, error);
    image_close(&image);
    return code;
}

int checkpoint_write_master(const struct checkpoint_commit *commit, const struct fence *fence,
                            struct error *error)
{
    H5_QUIET;
    char path[PATH_MAX];
    struct image image;
    int code = checkpoint_check_id(commit->id, error);
    if (code == ONWARD_OK)
        code = checkpoint_check_arrays(commit->arrays, commit->array_count, error);
    if (code == ONWARD_OK)
        code = check_shards(commit->run, commit->id, commit->shards, commit->shard_count, error);
    if (code == ONWARD_OK)
        code = check_slabs(commit, error);
    if (code == ONWARD_OK && commit->shard_count > MOST_DIRECT_SHARDS)
        code = write_index(commit, fence, error);
    if (code == ONWARD_OK)
        code = checkpoint_master_path(path, commit->run, commit->id->step, error);
    if (code == ONWARD_OK)
        code = image_open(&image, IMAGE_SEALED, error);
    if (code != ONWARD_OK)
        return code;
    image.fence = fence;
    code = fill_master(&image, commit, error);
    if (code == ONWARD_OK)
        code = put_metric(image.file, commit->metric, error);
    if (code == ONWARD_OK)
        code = image_save(&image, path, NULL, NULL, error);
    image_close(&image);
    return code;
}

bool checkpoint_may_thread(void)
{
    hbool_t is_safe = false;
    return H5is_library_threadsafe(&is_safe) >= 0 && is_safe;
}
