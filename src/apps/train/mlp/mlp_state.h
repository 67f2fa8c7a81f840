/* mlp_state.h - what the trainer `mlp` holds: the protected state, and the work space of a step.
 *
 * Everything protected is replicated and in onward's memory: a step reads the state before it, and
 * writes the next one in one place alone (commit_step in mlp.c). What a step does not write stays.
 */
#ifndef TRAIN_MLP_STATE_H
#define TRAIN_MLP_STATE_H

#include "apps/train/base/dataset.h"
#include "apps/train/base/network.h"
#include "apps/train/base/optimizer.h"
#include "apps/train/base/train_config.h"
#include "apps/train/mlp/evaluate.h"
#include "apps/train/mlp/gradient_thread.h"
#include "onward.h"

/* One evaluation of the history, at step number * evaluate_every. */
enum history_column { HISTORY_ACCURACY, HISTORY_LOSS, HISTORY_TRAINING_LOSS, HISTORY_COLUMNS };

enum best_column { BEST_ACCURACY, BEST_STEP, BEST_COLUMNS };

/* These columns decide early stopping. LOSS and ACCURACY are the best values evaluated so far. STEP
 * is the step of the last improvement to either, or -1. END is the number of steps after which
 * training ended, or 0 while it continues. */
enum patience_column {
    PATIENCE_LOSS,
    PATIENCE_ACCURACY,
    PATIENCE_STEP,
    PATIENCE_END,
    PATIENCE_COLUMNS
};

/* The protected arrays, as onward numbers them (`array` below). */
enum mlp_array {
    ARRAY_PARAMETERS,
    ARRAY_MOMENT1,
    ARRAY_MOMENT2,
    ARRAY_BEST_PARAMETERS,
    ARRAY_BEST,
    ARRAY_HISTORY,
    ARRAY_PATIENCE,
    ARRAY_COUNT
};

/* OpenBLAS serves a limited number of calling threads, which may be as low as 50. */
enum { MLP_MAX_THREADS = 31 };

struct mlp {
    struct onward *ow;
    const struct config *config;
    const struct dataset *dataset;
    struct network_shape shape;
    uint32_t subtask_count;

    /* protected: the state after the newest complete step, as of mlp_read_state */
    struct optimizer_state state;
    const float *best_parameters;             /* NULL unless keep_best */
    const double *best;                       /* step -1: none yet */
    const double (*history)[HISTORY_COLUMNS]; /* NULL without evaluations */
    const double *patience;                   /* NULL unless training may end early */
    int array[ARRAY_COUNT];                   /* -1: there is none */
    uint64_t history_length; /* follows from the config, so a resumed task has the same */

    /* work space */
    struct network *network;
    uint32_t chunk; /* rows the network has room for: fixed by the config */
    struct samples *samples;
    struct gradient_thread *threads[MLP_MAX_THREADS]; /* beside the worker's own thread */
    uint32_t thread_count;
    double *confusion; /* final matrix [classes, classes]; NULL: too many classes */
    float *total;      /* the summed gradient, and behind it the summed loss */
};

int mlp_create(struct onward *ow, const struct config *config, const struct dataset *dataset,
               struct mlp **mlp, struct error *error);
void mlp_destroy(struct mlp *mlp);

/* Refreshes the pointers to the state. Call this after each onward_next, because the arrays
 * move. */
void mlp_read_state(struct mlp *mlp);

/* Leaves the gradient and the sum of the losses of the whole batch in mlp->total. Collective. */
int mlp_sum_gradient(struct mlp *mlp, const struct onward_role *role, struct error *error);

/* These scores are computed after the last step. */
struct mlp_scores {
    struct evaluation test; /* the final parameters' score on the test split */
    struct evaluation held; /* score on the held-out rows; equals test if there are none */
    /* The best parameters' accuracy. It is set only if they are kept and rows are held out. */
    double best_test_accuracy;
};

/* Writes result.h5 into the run directory, after `steps` complete steps. */
int mlp_write_result(const struct mlp *mlp, int64_t steps, const struct mlp_scores *scores,
                     struct error *error);

#endif
