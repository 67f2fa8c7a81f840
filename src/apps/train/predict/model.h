/* model.h - a trained model that predicts new rows.
 *
 * The source is a result.h5, a run directory, a task, or an `mlp` checkpoint in its run directory.
 * A run directory or task supplies its result, or else its newest checkpoint. A checkpoint does not
 * describe its inputs, so the task's config and data file must exist. If training kept the best
 * parameters, the model uses them. */
#ifndef TRAIN_MODEL_H
#define TRAIN_MODEL_H

#include <stdbool.h>
#include <stdint.h>

#include "apps/train/base/feature_map.h"
#include "apps/train/base/network.h"
#include "apps/train/base/train_config.h"
#include "apps/train/data/reader.h"
#include "base/error.h"

enum { MODEL_CHUNK = 256 }; /* rows at a time, at most */

struct model {
    struct config config;
    char where[256]; /* the file, for messages */
    uint32_t features, outputs;
    char *feature_names, *class_names;   /* texts of READER_NAME_BYTES each; NULL: not known */
    char target_name[READER_NAME_BYTES]; /* "": not known */
    double scale;                        /* factor applied to the stored training values */
    double *offsets, *units;             /* input is (value - offset) / unit; NULL: unchanged */
    double *fills; /* what stands in for missing values; NULL: such a row has no prediction */
    uint64_t filled_count; /* how many values were filled in */
    bool writes_verbatim;  /* see predict_find_formula */

    /* mlp */
    struct network_shape shape;
    float *parameters;
    struct network *network;

    /* ridge */
    double *weights; /* [outputs, terms] */
    struct features *map;
    double *terms; /* the terms of one chunk of rows */
};

int model_open(const char *name, struct model **model, struct error *error);
void model_close(struct model *model); /* NULL is allowed */

/* Returns true for a classifier, and false for a model that predicts one value. */
bool model_has_classes(const struct model *model);

/* Returns the class of a row without a prediction: NA, or "" if a class is called NA. */
const char *model_no_class(const struct model *model);

/* x holds at most MODEL_CHUNK rows, scaled as the model expects. outputs [rows, model->outputs]
 * receives each class's probability, or the value. For `ridge`, probabilities are its outputs
 * clipped to [0, 1] and normalized to a sum of 1. */
void model_predict(struct model *model, const float *x, uint32_t rows, double *outputs);

/* model_open reads either a result file or a checkpoint (model_read.c). Step -1 selects the newest
 * checkpoint. */
int model_read_result(struct model *model, const char *path, struct error *error);
int model_read_checkpoint(struct model *model, const char *run, int64_t step, struct error *error);

#endif
