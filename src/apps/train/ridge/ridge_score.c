/* ridge_score.c - scores all lambdas at once, so that the features of a row are made only once.
 *
 * Each worker scores the rows of its own subtasks. The held-out rows come first and choose the
 * lambda. The pass over the test rows can then count that lambda's confusion matrix too. */
#include <cblas.h>
#include <stdlib.h>
#include <string.h>

#include "apps/train/base/step_error.h"
#include "apps/train/ridge/ridge_state.h"
#include "base/pages.h"

/* Each lambda has two sums: the rows classified right, and the squared errors. */
enum { SUM_CORRECT, SUM_SQUARES, SUM_COUNT };

/* One pass over a set of rows. */
struct scoring {
    struct reader *reader;
    uint64_t first, count;
    size_t cells;    /* of the confusion matrix that follows the sums; 0: there is none */
    uint32_t best;   /* the lambda of that matrix */
    double *z;       /* [RIDGE_CHUNK, terms + targets] */
    double *outputs; /* [RIDGE_CHUNK, lambdas * targets] */
};

static size_t count_sums(const struct ridge *ridge)
{
    return (size_t)ridge->config->lambda_count * SUM_COUNT;
}

static uint64_t largest(const double *values, uint64_t count)
{
    uint64_t best = 0;
    for (uint64_t i = 1; i < count; i++)
        if (values[i] > values[best])
            best = i;
    return best;
}

static void score_row(const struct ridge *ridge, const double *output, const double *target,
                      double *sums)
{
    for (uint64_t c = 0; c < ridge->targets; c++)
        sums[SUM_SQUARES] += (output[c] - target[c]) * (output[c] - target[c]);
    if (ridge->config->target == TARGET_CLASS)
        sums[SUM_CORRECT] += target[largest(output, ridge->targets)];
}

static void score_chunk(const struct ridge *ridge, const struct scoring *scoring, uint64_t rows,
                        double *sums)
{
    uint64_t stride = ridge->terms + ridge->targets;
    uint64_t outputs = ridge->config->lambda_count * ridge->targets;
    cblas_dgemm(CblasRowMajor, CblasNoTrans, CblasTrans, (int)rows, (int)outputs, (int)ridge->terms,
                1.0, scoring->z, (int)stride, onward_read(ridge->ow, ridge->weights),
                (int)ridge->terms, 0.0, scoring->outputs, (int)outputs);
    for (uint64_t i = 0; i < rows; i++) {
        const double *output = scoring->outputs + i * outputs;
        const double *target = scoring->z + i * stride + ridge->terms;
        for (size_t l = 0; l < ridge->config->lambda_count; l++)
            score_row(ridge, output + l * ridge->targets, target, sums + l * SUM_COUNT);
        uint64_t found = largest(output + scoring->best * ridge->targets, ridge->targets);
        if (scoring->cells > 0)
            sums[count_sums(ridge) + largest(target, ridge->targets) * ridge->targets + found] += 1;
    }
}

static int add_subtask(struct ridge *ridge, const struct scoring *scoring, uint32_t subtask,
                       struct error *error)
{
    uint64_t first, count;
    double *sums = onward_sum_buffer(ridge->ow);
    if (!sums)
        return error_set(error, ONWARD_ERR_MEMORY, "no memory for scores");
    memset(sums, 0, (count_sums(ridge) + scoring->cells) * sizeof *sums);
    dataset_part(scoring->count, (uint32_t)ridge->config->subtasks, subtask, &first, &count);
    for (uint64_t done = 0; done < count; done += RIDGE_CHUNK) {
        uint64_t rows = count - done < RIDGE_CHUNK ? count - done : RIDGE_CHUNK;
        int code = ridge_make_rows(ridge, scoring->reader, scoring->first + first + done, rows,
                                   scoring->z, error);
        if (code != ONWARD_OK)
            return code;
        score_chunk(ridge, scoring, rows, sums);
    }
    int code = onward_sum_add(ridge->ow, subtask, sums);
    return code == ONWARD_OK ? code : step_error(ridge->ow, code, error);
}

static int sum_scores(struct ridge *ridge, const struct scoring *scoring, double *total,
                      struct error *error)
{
    int code = onward_sum_begin(ridge->ow, ONWARD_DOUBLE, count_sums(ridge) + scoring->cells);
    if (code != ONWARD_OK)
        return step_error(ridge->ow, code, error);
    for (uint32_t k = ridge->role.first; k < ridge->role.first + ridge->role.count; k++) {
        code = add_subtask(ridge, scoring, k, error);
        if (code != ONWARD_OK)
            return code;
    }
    code = onward_sum_end(ridge->ow, total);
    return code == ONWARD_OK ? code : step_error(ridge->ow, code, error);
}

/* Writes the two sums of each lambda to `scores`, whose rows are SCORE_COLUMNS apart. */
static int score_rows(struct ridge *ridge, struct scoring scoring, double *scores,
                      struct error *error)
{
    uint64_t lambdas = ridge->config->lambda_count;
    double *total = calloc(count_sums(ridge) + scoring.cells, sizeof *total);
    scoring.z = pages_allocate((ridge->terms + ridge->targets) * RIDGE_CHUNK * sizeof(double));
    scoring.outputs = calloc(lambdas * ridge->targets * RIDGE_CHUNK, sizeof(double));
    int code = total && scoring.z && scoring.outputs
                   ? sum_scores(ridge, &scoring, total, error)
                   : error_set(error, ONWARD_ERR_MEMORY, "no memory for scores");
    for (uint64_t l = 0; code == ONWARD_OK && l < lambdas; l++)
        memcpy(scores + l * SCORE_COLUMNS, total + l * SUM_COUNT, SUM_COUNT * sizeof *total);
    if (code == ONWARD_OK && scoring.cells > 0)
        memcpy(ridge->confusion, total + count_sums(ridge), scoring.cells * sizeof *total);
    free(total);
    free(scoring.z);
    free(scoring.outputs);
    return code;
}

static int score_test(struct ridge *ridge, uint32_t best, double *scores, struct error *error)
{
    const struct scoring test = {.reader = ridge->dataset->test,
                                 .count = ridge->dataset->test_rows,
                                 .cells = ridge->confusion ? ridge->targets * ridge->targets : 0,
                                 .best = best};
    int code = score_rows(ridge, test, scores + SCORE_TEST_CORRECT, error);
    if (code == ONWARD_OK)
        ridge->confusion_epoch = ridge->role.epoch;
    return code;
}

/* The best lambda classifies the most held-out rows right. Without classes it has the smallest
 * error. A tie goes to the first. */
static uint32_t find_best(const struct ridge *ridge, const double *scores)
{
    bool classes = ridge->config->target == TARGET_CLASS;
    uint32_t best = 0;
    for (uint32_t l = 1; l < ridge->config->lambda_count; l++) {
        const double *here = scores + (size_t)l * SCORE_COLUMNS;
        const double *there = scores + (size_t)best * SCORE_COLUMNS;
        if (classes ? here[SCORE_HELD_CORRECT] > there[SCORE_HELD_CORRECT]
                    : here[SCORE_HELD_SQUARES] < there[SCORE_HELD_SQUARES])
            best = l;
    }
    return best;
}

int ridge_score(struct ridge *ridge, struct error *error)
{
    double scores[CONFIG_MAX_LAMBDAS * SCORE_COLUMNS] = {0};
    const struct scoring held = {.reader = ridge->dataset->train,
                                 .first = ridge->learn_rows,
                                 .count = ridge->config->held_rows};
    int code = score_rows(ridge, held, scores + SCORE_HELD_CORRECT, error);
    if (code == ONWARD_OK)
        code = score_test(ridge, find_best(ridge, scores), scores, error);
    if (code != ONWARD_OK)
        return code;
    double *next = onward_write(ridge->ow, ridge->scores);
    if (!next)
        return step_error(ridge->ow, ONWARD_ERR_ORDER, error);
    memcpy(next, scores, (size_t)ridge->config->lambda_count * SCORE_COLUMNS * sizeof *next);
    return ONWARD_OK;
}

/* The matrix is not part of the protected state, so the workers of a later epoch count it again. */
int ridge_confuse(struct ridge *ridge, struct error *error)
{
    double unused[CONFIG_MAX_LAMBDAS * SCORE_COLUMNS];
    if (!ridge->confusion || ridge->confusion_epoch == ridge->role.epoch)
        return ONWARD_OK;
    return score_test(ridge, ridge_best(ridge), unused, error);
}

double ridge_mean(const struct ridge *ridge, uint32_t index, enum score_column column)
{
    const double *scores = onward_read(ridge->ow, ridge->scores);
    bool held = column == SCORE_HELD_CORRECT || column == SCORE_HELD_SQUARES;
    uint64_t rows = held ? ridge->config->held_rows : ridge->dataset->test_rows;
    bool squares = column == SCORE_HELD_SQUARES || column == SCORE_TEST_SQUARES;
    return scores[(size_t)index * SCORE_COLUMNS + column] /
           (double)(squares ? rows * ridge->targets : rows);
}

uint32_t ridge_best(const struct ridge *ridge)
{
    return find_best(ridge, onward_read(ridge->ow, ridge->scores));
}
