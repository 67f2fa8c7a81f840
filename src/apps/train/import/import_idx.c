/* import_idx.c - imports IDX files, plain or gzip (zlib reads both), into a data file.
 *
 * An IDX file holds two zero bytes, the type of the elements, the number of dimensions, one
 * big-endian 32-bit extent per dimension, and the elements. Labels are read whole first: they are
 * small, and let the row count be checked before anything is written. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "apps/train/import/import.h"
#include "apps/train/import/import_internal.h"

enum { GZIP_BUFFER_BYTES = 1 << 17 };

/* The types of elements, which are all big-endian. */
enum { IDX_UNSIGNED_BYTE = 8, IDX_BYTE = 9, IDX_INT16 = 11, IDX_INT32, IDX_FLOAT, IDX_DOUBLE };

/* The size of one element of a type; 0 for an unknown type. */
static size_t element_bytes(int type)
{
    static const size_t bytes[] = {[IDX_UNSIGNED_BYTE] = 1, [IDX_BYTE] = 1,  [IDX_INT16] = 2,
                                   [IDX_INT32] = 4,         [IDX_FLOAT] = 4, [IDX_DOUBLE] = 8};
    return type >= 0 && (size_t)type < sizeof bytes / sizeof bytes[0] ? bytes[type] : 0;
}

static double element_value(int type, const uint8_t *bytes)
{
    uint64_t bits = 0;
    uint32_t half;
    float single;
    double number;
    for (size_t i = 0; i < element_bytes(type); i++)
        bits = bits << 8 | bytes[i];
    half = (uint32_t)bits;
    memcpy(&single, &half, sizeof single);
    memcpy(&number, &bits, sizeof number);
    switch (type) {
    case IDX_BYTE:
        return (int8_t)bits;
    case IDX_INT16:
        return (int16_t)bits;
    case IDX_INT32:
        return (int32_t)bits;
    case IDX_FLOAT:
        return (double)single;
    case IDX_DOUBLE:
        return number;
    default:
        return (double)bits;
    }
}

struct idx_file {
    const char *path;
    gzFile file;
    int type, ndims;
    uint64_t dims[IMPORT_MAX_DIMS];
};

/* Returns the file size that the header implies, or 0 if the header is not fully read yet. */
static uint64_t idx_bytes(const struct idx_file *idx)
{
    uint64_t elements = 1;
    if (idx->ndims == 0 || idx->dims[idx->ndims - 1] == 0)
        return 0;
    for (int i = 0; i < idx->ndims; i++)
        if (__builtin_mul_overflow(elements, idx->dims[i], &elements))
            return 0;
    return 4 + 4 * (uint64_t)idx->ndims + elements * element_bytes(idx->type);
}

static int report_truncated(struct idx_file *idx, const char *what, struct error *error)
{
    uint64_t found = (uint64_t)gztell(idx->file), expected = idx_bytes(idx);
    if (!expected)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: is truncated: it ends within %s, after %" PRIu64 " bytes", idx->path,
                         what, found);
    return error_set(error, ONWARD_ERR_INPUT,
                     "%s: is truncated: it ends within %s, after %" PRIu64 " bytes%s, expected "
                     "%" PRIu64,
                     idx->path, what, found, gzdirect(idx->file) ? "" : " when unpacked", expected);
}

/* Reads exactly `size` bytes. Returns ONWARD_ERR_INPUT for a truncated file or damaged gzip
 * data. */
static int idx_read(struct idx_file *idx, void *bytes, size_t size, const char *what,
                    struct error *error)
{
    int number = Z_OK;
    int got = gzread(idx->file, bytes, (unsigned)size);
    if (got >= 0 && (size_t)got == size)
        return ONWARD_OK;
    const char *reason = gzerror(idx->file, &number);
    if (number != Z_OK && number != Z_BUF_ERROR && number != Z_STREAM_END)
        return error_set(error, ONWARD_ERR_INPUT, "%s: cannot read %s: %s", idx->path, what,
                         number == Z_ERRNO ? strerror(errno) : reason);
    return report_truncated(idx, what, error);
}

/* Nothing may follow the elements. */
static int idx_read_end(struct idx_file *idx, struct error *error)
{
    char byte = 0;
    int number = Z_OK;
    int got = gzread(idx->file, &byte, 1);
    const char *reason = gzerror(idx->file, &number);
    if (got == 0 && (number == Z_OK || number == Z_STREAM_END))
        return ONWARD_OK;
    if (got > 0)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: has bytes behind its last element, expected none", idx->path);
    return error_set(error, ONWARD_ERR_INPUT, "%s: cannot read its end: %s", idx->path,
                     number == Z_BUF_ERROR ? "it is truncated" : reason);
}

/* Recognises files that are often mistaken for IDX, and returns a hint for the error message. */
static const char *kind_of(const uint8_t magic[4])
{
    static const struct {
        uint8_t bytes[3];
        const char *kind;
    } kinds[] = {{{0x1f, 0x8b, 8}, ", as gzip packs a file twice"},
                 {{'<', '!', 'D'}, ", as a web page does: download the file itself"},
                 {{'<', 'h', 't'}, ", as a web page does: download the file itself"}};
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++)
        if (memcmp(magic, kinds[i].bytes, sizeof kinds[i].bytes) == 0)
            return kinds[i].kind;
    return "";
}

static int idx_read_head(struct idx_file *idx, int min_ndims, int max_ndims, struct error *error)
{
    uint8_t magic[4], extent[4];
    int code = idx_read(idx, magic, sizeof magic, "its first 4 bytes", error);
    if (code != ONWARD_OK)
        return code;
    if (magic[0] != 0 || magic[1] != 0 || element_bytes(magic[2]) == 0)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: begins with bytes %02x %02x %02x%s, expected 00 00 08 (IDX of "
                         "unsigned bytes) or the type of other numbers",
                         idx->path, magic[0], magic[1], magic[2], kind_of(magic));
    if (magic[3] < min_ndims || magic[3] > max_ndims)
        return error_set(error, ONWARD_ERR_INPUT, "%s: has %d dimensions, expected %d to %d",
                         idx->path, magic[3], min_ndims, max_ndims);
    idx->type = magic[2];
    idx->ndims = magic[3];
    for (int i = 0; i < idx->ndims; i++) {
        code = idx_read(idx, extent, sizeof extent, "its head", error);
        if (code != ONWARD_OK)
            return code;
        idx->dims[i] = (uint64_t)extent[0] << 24 | (uint64_t)extent[1] << 16 |
                       (uint64_t)extent[2] << 8 | extent[3];
        if (idx->dims[i] == 0)
            return error_set(error, ONWARD_ERR_INPUT, "%s: dimension %d is 0, expected 1 or more",
                             idx->path, i);
    }
    return ONWARD_OK;
}

static int idx_open(struct idx_file *idx, const char *path, int min_ndims, int max_ndims,
                    struct error *error)
{
    *idx = (struct idx_file){.path = path};
    errno = 0;
    idx->file = gzopen(path, "rb");
    if (!idx->file)
        return error_set_errno(error, errno == ENOENT ? ONWARD_ERR_NOT_FOUND : ONWARD_ERR_INPUT,
                               errno ? errno : ENOMEM, "%s: cannot read", path);
    gzbuffer(idx->file, GZIP_BUFFER_BYTES);
    int code = idx_read_head(idx, min_ndims, max_ndims, error);
    if (code != ONWARD_OK)
        gzclose_r(idx->file);
    return code;
}

/* The labels that occur in any split, and the class number of each. */
struct labels {
    bool used[256];
    int32_t numbers[256];
    char names[256][FIELD_NAME_BYTES];
    uint32_t classes;
    bool have_names;
};

/* Labels that start at 0 are the class numbers. Other labels, such as 1 to 26, are renumbered and
 * keep their names. */
static void number_labels(struct labels *labels)
{
    uint32_t most = 0;
    for (uint32_t label = 0; label < 256; label++) {
        labels->numbers[label] = (int32_t)label;
        most = labels->used[label] ? label : most;
    }
    labels->classes = most + 1;
    labels->have_names = !labels->used[0];
    if (!labels->have_names)
        return;
    labels->classes = 0;
    for (uint32_t label = 0; label < 256; label++)
        if (labels->used[label]) {
            snprintf(labels->names[labels->classes], FIELD_NAME_BYTES, "%u", label);
            labels->numbers[label] = (int32_t)labels->classes++;
        }
}

/* The first pass records the label; the second pass (is_known) looks up its class. */
static int take_label(const struct idx_file *idx, const uint8_t *bytes, struct labels *known,
                      bool is_known, int32_t *class, struct error *error)
{
    double value = element_value(idx->type, bytes);
    if (!(value >= 0 && value <= 255) || value != (double)(uint8_t)value)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: has the label %g, expected whole numbers from 0 to 255", idx->path,
                         value);
    uint8_t label = (uint8_t)value;
    if (is_known && !known->used[label])
        return error_set(error, ONWARD_ERR_INPUT, "%s: changed while it was read", idx->path);
    known->used[label] = true;
    *class = known->numbers[label];
    return ONWARD_OK;
}

/* Reads a file's labels in pieces. Writes them to output, or only notes them if output is NULL. */
static int stream_labels(struct idx_file *idx, const struct import_layout *layout,
                         struct labels *known, struct import_output *output, struct error *error)
{
    enum { LABELS = 1 << 16 };
    size_t size = element_bytes(idx->type);
    uint8_t *bytes = malloc(LABELS * size);
    int32_t *labels = malloc(LABELS * sizeof *labels);
    int code = ONWARD_OK;
    if (!bytes || !labels)
        code = error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", idx->path);
    for (uint64_t done = 0; done < idx->dims[0] && code == ONWARD_OK; done += LABELS) {
        uint64_t count = idx->dims[0] - done < LABELS ? idx->dims[0] - done : LABELS;
        code = idx_read(idx, bytes, count * size, "its labels", error);
        for (uint64_t i = 0; i < count && code == ONWARD_OK; i++)
            code = take_label(idx, bytes + i * size, known, output != NULL, &labels[i], error);
        if (code == ONWARD_OK && output)
            code = import_write(output, layout, done, count, NULL, labels, error);
    }
    free(bytes);
    free(labels);
    return code == ONWARD_OK ? idx_read_end(idx, error) : code;
}

/* Opens a split's labels and streams them; `output` is NULL in the first pass. In both passes, the
 * number of labels must equal the number of samples. */
static int read_labels(const struct import_split *split, const struct import_layout *layout,
                       struct labels *known, struct import_output *output, struct error *error)
{
    struct idx_file labels;
    int code = idx_open(&labels, split->labels, 1, 1, error);
    if (code != ONWARD_OK)
        return code;
    if (labels.dims[0] != layout->rows)
        code = error_set(error, ONWARD_ERR_INPUT,
                         "%s: has %" PRIu64 " labels, expected %" PRIu64 " as %s has samples",
                         split->labels, labels.dims[0], layout->rows, split->features);
    if (code == ONWARD_OK)
        code = stream_labels(&labels, layout, known, output, error);
    gzclose_r(labels.file);
    return code;
}

/* Finds a split's sizes from the header of its feature file, and reads all its labels. */
static int survey(const struct import_split *split, struct import_layout *layout,
                  struct labels *known, struct error *error)
{
    struct idx_file features;
    int code = idx_open(&features, split->features, 2, IMPORT_MAX_DIMS, error);
    if (code != ONWARD_OK)
        return code;
    gzclose_r(features.file);
    *layout = (struct import_layout){.name = split->name,
                                     .x_type = features.type == IDX_UNSIGNED_BYTE ? ONWARD_BYTE
                                                                                  : ONWARD_FLOAT,
                                     .y_type = split->labels ? ONWARD_INT32 : 0,
                                     .rows = features.dims[0],
                                     .features = 1,
                                     .shape_ndims = features.ndims - 1};
    for (int i = 1; i < features.ndims; i++) {
        layout->shape[i - 1] = features.dims[i];
        layout->features *= features.dims[i];
        if (layout->features > IMPORT_MAX_FEATURES)
            return error_set(error, ONWARD_ERR_INPUT, "%s: expected at most %d features a sample",
                             split->features, IMPORT_MAX_FEATURES);
    }
    return split->labels ? read_labels(split, layout, known, NULL, error) : ONWARD_OK;
}

static int survey_all(const struct import_split *splits, uint32_t split_count,
                      struct import_layout *layouts, struct labels *known, struct error *error)
{
    for (uint32_t i = 0; i < split_count; i++) {
        int code = survey(&splits[i], &layouts[i], known, error);
        if (code != ONWARD_OK)
            return code;
        if (layouts[i].x_type != layouts[0].x_type)
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s: its samples are of another type than those of %s",
                             splits[i].features, splits[0].features);
        if (layouts[i].shape_ndims != layouts[0].shape_ndims ||
            memcmp(layouts[i].shape, layouts[0].shape, sizeof layouts[0].shape) != 0)
            return error_set(error, ONWARD_ERR_INPUT,
                             "%s: its samples have another shape than those of %s",
                             splits[i].features, splits[0].features);
    }
    return ONWARD_OK;
}

static int copy_samples(struct idx_file *idx, const struct import_layout *layout,
                        struct import_output *output, const struct import_options *options,
                        struct error *error)
{
    uint64_t piece = import_piece_rows(layout);
    size_t size = element_bytes(idx->type);
    uint8_t *bytes = malloc(piece * layout->features * size);
    float *values = malloc(piece * layout->features * sizeof *values);
    int64_t reported_us = 0;
    int code = ONWARD_OK;
    if (!bytes || !values)
        code = error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", idx->path);
    for (uint64_t done = 0; done < layout->rows && code == ONWARD_OK; done += piece) {
        uint64_t count = layout->rows - done < piece ? layout->rows - done : piece;
        bool are_bytes = layout->x_type == ONWARD_BYTE;
        code = idx_read(idx, bytes, count * layout->features * size, "its samples", error);
        for (uint64_t i = 0; !are_bytes && i < count * layout->features && code == ONWARD_OK; i++)
            values[i] = (float)element_value(idx->type, bytes + i * size);
        if (code == ONWARD_OK)
            code = import_write(output, layout, done, count,
                                are_bytes ? (const void *)bytes : values, NULL, error);
        if (code == ONWARD_OK)
            import_report(options, layout->name, done + count, layout->rows, &reported_us);
    }
    free(bytes);
    free(values);
    return code == ONWARD_OK ? idx_read_end(idx, error) : code;
}

/* Detects a file whose sizes changed after the first pass. */
static bool is_as_surveyed(const struct idx_file *features, const struct import_layout *layout)
{
    bool are_bytes = features->type == IDX_UNSIGNED_BYTE;
    return are_bytes == (layout->x_type == ONWARD_BYTE) &&
           features->ndims == layout->shape_ndims + 1 && features->dims[0] == layout->rows &&
           memcmp(features->dims + 1, layout->shape,
                  (size_t)layout->shape_ndims * sizeof *layout->shape) == 0;
}

static int copy_split(const struct import_split *split, const struct import_layout *layout,
                      struct labels *known, struct import_output *output,
                      const struct import_options *options, struct error *error)
{
    struct idx_file features;
    int code = split->labels ? read_labels(split, layout, known, output, error) : ONWARD_OK;
    if (code == ONWARD_OK)
        code = idx_open(&features, split->features, 2, IMPORT_MAX_DIMS, error);
    if (code != ONWARD_OK)
        return code;
    if (!is_as_surveyed(&features, layout))
        code = error_set(error, ONWARD_ERR_INPUT, "%s: changed while it was read", split->features);
    else
        code = copy_samples(&features, layout, output, options, error);
    gzclose_r(features.file);
    return code;
}

static void tell_all(const struct import_split *splits, const struct import_content *content,
                     const struct import_options *options)
{
    for (uint32_t i = 0; i < content->layout_count; i++) {
        const struct import_layout *layout = &content->layouts[i];
        char shape[64];
        size_t used = 0;
        for (int k = 0; k < layout->shape_ndims; k++)
            used += (size_t)snprintf(shape + used, sizeof shape - used, "%s%" PRIu64,
                                     k ? " x " : "", layout->shape[k]);
        import_tell(options, false, "%s: %" PRIu64 " samples of %s features, %" PRIu32 " classes",
                    splits[options->test_fraction > 0 ? 0 : i].features, layout->rows, shape,
                    content->classes);
    }
    import_tell_test(content, options);
}

/* `layouts` describes the sources, before any test fraction is split off. */
static int write_output(const struct import_split *splits, uint32_t split_count,
                        const struct import_layout *layouts, struct labels *known,
                        const struct import_content *content, struct import_output *file,
                        const char *output, const struct import_options *options,
                        struct error *error)
{
    int code = import_create(file, output, content, error);
    if (code != ONWARD_OK)
        return code;
    for (uint32_t i = 0; i < split_count && code == ONWARD_OK; i++)
        code = copy_split(&splits[i], &layouts[i], known, file, options, error);
    return import_finish(file, code, error);
}

/* Reports the sizes and classes that the first pass found, and writes the output. */
static int import_surveyed(const struct import_split *splits, uint32_t split_count,
                           struct import_layout *layouts, struct labels *known, const char *output,
                           const struct import_options *options, struct error *error)
{
    struct import_content content = {.layouts = layouts,
                                     .layout_count = split_count,
                                     .classes = known->classes,
                                     .class_names = known->have_names ? known->names[0] : NULL,
                                     .scale = options->scale != 0                ? options->scale
                                              : layouts[0].x_type == ONWARD_BYTE ? 1.0 / 255
                                                                                 : 1.0};
    struct import_output file = {.parts = NULL};
    struct import_parts parts;
    if (options->test_fraction > 0) {
        import_split_off(&parts, &layouts[0], options);
        content.layouts = parts.layouts;
        content.layout_count = 2;
        file.parts = &parts;
    }
    if (!options->wanted)
        tell_all(splits, &content, options);
    if (known->have_names && !options->wanted)
        import_tell(options, false, "labels from %s on are numbered from 0, and keep their names",
                    known->names[0]);
    int code = import_check_fraction(&content, error);
    return code == ONWARD_OK ? write_output(splits, split_count, layouts, known, &content, &file,
                                            output, options, error)
                             : code;
}

int import_idx(const struct import_split *splits, uint32_t split_count, const char *output,
               const struct import_options *options, struct error *error)
{
    struct import_layout layouts[IMPORT_MAX_SPLITS];
    int code = import_check_splits(splits, split_count, !options->wanted, options, error);
    if (code == ONWARD_OK)
        code = import_check_target(splits, split_count, output, error);
    if (code != ONWARD_OK)
        return code;
    struct labels *known = calloc(1, sizeof *known);
    if (!known)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory for an import", output);
    code = survey_all(splits, split_count, layouts, known, error);
    if (code == ONWARD_OK) {
        number_labels(known);
        code = import_surveyed(splits, split_count, layouts, known, output, options, error);
    }
    free(known);
    return code;
}
