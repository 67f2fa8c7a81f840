/* ridge.h - the trainer `ridge`: ridge regression, and classification by regression on one-hot
 * targets, on raw or random Fourier features, with ScaLAPACK. */
#ifndef TRAIN_RIDGE_H
#define TRAIN_RIDGE_H

#include "apps/train/base/dataset.h"
#include "apps/train/base/train_config.h"
#include "onward.h"

/* Works like mlp_run. If a lambda's system is not positive definite, the task ends with an error
 * that names the lambda. */
int ridge_run(struct onward *ow, const struct config *config, const struct dataset *dataset,
              struct error *error);

#endif
