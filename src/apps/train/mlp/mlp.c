/* mlp.c - the loop of the trainer `mlp`.
 *
 * A step: on every evaluate_every-th, score the state on the test split; sum the gradients of the
 * subtasks; write the next state. A step in which a member was lost is left at once and done again
 * in the role that onward_next gives.
 *
 * With train.patience the steps after an early end change nothing: each takes some microseconds. */
#include "apps/train/mlp/mlp.h"

#include <math.h>
#include <stdio.h>
#include <string.h>

#include "apps/train/base/confusion.h"
#include "apps/train/base/step_error.h"
#include "apps/train/mlp/mlp_state.h"

/* Scores the parameters on the test split or on the held-out rows. */
static int score_parameters(struct mlp *mlp, const struct onward_role *role, bool on_test,
                            const float *parameters, struct evaluation *score, struct error *error)
{
    const struct dataset *dataset = mlp->dataset;
    const struct evaluator evaluator = {.ow = mlp->ow,
                                        .test = dataset->test,
                                        .rows =
                                            on_test ? dataset->test_rows : mlp->config->held_rows,
                                        .held = on_test ? NULL : mlp->samples,
                                        .classes = dataset->classes,
                                        .subtask_count = mlp->subtask_count,
                                        .chunk = mlp->chunk,
                                        .network = mlp->network};
    return evaluate(&evaluator, role, parameters, score, error);
}

static bool evaluates_at(const struct mlp *mlp, int64_t step)
{
    return mlp->history && step % mlp->config->evaluate_every == 0;
}

/* Returns the buffer for an array's next state, or NULL with the error set. */
static void *next_of(struct mlp *mlp, enum mlp_array array, struct error *error)
{
    void *next = onward_write(mlp->ow, mlp->array[array]);
    if (!next)
        step_error(mlp->ow, ONWARD_ERR_ORDER, error);
    return next;
}

static int keep_history(struct mlp *mlp, uint64_t row, const struct evaluation *score,
                        double training_loss, struct error *error)
{
    double(*next)[HISTORY_COLUMNS] = next_of(mlp, ARRAY_HISTORY, error);
    if (!next)
        return ONWARD_ERR_ORDER;
    memcpy(next, mlp->history, mlp->history_length * sizeof *next);
    next[row][HISTORY_ACCURACY] = score->accuracy;
    next[row][HISTORY_LOSS] = score->loss;
    next[row][HISTORY_TRAINING_LOSS] = training_loss;
    return ONWARD_OK;
}

static int keep_best(struct mlp *mlp, int64_t step, double accuracy, struct error *error)
{
    double *best = next_of(mlp, ARRAY_BEST, error);
    float *parameters = mlp->best_parameters ? next_of(mlp, ARRAY_BEST_PARAMETERS, error) : NULL;
    if (!best || (mlp->best_parameters && !parameters))
        return ONWARD_ERR_ORDER;
    best[BEST_ACCURACY] = accuracy;
    best[BEST_STEP] = (double)step;
    if (parameters)
        memcpy(parameters, mlp->state.parameters, mlp->shape.parameter_count * sizeof *parameters);
    return ONWARD_OK;
}

/* The parameters that were scored are those before the update. */
static int keep_score(struct mlp *mlp, int64_t step, const struct evaluation *score,
                      double training_loss, struct error *error)
{
    uint64_t row = (uint64_t)(step / mlp->config->evaluate_every);
    int code = ONWARD_OK;
    if (row < mlp->history_length) /* a task may run longer than its config says */
        code = keep_history(mlp, row, score, training_loss, error);
    if (code == ONWARD_OK &&
        (mlp->best[BEST_STEP] < 0.0 || score->accuracy > mlp->best[BEST_ACCURACY]))
        code = keep_best(mlp, step, score->accuracy, error);
    return code;
}

/* Records whether the score improved. Ends training after train.patience evaluations without
 * gain. */
static int keep_patience(struct mlp *mlp, int64_t step, const struct evaluation *score,
                         struct error *error)
{
    const struct config *config = mlp->config;
    double *next = next_of(mlp, ARRAY_PATIENCE, error);
    if (!next)
        return ONWARD_ERR_ORDER;
    memcpy(next, mlp->patience, PATIENCE_COLUMNS * sizeof *next);
    bool is_first = next[PATIENCE_STEP] < 0;
    if (is_first || score->loss < next[PATIENCE_LOSS] || score->accuracy > next[PATIENCE_ACCURACY])
        next[PATIENCE_STEP] = (double)step;
    if (is_first || score->loss < next[PATIENCE_LOSS])
        next[PATIENCE_LOSS] = score->loss;
    if (is_first || score->accuracy > next[PATIENCE_ACCURACY])
        next[PATIENCE_ACCURACY] = score->accuracy;
    if (step - (int64_t)next[PATIENCE_STEP] >= config->patience * config->evaluate_every)
        next[PATIENCE_END] = (double)(step + 1);
    return ONWARD_OK;
}

/* Fails the task on all workers alike, since all have the same numbers. The step is discarded. */
static int end_diverged(const struct mlp *mlp, int64_t step, const char *what, struct error *error)
{
    return error_set(error, ONWARD_ERR_GAVE_UP,
                     "%.80s: train.optimizer.learning_rate: with %g %s no longer finite at step "
                     "%lld: expected a lower one, or features of a smaller scale",
                     name_of(mlp->config->path), mlp->config->optimizer.learning_rate, what,
                     (long long)step);
}

static int update(struct mlp *mlp, int64_t step, struct error *error)
{
    struct optimizer_next next = {.parameters = next_of(mlp, ARRAY_PARAMETERS, error)};
    bool complete = next.parameters;
    for (int i = 0; i < optimizer_moment_count(&mlp->config->optimizer); i++) {
        next.moments[i] = next_of(mlp, ARRAY_MOMENT1 + i, error);
        complete = complete && next.moments[i];
    }
    if (!complete)
        return ONWARD_ERR_ORDER;
    return optimizer_update(&mlp->config->optimizer, step, mlp->total, &mlp->state, &next,
                            mlp->shape.parameter_count)
               ? ONWARD_OK
               : end_diverged(mlp, step, "a parameter is", error);
}

static void report(struct mlp *mlp, const char *name, double value)
{
    if (isfinite(value)) /* JSON has no NaN or infinity */
        (void)onward_metric(mlp->ow, name, value);
}

/* The one place where the next state is written. score is NULL where nothing was evaluated. */
static int commit_step(struct mlp *mlp, int64_t step, const struct evaluation *score,
                       struct error *error)
{
    double loss = (double)mlp->total[mlp->shape.parameter_count] / (double)mlp->config->batch;
    int code =
        isfinite(loss) ? update(mlp, step, error) : end_diverged(mlp, step, "the loss is", error);
    if (code == ONWARD_OK && score)
        code = keep_score(mlp, step, score, loss, error);
    if (code == ONWARD_OK && score && mlp->patience)
        code = keep_patience(mlp, step, score, error);
    if (code != ONWARD_OK)
        return code;
    if (score)
        report(mlp, "accuracy", score->accuracy);
    report(mlp, "loss", loss);
    return ONWARD_OK;
}

/* ONWARD_ERR_LOST: the step will be done again. Another error is this worker's own. */
static int do_step(struct mlp *mlp, const struct onward_role *role, struct error *error)
{
    struct evaluation score = {.confusion = NULL};
    bool evaluates = evaluates_at(mlp, role->step), on_test = mlp->config->held_rows == 0;
    if (mlp->patience && mlp->patience[PATIENCE_END] > 0)
        return ONWARD_OK;
    int code = evaluates
                   ? score_parameters(mlp, role, on_test, mlp->state.parameters, &score, error)
                   : ONWARD_OK;
    if (code == ONWARD_OK)
        code = mlp_sum_gradient(mlp, role, error);
    if (code == ONWARD_OK && !onward_ok(mlp->ow))
        code = ONWARD_ERR_LOST;
    if (code == ONWARD_OK)
        code = commit_step(mlp, role->step, evaluates ? &score : NULL, error);
    return code;
}

/* Scores the state after the last step. */
static int score_end(struct mlp *mlp, const struct onward_role *role, struct mlp_scores *scores,
                     struct error *error)
{
    struct evaluation best = {.confusion = NULL};
    const float *parameters = mlp->state.parameters;
    int code = score_parameters(mlp, role, true, parameters, &scores->test, error);
    scores->held = scores->test;
    if (code != ONWARD_OK || mlp->config->held_rows == 0)
        return code;
    scores->held.confusion = NULL;
    code = score_parameters(mlp, role, false, parameters, &scores->held, error);
    if (code != ONWARD_OK || !mlp->best_parameters)
        return code;
    code = score_parameters(mlp, role, true, mlp->best_parameters, &best, error);
    scores->best_test_accuracy = best.accuracy;
    return code;
}

static void warn_at_end(const struct mlp *mlp, int64_t steps, int64_t planned)
{
    char text[160];
    if (steps < planned) {
        snprintf(text, sizeof text,
                 "training ended after step %lld: %lld evaluations had no higher accuracy and no "
                 "lower loss",
                 (long long)steps, (long long)mlp->config->patience);
        onward_warn(mlp->ow, text);
    }
    confusion_judge(mlp->ow, mlp->confusion, mlp->dataset->classes);
}

static int finish(struct mlp *mlp, const struct onward_role *role, struct error *error)
{
    struct mlp_scores scores = {.test.confusion = mlp->confusion};
    bool ended_early = mlp->patience && mlp->patience[PATIENCE_END] > 0;
    int64_t steps = ended_early ? (int64_t)mlp->patience[PATIENCE_END] : role->step;
    int code = score_end(mlp, role, &scores, error);
    if (code != ONWARD_OK)
        return code;
    if (!onward_ok(mlp->ow))
        return ONWARD_ERR_LOST;
    report(mlp, "accuracy", scores.test.accuracy);
    if (role->rank != 0)
        return ONWARD_OK;
    warn_at_end(mlp, steps, role->step);
    return mlp_write_result(mlp, steps, &scores, error);
}

static int loop(struct mlp *mlp, struct error *error)
{
    struct onward_role role;
    int verdict;
    report(mlp, "samples_per_step", (double)mlp->config->batch);
    const char *advice = samples_advice(mlp->samples);
    if (mlp->dataset->lacks_scale)
        onward_warn(mlp->ow,
                    "the features are of different scale, from which little is learned: "
                    "add one_scale: true to data in the config, or import the table again");
    while ((verdict = onward_next(mlp->ow, &role)) > 0) {
        if (advice && role.rank == 0)
            onward_warn(mlp->ow, advice);
        advice = NULL;
        mlp_read_state(mlp);
        int code = verdict == ONWARD_STEP ? do_step(mlp, &role, error) : finish(mlp, &role, error);
        if (code != ONWARD_OK && code != ONWARD_ERR_LOST && !ends_task(mlp->ow, code, error))
            return code;
    }
    return ONWARD_OK;
}

int mlp_run(struct onward *ow, const struct config *config, const struct dataset *dataset,
            struct error *error)
{
    struct mlp *mlp;
    int code = mlp_create(ow, config, dataset, &mlp, error);
    if (code == ONWARD_OK)
        code = loop(mlp, error);
    mlp_destroy(mlp);
    return code;
}
