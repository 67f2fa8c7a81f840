/* same_data.h - a task goes on with the data that it began with.
 *
 * The run directory holds a file data.sum with a checksum of each split, made when the task first
 * opens. A task of an earlier onward gets the file when it is resumed. */
#ifndef TRAIN_SAME_DATA_H
#define TRAIN_SAME_DATA_H

#include "apps/train/base/dataset.h"

struct data_sums {
    char train[READER_SUM_BYTES], test[READER_SUM_BYTES];
};

int same_data_sum(const struct dataset *dataset, struct data_sums *sums, struct error *error);

/* Returns ONWARD_ERR_INPUT if the task in run_directory began with different data. */
int same_data_check(const char *run_directory, const struct config *config,
                    const struct data_sums *sums, struct error *error);

/* Keeps the sums of the data, if the run directory has none yet. */
int same_data_keep(const char *run_directory, const struct dataset *dataset, struct error *error);

#endif
