/* model_read.c - reads a model from a result.h5, or from a checkpoint with its task's config and
 * data. */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/train/base/dataset.h"
#include "apps/train/base/train_kind.h"
#include "apps/train/predict/model.h"
#include "onward.h"
#include "store/checkpoint/checkpoint.h"
#include "store/io/file.h"
#include "store/result/result_read.h"
#include "store/rundir/rundir.h"

enum { LAYER_NAME_BYTES = 64 };

static int read_config(struct model *model, const struct stored_result *result, struct error *error)
{
    char *text = malloc(CONFIG_MAX_BYTES + 1);
    if (!text)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", model->where);
    int code = stored_result_text(result, "config", text, CONFIG_MAX_BYTES + 1, error);
    if (code == ONWARD_OK && !text[0]) /* the result of a farm, say */
        code = error_set(error, ONWARD_ERR_INPUT, "%s: expected the result of onward train",
                         model->where);
    if (code == ONWARD_OK)
        code = config_parse(text, strlen(text), model->where, &model->config, error);
    free(text);
    return code;
}

/* Reads a layer's weights or bias into `to`. */
static int read_part(struct model *model, const struct stored_result *result, const char *name,
                     int ndims, const uint64_t *expected, float *to, struct error *error)
{
    uint64_t dims[2] = {1, 1}, count = 1;
    void *data = NULL;
    int code = stored_result_array(result, name, ONWARD_FLOAT, ndims, dims, &data, error);
    for (int i = 0; i < ndims && code == ONWARD_OK; i++) {
        count *= dims[i];
        if (dims[i] != expected[i])
            code = error_set(error, ONWARD_ERR_CORRUPT,
                             "%s: %s: has %" PRIu64 " elements, expected "
                             "%" PRIu64,
                             model->where, name, dims[i], expected[i]);
    }
    if (code == ONWARD_OK)
        memcpy(to, data, count * sizeof *to);
    free(data);
    return code;
}

static int read_layers(struct model *model, const struct stored_result *result, const char *group,
                       struct error *error)
{
    const struct network_shape *shape = &model->shape;
    int code = ONWARD_OK;
    for (uint32_t layer = 0; layer < shape->layer_count && code == ONWARD_OK; layer++) {
        const uint64_t dims[] = {shape->widths[layer], shape->widths[layer + 1]};
        char name[LAYER_NAME_BYTES];
        snprintf(name, sizeof name, "%s/layer%u/weights", group, layer);
        code = read_part(model, result, name, 2, dims, model->parameters + shape->weights[layer],
                         error);
        snprintf(name, sizeof name, "%s/layer%u/bias", group, layer);
        if (code == ONWARD_OK)
            code = read_part(model, result, name, 1, dims + 1,
                             model->parameters + shape->biases[layer], error);
    }
    return code;
}

/* model->features and model->outputs must already be set. */
static int shape_network(struct model *model, struct error *error)
{
    int code = network_shape_init(&model->shape, model->features, model->config.hidden,
                                  model->config.hidden_count, model->outputs, error);
    if (code != ONWARD_OK)
        return code;
    model->parameters = network_floats(model->shape.parameter_count);
    return model->parameters
               ? ONWARD_OK
               : error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", model->where);
}

static int read_network(struct model *model, const struct stored_result *result,
                        struct error *error)
{
    uint64_t first[2], last[2];
    void *data = NULL;
    char name[LAYER_NAME_BYTES];
    int code =
        stored_result_array(result, "model/layer0/weights", ONWARD_FLOAT, 2, first, &data, error);
    free(data);
    if (code != ONWARD_OK)
        return code;
    snprintf(name, sizeof name, "model/layer%u/bias", model->config.hidden_count);
    code = stored_result_array(result, name, ONWARD_FLOAT, 1, last, &data, error);
    free(data);
    if (code == ONWARD_OK && (first[0] > CONFIG_MAX_WIDTH || last[0] > CONFIG_MAX_WIDTH))
        code = error_set(error, ONWARD_ERR_CORRUPT, "%s: expected layers of at most %d",
                         model->where, CONFIG_MAX_WIDTH);
    if (code != ONWARD_OK)
        return code;
    model->features = (uint32_t)first[0];
    model->outputs = (uint32_t)last[0];
    code = shape_network(model, error);
    return code == ONWARD_OK
               ? read_layers(model, result, stored_result_has(result, "best") ? "best" : "model",
                             error)
               : code;
}

/* With raw features, the weights give the number of inputs. With random Fourier features, only the
 * result's attribute "features" gives it. */
static int count_inputs(struct model *model, const struct stored_result *result, uint64_t terms,
                        struct error *error)
{
    int64_t count = (int64_t)terms - 1;
    int code = ONWARD_OK;
    if (model->config.features == FEATURES_FOURIER)
        code = stored_result_integer(result, "features", &count, NULL);
    if (code != ONWARD_OK || count < 1 || count > CONFIG_MAX_WIDTH)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: was written by an onward that did not keep the number of features: "
                         "expected the result of a newer one",
                         model->where);
    model->features = (uint32_t)count;
    return ONWARD_OK;
}

static int make_map(struct model *model, uint64_t terms, struct error *error)
{
    const struct config *config = &model->config;
    const struct feature_plan plan = {.fourier = config->features == FEATURES_FOURIER,
                                      .inputs = model->features,
                                      .width = (uint32_t)config->width,
                                      .sigma = config->sigma,
                                      .seed = (uint64_t)config->seed};
    int code = features_create(&plan, &model->map, error);
    if (code == ONWARD_OK && features_terms(model->map) != terms)
        code = error_set(error, ONWARD_ERR_CORRUPT, "%s: has %" PRIu64 " weights, expected %u",
                         model->where, terms, features_terms(model->map));
    return code;
}

static int read_weights(struct model *model, const struct stored_result *result,
                        struct error *error)
{
    uint64_t dims[2] = {0, 0};
    void *data = NULL;
    int code = stored_result_array(result, "weights", ONWARD_DOUBLE, 2, dims, &data, error);
    if (code != ONWARD_OK)
        return code;
    model->weights = data;
    if (dims[0] < 1 || dims[0] > CONFIG_MAX_WIDTH || dims[1] < 2 || dims[1] > CONFIG_MAX_WIDTH)
        return error_set(error, ONWARD_ERR_CORRUPT, "%s: weights: expected [targets, terms]",
                         model->where);
    model->outputs = (uint32_t)dims[0];
    code = count_inputs(model, result, dims[1], error);
    return code == ONWARD_OK ? make_map(model, dims[1], error) : code;
}

/* Reads an optional array with a number for each feature. */
static int read_numbers(const struct model *model, const struct stored_result *result,
                        const char *name, double **numbers, struct error *error)
{
    uint64_t count = 0;
    if (!stored_result_has(result, name))
        return ONWARD_OK;
    int code = stored_result_array(result, name, ONWARD_DOUBLE, 1, &count, (void **)numbers, error);
    if (code == ONWARD_OK && count != model->features)
        code = error_set(error, ONWARD_ERR_CORRUPT, "%s: %s: expected %u numbers", model->where,
                         name, model->features);
    return code;
}

/* Reads the names and scales of the training data from the result file. */
static int read_inputs(struct model *model, const struct stored_result *result, struct error *error)
{
    if (stored_result_number(result, "input_scale", &model->scale, NULL) != ONWARD_OK)
        model->scale = 1; /* older versions of onward did not store the scale */
    model->feature_names =
        stored_result_names(result, "inputs/names", READER_NAME_BYTES, model->features);
    model->class_names =
        stored_result_names(result, "class_names", READER_NAME_BYTES, model->outputs);
    if (stored_result_text(result, "target_name", model->target_name, sizeof model->target_name,
                           NULL) != ONWARD_OK)
        model->target_name[0] = '\0';
    int code = read_numbers(model, result, "inputs/offset", &model->offsets, error);
    if (code == ONWARD_OK)
        code = read_numbers(model, result, "inputs/unit", &model->units, error);
    if (code == ONWARD_OK && model->units && !model->offsets)
        code = error_set(error, ONWARD_ERR_CORRUPT, "%s: inputs: expected offsets beside the units",
                         model->where);
    return code == ONWARD_OK ? read_numbers(model, result, "inputs/fill", &model->fills, error)
                             : code;
}

int model_read_result(struct model *model, const char *path, struct error *error)
{
    struct stored_result *result = NULL;
    snprintf(model->where, sizeof model->where, "%s", path);
    int code = stored_result_open(path, &result, error);
    if (code == ONWARD_OK)
        code = read_config(model, result, error);
    if (code == ONWARD_OK)
        code = model->config.trainer == TRAINER_MLP ? read_network(model, result, error)
                                                    : read_weights(model, result, error);
    if (code == ONWARD_OK)
        code = read_inputs(model, result, error);
    stored_result_close(result);
    return code;
}

/* Resolves a relative path to the data file against the task's own directory, as the task did. */
static void settle_data_file(struct config *config, const char *directory)
{
    char path[PATH_MAX];
    if (config->data.file[0] != '/' &&
        file_join(path, sizeof path, directory, config->data.file, NULL) == ONWARD_OK &&
        access(path, R_OK) == 0)
        strcpy(config->data.file, path);
}

static int load_task(struct model *model, const char *run, struct error *error)
{
    char parent[PATH_MAX];
    const char *slash = strrchr(run, '/');
    struct task_record record = {.task = NULL};
    struct rundir *rundir = NULL;
    int code = file_parent(parent, sizeof parent, run, error);
    if (code == ONWARD_OK)
        code = rundir_open(parent, slash ? slash + 1 : run, NULL, &rundir, error);
    if (code != ONWARD_OK)
        return code;
    code = rundir_read_task(rundir, &record, error);
    if (code == ONWARD_OK && strcmp(record.program, train_kind.name) != 0)
        code = error_set(error, ONWARD_ERR_INPUT, "%s: expected a task of onward train", run);
    if (code == ONWARD_OK)
        code = config_load(record.config, &model->config, error);
    if (code == ONWARD_OK)
        settle_data_file(&model->config, record.directory);
    task_record_clear(&record);
    rundir_close(rundir);
    return code;
}

static double *copy_numbers(const double *numbers, uint32_t count)
{
    double *copy = numbers ? malloc(count * sizeof *copy) : NULL;
    if (copy)
        memcpy(copy, numbers, count * sizeof *copy);
    return copy;
}

/* Reads the names and scales of the inputs from the data file. */
static int take_inputs(struct model *model, struct error *error)
{
    struct dataset dataset;
    int code = dataset_open(&model->config, &dataset, error);
    if (code != ONWARD_OK)
        return code;
    model->features = dataset.features;
    model->outputs = dataset.classes;
    model->scale = (double)reader_scale(dataset.train);
    model->feature_names = reader_names(dataset.train, "feature_names", dataset.features);
    model->class_names = reader_names(dataset.train, "class_names", dataset.classes);
    reader_target(dataset.train, model->target_name, sizeof model->target_name);
    model->offsets = copy_numbers(reader_offsets(dataset.train), model->features);
    model->units = copy_numbers(reader_units(dataset.train), model->features);
    model->fills = copy_numbers(reader_fills(dataset.train), model->features);
    if ((reader_units(dataset.train) && (!model->offsets || !model->units)) ||
        (reader_fills(dataset.train) && !model->fills))
        code = error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", model->where);
    dataset_close(&dataset);
    return code;
}

/* Reads the parameters of the best evaluation if they were kept, otherwise the latest ones. */
static int read_parameters(struct model *model, const char *run, int64_t step, struct error *error)
{
    double best[2] = {0, -1};
    struct checkpoint_array array = {
        .name = "best", .type = ONWARD_DOUBLE, .ndims = 1, .dims = {2}};
    int code = checkpoint_read_rows(run, step, &array, 0, 2, best, error);
    if (code != ONWARD_OK)
        return code;
    const uint64_t count = model->shape.parameter_count;
    bool has_best = model->config.keep_best && best[1] >= 0;
    array = (struct checkpoint_array){.type = ONWARD_FLOAT, .ndims = 1, .dims = {count}};
    strcpy(array.name, has_best ? "best.parameters" : "parameters");
    return checkpoint_read_rows(run, step, &array, 0, count, model->parameters, error);
}

int model_read_checkpoint(struct model *model, const char *run, int64_t step, struct error *error)
{
    snprintf(model->where, sizeof model->where, "%s", run);
    int code = load_task(model, run, error);
    if (code == ONWARD_OK && model->config.trainer != TRAINER_MLP)
        code = error_set(error, ONWARD_ERR_INPUT,
                         "%s: has no result.h5 yet, and a checkpoint of ridge holds no model", run);
    if (code == ONWARD_OK && step < 0)
        code = checkpoint_newest(run, NULL, &step, NULL, NULL, error);
    if (code == ONWARD_OK && step < 0)
        code =
            error_set(error, ONWARD_ERR_INPUT, "%s: has neither a result.h5 nor a checkpoint", run);
    if (code == ONWARD_OK)
        code = take_inputs(model, error);
    if (code == ONWARD_OK)
        code = shape_network(model, error);
    return code == ONWARD_OK ? read_parameters(model, run, step, error) : code;
}
