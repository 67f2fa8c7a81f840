/* model.c - finds a model, and computes with it. */
#include "apps/train/predict/model.h"

#include <cblas.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/io/file.h"
#include "store/rundir/rundir.h"

const char *model_no_class(const struct model *model)
{
    for (size_t i = 0; model->class_names && i < model->outputs; i++)
        if (strcmp(model->class_names + i * READER_NAME_BYTES, "NA") == 0)
            return "";
    return "NA";
}

bool model_has_classes(const struct model *model)
{
    return model->config.trainer == TRAINER_MLP || model->config.target == TARGET_CLASS;
}

/* Only task.yaml is checked, because a copied run directory may lack its empty entries. */
static bool is_run(const char *path)
{
    char record[PATH_MAX];
    return file_join(record, sizeof record, path, "task.yaml", NULL) == ONWARD_OK &&
           access(record, F_OK) == 0;
}

/* Reads a run directory's result, or its newest checkpoint if there is no result. */
static int read_run(struct model *model, const char *run, struct error *error)
{
    char result[PATH_MAX];
    int code = file_join(result, sizeof result, run, "result.h5", error);
    if (code != ONWARD_OK)
        return code;
    return access(result, F_OK) == 0 ? model_read_result(model, result, error)
                                     : model_read_checkpoint(model, run, -1, error);
}

/* Returns whether path has the form RUN/ckpt/step-N.h5, and extracts RUN and N. */
static bool is_checkpoint(const char *path, char *run, int64_t *step)
{
    char whole[PATH_MAX];
    int used = 0;
    if (!realpath(path, whole))
        return false;
    char *name = strrchr(whole, '/');
    *name++ = '\0';
    char *directory = strrchr(whole, '/');
    if (!directory || strcmp(directory, "/ckpt") != 0 ||
        sscanf(name, "step-%" SCNd64 ".h5%n", step, &used) != 1 || used != (int)strlen(name))
        return false;
    *directory = '\0';
    strcpy(run, whole);
    return true;
}

static int read_path(struct model *model, const char *path, const struct stat *status,
                     struct error *error)
{
    char run[PATH_MAX];
    int64_t step = -1;
    if (S_ISDIR(status->st_mode))
        return is_run(path) ? read_run(model, path, error)
                            : error_set(error, ONWARD_ERR_INPUT,
                                        "%s: expected the run directory of a task", path);
    return is_checkpoint(path, run, &step) ? model_read_checkpoint(model, run, step, error)
                                           : model_read_result(model, path, error);
}

static int read_task(struct model *model, const char *task, struct error *error)
{
    char base[PATH_MAX], run[PATH_MAX];
    int code = rundir_base(NULL, base, sizeof base, error);
    if (code == ONWARD_OK)
        code = file_join(run, sizeof run, base, task, error);
    if (code != ONWARD_OK)
        return code;
    return is_run(run)
               ? read_run(model, run, error)
               : error_set(
                     error, ONWARD_ERR_INPUT,
                     "%s: expected a task, a run directory, a result.h5 or a checkpoint; there "
                     "is no such file, and no such task in %s",
                     task, base);
}

static int prepare(struct model *model, struct error *error)
{
    if (model->config.trainer == TRAINER_MLP)
        return network_create(&model->shape, MODEL_CHUNK, &model->network, error);
    model->terms = calloc((size_t)MODEL_CHUNK * features_terms(model->map), sizeof *model->terms);
    return model->terms ? ONWARD_OK
                        : error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", model->where);
}

int model_open(const char *name, struct model **model, struct error *error)
{
    struct stat status;
    struct model *opened = calloc(1, sizeof *opened);
    *model = NULL;
    if (!opened)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory to read it", name);
    opened->scale = 1;
    int code = stat(name, &status) == 0 ? read_path(opened, name, &status, error)
                                        : read_task(opened, name, error);
    if (code == ONWARD_OK)
        code = prepare(opened, error);
    if (code == ONWARD_OK)
        *model = opened;
    else
        model_close(opened);
    return code;
}

void model_close(struct model *model)
{
    if (!model)
        return;
    network_destroy(model->network);
    features_destroy(model->map);
    free(model->feature_names);
    free(model->class_names);
    free(model->offsets);
    free(model->units);
    free(model->fills);
    free(model->parameters);
    free(model->weights);
    free(model->terms);
    free(model);
}

/* Regression on targets of 0 and 1 approximates probabilities, but its outputs may fall outside [0,
 * 1]. */
static void make_probabilities(double *outputs, uint32_t classes)
{
    double sum = 0;
    for (uint32_t c = 0; c < classes; c++) {
        outputs[c] = outputs[c] > 0 ? outputs[c] : 0;
        outputs[c] = outputs[c] < 1 ? outputs[c] : 1;
        sum += outputs[c];
    }
    for (uint32_t c = 0; c < classes; c++)
        outputs[c] = sum > 0 ? outputs[c] / sum : 1.0 / classes;
}

void model_predict(struct model *model, const float *x, uint32_t rows, double *outputs)
{
    if (model->config.trainer == TRAINER_MLP) {
        memcpy(network_input(model->network), x, (size_t)rows * model->features * sizeof *x);
        network_predict(model->network, model->parameters, rows, outputs);
        return;
    }
    int terms = (int)features_terms(model->map), count = (int)model->outputs;
    features_make(model->map, x, rows, model->terms, (size_t)terms);
    cblas_dgemm(CblasRowMajor, CblasNoTrans, CblasTrans, (int)rows, count, terms, 1.0, model->terms,
                terms, model->weights, terms, 0.0, outputs, count);
    for (uint32_t row = 0; model_has_classes(model) && row < rows; row++)
        make_probabilities(outputs + (size_t)row * model->outputs, model->outputs);
}
