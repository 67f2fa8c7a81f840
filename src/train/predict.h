/* predict.h - predictions for rows, as CSV.
 *
 * The first column has the name of what was learned, and the predicted class or value. Behind a
 * class stands the probability of each: p_NAME. A row in which a value is missing has NA. */
#ifndef TRAIN_PREDICT_H
#define TRAIN_PREDICT_H

#include <stdio.h>

#include "import.h"
#include "model.h"

/* The input of a prediction: a table, IDX images or an HDF5 data file. */
struct predict_data {
    const char *path;
    const char *split;             /* of a data file; NULL: test, else the one that is there */
    const char *rows;              /* data file that a table or images are brought to first */
    struct import_options options; /* how a table is read */
};

/* Whether the rows have to be brought to a data file. */
bool predict_needs_rows(const struct predict_data *data);
int predict_make_rows(const struct predict_data *data, const struct model *model,
                      struct error *error);
/* Opens the rows as the model takes them; `rows` is there if it is needed. */
int predict_open_rows(const struct predict_data *data, const struct model *model,
                      struct reader **reader, struct error *error);

void predict_write_head(const struct model *model, FILE *file);
/* Adds to *missing how many rows have no prediction. Errors of the file are the caller's to see. */
int predict_write_rows(struct model *model, struct reader *reader, uint64_t first, uint64_t count,
                       FILE *file, uint64_t *missing, struct error *error);

/* Predicts all rows on all workers. The output file is replaced only once it is complete. */
int predict_members(struct model *model, struct reader *reader, const char *output,
                    struct error *error);

#endif
