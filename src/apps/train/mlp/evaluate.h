/* evaluate.h - the score of parameters on a set of rows, computed by the whole team. */
#ifndef TRAIN_EVALUATE_H
#define TRAIN_EVALUATE_H

#include "apps/train/base/dataset.h"
#include "apps/train/base/network.h"
#include "apps/train/mlp/samples.h"
#include "onward.h"

struct evaluation {
    double accuracy;   /* part of the rows whose class was found, 0 to 1 */
    double loss;       /* mean cross-entropy, in nats */
    double *confusion; /* the caller's matrix of row counts [actual, found]; NULL: not wanted */
};

/* The rows to score, and the means to score them. */
struct evaluator {
    struct onward *ow;
    struct reader *test;
    uint64_t rows;        /* how many rows to score, from the start */
    struct samples *held; /* has the held-out rows to score; NULL: the test split is scored */
    uint32_t classes, subtask_count;
    uint32_t chunk; /* rows that go through the network at once */
    struct network *network;
};

/* Collective over the team. The rows are cut over the subtasks as a batch is. Each part is taken
 * `chunk` rows at a time, so the result has the same bits for any number of workers. On
 * ONWARD_ERR_LOST a member was lost, and the caller must leave the step. Any other error is local
 * to this worker. */
int evaluate(const struct evaluator *evaluator, const struct onward_role *role,
             const float *parameters, struct evaluation *evaluation, struct error *error);

#endif
