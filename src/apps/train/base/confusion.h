/* confusion.h - the confusion matrix, which counts test samples by [actual class, predicted
 * class]. */
#ifndef TRAIN_CONFUSION_H
#define TRAIN_CONFUSION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "onward.h"
#include "store/result/result.h"

/* Allocates a zeroed matrix, which the caller frees. Without classes or with over 1000, *matrix is
 * NULL. Returns false if out of memory. */
bool confusion_create(uint32_t classes, double **matrix);

/* Warns if always predicting the most frequent class would score as well as the model. */
void confusion_judge(struct onward *ow, const double *matrix, uint32_t classes);

/* Writes the dataset "confusion" to a result, unless matrix is NULL. */
int confusion_put(struct result *result, const double *matrix, uint32_t classes,
                  struct error *error);

#endif
