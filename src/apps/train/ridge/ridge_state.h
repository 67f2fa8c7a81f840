/* ridge_state.h - the state of the trainer `ridge`.
 *
 * Z [samples, terms] holds the training features, and Y [samples, targets] the targets. The weights
 * W solve (Z'Z + lambda I) W = Z'Y, with no penalty on the constant term.
 *
 * Z'Z and Z'Y are sharded in ScaLAPACK's block-cyclic layout. They are column-major, so their dims
 * are {columns, rows}. Only the lower triangle of Z'Z is used. Weights and scores are
 * replicated. */
#ifndef TRAIN_RIDGE_STATE_H
#define TRAIN_RIDGE_STATE_H

#include "apps/train/base/dataset.h"
#include "apps/train/base/feature_map.h"
#include "apps/train/base/train_config.h"
#include "apps/train/ridge/blocks.h"
#include "mpi/grid.h"
#include "onward.h"

/* Scores of one lambda, over held-out rows and test rows. */
enum score_column {
    SCORE_HELD_CORRECT, /* rows classified right; 0 for target: value */
    SCORE_HELD_SQUARES, /* sum of squared errors over rows and targets */
    SCORE_TEST_CORRECT,
    SCORE_TEST_SQUARES,
    SCORE_COLUMNS
};

/* The extents of one worker's parts. */
struct ridge_share {
    uint64_t rows, columns; /* of Z'Z */
    uint64_t right;         /* columns of Z'Y, of the same rows */
};

/* The rows of Z that the workers have computed and not yet exchanged. */
struct ridge_made {
    int64_t step; /* the step of their batch; -1: there are none */
    int *rows;    /* how many rows each worker has */
};

/* Up to RIDGE_CHUNK samples, as the reader gives them. */
struct ridge_chunk {
    float *x;
    int32_t *y;
    double *values; /* regression targets, used instead of classes */
};

struct ridge {
    struct onward *ow;
    const struct config *config;
    const struct dataset *dataset;
    struct features *features;
    uint64_t terms, targets, block;
    uint64_t learn_rows;                /* first rows of the training split; the rest is held out */
    int gram, moments, weights, scores; /* arrays of onward */

    /* These fields change with the role. */
    struct onward_role role;
    int grid_rows;
    struct ridge_share share;
    struct ridge_made made;
    struct grid *grid; /* NULL until it is needed */

    /* Work space. z holds rows of Z with their targets.
     * The exchange sends from `packed`, and fills row_part and column_part. */
    struct ridge_chunk chunk;
    double *confusion;       /* matrix for the best lambda; NULL: no classes, or too many */
    int64_t confusion_epoch; /* the epoch in which the matrix was counted, or 0 */
    double *z, *packed, *row_part, *column_part;
};

enum { RIDGE_CHUNK = 512, RIDGE_MOST_BLOCK = 128 };

int ridge_create(struct onward *ow, const struct config *config, const struct dataset *dataset,
                 struct ridge **ridge, struct error *error);
void ridge_destroy(struct ridge *ridge);

/* Drops the old grid and sizes the work space. Call this before the first step in a new role. */
int ridge_take_role(struct ridge *ridge, const struct onward_role *role, struct error *error);

/* These return the blocks that worker `rank` holds in each dimension. */
struct blocks ridge_rows(const struct ridge *ridge, int rank);
struct blocks ridge_columns(const struct ridge *ridge, int rank);
struct blocks ridge_right(const struct ridge *ridge, int rank);
struct ridge_share ridge_share_of(const struct ridge *ridge, int rank);

/* Reads `count` rows from `first` on, and fills z [count, terms + targets]. */
int ridge_make_rows(struct ridge *ridge, struct reader *reader, uint64_t first, uint64_t count,
                    double *z, struct error *error);

/* Finds the training rows that a range of subtasks covers in one step. */
void ridge_samples(const struct ridge *ridge, int64_t step, uint32_t first_subtask,
                   uint32_t subtask_count, uint64_t *first, uint64_t *count);

/* Fills z and `made` for the batch of `step` (ridge_batch.c). Does nothing if they already hold
 * that batch, or if the step has none. Collective. */
int ridge_make_batch(struct ridge *ridge, int64_t step, struct error *error);
/* Adds one batch to Z'Z and Z'Y (ridge_gram.c). */
int ridge_accumulate(struct ridge *ridge, struct error *error);
/* Solves for lambda number `index` (ridge_solve.c). Returns ONWARD_ERR_GAVE_UP on all workers if
 * the system is not positive definite. */
int ridge_solve(struct ridge *ridge, uint32_t index, struct error *error);
/* Scores every lambda, and counts the best one's confusion matrix (ridge_score.c). */
int ridge_score(struct ridge *ridge, struct error *error);
/* Counts ridge->confusion in the final work, unless this epoch has already counted it.
 * Collective. */
int ridge_confuse(struct ridge *ridge, struct error *error);
/* Which lambda is best by the held-out rows. */
uint32_t ridge_best(const struct ridge *ridge);
/* Returns a score's mean: the accuracy, or the mean squared error. */
double ridge_mean(const struct ridge *ridge, uint32_t index, enum score_column column);
int ridge_write_result(const struct ridge *ridge, struct error *error);

#endif
