/* dataset.h - the two splits a trainer reads, and which samples belong to which subtask. */
#ifndef TRAIN_DATASET_H
#define TRAIN_DATASET_H

#include <stdint.h>

#include "apps/train/base/train_config.h"
#include "apps/train/data/reader.h"

struct dataset {
    char path[PATH_MAX]; /* as found */
    struct reader *train, *test;
    uint32_t features, classes; /* classes is 0 for regression */
    bool lacks_scale;           /* features differ so much in scale that `mlp` learns little */
    uint64_t train_rows, test_rows;
};

/* Opens both splits of config->data.file. A relative path is tried in the working directory, then
 * in the config's directory. An error names the file and the key. */
int dataset_open(const struct config *config, struct dataset *dataset, struct error *error);
/* Refuses values that cannot be learned from, which takes a while where there is much data. */
int dataset_check_values(const struct config *config, const struct dataset *dataset,
                         struct error *error);
void dataset_close(struct dataset *dataset);

/* Cuts `total` items into n parts whose sizes differ by at most one, and gives the range of part
 * k. */
void dataset_part(uint64_t total, uint32_t n, uint32_t k, uint64_t *first, uint64_t *count);

#endif
