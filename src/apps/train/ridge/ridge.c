/* ridge.c - the loop of the trainer `ridge`.
 *
 * The first steps each add one batch to Z'Z and Z'Y. Then one step per lambda solves for its
 * weights, and a last step scores them all. After a loss the workers leave the step at once, and
 * the new lineup continues from the restored state. */
#include "apps/train/ridge/ridge.h"

#include "apps/train/base/confusion.h"
#include "apps/train/base/step_error.h"
#include "apps/train/ridge/ridge_state.h"

static int do_step(struct ridge *ridge, struct error *error)
{
    int64_t solving = ridge->role.step - config_batch_steps(ridge->config);
    int64_t lambdas = ridge->config->lambda_count;
    int code = ONWARD_OK; /* extra steps of an extended task do nothing */
    if (solving < 0)
        code = ridge_accumulate(ridge, error);
    else if (solving < lambdas)
        code = ridge_solve(ridge, (uint32_t)solving, error);
    else if (solving == lambdas)
        code = ridge_score(ridge, error);
    return onward_ok(ridge->ow) ? code : ONWARD_ERR_LOST;
}

static int finish(struct ridge *ridge, struct error *error)
{
    if (ridge->role.step < ridge->config->steps) {
        onward_warn(ridge->ow, "ridge: ended before the last step, so there is no result.h5");
        return ONWARD_OK;
    }
    int code = ridge_confuse(ridge, error);
    if (code != ONWARD_OK)
        return code;
    uint32_t best = ridge_best(ridge);
    onward_metric(ridge->ow, "lambda", ridge->config->lambdas[best]);
    if (ridge->config->target == TARGET_CLASS)
        onward_metric(ridge->ow, "accuracy", ridge_mean(ridge, best, SCORE_TEST_CORRECT));
    onward_metric(ridge->ow, "squared_error", ridge_mean(ridge, best, SCORE_TEST_SQUARES));
    if (ridge->role.rank != 0)
        return ONWARD_OK;
    confusion_judge(ridge->ow, ridge->confusion, ridge->dataset->classes);
    return ridge_write_result(ridge, error);
}

static int loop(struct ridge *ridge, struct error *error)
{
    struct onward_role role;
    int verdict;
    while ((verdict = onward_next(ridge->ow, &role)) > 0) {
        int code = role.changed ? ridge_take_role(ridge, &role, error) : ONWARD_OK;
        ridge->role.step = role.step;
        if (code == ONWARD_OK)
            code = verdict == ONWARD_STEP ? do_step(ridge, error) : finish(ridge, error);
        if (code != ONWARD_OK && code != ONWARD_ERR_LOST && !ends_task(ridge->ow, code, error))
            return code;
    }
    return ONWARD_OK;
}

int ridge_run(struct onward *ow, const struct config *config, const struct dataset *dataset,
              struct error *error)
{
    struct ridge *ridge;
    int code = ridge_create(ow, config, dataset, &ridge, error);
    if (code == ONWARD_OK)
        code = loop(ridge, error);
    ridge_destroy(ridge);
    return code;
}
