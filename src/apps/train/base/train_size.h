/* train_size.h - refuses a model that is too large, before anything starts. The sizes of a config
 * and its data may each be in range, while their product is not. */
#ifndef TRAIN_TRAIN_SIZE_H
#define TRAIN_TRAIN_SIZE_H

#include "apps/train/base/dataset.h"

enum { TRAIN_MAX_CLASSES = 65536 };

/* Returns ONWARD_ERR_INPUT for too many classes, or if one worker needs more than memory_bytes. */
int train_check_size(const struct config *config, const struct dataset *dataset,
                     uint64_t memory_bytes, struct error *error);

#endif
