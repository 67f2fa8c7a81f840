/* checkpoint_named.c - shows each tensor of a Python program under its own name.
 *
 * Tasks of task.batches, which releases up to 0.8 had, keep all tensors of one type in one
 * array. The array state.text gives their positions in JSON. Here each tensor becomes a virtual
 * dataset over its part of that array, such as model/0.weight, for h5py, h5dump and people. onward
 * itself never reads these datasets, so an unreadable state.text loses only the named views. */
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/checkpoint/checkpoint_internal.h"
#include "store/io/h5.h"
#include "store/io/image.h"

static const char text_name[] = "state.text";

enum { MAX_TEXT_BYTES = 1 << 28 };

static const struct checkpoint_array *find(const struct checkpoint_commit *commit, const char *name)
{
    for (uint32_t i = 0; i < commit->array_count; i++)
        if (strcmp(commit->arrays[i].name, name) == 0)
            return commit->arrays[i].sharded ? NULL : &commit->arrays[i];
    return NULL;
}

/* Reads one shard's part of state.text into `text`. */
static bool read_shard(const struct checkpoint_commit *commit, uint32_t rank, char *text,
                       uint64_t count)
{
    char path[PATH_MAX];
    const char *name = commit->shards[rank].file;
    if (checkpoint_shard_path(path, commit->run, commit->id->step, name, NULL) != ONWARD_OK)
        return false;
    H5_AUTO hid_t file = h5_open_file(path);
    H5_AUTO hid_t dataset = file < 0 ? -1 : H5Dopen2(file, text_name, H5P_DEFAULT);
    H5_AUTO hid_t space = dataset < 0 ? -1 : H5Dget_space(dataset);
    return space >= 0 && H5Sget_simple_extent_npoints(space) == (hssize_t)count &&
           H5Dread(dataset, H5T_NATIVE_UINT8, H5S_ALL, H5S_ALL, H5P_DEFAULT, text) >= 0;
}

/* Returns NULL if state.text cannot be read or is not JSON. */
static json_t *read_text(const struct checkpoint_commit *commit,
                         const struct checkpoint_array *array)
{
    uint64_t bytes = array->dims[0];
    char *text = array->ndims == 1 && array->type == ONWARD_BYTE && bytes <= MAX_TEXT_BYTES
                     ? malloc(bytes)
                     : NULL;
    bool is_whole = text != NULL;
    for (uint32_t rank = 0; rank < commit->shard_count && is_whole; rank++) {
        uint64_t first = 0, count = 0;
        checkpoint_rows(bytes, commit->shard_count, rank, &first, &count);
        is_whole = count == 0 || read_shard(commit, rank, text + first, count);
    }
    json_t *root = is_whole ? json_loadb(text, strnlen(text, bytes), 0, NULL) : NULL;
    free(text);
    return root;
}

/* Reads a tensor's extents, in elements of its array. A type that onward does not know is shown as
 * bytes, with one extra dimension. Returns the number of dimensions, or 0 if the tensor cannot be
 * shown. */
static int read_shape(const json_t *shape, uint64_t width, hsize_t *extents, uint64_t *elements)
{
    int ndims = (int)json_array_size(shape);
    if (ndims >= CHECKPOINT_MAX_DIMS)
        return 0;
    *elements = width;
    for (int d = 0; d < ndims; d++) {
        json_int_t extent = json_integer_value(json_array_get(shape, (size_t)d));
        if (extent <= 0 || (uint64_t)extent > UINT32_MAX || *elements > UINT64_MAX / UINT32_MAX)
            return 0;
        extents[d] = (hsize_t)extent;
        *elements *= (uint64_t)extent;
    }
    if (width > 1 || ndims == 0)
        extents[ndims++] = width;
    return ndims;
}

/* Returns the bytes per element of a PyTorch type that onward stores as bytes. */
static uint64_t width_of(const char *type)
{
    static const struct {
        const char *name;
        uint64_t width;
    } widths[] = {{"float16", 2}, {"bfloat16", 2},  {"int16", 2},     {"uint16", 2},
                  {"uint32", 4},  {"complex32", 4}, {"complex64", 8}, {"complex128", 16}};
    size_t length = strcspn(type, " ");
    for (size_t i = 0; i < sizeof widths / sizeof *widths; i++)
        if (strlen(widths[i].name) == length && strncmp(widths[i].name, type, length) == 0)
            return widths[i].width;
    return 1;
}

static void show(const struct image *image, const char *name, const char *type,
                 const struct checkpoint_array *array, const json_t *shape, uint64_t byte)
{
    hsize_t extents[CHECKPOINT_MAX_DIMS + 1], all = array->dims[0], count;
    uint64_t elements, first = byte / h5_type_bytes(array->type);
    int ndims =
        read_shape(shape, array->type == ONWARD_BYTE ? width_of(type) : 1, extents, &elements);
    if (ndims == 0 || array->ndims != 1 || first > all || elements > all - first)
        return;
    count = elements;
    H5_AUTO hid_t whole = H5Screate_simple(ndims, extents, NULL);
    H5_AUTO hid_t source = H5Screate_simple(1, &all, NULL);
    H5_AUTO hid_t creation = H5Pcreate(H5P_DATASET_CREATE);
    hsize_t start = first;
    if (H5Sselect_hyperslab(source, H5S_SELECT_SET, &start, NULL, &count, NULL) < 0 ||
        H5Pset_virtual(creation, whole, ".", array->name, source) < 0)
        return;
    H5_AUTO hid_t dataset =
        h5_create_dataset(image->file, name, h5_type(array->type), whole, creation);
    if (dataset >= 0 && array->type == ONWARD_BYTE)
        h5_put_text(dataset, "type", type, NULL);
}

void checkpoint_show_tensors(const struct image *image, const struct checkpoint_commit *commit)
{
    const struct checkpoint_array *text = find(commit, text_name);
    json_t *root = text ? read_text(commit, text) : NULL;
    const json_t *tensors = json_object_get(root, "tensors");
    for (size_t i = 0; i < json_array_size(tensors); i++) {
        const char *name, *type, *place;
        json_t *shape;
        json_int_t byte;
        if (json_unpack(json_array_get(tensors, i), "[s,s,o,s,I]", &name, &type, &shape, &place,
                        &byte) != 0 ||
            byte < 0)
            continue;
        const struct checkpoint_array *array = find(commit, place);
        if (array && array != text)
            show(image, name, type, array, shape, (uint64_t)byte);
    }
    json_decref(root);
}
