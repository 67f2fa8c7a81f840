/* result_read.c - see result_read.h. */
#include "store/result/result_read.h"

#include <stdio.h>
#include <stdlib.h>

#include "store/io/h5.h"
#include "store/result/result_names.h"

enum { MAX_DIMS = 8 };

struct stored_result {
    hid_t file;
    char where[256];
};

int stored_result_open(const char *path, struct stored_result **result, struct error *error)
{
    H5_QUIET;
    struct stored_result *opened = calloc(1, sizeof *opened);
    *result = NULL;
    if (!opened)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", path);
    snprintf(opened->where, sizeof opened->where, "%s", path);
    opened->file = h5_open_file(path);
    if (opened->file >= 0 && H5Aexists(opened->file, "task") > 0 &&
        H5Aexists(opened->file, "config") > 0) {
        *result = opened;
        return ONWARD_OK;
    }
    stored_result_close(opened);
    return error_set(error, ONWARD_ERR_INPUT, "%s: expected the result.h5 of a trained model",
                     path);
}

void stored_result_close(struct stored_result *result)
{
    H5_QUIET;
    if (!result)
        return;
    h5_close(&result->file);
    free(result);
}

bool stored_result_has(const struct stored_result *result, const char *name)
{
    H5_QUIET;
    return H5Oexists_by_name(result->file, name, H5P_DEFAULT) > 0;
}

int stored_result_text(const struct stored_result *result, const char *name, char *text,
                       size_t text_bytes, struct error *error)
{
    H5_QUIET;
    return h5_get_text(result->file, name, result->where, text, text_bytes, error);
}

int stored_result_integer(const struct stored_result *result, const char *name, int64_t *value,
                          struct error *error)
{
    H5_QUIET;
    return h5_get_int(result->file, name, result->where, value, error);
}

int stored_result_number(const struct stored_result *result, const char *name, double *value,
                         struct error *error)
{
    H5_QUIET;
    return h5_get_double(result->file, name, result->where, value, error);
}

int stored_result_array(const struct stored_result *result, const char *name, int type, int ndims,
                        uint64_t *dims, void **data, struct error *error)
{
    H5_QUIET;
    hsize_t extents[MAX_DIMS] = {0};
    uint64_t bytes = 0;
    *data = NULL;
    H5_AUTO hid_t dataset = H5Dopen2(result->file, name, H5P_DEFAULT);
    H5_AUTO hid_t space = dataset < 0 ? H5I_INVALID_HID : H5Dget_space(dataset);
    if (space < 0)
        return h5_fail_reading(error, "%s: cannot open dataset %s", result->where, name);
    if (H5Sget_simple_extent_ndims(space) != ndims || ndims > MAX_DIMS)
        return error_set(error, ONWARD_ERR_CORRUPT, "%s: dataset %s: expected %d dimensions",
                         result->where, name, ndims);
    H5Sget_simple_extent_dims(space, extents, NULL);
    for (int i = 0; i < ndims; i++)
        dims[i] = extents[i];
    if (!h5_array_bytes(type, ndims, dims, &bytes))
        return error_set(error, ONWARD_ERR_CORRUPT, "%s: dataset %s is larger than any file",
                         result->where, name);
    *data = malloc(bytes + 1);
    if (!*data)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", result->where);
    H5_AUTO hid_t element = h5_create_type(type);
    if (element >= 0 && H5Dread(dataset, element, H5S_ALL, H5S_ALL, H5P_DEFAULT, *data) >= 0)
        return ONWARD_OK;
    free(*data);
    *data = NULL;
    return h5_fail_reading(error, "%s: cannot read dataset %s", result->where, name);
}

char *stored_result_names(const struct stored_result *result, const char *name, size_t text_bytes,
                          uint64_t count)
{
    H5_QUIET;
    return names_get(result->file, name, text_bytes, count);
}
