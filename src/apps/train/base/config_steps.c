/* config_steps.c - how many steps a task has, once the number of training rows is known. */
#include "apps/train/base/train_config.h"

int64_t config_batch_steps(const struct config *config)
{
    return config->steps - config->lambda_count - 1;
}

static void set_ridge_steps(struct config *config, uint64_t learned)
{
    uint64_t batch = (uint64_t)config->batch;
    config->steps = (int64_t)((learned + batch - 1) / batch) + config->lambda_count + 1;
}

/* Sets aside the held-out rows, and reduces *rows to the rows for training. */
static int hold_out(struct config *config, uint64_t *rows, struct error *error)
{
    bool is_needed =
        config->trainer == TRAINER_RIDGE ? config->lambda_count > 1 : config->held_out > 0;
    config->held_rows = (uint64_t)(config->held_out * (double)*rows);
    if (is_needed && config->held_rows == 0)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: train.held_out: %g of %llu rows is none, expected at least one",
                         config->path, config->held_out, (unsigned long long)*rows);
    *rows -= config->held_rows;
    return ONWARD_OK;
}

int config_set_steps(struct config *config, uint64_t rows, struct error *error)
{
    int code = hold_out(config, &rows, error);
    if (code != ONWARD_OK)
        return code;
    if (config->trainer == TRAINER_RIDGE) {
        set_ridge_steps(config, rows);
        return ONWARD_OK;
    }
    if (config->steps == 0) {
        uint64_t batch = (uint64_t)config->batch, epochs = (uint64_t)config->epochs;
        if (rows > (uint64_t)1e15 / epochs)
            return error_set(
                error, ONWARD_ERR_INPUT,
                "%s: train.epochs: %llu over %llu rows, expected fewer than 1e15 samples",
                config->path, (unsigned long long)epochs, (unsigned long long)rows);
        config->steps = (int64_t)((epochs * rows + batch - 1) / batch);
    }
    if (config_evaluation_count(config, config->steps) > CONFIG_MAX_EVALUATIONS)
        return error_set(error, ONWARD_ERR_INPUT,
                         "%s: train.evaluate_every: %lld over %lld steps, expected at most %d "
                         "evaluations",
                         config->path, (long long)config->evaluate_every, (long long)config->steps,
                         CONFIG_MAX_EVALUATIONS);
    config->optimizer.step_count = config->steps;
    return ONWARD_OK;
}

uint64_t config_evaluation_count(const struct config *config, int64_t step_count)
{
    if (config->evaluate_every == 0 || step_count < 1)
        return 0;
    return (uint64_t)((step_count - 1) / config->evaluate_every) + 1;
}
