/* predict_data.c - converts the user's input for a prediction into a data file for reader.h. */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <zlib.h>

#include "apps/train/predict/predict.h"

/* Reads the first four bytes of a file after decompression. A shorter file leaves zeros. */
static void read_start(const char *path, unsigned char start[4])
{
    gzFile file = gzopen(path, "rb");
    memset(start, 0, 4);
    if (file) {
        (void)gzread(file, start, 4);
        gzclose_r(file);
    }
}

bool predict_needs_rows(const struct predict_data *data)
{
    unsigned char start[4];
    read_start(data->path, start);
    return memcmp(start, "\x89HDF", 4) != 0;
}

int predict_make_rows(const struct predict_data *data, const struct model *model,
                      struct error *error)
{
    const struct import_wanted wanted = {model->feature_names, model->features, model->target_name};
    const struct import_split split = {.name = "rows", .features = data->path};
    struct import_options options = data->options;
    unsigned char start[4];
    options.wanted = &wanted;
    options.missing = IMPORT_MISSING_KEEP;
    read_start(data->path, start);
    bool is_idx = start[0] == 0 && start[1] == 0 && start[2] >= 8 && start[2] <= 14;
    return is_idx ? import_idx(&split, 1, data->rows, &options, error)
                  : import_csv(&split, 1, data->rows, &options, error);
}

/* A data file's columns cannot be reordered, so their names must match the model's in order. */
static int check_names(const struct reader *reader, const struct model *model, const char *path,
                       struct error *error)
{
    char *names = reader_names(reader, "feature_names", model->features);
    int code = ONWARD_OK;
    for (size_t i = 0; names && model->feature_names && i < model->features; i++) {
        const char *name = names + i * READER_NAME_BYTES;
        const char *expected = model->feature_names + i * READER_NAME_BYTES;
        if (strcmp(name, expected) == 0)
            continue;
        code = error_set(error, ONWARD_ERR_INPUT,
                         "%s: feature %zu is \"%s\", expected \"%s\" as in the model; columns of a "
                         "table are matched by name",
                         path, i, name, expected);
        break;
    }
    free(names);
    return code;
}

static int fit(struct reader *reader, struct model *model, const char *path, struct error *error)
{
    if (reader_features(reader) != model->features)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: has %" PRIu64 " features, expected the %" PRIu32 " of the model",
                         path, reader_features(reader), model->features);
    int code = check_names(reader, model, path, error);
    if (code == ONWARD_OK && model->fills)
        code = reader_fill_in(reader, model->fills, &model->filled_count, error);
    if (code != ONWARD_OK || !model->units)
        return code;
    code = reader_set_units(reader, model->offsets, model->units, error);
    reader_use_units(reader);
    return code;
}

int predict_open_rows(const struct predict_data *data, struct model *model, struct reader **reader,
                      struct error *error)
{
    bool has_rows = predict_needs_rows(data);
    const char *const splits[] = {"test", ".", "train"}; /* ".": datasets at the top of the file */
    struct reader_place place = {.path = has_rows ? data->rows : data->path,
                                 .split = has_rows ? "rows" : data->split,
                                 .x = has_rows ? NULL : model->config.data.features_name,
                                 .has_no_y = true};
    int code = ONWARD_ERR_INPUT;
    if (place.split)
        code = reader_open_place(&place, 0, reader, error);
    for (size_t i = 0; !place.split && code != ONWARD_OK && i < 3; i++) {
        struct reader_place tried = place;
        tried.split = splits[i];
        code = reader_open_place(&tried, 0, reader, error);
    }
    if (code == ONWARD_OK)
        code = fit(*reader, model, data->path, error);
    return code;
}
