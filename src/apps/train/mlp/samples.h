/* samples.h - chooses and reads the training rows of the trainer `mlp`.
 *
 * All passes over the data form one sequence of samples. Step t takes `batch` samples from number
 * t * batch on, and each subtask takes a fixed slice of them. The samples therefore do not depend
 * on which worker computes a subtask. */
#ifndef TRAIN_SAMPLES_H
#define TRAIN_SAMPLES_H

#include "apps/train/base/dataset.h"
#include "apps/train/base/network.h"
#include "onward.h"

struct samples;

/* Returns NULL if out of memory. No read may be of more than max_rows rows. */
struct samples *samples_create(const struct config *config, struct reader *reader,
                               uint32_t max_rows);
void samples_destroy(struct samples *samples);

/* Returns a warning if this data file would be read slowly in this order, else NULL. */
const char *samples_advice(const struct samples *samples);

/* Frees the blocks that were read. Call it when the worker gets other subtasks. */
void samples_drop_blocks(struct samples *samples);

/* Puts the *count samples of a subtask into the network's input, from first_row on. */
int samples_read(struct samples *samples, int64_t step, uint32_t subtask, struct network *network,
                 uint32_t first_row, uint32_t *count, struct error *error);

/* Puts `count` held-out rows, from number `first` on, into the network's input. */
int samples_read_held(struct samples *samples, uint64_t first, uint32_t count,
                      struct network *network, struct error *error);

#endif
