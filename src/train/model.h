/* model.h - a trained model, for rows that it has not seen.
 *
 * It is a result.h5, a run directory or task (its result, or else its newest checkpoint), or a
 * checkpoint of `mlp` in its run directory. A checkpoint says nothing of its inputs, so the config
 * and the data file of its task have to be there. Of a training that kept the best parameters it is
 * those. */
#ifndef TRAIN_MODEL_H
#define TRAIN_MODEL_H

#include <stdbool.h>
#include <stdint.h>

#include "error.h"
#include "feature_map.h"
#include "network.h"
#include "reader.h"
#include "train_config.h"

enum { MODEL_CHUNK = 256 }; /* rows at a time, at most */

struct model {
    struct config config;
    char where[256]; /* the file, for messages */
    uint32_t features, outputs;
    char *feature_names, *class_names;   /* texts of READER_NAME_BYTES each; NULL: not known */
    char target_name[READER_NAME_BYTES]; /* "": not known */
    double scale;                        /* by which its data file multiplied what was stored */
    double *offsets, *units;             /* it takes (value - offset) / unit; NULL: values */

    /* mlp */
    struct network_shape shape;
    float *parameters;
    struct network *network;

    /* ridge */
    double *weights; /* [outputs, terms] */
    struct features *map;
    double *terms; /* of a chunk */
};

int model_open(const char *name, struct model **model, struct error *error);
void model_close(struct model *model); /* NULL is allowed */

/* Whether it tells classes apart, else it predicts one value. */
bool model_has_classes(const struct model *model);

/* x: at most MODEL_CHUNK rows, as the model takes them. outputs [rows, model->outputs]: the
 * probability of each class, or the value. Those of `ridge` are its outputs between 0 and 1,
 * brought to a sum of 1. */
void model_predict(struct model *model, const float *x, uint32_t rows, double *outputs);

/* The two sources of model_open: a result file, or a checkpoint, the newest for step -1
 * (model_read.c). */
int model_read_result(struct model *model, const char *path, struct error *error);
int model_read_checkpoint(struct model *model, const char *run, int64_t step, struct error *error);

#endif
