/* import.c - writes the data file for all importers. HDF5 lays it out in memory once the sizes are
 * known, and rows go to their places by plain writes; see image.h. */
#include "apps/train/import/import.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "apps/train/import/import_internal.h"
#include "base/clock.h"
#include "store/io/file.h"
#include "store/io/h5.h"
#include "store/io/image.h"
#include "store/result/result_names.h"

enum { DATA_FORMAT_VERSION = 1, REPORT_INTERVAL_US = 100000 };

void import_options_init(struct import_options *options)
{
    *options = (struct import_options){.label_column = IMPORT_LABEL_AUTO};
}

void import_tell(const struct import_options *options, bool is_warning, const char *format, ...)
{
    char line[ERROR_TEXT_BYTES];
    va_list arguments;
    if (!options->tell)
        return;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    options->tell(options->context, is_warning, line);
}

bool import_is_test_row(const struct import_options *options, uint64_t row)
{
    uint64_t z = (row + 1) * 0x9e3779b97f4a7c15u; /* splitmix64 */
    if (!(options->test_fraction > 0))
        return false;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9u;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebu;
    return (double)((z ^ (z >> 31)) >> 11) / (double)(1ull << 53) < options->test_fraction;
}

int import_check_fraction(const struct import_content *content, struct error *error)
{
    for (uint32_t i = 0; i < content->layout_count; i++)
        if (content->layouts[i].rows == 0)
            return error_set(error, ONWARD_ERR_INPUT,
                             "split %s would have no sample: there are too few for this part of "
                             "them (--test-fraction)",
                             content->layouts[i].name);
    return ONWARD_OK;
}

void import_tell_test(const struct import_content *content, const struct import_options *options)
{
    for (uint32_t i = 0; i < content->layout_count; i++)
        if (strcmp(content->layouts[i].name, "test") == 0 || options->wanted)
            return;
    import_tell(options, false,
                "there is no test split, which training needs: add --test, or --test-fraction 0.2");
}

static bool is_split_name(const char *name)
{
    size_t length = strnlen(name, 64);
    return length > 0 && length < 64 &&
           strspn(name, "abcdefghijklmnopqrstuvwxyz"
                        "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
                        "0123456789_-") == length;
}

int import_check_splits(const struct import_split *splits, uint32_t split_count, bool with_labels,
                        const struct import_options *options, struct error *error)
{
    uint32_t most = with_labels ? IMPORT_MAX_SPLITS : IMPORT_MAX_FILES;
    if (split_count == 0 || split_count > most)
        return error_set(error, ONWARD_ERR_ARGUMENT, "%" PRIu32 " files: expected 1 to %" PRIu32,
                         split_count, most);
    if (!(options->scale > -1e30 && options->scale < 1e30))
        return error_set(error, ONWARD_ERR_ARGUMENT, "scale %g: expected a finite number",
                         options->scale);
    if (!(options->test_fraction >= 0 && options->test_fraction < 1) ||
        (options->test_fraction > 0 && strcmp(splits[0].name, splits[split_count - 1].name) != 0))
        return error_set(error, ONWARD_ERR_ARGUMENT,
                         "a part of %g for the test split: expected one between 0 and 1, and no "
                         "test samples beside it",
                         options->test_fraction);
    for (uint32_t i = 0; i < split_count; i++) {
        if (!splits[i].name || !is_split_name(splits[i].name))
            return error_set(error, ONWARD_ERR_ARGUMENT,
                             "split %" PRIu32 ": expected a name of letters, digits, _ and -", i);
        if (!splits[i].features || (with_labels && !splits[i].labels))
            return error_set(error, ONWARD_ERR_ARGUMENT, "split %s: expected a file of %s",
                             splits[i].name, splits[i].features ? "labels" : "features");
        for (uint32_t k = 0; k < i; k++)
            if (strcmp(splits[i].name, splits[k].name) == 0 &&
                (with_labels || strcmp(splits[i].name, splits[i - 1].name) != 0))
                return error_set(error, ONWARD_ERR_ARGUMENT, "split %s: is there twice",
                                 splits[i].name);
    }
    return ONWARD_OK;
}

static int add_split(struct image *image, const struct import_content *content,
                     struct import_layout *layout, struct error *error)
{
    const uint64_t dims[2] = {layout->rows, layout->features};
    char name[96];
    snprintf(name, sizeof name, "%s/x", layout->name);
    int code =
        image_array(image, name, layout->x_type, 2, dims, NULL, &layout->x_offset, NULL, error);
    snprintf(name, sizeof name, "%s/y", layout->name);
    if (code == ONWARD_OK && layout->y_type)
        code =
            image_array(image, name, layout->y_type, 1, dims, NULL, &layout->y_offset, NULL, error);
    if (code != ONWARD_OK)
        return code;
    H5_AUTO hid_t group = H5Gopen2(image->file, layout->name, H5P_DEFAULT);
    if (group < 0)
        return h5_fail(error, ONWARD_ERR_IO, "cannot lay out split %s", layout->name);
    code = h5_put_int(group, "classes", content->classes, error);
    if (code == ONWARD_OK)
        code = h5_put_double(group, "scale", content->scale, error);
    if (code == ONWARD_OK)
        code = h5_put_list(group, "shape", H5T_NATIVE_UINT64, (uint64_t)layout->shape_ndims,
                           layout->shape, error);
    return code;
}

static int add_names(struct image *image, const char *dataset, const char *names, uint64_t count,
                     struct error *error)
{
    return names ? names_put(image->file, dataset, names, FIELD_NAME_BYTES, count, NULL, error)
                 : ONWARD_OK;
}

static int add_features(struct image *image, const struct import_content *content,
                        struct error *error)
{
    const uint64_t features = content->layouts[0].features;
    int code = add_names(image, "feature_names", content->feature_names, features, error);
    if (code == ONWARD_OK && content->offsets)
        code = image_array(image, "feature_offset", ONWARD_DOUBLE, 1, &features, content->offsets,
                           NULL, NULL, error);
    if (code == ONWARD_OK && content->units)
        code = image_array(image, "feature_unit", ONWARD_DOUBLE, 1, &features, content->units, NULL,
                           NULL, error);
    if (code == ONWARD_OK && content->fills)
        code = image_array(image, "feature_fill", ONWARD_DOUBLE, 1, &features, content->fills, NULL,
                           NULL, error);
    return code;
}

static int lay_out(struct image *image, const struct import_content *content, struct error *error)
{
    int code = h5_put_int(image->file, "format_version", DATA_FORMAT_VERSION, error);
    for (uint32_t i = 0; i < content->layout_count && code == ONWARD_OK; i++)
        code = add_split(image, content, &content->layouts[i], error);
    if (code == ONWARD_OK)
        code = add_names(image, "class_names", content->class_names, content->classes, error);
    if (code == ONWARD_OK && content->target_name)
        code = h5_put_text(image->file, "target_name", content->target_name, error);
    return code == ONWARD_OK ? add_features(image, content, error) : code;
}

int import_create(struct import_output *output, const char *path,
                  const struct import_content *content, struct error *error)
{
    H5_QUIET;
    struct image image;
    output->path = path;
    int code = image_open(&image, IMAGE_UNGUARDED, error);
    if (code != ONWARD_OK)
        return code;
    code = lay_out(&image, content, error);
    if (code == ONWARD_OK)
        code =
            file_temporary(path, output->temporary, sizeof output->temporary, &output->fd, error);
    if (code == ONWARD_OK) {
        code = image_store(&image, output->fd, path, error);
        if (code != ONWARD_OK)
            import_finish(output, code, error);
    }
    image_close(&image);
    return code;
}

void import_split_off(struct import_parts *parts, const struct import_layout *source,
                      const struct import_options *options)
{
    *parts = (struct import_parts){.options = options, .layouts = {*source, *source}};
    parts->layouts[1].name = "test";
    parts->layouts[0].rows = parts->layouts[1].rows = 0;
    for (uint64_t row = 0; row < source->rows; row++)
        parts->layouts[import_is_test_row(options, row)].rows++;
}

static int write_rows(const struct import_output *output, const struct import_layout *layout,
                      uint64_t first, uint64_t rows, const void *x, const void *y,
                      struct error *error)
{
    uint64_t row_bytes = layout->features * h5_type_bytes(layout->x_type);
    uint64_t y_bytes = h5_type_bytes(layout->y_type);
    int code = ONWARD_OK;
    if (x)
        code = file_write_at(output->fd, x, rows * row_bytes, layout->x_offset + first * row_bytes,
                             output->path, error);
    if (y && code == ONWARD_OK)
        code = file_write_at(output->fd, y, rows * y_bytes, layout->y_offset + first * y_bytes,
                             output->path, error);
    return code;
}

/* Appends each run of consecutive rows to the split that it belongs to, training or test. */
static int write_parts(const struct import_output *output, uint64_t first, uint64_t rows,
                       const void *x, const void *y, struct error *error)
{
    struct import_parts *parts = output->parts;
    uint64_t x_bytes = parts->layouts[0].features * h5_type_bytes(parts->layouts[0].x_type);
    uint64_t y_bytes = h5_type_bytes(parts->layouts[0].y_type);
    if (first == 0)
        parts->next[0] = parts->next[1] = 0;
    for (uint64_t begin = 0, end; begin < rows; begin = end) {
        bool part = import_is_test_row(parts->options, first + begin);
        for (end = begin + 1; end < rows; end++)
            if (import_is_test_row(parts->options, first + end) != part)
                break;
        int code = write_rows(output, &parts->layouts[part], parts->next[part], end - begin,
                              x ? (const char *)x + begin * x_bytes : NULL,
                              y ? (const char *)y + begin * y_bytes : NULL, error);
        if (code != ONWARD_OK)
            return code;
        parts->next[part] += end - begin;
    }
    return ONWARD_OK;
}

int import_write(struct import_output *output, const struct import_layout *layout, uint64_t first,
                 uint64_t rows, const void *x, const void *y, struct error *error)
{
    return output->parts ? write_parts(output, first, rows, x, y, error)
                         : write_rows(output, layout, first, rows, x, y, error);
}

int import_finish(struct import_output *output, int code, struct error *error)
{
    return file_finish(code, output->fd, output->temporary, output->path, NULL, error);
}

uint64_t import_piece_rows(const struct import_layout *layout)
{
    uint64_t rows = IMPORT_PIECE_BYTES / (layout->features * h5_type_bytes(layout->x_type));
    return rows > 0 ? rows : 1;
}

void import_report(const struct import_options *options, const char *split, uint64_t done,
                   uint64_t total, int64_t *last_us)
{
    if (!options->progress)
        return;
    int64_t now_us = clock_ns() / 1000;
    if (done != total && *last_us != 0 && now_us - *last_us < REPORT_INTERVAL_US)
        return;
    *last_us = now_us;
    options->progress(options->context, split, done, total);
}
