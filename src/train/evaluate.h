/* evaluate.h - the score of parameters on a set of rows, computed by the whole team. */
#ifndef TRAIN_EVALUATE_H
#define TRAIN_EVALUATE_H

#include "dataset.h"
#include "network.h"
#include "onward.h"
#include "random.h"

struct evaluation {
    double accuracy;   /* part of the rows whose class was found, 0 to 1 */
    double loss;       /* mean cross-entropy, in nats */
    double *confusion; /* the caller's: rows of each class [actual, found]; NULL: not wanted */
};

/* The rows to score, and the means to score them. */
struct evaluator {
    struct onward *ow;
    struct reader *reader;
    uint64_t rows;                    /* the first of the reader or, if there is an order, */
    const struct random_order *order; /* those at its first places */
    uint32_t classes, subtask_count;
    uint32_t chunk; /* rows that go through the network at once */
    struct network *network;
};

/* Collective over the team. The rows are cut over the subtasks as a batch is, and each part is
 * taken `chunk` rows at a time, so the result has the same bits for any number of workers.
 * ONWARD_ERR_LOST: a member was lost, leave the step. Another error is this worker's own. */
int evaluate(const struct evaluator *evaluator, const struct onward_role *role,
             const float *parameters, struct evaluation *evaluation, struct error *error);

#endif
