/* predict.h - predictions for rows, as CSV.
 *
 * The first column is named after the target and holds the predicted class or value. For classes, a
 * column p_NAME follows with each class's probability. A row in which a value is missing has NA,
 * unless the model fills such values in. */
#ifndef TRAIN_PREDICT_H
#define TRAIN_PREDICT_H

#include <stdio.h>

#include "apps/train/import/import.h"
#include "apps/train/predict/model.h"

/* The input of a prediction: a table, IDX images or an HDF5 data file. */
struct predict_data {
    const char *path;
    const char *split;             /* the data file's split; NULL: test, else the one that exists */
    const char *rows;              /* the data file that a table or images are converted to */
    struct import_options options; /* how a table is read */
};

/* Returns whether the input must first be converted to a data file. */
bool predict_needs_rows(const struct predict_data *data);
int predict_make_rows(const struct predict_data *data, const struct model *model,
                      struct error *error);
/* Opens the rows, scaled as the model expects. If the input needs conversion, data->rows must
 * already exist. */
int predict_open_rows(const struct predict_data *data, struct model *model, struct reader **reader,
                      struct error *error);

/* Returns a name in the output that a spreadsheet would compute, or NULL. Such names get an
 * apostrophe in front, unless the model writes verbatim. */
const char *predict_find_formula(const struct model *model);
void predict_write_head(const struct model *model, FILE *file);
/* Adds to *missing how many rows have no prediction. The caller must check the file for write
 * errors. */
int predict_write_rows(struct model *model, struct reader *reader, uint64_t first, uint64_t count,
                       FILE *file, uint64_t *missing, struct error *error);

/* Predicts all rows on all workers. The output file is replaced only once it is complete. */
int predict_members(struct model *model, struct reader *reader, const char *output,
                    struct error *error);

#endif
