/* dataset.c - finding and checking the data file. */
#include "apps/train/base/dataset.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/memory.h"
#include "store/io/record.h"

enum { PLACE_BYTES = 320 };

/* Returns the size up to which a split is kept in memory. Every member of a host keeps its own copy
 * of both splits, and together they must leave room in the job's memory. */
static size_t cache_bytes(void)
{
    const uint64_t most = (uint64_t)1 << 30;
    const char *text = getenv("OMPI_COMM_WORLD_LOCAL_SIZE");
    if (!text)
        text = getenv("MPI_LOCALNRANKS");
    long members = text ? strtol(text, NULL, 10) : 1;
    uint64_t share = memory_available_bytes("") / 2 / (uint64_t)(members > 1 ? members : 1);
    return share < most ? share : most;
}

/* Resolves the data file against the config's directory. Returns false if the path is too long. */
static bool beside_config(const struct config *config, char *path)
{
    const char *slash = strrchr(config->path, '/');
    int directory_bytes = slash ? (int)(slash - config->path) + 1 : 0;
    int wrote =
        snprintf(path, PATH_MAX, "%.*s%s", directory_bytes, config->path, config->data.file);
    return wrote > 0 && wrote < PATH_MAX;
}

/* Formats "FILE:LINE: KEY", or "FILE: KEY" if the key is absent from the config. */
static const char *place(const struct config *config, const char *key, char *text, size_t bytes)
{
    unsigned line = record_line(config->text, strlen(config->text), key);
    if (line)
        snprintf(text, bytes, "%.250s:%u: %s", config->path, line, key);
    else
        snprintf(text, bytes, "%.250s: %s", config->path, key);
    return text;
}

static int find_file(const struct config *config, char *path, struct error *error)
{
    char where[PLACE_BYTES];
    snprintf(path, PATH_MAX, "%s", config->data.file);
    if (access(path, R_OK) == 0)
        return ONWARD_OK;
    if (path[0] == '/')
        return error_set(error, ONWARD_ERR_INPUT, "%s: no readable file %s",
                         place(config, "data.file", where, sizeof where), config->data.file);
    if (beside_config(config, path) && access(path, R_OK) == 0)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_INPUT,
                     "%s: no readable file %s, looked up from the working directory, "
                     "nor %s, from the config's",
                     place(config, "data.file", where, sizeof where), config->data.file, path);
}

static int open_split(const struct config *config, const struct dataset *dataset, const char *key,
                      const char *split, struct reader **reader, struct error *error)
{
    struct error reason;
    char where[PLACE_BYTES];
    const struct reader_place split_place = {.path = dataset->path,
                                             .split = split,
                                             .x = config->data.features_name,
                                             .y = config->data.labels_name};
    if (reader_open_place(&split_place, cache_bytes(), reader, &reason) == ONWARD_OK)
        return ONWARD_OK;
    int code = reason.code == ONWARD_ERR_MEMORY ? ONWARD_ERR_MEMORY : ONWARD_ERR_INPUT;
    bool is_test = strcmp(key, "data.test") == 0;
    return error_set(error, code, "%s: %.400s%s", place(config, key, where, sizeof where),
                     reason.text,
                     is_test ? " (a test split is required beside the training split)" : "");
}

/* Without an attribute for the number of classes, each split counts only its own, so the larger
 * count applies. */
static uint32_t count_classes(const struct dataset *dataset)
{
    uint32_t train = reader_classes(dataset->train), test = reader_classes(dataset->test);
    if (train == 0 || test == 0)
        return 0;
    return train > test ? train : test;
}

static bool are_alike(const struct dataset *dataset)
{
    bool are_counted =
        reader_has_class_count(dataset->train) && reader_has_class_count(dataset->test);
    return reader_features(dataset->train) == reader_features(dataset->test) &&
           (!are_counted || reader_classes(dataset->train) == reader_classes(dataset->test));
}

static int check_shapes(const struct config *config, const struct dataset *dataset,
                        struct error *error)
{
    unsigned long long features = reader_features(dataset->train);
    uint32_t classes = count_classes(dataset);
    bool wants_values = config->trainer == TRAINER_RIDGE && config->target == TARGET_VALUE;
    if (!are_alike(dataset))
        return error_set(error, ONWARD_ERR_INPUT,
                         "%.250s: data.test: %.200s: split %s has %llu features and %u classes, "
                         "expected the %llu and %u of split %s",
                         config->path, dataset->path, config->data.test_split,
                         (unsigned long long)reader_features(dataset->test),
                         reader_classes(dataset->test), features, reader_classes(dataset->train),
                         config->data.train_split);
    if (classes == 0 && !wants_values)
        return error_set(
            error, ONWARD_ERR_INPUT,
            "%.250s: data.file: %.250s: holds values to predict, expected classes from "
            "0 on; `trainer: ridge' with `target: value' predicts values",
            config->path, dataset->path);
    if (features < 1 || features > CONFIG_MAX_WIDTH || (classes < 2 && !wants_values))
        return error_set(
            error, ONWARD_ERR_INPUT,
            "%.250s: data.file: %.250s: %llu features and %u classes, expected 1 to %d "
            "features and at least 2 classes",
            config->path, dataset->path, features, classes, CONFIG_MAX_WIDTH);
    if (reader_rows(dataset->train) < 1 || reader_rows(dataset->test) < 1)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%.250s: data.file: %.250s: a split without rows, expected at least one",
                         config->path, dataset->path);
    return ONWARD_OK;
}

/* Ridge regression takes features as they are, unless the config says otherwise: its sigma and
 * lambda are in their units. */
static int set_scale(const struct config *config, struct dataset *dataset, struct error *error)
{
    bool is_wanted = config->data.one_scale == ONE_SCALE_TRUE ||
                     (config->data.one_scale == ONE_SCALE_AUTO && config->trainer == TRAINER_MLP);
    if (!is_wanted)
        return ONWARD_OK;
    if (config->data.one_scale == ONE_SCALE_TRUE) {
        int code = reader_find_units(dataset->train, error);
        if (code == ONWARD_OK)
            code = reader_copy_units(dataset->test, dataset->train, error);
        if (code != ONWARD_OK)
            return code;
    }
    bool has_units = reader_use_units(dataset->train);
    reader_use_units(dataset->test);
    dataset->lacks_scale = !has_units && reader_lacks_scale(dataset->train);
    return ONWARD_OK;
}

static int open_both(const struct config *config, struct dataset *dataset, struct error *error)
{
    int code = find_file(config, dataset->path, error);
    if (code == ONWARD_OK)
        code = open_split(config, dataset, "data.train", config->data.train_split, &dataset->train,
                          error);
    if (code == ONWARD_OK)
        code = open_split(config, dataset, "data.test", config->data.test_split, &dataset->test,
                          error);
    if (code == ONWARD_OK)
        code = check_shapes(config, dataset, error);
    return code == ONWARD_OK ? set_scale(config, dataset, error) : code;
}

int dataset_open(const struct config *config, struct dataset *dataset, struct error *error)
{
    *dataset = (struct dataset){.train = NULL};
    int code = open_both(config, dataset, error);
    if (code != ONWARD_OK) {
        dataset_close(dataset);
        return code;
    }
    dataset->features = (uint32_t)reader_features(dataset->train);
    dataset->classes = count_classes(dataset);
    dataset->train_rows = reader_rows(dataset->train);
    dataset->test_rows = reader_rows(dataset->test);
    return ONWARD_OK;
}

int dataset_check_values(const struct config *config, const struct dataset *dataset,
                         struct error *error)
{
    struct error reason;
    int code = reader_check_packing(dataset->train, dataset->test, &reason);
    if (code == ONWARD_OK)
        code = reader_check_values(dataset->train, &reason);
    if (code == ONWARD_OK)
        code = reader_check_values(dataset->test, &reason);
    return code == ONWARD_OK
               ? code
               : error_set(error, code, "%.250s: data.file: %.400s", config->path, reason.text);
}

void dataset_close(struct dataset *dataset)
{
    reader_close(dataset->train);
    reader_close(dataset->test);
    dataset->train = dataset->test = NULL;
}

void dataset_part(uint64_t total, uint32_t n, uint32_t k, uint64_t *first, uint64_t *count)
{
    uint64_t each = total / n, more = total % n;
    *first = k * each + (k < more ? k : more);
    *count = each + (k < more ? 1 : 0);
}
