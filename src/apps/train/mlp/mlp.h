/* mlp.h - the trainer `mlp`: a multi-layer perceptron by synchronous mini-batch descent. */
#ifndef TRAIN_MLP_H
#define TRAIN_MLP_H

#include "apps/train/base/dataset.h"
#include "apps/train/base/train_config.h"
#include "onward.h"

/* Runs a worker's steps and writes result.h5. Returns an error only if this worker itself failed.
 * onward_close gives the task's outcome. */
int mlp_run(struct onward *ow, const struct config *config, const struct dataset *dataset,
            struct error *error);

#endif
