/* train_size.c - see train_size.h. The estimates are lower bounds, so nothing that fits is refused.
 * They are doubles, because their products overflow any integer. */
#include "apps/train/base/train_size.h"

#include <math.h>

/* The greatest of a worker's needs, and their sum. */
struct need {
    double bytes, most_bytes;
    const char *cause;
};

static void add(struct need *need, double bytes, const char *cause)
{
    need->bytes += bytes;
    if (bytes > need->most_bytes) {
        need->most_bytes = bytes;
        need->cause = cause;
    }
}

static double subtask_rows(const struct config *config)
{
    return ceil((double)config->batch / (double)config->subtasks);
}

/* The parameters and their moments each have two slots, and there are two gradients. */
static void add_mlp(struct need *need, const struct config *config, const struct dataset *dataset)
{
    double parameters = 0, width = dataset->features, widths = width;
    for (uint32_t layer = 0; layer <= config->hidden_count; layer++) {
        double next = layer < config->hidden_count ? config->hidden[layer] : dataset->classes;
        parameters += width * next;
        widths += width = next;
    }
    double arrays = 1 + optimizer_moment_count(&config->optimizer) + config->keep_best;
    add(need, sizeof(float) * parameters * (2 * arrays + 2),
        "the weights between features, model.hidden and classes");
    add(need, sizeof(float) * subtask_rows(config) * widths,
        "train.batch / train.subtasks rows of all layers");
}

/* The workers share the Gram matrix, so its size is not a limit for one of them. */
static void add_ridge(struct need *need, const struct config *config, const struct dataset *dataset)
{
    bool is_fourier = config->features == FEATURES_FOURIER;
    double terms = is_fourier ? (double)config->width : dataset->features;
    double targets = config->target == TARGET_CLASS ? dataset->classes : 1;
    add(need, 2 * sizeof(double) * config->lambda_count * targets * terms,
        "the weights of each class for each train.lambda");
    add(need, is_fourier ? sizeof(double) * terms * dataset->features : 0,
        "model.width times the features");
    add(need, sizeof(double) * subtask_rows(config) * (terms + targets),
        "train.batch / train.subtasks rows of terms and classes");
}

int train_check_size(const struct config *config, const struct dataset *dataset,
                     uint64_t memory_bytes, struct error *error)
{
    struct need need = {.cause = ""};
    bool has_classes = config->trainer == TRAINER_MLP || config->target == TARGET_CLASS;
    if (has_classes && dataset->classes > TRAIN_MAX_CLASSES)
        return error_set(
            error, ONWARD_ERR_INPUT,
            "%.250s: data.file: %.200s: has %u classes, expected at most %d: number them "
            "from 0 without gaps, or predict values with `trainer: ridge' and `target: value'",
            config->path, dataset->path, dataset->classes, TRAIN_MAX_CLASSES);
    (config->trainer == TRAINER_MLP ? add_mlp : add_ridge)(&need, config, dataset);
    if (need.bytes <= (double)memory_bytes)
        return ONWARD_OK;
    return error_set(error, ONWARD_ERR_INPUT,
                     "%.250s: each worker needs %.1f GB, mostly for %s (%u features, %u classes), "
                     "expected at most the %.1f GB that are free here",
                     config->path, need.bytes / 1e9, need.cause, dataset->features,
                     dataset->classes, (double)memory_bytes / 1e9);
}
