/* input_result.h - the description of the input data that both trainers write to a result. */
#ifndef TRAIN_INPUT_RESULT_H
#define TRAIN_INPUT_RESULT_H

#include "apps/train/base/dataset.h"
#include "store/result/result.h"

/*     features       attribute: how many a sample has
 *     input_scale    attribute: what stored values were multiplied by: 1/255 for bytes
 * Where the data file says so:
 *     class_names    in the order of the outputs
 *     inputs/names [feature]
 *     target_name    attribute: the column that is predicted
 *     inputs/offset, inputs/unit [feature]    the model takes (value - offset) / unit, where
 *                                             features are brought to one scale */
int result_put_input(struct result *result, const struct dataset *dataset, struct error *error);

#endif
