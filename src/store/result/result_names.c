/* result_names.c - see result_names.h. */
#include "store/result/result_names.h"

#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>

#include "store/io/h5.h"

int names_put(hid_t file, const char *name, const char *texts, size_t text_bytes, uint64_t count,
              hid_t *dataset, struct error *error)
{
    hsize_t extent = count;
    H5_AUTO hid_t type = H5Tcopy(H5T_C_S1);
    H5_AUTO hid_t space = H5Screate_simple(1, &extent, NULL);
    H5_AUTO hid_t creation = H5Pcreate(H5P_DATASET_CREATE);
    if (type < 0 || space < 0 || creation < 0 || H5Tset_size(type, text_bytes) < 0 ||
        H5Tset_cset(type, H5T_CSET_UTF8) < 0)
        return h5_fail(error, ONWARD_ERR_IO, "cannot lay out %s", name);
    hid_t stored = h5_create_dataset(file, name, type, space, creation);
    if (stored >= 0 && H5Dwrite(stored, type, H5S_ALL, H5S_ALL, H5P_DEFAULT, texts) < 0)
        h5_close(&stored);
    if (stored < 0)
        return h5_fail(error, ONWARD_ERR_IO, "cannot lay out %s", name);
    if (dataset)
        *dataset = stored;
    else
        h5_close(&stored);
    return ONWARD_OK;
}

/* Reads variable-length strings, which HDF5 allocates one by one. */
static bool copy_texts(hid_t dataset, hid_t type, hid_t space, char *texts, size_t text_bytes,
                       uint64_t count)
{
    char **read = calloc(count + 1, sizeof *read);
    bool complete = read && H5Dread(dataset, type, H5S_ALL, H5S_ALL, H5P_DEFAULT, read) >= 0;
    for (uint64_t i = 0; complete && i < count; i++)
        snprintf(texts + i * text_bytes, text_bytes, "%s", read[i] ? read[i] : "");
    if (complete)
        H5Dvlen_reclaim(type, space, H5P_DEFAULT, read);
    free(read);
    return complete;
}

static bool read_texts(hid_t dataset, hid_t stored, hid_t space, char *texts, size_t text_bytes,
                       uint64_t count)
{
    H5_AUTO hid_t type = H5Tcopy(stored);
    if (H5Tis_variable_str(stored) > 0)
        return copy_texts(dataset, type, space, texts, text_bytes, count);
    return H5Tset_size(type, text_bytes) >= 0 && H5Tset_strpad(type, H5T_STR_NULLTERM) >= 0 &&
           H5Dread(dataset, type, H5S_ALL, H5S_ALL, H5P_DEFAULT, texts) >= 0;
}

char *names_get(hid_t file, const char *name, size_t text_bytes, uint64_t count)
{
    if (H5Lexists(file, name, H5P_DEFAULT) <= 0)
        return NULL;
    H5_AUTO hid_t dataset = H5Dopen2(file, name, H5P_DEFAULT);
    H5_AUTO hid_t space = H5Dget_space(dataset);
    H5_AUTO hid_t stored = H5Dget_type(dataset);
    if (space < 0 || stored < 0 || (uint64_t)H5Sget_simple_extent_npoints(space) != count ||
        H5Tget_class(stored) != H5T_STRING)
        return NULL;
    char *texts = calloc(count + 1, text_bytes);
    if (texts && !read_texts(dataset, stored, space, texts, text_bytes, count)) {
        free(texts);
        return NULL;
    }
    for (uint64_t i = 0; texts && i < count; i++)
        texts[(i + 1) * text_bytes - 1] = '\0';
    return texts;
}
