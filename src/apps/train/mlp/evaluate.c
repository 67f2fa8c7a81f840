/* evaluate.c - each worker scores the parts of its own subtasks; onward_sum adds them in double. */
#include "apps/train/mlp/evaluate.h"

#include <stdlib.h>
#include <string.h>

#include "apps/train/base/step_error.h"

static int read_rows(const struct evaluator *evaluator, uint64_t first, uint32_t rows,
                     struct error *error)
{
    struct network *network = evaluator->network;
    if (evaluator->held)
        return samples_read_held(evaluator->held, first, rows, network, error);
    return reader_rows_range(evaluator->test, first, rows, network_input(network),
                             network_labels(network), error);
}

static int score_part(const struct evaluator *evaluator, uint32_t subtask, const float *parameters,
                      struct network_score *score, struct error *error)
{
    uint64_t first, count;
    dataset_part(evaluator->rows, evaluator->subtask_count, subtask, &first, &count);
    for (uint64_t end = first + count; first < end; first += evaluator->chunk) {
        uint64_t left = end - first;
        uint32_t rows = left < evaluator->chunk ? (uint32_t)left : evaluator->chunk;
        int code = read_rows(evaluator, first, rows, error);
        if (code != ONWARD_OK)
            return code;
        network_evaluate(evaluator->network, parameters, rows, score);
    }
    return ONWARD_OK;
}

/* Adds a subtask's scores to the sum: correct rows, loss, and optionally the confusion matrix. */
static int add_subtask(const struct evaluator *evaluator, uint32_t subtask, const float *parameters,
                       size_t cells, struct error *error)
{
    struct onward *ow = evaluator->ow;
    double *contribution = onward_sum_buffer(ow);
    if (!contribution)
        return step_error(ow, ONWARD_ERR_ORDER, error);
    memset(contribution, 0, (2 + cells) * sizeof *contribution);
    struct network_score score = {0.0, 0.0, cells > 0 ? contribution + 2 : NULL};
    int code = score_part(evaluator, subtask, parameters, &score, error);
    if (code != ONWARD_OK)
        return code;
    if (!onward_ok(ow))
        return ONWARD_ERR_LOST;
    contribution[0] = score.correct;
    contribution[1] = score.loss;
    code = onward_sum_add(ow, subtask, contribution);
    return code == ONWARD_OK ? code : step_error(ow, code, error);
}

int evaluate(const struct evaluator *evaluator, const struct onward_role *role,
             const float *parameters, struct evaluation *evaluation, struct error *error)
{
    struct onward *ow = evaluator->ow;
    size_t cells = evaluation->confusion ? (size_t)evaluator->classes * evaluator->classes : 0;
    double *total = malloc((2 + cells) * sizeof *total);
    int code = total ? onward_sum_begin(ow, ONWARD_DOUBLE, 2 + cells) : ONWARD_ERR_MEMORY;
    if (code != ONWARD_OK)
        code = total ? step_error(ow, code, error)
                     : error_set(error, code, "out of memory for an evaluation");
    for (uint32_t k = role->first; code == ONWARD_OK && k < role->first + role->count; k++)
        code = add_subtask(evaluator, k, parameters, cells, error);
    if (code == ONWARD_OK) {
        code = onward_sum_end(ow, total);
        code = code == ONWARD_OK ? code : step_error(ow, code, error);
    }
    if (code == ONWARD_OK) {
        evaluation->accuracy = total[0] / (double)evaluator->rows;
        evaluation->loss = total[1] / (double)evaluator->rows;
        if (cells > 0)
            memcpy(evaluation->confusion, total + 2, cells * sizeof *total);
    }
    free(total);
    return code;
}
