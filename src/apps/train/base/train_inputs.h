/* train_inputs.h - what a trained model is computed from, as lines for inputs_add_lines: the values
 * of the config, and checksums of the data. Comments, spellings and paths do not count. */
#ifndef TRAIN_TRAIN_INPUTS_H
#define TRAIN_TRAIN_INPUTS_H

#include "apps/train/base/dataset.h"

enum { TRAIN_INPUTS_BYTES = 8000 };

int train_inputs(const struct config *config, const struct dataset *dataset,
                 char lines[TRAIN_INPUTS_BYTES], struct error *error);

#endif
