/* import_csv.c - imports text tables into a data file.
 *
 * The first lines tell how a table is written. Then each file is read twice. A first pass checks
 * every field, counts rows, and notes classes and the scale of features. Only then is the output
 * made, and a second pass fills it. */
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "apps/train/import/import_classes.h"
#include "apps/train/import/import_rows.h"
#include "apps/train/import/import_scale.h"

/* The user is told about more classes than this if each has only a few samples. */
enum { MANY_CLASSES = 30 };

struct source {
    struct table table;
    uint32_t split;     /* the split that this file belongs to */
    uint64_t first_row; /* the index of the file's first row within its split */
    uint64_t rows;
    double first_value; /* the first feature of the first row */
};

struct csv_import {
    const struct import_split *files;
    const struct import_options *options;
    uint32_t source_count, split_count;
    struct source sources[IMPORT_MAX_FILES];
    struct import_layout layouts[IMPORT_MAX_SPLITS + 1]; /* one per split, plus the test fraction */
    struct classes classes;
    struct texts texts;
    struct feature *features; /* statistics on the columns of the first split */
    double *offsets, *units, *fills;
    char *feature_names;
    struct import_content content;
};

/* Returns the layout that a row of a source goes to. */
static struct import_layout *layout_of(struct csv_import *import, uint32_t source, uint64_t row)
{
    const struct source *from = &import->sources[source];
    bool is_split_off =
        from->split == 0 && import_is_test_row(import->options, from->first_row + row);
    return &import->layouts[is_split_off ? import->split_count : from->split];
}

/* Assigns each file to its split. */
static int find_splits(struct csv_import *import, struct error *error)
{
    for (uint32_t i = 0; i < import->source_count; i++) {
        const char *name = import->files[i].name;
        if (i == 0 || strcmp(name, import->files[i - 1].name) != 0) {
            if (import->split_count == IMPORT_MAX_SPLITS)
                return error_set(error, ONWARD_ERR_ARGUMENT, "split %s: expected at most %d", name,
                                 IMPORT_MAX_SPLITS);
            import->layouts[import->split_count++].name = name;
        }
        import->sources[i].split = import->split_count - 1;
    }
    import->layouts[import->split_count].name = "test"; /* used only with a test fraction */
    return ONWARD_OK;
}

static int open_tables(struct csv_import *import, struct error *error)
{
    const struct table *first = &import->sources[0].table;
    for (uint32_t i = 0; i < import->source_count; i++) {
        struct table *table = &import->sources[i].table;
        int code = table_open(table, import->files[i].features, import->options, error);
        if (code == ONWARD_OK)
            code = import->options->wanted
                       ? texts_take_wanted(&import->texts, table, import->options, error)
                   : i == 0 ? table_place_columns(table, import->options, error)
                            : table_match_columns(table, first, import->options, error);
        if (code != ONWARD_OK)
            return code;
    }
    if (!import->options->wanted) {
        int code = texts_open(&import->texts, first, error);
        if (code != ONWARD_OK)
            return code;
    }
    import->features = calloc(first->features, sizeof *import->features);
    return import->features
               ? ONWARD_OK
               : error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", first->path);
}

static int note_row(struct csv_import *import, uint32_t source, const struct rows *rows,
                    struct error *error)
{
    const char *expected = NULL;
    const struct table *table = rows->table;
    if (import->options->wanted)
        return ONWARD_OK;
    if (classes_note(&import->classes, &table->style, &rows->label, &expected) != ONWARD_OK)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory for classes", table->path);
    if (expected)
        return rows_refuse(rows, table->label, &rows->label, expected, error);
    for (uint64_t i = 0; import->sources[source].split == 0 && i < table->features; i++)
        if (!isnan(rows->values[i]) && !import->texts.of[i])
            feature_note(&import->features[i], rows->values[i], table->path, rows->text.line);
    return ONWARD_OK;
}

static void tell_passed_over(const struct csv_import *import, const struct rows *rows)
{
    char column[COLUMN_TEXT_BYTES];
    if (rows->missing_count > 0)
        import_tell(import->options, false, "%s: %" PRIu64 " rows are left out: a value is missing",
                    rows->table->path, rows->missing_count);
    if (rows->missing_word[0] && !import->options->wanted &&
        (rows->missing_column != rows->table->label || import->classes.has_text))
        import_tell(import->options, true,
                    "%s: \"%s\" in %s is taken for a missing value: if it is a name, add "
                    "--not-missing '%s'",
                    rows->table->path, rows->missing_word,
                    table_column(rows->table, rows->missing_column, column, sizeof column),
                    rows->missing_word);
    if (rows->header_count > 0)
        import_tell(import->options, false,
                    "%s: the header stands between rows too, and is skipped there (%" PRIu64 " x)",
                    rows->table->path, rows->header_count);
    if (rows->unknown_count > 0)
        import_tell(import->options, true,
                    "%s: %" PRIu64 " x a text that the training samples do not have, such as "
                    "\"%s\" in %s: taken for none of theirs",
                    rows->table->path, rows->unknown_count, rows->unknown,
                    table_column(rows->table, rows->unknown_column, column, sizeof column));
}

/* Some formats begin with the number of rows. */
static void warn_of_counts(const struct csv_import *import, const struct source *source)
{
    if (source->rows > 2 && source->first_value == (double)(source->rows - 1))
        import_tell(import->options, true,
                    "%s:%" PRIu64
                    ": is read as a sample, and begins with the number of lines below "
                    "it: if it holds counts add --header yes",
                    source->table.path, source->table.head_line + 1);
}

/* First pass: every field is checked. */
static int survey(struct csv_import *import, uint32_t source, struct error *error)
{
    struct rows rows;
    struct source *surveyed = &import->sources[source];
    int64_t reported_us = 0;
    bool found = true;
    int code = rows_open(&rows, &surveyed->table, &import->texts, import->options, error);
    if (code != ONWARD_OK)
        return code;
    rows.notes_texts = surveyed->split == 0 && !import->options->wanted;
    if (source > 0 && surveyed[-1].split == surveyed->split)
        surveyed->first_row = surveyed[-1].first_row + surveyed[-1].rows;
    for (;;) {
        code = rows_next(&rows, &found, error);
        if (code != ONWARD_OK || !found)
            break;
        code = note_row(import, source, &rows, error);
        if (code != ONWARD_OK)
            break;
        if (surveyed->rows == 0)
            surveyed->first_value = rows.values[0];
        layout_of(import, source, surveyed->rows++)->rows++;
        import_report(import->options, import->files[source].name, surveyed->rows, 0, &reported_us);
    }
    if (code == ONWARD_OK && surveyed->rows == 0)
        code = error_set(error, ONWARD_ERR_INPUT, "%s: has no rows%s, expected one or more",
                         surveyed->table.path,
                         rows.missing_count > 0 ? " beside those whose class or value is missing"
                                                : "");
    if (code == ONWARD_OK)
        tell_passed_over(import, &rows);
    if (code == ONWARD_OK && !surveyed->table.has_header && !import->options->wanted)
        warn_of_counts(import, surveyed);
    rows_close(&rows);
    return code;
}

static int settle(struct csv_import *import, struct error *error)
{
    const struct table *first = &import->sources[0].table;
    if (import->options->wanted)
        return ONWARD_OK;
    int code = classes_settle(&import->classes, error);
    if (code == ONWARD_OK)
        code = features_check(import->features, first, import->options, error);
    if (code == ONWARD_OK)
        code = features_scale(import->features, first, import->options, &import->offsets,
                              &import->units, error);
    if (code == ONWARD_OK)
        code = features_fill(import->features, first, import->options, &import->fills, error);
    if (code == ONWARD_OK)
        code = texts_settle(&import->texts, first, import->layouts[0].rows, import->options, error);
    if (code == ONWARD_OK)
        code = texts_spread_numbers(&import->texts, &import->offsets, 0, error);
    if (code == ONWARD_OK)
        code = texts_spread_numbers(&import->texts, &import->units, 1, error);
    if (code == ONWARD_OK)
        code = texts_spread_numbers(&import->texts, &import->fills, 0, error);
    return code == ONWARD_OK ? texts_name(&import->texts, first, &import->feature_names, error)
                             : code;
}

static void fill_content(struct csv_import *import)
{
    const struct classes *classes = &import->classes;
    bool has_classes = classes->target == IMPORT_TARGET_CLASS, has_y = !import->options->wanted;
    const struct table *first = &import->sources[0].table;
    double scale = import->options->scale;
    import->content = (struct import_content){
        .layouts = import->layouts,
        .layout_count = import->split_count + (import->options->test_fraction > 0),
        .classes = has_classes ? classes->count : 0,
        .scale = scale != 0 ? scale : 1.0,
        .class_names = classes->names ? classes->names[0] : NULL,
        .feature_names = import->feature_names,
        .target_name = has_y && first->names ? first->names[first->label] : NULL,
        .offsets = import->offsets,
        .units = import->units,
        .fills = import->fills};
    for (uint32_t i = 0; i < import->content.layout_count; i++) {
        struct import_layout *layout = &import->layouts[i];
        layout->x_type = ONWARD_FLOAT;
        layout->y_type = !has_y ? 0 : has_classes ? ONWARD_INT32 : ONWARD_DOUBLE;
        layout->shape_ndims = 1;
        layout->features = layout->shape[0] = import->texts.features;
    }
}

/* Rows of one layout, gathered until there are enough for one write. */
struct piece {
    struct import_layout *layout;
    uint64_t count, capacity;
    float *x;
    int32_t *classes; /* y if the target is a class, else NULL */
    double *values;   /* y if the target is a value, else NULL */
};

static int flush(struct piece *piece, struct import_output *output, struct error *error)
{
    const void *y = piece->classes ? (const void *)piece->classes : piece->values;
    struct import_layout *layout = piece->layout;
    int code = import_write(output, layout, layout->written, piece->count, piece->x, y, error);
    layout->written += piece->count;
    piece->count = 0;
    return code;
}

static int open_piece(struct piece *piece, struct import_layout *layout, struct error *error)
{
    uint64_t capacity = import_piece_rows(layout);
    *piece = (struct piece){.layout = layout, .capacity = capacity};
    piece->x = malloc(capacity * layout->features * sizeof *piece->x);
    if (layout->y_type == ONWARD_INT32)
        piece->classes = malloc(capacity * sizeof *piece->classes);
    else if (layout->y_type)
        piece->values = malloc(capacity * sizeof *piece->values);
    return piece->x && (piece->classes || piece->values || !layout->y_type)
               ? ONWARD_OK
               : error_set(error, ONWARD_ERR_MEMORY, "out of memory to import %s", layout->name);
}

static void close_piece(struct piece *piece)
{
    free(piece->x);
    free(piece->classes);
    free(piece->values);
}

/* Appends a row to its piece. Returns false if the first pass did not see this row. */
static bool add_row(const struct csv_import *import, const struct rows *rows, struct piece *piece)
{
    double found = 0;
    if (piece->layout->written + piece->count == piece->layout->rows)
        return false;
    if (piece->layout->y_type &&
        !classes_find(&import->classes, &rows->table->style, &rows->label, &found))
        return false;
    bool fills_in = import->options->missing == IMPORT_MISSING_MEAN;
    for (uint64_t i = 0; fills_in && i < import->texts.columns; i++)
        if (isnan(rows->values[i]) && !import->texts.of[i])
            rows->values[i] = feature_mean(&import->features[i]);
    texts_spread(&import->texts, rows->values, fills_in ? 0 : NAN,
                 piece->x + piece->count * piece->layout->features);
    if (piece->classes)
        piece->classes[piece->count] = (int32_t)found;
    else if (piece->values)
        piece->values[piece->count] = found;
    piece->count++;
    return true;
}

/* pieces[0] collects the rows of the source's own split, and pieces[1] the test fraction. */
static int copy_rows(struct csv_import *import, uint32_t source, struct rows *rows,
                     struct piece *pieces, struct import_output *output, struct error *error)
{
    const struct source *surveyed = &import->sources[source];
    int64_t reported_us = 0;
    for (uint64_t row = 0;; row++) {
        bool found = false;
        int code = rows_next(rows, &found, error);
        if (code != ONWARD_OK)
            return code;
        struct piece *piece = &pieces[layout_of(import, source, row) != pieces[0].layout];
        if (!found != (row == surveyed->rows) || (found && !add_row(import, rows, piece)))
            return error_set(error, ONWARD_ERR_INPUT, "%s: changed while it was read",
                             surveyed->table.path);
        if (!found)
            return ONWARD_OK;
        if (piece->count == piece->capacity)
            code = flush(piece, output, error);
        if (code != ONWARD_OK)
            return code;
        import_report(import->options, import->files[source].name, row + 1, surveyed->rows,
                      &reported_us);
    }
}

/* The second pass writes a file's rows to the output. */
static int copy_source(struct csv_import *import, uint32_t source, struct import_output *output,
                       struct error *error)
{
    struct rows rows;
    struct piece pieces[2] = {{.x = NULL}, {.x = NULL}};
    uint32_t split = import->sources[source].split;
    uint32_t count = split == 0 && import->options->test_fraction > 0 ? 2 : 1;
    int code =
        rows_open(&rows, &import->sources[source].table, &import->texts, import->options, error);
    if (code != ONWARD_OK)
        return code;
    for (uint32_t i = 0; i < count && code == ONWARD_OK; i++)
        code = open_piece(&pieces[i], &import->layouts[i ? import->split_count : split], error);
    if (code == ONWARD_OK)
        code = copy_rows(import, source, &rows, pieces, output, error);
    for (uint32_t i = 0; i < count; i++) {
        if (code == ONWARD_OK)
            code = flush(&pieces[i], output, error);
        close_piece(&pieces[i]);
    }
    rows_close(&rows);
    return code;
}

static const char *separator_name(char separator)
{
    return separator == ','    ? "commas"
           : separator == ';'  ? "semicolons"
           : separator == '\t' ? "tabs"
           : separator == '|'  ? "bars"
                               : "blanks";
}

static void tell_table(const struct csv_import *import, uint32_t source)
{
    const struct table *table = &import->sources[source].table;
    char column[COLUMN_TEXT_BYTES], header[48] = "no header";
    if (table->has_header)
        snprintf(header, sizeof header, "header on line %" PRIu64, table->names_line);
    import_tell(import->options, false,
                "%s: %" PRIu64 " samples of %" PRIu64
                " feature%s, %s in %s; %s, %s between columns%s",
                table->path, import->sources[source].rows, import->texts.features,
                import->texts.features == 1 ? "" : "s",
                import->content.classes ? "class" : "value to predict",
                table_column(table, table->label, column, sizeof column), header,
                separator_name(table->style.separator),
                table->style.decimal == ',' ? ", decimal commas" : "");
}

/* Lists as many classes as fit, in the form "0 large, 1 medium, 2 small". */
static void list_classes(const struct classes *classes, char *list, size_t list_bytes)
{
    size_t used = 0;
    list[0] = '\0';
    for (uint32_t i = 0; classes->names && i < classes->count; i++) {
        if (used + FIELD_NAME_BYTES + 32 > list_bytes) {
            snprintf(list + used, list_bytes - used, " ...");
            return;
        }
        used += (size_t)snprintf(list + used, list_bytes - used, "%s%u %s", i ? ", " : ": ", i,
                                 classes->names[i]);
    }
}

static void tell_classes(const struct csv_import *import)
{
    char list[512];
    const struct classes *classes = &import->classes;
    uint64_t rows = import->layouts[0].rows;
    uint32_t one, other;
    if (!import->content.classes) {
        import_tell(import->options, false,
                    "values to predict are for `trainer: ridge' with `target: value'");
        return;
    }
    if (classes_find_alike(classes, &one, &other))
        import_tell(import->options, true,
                    "\"%s\" and \"%s\" are two classes: if they are one, write it in one way",
                    classes->names[one], classes->names[other]);
    list_classes(classes, list, sizeof list);
    import_tell(import->options, classes->used + classes->other_count < 2, "%" PRIu32 " class%s%s",
                classes->count, classes->count == 1 ? "" : "es",
                classes->used + classes->other_count < 2
                    ? ": all samples have the same; if it is another column add --label-column"
                    : list);
    if (classes->used + classes->other_count > MANY_CLASSES &&
        classes->used + classes->other_count > rows / 4)
        import_tell(import->options, true,
                    "%" PRIu32 " classes in %" PRIu64 " samples: if this is another column add "
                    "--label-column NAME, if it holds values to predict --target value",
                    classes->used + classes->other_count, rows);
}

static void tell_all(const struct csv_import *import)
{
    for (uint32_t i = 0; i < import->source_count; i++)
        tell_table(import, i);
    tell_classes(import);
    import_tell_test(&import->content, import->options);
}

static int understand(struct csv_import *import, struct error *error)
{
    int code = find_splits(import, error);
    if (code == ONWARD_OK)
        code = open_tables(import, error);
    if (code == ONWARD_OK)
        code = classes_open(&import->classes, import->options->target, error);
    for (uint32_t i = 0; i < import->source_count && code == ONWARD_OK; i++)
        code = survey(import, i, error);
    if (code == ONWARD_OK)
        code = settle(import, error);
    if (code != ONWARD_OK)
        return code;
    fill_content(import);
    if (!import->options->wanted)
        tell_all(import);
    return import_check_fraction(&import->content, error);
}

static int write_output(struct csv_import *import, const char *path, struct error *error)
{
    struct import_output output = {.parts = NULL};
    int code = import_create(&output, path, &import->content, error);
    if (code != ONWARD_OK)
        return code;
    for (uint32_t i = 0; i < import->source_count && code == ONWARD_OK; i++)
        code = copy_source(import, i, &output, error);
    return import_finish(&output, code, error);
}

static void release(struct csv_import *import)
{
    for (uint32_t i = 0; i < import->source_count; i++)
        table_close(&import->sources[i].table);
    if (import->classes.is_used)
        classes_close(&import->classes);
    texts_close(&import->texts);
    free(import->features);
    free(import->offsets);
    free(import->units);
    free(import->fills);
    free(import->feature_names);
    free(import);
}

int import_csv(const struct import_split *files, uint32_t file_count, const char *output,
               const struct import_options *options, struct error *error)
{
    int code = import_check_splits(files, file_count, false, options, error);
    if (code == ONWARD_OK)
        code = import_check_target(files, file_count, output, error);
    if (code != ONWARD_OK)
        return code;
    struct csv_import *import = calloc(1, sizeof *import);
    if (!import)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory for an import", output);
    import->files = files;
    import->options = options;
    import->source_count = file_count;
    code = understand(import, error);
    if (code == ONWARD_OK)
        code = write_output(import, output, error);
    release(import);
    return code;
}
