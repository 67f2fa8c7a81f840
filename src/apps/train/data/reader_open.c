/* reader_open.c - opening a split: its datasets, their types and extents, its classes. */
#include "apps/train/data/reader_internal.h"

#include <float.h>
#include <inttypes.h>
#include <limits.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file_head.h"
#include "base/pages.h"

enum { READER_MAX_FEATURES = 1 << 28, LIST_BYTES = 200 };

/* Opens x and y in the split's group. With `is_flat`, opens top-level datasets such as x_train and
 * y_train, a common layout. Returns false if the datasets are missing. */
static bool find_datasets(struct reader *reader, const struct reader_place *place, bool is_flat)
{
    char x_name[160], y_name[160];
    const char *split = place->split, *x = place->x ? place->x : "x",
               *y = place->y ? place->y : "y";
    snprintf(x_name, sizeof x_name, "%s%c%s", is_flat ? x : split, is_flat ? '_' : '/',
             is_flat ? split : x);
    snprintf(y_name, sizeof y_name, "%s%c%s", is_flat ? y : split, is_flat ? '_' : '/',
             is_flat ? split : y);
    h5_close(&reader->x);
    h5_close(&reader->y);
    reader->x = H5Dopen2(reader->file, x_name, H5P_DEFAULT);
    if (!place->has_no_y)
        reader->y = H5Dopen2(reader->file, y_name, H5P_DEFAULT);
    reader->is_flat = is_flat;
    return reader->x >= 0 && (reader->y >= 0 || place->has_no_y);
}

/* Reads and checks a dataset's type class and extents. */
static int inspect(const struct reader *reader, hid_t dataset, const char *name, int *ndims,
                   hsize_t *extents, H5T_class_t *type, struct error *error)
{
    H5_AUTO hid_t space = H5Dget_space(dataset);
    H5_AUTO hid_t stored = H5Dget_type(dataset);
    if (space < 0 || stored < 0)
        return h5_fail_reading(error, "%s: cannot read dataset %s", reader->where, name);
    *ndims = H5Sget_simple_extent_ndims(space);
    *type = H5Tget_class(stored);
    if (*ndims < 1 || *ndims > READER_MAX_DIMS)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: dataset %s has %d dimensions, expected 1 to %d", reader->where, name,
                         *ndims, READER_MAX_DIMS);
    if (*type == H5T_STRING)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: dataset %s holds texts, expected numbers, such as "
                         "np.unique(%s, return_inverse=True)[1] makes of them",
                         reader->where, name, name);
    /* h5py's bool is an enum */
    if (*type != H5T_INTEGER && *type != H5T_FLOAT && *type != H5T_ENUM)
        return error_set(error, ONWARD_ERR_INPUT, "%s: dataset %s: expected numbers", reader->where,
                         name);
    H5Sget_simple_extent_dims(space, extents, NULL);
    return ONWARD_OK;
}

/* Lists the names in a group, for a message. */
static void list_group(hid_t file, const char *group, char *list, size_t list_bytes)
{
    H5G_info_t info = {.nlinks = 0};
    size_t used = 0;
    list[0] = '\0';
    if (H5Gget_info_by_name(file, group, &info, H5P_DEFAULT) < 0)
        return;
    for (hsize_t i = 0; i < info.nlinks && used + 2 < list_bytes; i++) {
        used += (size_t)snprintf(list + used, list_bytes - used, "%s", i ? ", " : ": it holds ");
        ssize_t length = H5Lget_name_by_idx(file, group, H5_INDEX_NAME, H5_ITER_INC, i, list + used,
                                            list_bytes - used, H5P_DEFAULT);
        used += length > 0 ? (size_t)length : 0;
    }
}

static int refuse_file(const char *path, struct error *error)
{
    static const char signature[] = "\x89HDF";
    char start[sizeof signature];
    file_head(path, start, sizeof start);
    if (strcmp(start, signature) != 0)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: is no HDF5 file, expected an HDF5 data file, which `onward import' "
                         "makes from tables and IDX files",
                         path);
    return h5_fail(error, ONWARD_ERR_INPUT, "%s: expected a whole HDF5 data file", path);
}

static int open_datasets(struct reader *reader, const struct reader_place *place,
                         struct error *error)
{
    char list[LIST_BYTES];
    const char *split = place->split;
    if (!split[0] || strlen(split) >= 64)
        return error_set(error, ONWARD_ERR_ARGUMENT, "split: expected a name of 1 to 63 bytes");
    snprintf(reader->where, sizeof reader->where, "%.180s: %s", place->path, split);
    if (access(place->path, F_OK) != 0)
        return error_set(error, ONWARD_ERR_NOT_FOUND, "%s: there is no such data file",
                         place->path);
    reader->file = h5_open_file(place->path);
    if (reader->file < 0)
        return refuse_file(place->path, error);
    if (find_datasets(reader, place, false) || find_datasets(reader, place, true))
        return ONWARD_OK;
    bool has_split = H5Lexists(reader->file, split, H5P_DEFAULT) > 0;
    list_group(reader->file, has_split ? split : "/", list, sizeof list);
    return error_set(error, ONWARD_ERR_INPUT, "%s: expected datasets %s/%s and %s/%s%s%s",
                     place->path, split, place->x ? place->x : "x", split,
                     place->y ? place->y : "y", list,
                     has_split ? "; data.features and data.labels name others" : "");
}

static int set_extents(struct reader *reader, struct error *error)
{
    uint64_t features = 1, beside = 1;
    for (int i = 1; i < reader->x_ndims; i++)
        if (__builtin_mul_overflow(features, reader->x_extents[i], &features))
            features = UINT64_MAX;
    for (int i = 1; i < reader->y_ndims; i++)
        beside *= reader->y_extents[i];
    if (reader->x_extents[0] == 0 || features == 0 || features > READER_MAX_FEATURES)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: dataset x: expected at least one row and 1 to %d features",
                         reader->where, READER_MAX_FEATURES);
    if (beside != 1)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: dataset y has %" PRIu64 " numbers a row, expected one, the class, as "
                         "np.argmax(y, axis=1) makes it of one-hot rows",
                         reader->where, beside);
    reader->features = features;
    reader->row_bytes = features * h5_type_bytes(reader->x_type);
    reader->rows = reader->x_extents[0];
    return ONWARD_OK;
}

static int check_shapes(struct reader *reader, struct error *error)
{
    H5T_class_t x_class = H5T_NO_CLASS, y_class = H5T_NO_CLASS;
    int code =
        inspect(reader, reader->x, "x", &reader->x_ndims, reader->x_extents, &x_class, error);
    if (code == ONWARD_OK && reader->y >= 0)
        code =
            inspect(reader, reader->y, "y", &reader->y_ndims, reader->y_extents, &y_class, error);
    if (code != ONWARD_OK)
        return code;
    H5_AUTO hid_t stored = H5Dget_type(reader->x);
    reader->x_type = h5_type_of(stored) == ONWARD_BYTE ? ONWARD_BYTE : ONWARD_FLOAT;
    code = set_extents(reader, error);
    if (code != ONWARD_OK)
        return code;
    if (reader->rows > INT64_MAX / (reader->row_bytes + sizeof(int32_t)))
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: dataset x has %" PRIu64 " rows of %" PRIu64
                         " bytes, expected no more than a file can hold",
                         reader->where, reader->rows, reader->row_bytes);
    if (reader->y >= 0 && reader->rows != reader->y_extents[0])
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: dataset y has %" PRIu64 " rows, expected %" PRIu64 " as x",
                         reader->where, (uint64_t)reader->y_extents[0], reader->rows);
    return ONWARD_OK;
}

/* A file from h5py may lack the attributes. Its uint8 values are then taken for pixels. */
static int read_attributes(struct reader *reader, const char *split, struct error *error)
{
    int64_t classes = 0;
    double scale = reader->x_type == ONWARD_BYTE ? 1.0 / 255 : 1;
    int code = ONWARD_OK;
    H5_AUTO hid_t group = H5Gopen2(reader->file, reader->is_flat ? "/" : split, H5P_DEFAULT);
    if (group < 0)
        return h5_fail(error, ONWARD_ERR_INPUT, "%s: cannot open the group", reader->where);
    reader->has_class_count = H5Aexists(group, "classes") > 0;
    if (reader->has_class_count)
        code = h5_get_int(group, "classes", reader->where, &classes, error);
    if (code == ONWARD_OK && H5Aexists(group, "scale") > 0)
        code = h5_get_double(group, "scale", reader->where, &scale, error);
    if (code == ONWARD_ERR_CORRUPT) /* a file that was never a data file: the input is at fault */
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: expected attributes classes (integer) and scale (float)",
                         reader->where);
    if (code != ONWARD_OK)
        return code;
    if (classes < 0 || classes > INT32_MAX || !(scale > -1e30 && scale < 1e30))
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: attributes classes %" PRId64 " and scale %g: expected 0 or more, and "
                         "a finite number",
                         reader->where, classes, scale);
    reader->classes = (uint32_t)classes;
    reader->scale = (float)scale;
    return ONWARD_OK;
}

/* A summary of the values in y. */
struct labels {
    double most;
    bool are_classes; /* all values are non-negative integers */
};

static int look_at_labels(const struct reader *reader, uint64_t first, const double *y,
                          uint64_t count, struct labels *labels, struct error *error)
{
    uint32_t classes = reader->classes;
    for (uint64_t i = 0; i < count; i++) {
        const char *mark = fabs(y[i]) <= FLT_MAX ? marks_find(&reader->missing.y, (float)y[i]) : "";
        if (mark)
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s: row %" PRIu64 " of y is %g%s%s, expected a class or a value: "
                             "leave such rows out",
                             reader->where, first + i, y[i], *mark ? ", which is missing by " : "",
                             mark);
        bool is_class = y[i] >= 0 && y[i] < INT32_MAX && y[i] == (double)(int32_t)y[i];
        if (classes > 0 && !(is_class && y[i] < classes))
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s: row %" PRIu64 " of y is class %g, expected 0 to %" PRIu32,
                             reader->where, first + i, y[i], classes - 1);
        labels->are_classes = labels->are_classes && is_class;
        if (y[i] > labels->most)
            labels->most = y[i];
    }
    return ONWARD_OK;
}

/* A few bytes of a file can declare more rows than could ever be read. No compression of labels
 * reaches MOST_RATIO. A virtual dataset has its bytes in other files. */
static int check_written(const struct reader *reader, struct error *error)
{
    enum { FEW_ROWS = 1 << 24, MOST_RATIO = 100000 };
    if (reader->rows <= FEW_ROWS)
        return ONWARD_OK;
    hid_t dataset = reader->y >= 0 ? reader->y : reader->x;
    H5_AUTO hid_t creation = H5Dget_create_plist(dataset);
    uint64_t bytes = H5Dget_storage_size(dataset);
    if (H5Pget_layout(creation) == H5D_VIRTUAL || bytes >= reader->rows / MOST_RATIO)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_INPUT,
                     "%s: dataset %s has %" PRIu64 " rows in %" PRIu64
                     " bytes, expected rows that were written",
                     reader->where, reader->y >= 0 ? "y" : "x", reader->rows, bytes);
}

/* Rows for prediction are floats if they have marks, since a byte cannot be NaN. */
static void read_marks(struct reader *reader, const struct reader_place *place)
{
    marks_read(&reader->missing.x, reader->x);
    marks_read(&reader->missing.y, reader->y);
    reader->missing.is_replaced = place->has_no_y;
    if (place->has_no_y && marks_exist(&reader->missing.x)) {
        reader->x_type = ONWARD_FLOAT;
        reader->row_bytes = reader->features * sizeof(float);
    }
}

/* Checks the class of each row, or finds out how many classes there are. */
static int check_labels(struct reader *reader, struct error *error)
{
    enum { ROWS = PIECE_BYTES / sizeof(double) };
    struct labels labels = {.most = 0, .are_classes = true};
    int code = ONWARD_OK;
    double *y = malloc(PIECE_BYTES);
    if (!y)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", reader->where);
    for (uint64_t first = 0; first < reader->rows && code == ONWARD_OK; first += ROWS) {
        uint64_t count = reader->rows - first < ROWS ? reader->rows - first : ROWS;
        code = reader_read_y(reader, first, count, ONWARD_DOUBLE, y, error);
        if (code == ONWARD_OK)
            code = look_at_labels(reader, first, y, count, &labels, error);
    }
    free(y);
    if (code == ONWARD_OK && !reader->has_class_count && labels.are_classes)
        reader->classes = (uint32_t)labels.most + 1;
    return code;
}

/* Reads one number per feature into a new array, *values. A missing dataset leaves *values
 * unchanged. */
static int read_features(const struct reader *reader, const char *name, double **values,
                         struct error *error)
{
    if (H5Lexists(reader->file, name, H5P_DEFAULT) <= 0)
        return ONWARD_OK;
    H5_AUTO hid_t dataset = H5Dopen2(reader->file, name, H5P_DEFAULT);
    H5_AUTO hid_t space = H5Dget_space(dataset);
    if (space < 0 || (uint64_t)H5Sget_simple_extent_npoints(space) != reader->features)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: dataset %s: expected a number for each of %" PRIu64 " features",
                         reader->where, name, reader->features);
    *values = malloc(reader->features * sizeof **values);
    if (!*values)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", reader->where);
    if (H5Dread(dataset, H5T_NATIVE_DOUBLE, H5S_ALL, H5S_ALL, H5P_DEFAULT, *values) < 0)
        return h5_fail_reading(error, "%s: cannot read dataset %s", reader->where, name);
    return ONWARD_OK;
}

static int read_units(struct reader *reader, struct error *error)
{
    int code = read_features(reader, "feature_offset", &reader->offsets, error);
    if (code == ONWARD_OK)
        code = read_features(reader, "feature_unit", &reader->units, error);
    if (code == ONWARD_OK)
        code = read_features(reader, "feature_fill", &reader->missing.fills, error);
    for (uint64_t i = 0; code == ONWARD_OK && reader->units && i < reader->features; i++)
        if (!(reader->units[i] > 0))
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s: feature_unit: %g, expected numbers above 0", reader->where,
                             reader->units[i]);
    return code;
}

static int open_uncached(struct reader *reader, struct error *error)
{
    struct uncached *uncached = &reader->uncached;
    uncached->piece_rows = reader->row_bytes < PIECE_BYTES ? PIECE_BYTES / reader->row_bytes : 1;
    uncached->piece = malloc(uncached->piece_rows * reader->row_bytes);
    if (!uncached->piece)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", reader->where);
    return ONWARD_OK;
}

static int fill_cache(struct reader *reader, struct error *error)
{
    reader->x_cache = pages_allocate(reader->rows * reader->row_bytes);
    reader->y_cache = calloc(reader->rows, sizeof(int32_t));
    if (!reader->x_cache || !reader->y_cache)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to cache it", reader->where);
    int code = reader_read_x(reader, 0, reader->rows, reader->x_cache, error);
    return code != ONWARD_OK || reader->y < 0
               ? code
               : reader_read_y(reader, 0, reader->rows, ONWARD_INT32, reader->y_cache, error);
}

int reader_open_place(const struct reader_place *place, size_t cache_bytes, struct reader **reader,
                      struct error *error)
{
    H5_QUIET;
    struct reader *opened = calloc(1, sizeof *opened);
    *reader = NULL;
    if (!opened)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", place->path);
    opened->file = opened->x = opened->y = H5I_INVALID_HID;
    int code = open_datasets(opened, place, error);
    if (code == ONWARD_OK)
        code = check_shapes(opened, error);
    if (code == ONWARD_OK)
        code = read_attributes(opened, place->split, error);
    if (code == ONWARD_OK) {
        read_marks(opened, place);
        code = check_written(opened, error);
    }
    if (code == ONWARD_OK && opened->y >= 0)
        code = check_labels(opened, error);
    if (code == ONWARD_OK)
        code = read_units(opened, error);
    if (code == ONWARD_OK)
        code = opened->rows * reader_row_bytes(opened) <= cache_bytes
                   ? fill_cache(opened, error)
                   : open_uncached(opened, error);
    if (code == ONWARD_OK)
        *reader = opened;
    else
        reader_close(opened);
    return code;
}

int reader_open(const char *path, const char *split, size_t cache_bytes, struct reader **reader,
                struct error *error)
{
    const struct reader_place place = {.path = path, .split = split};
    return reader_open_place(&place, cache_bytes, reader, error);
}

void reader_close(struct reader *reader)
{
    H5_QUIET;
    if (!reader)
        return;
    h5_close(&reader->x);
    h5_close(&reader->y);
    h5_close(&reader->file);
    free(reader->x_cache);
    free(reader->y_cache);
    free(reader->uncached.piece);
    free(reader->offsets);
    free(reader->units);
    free(reader->missing.fills);
    free(reader);
}
