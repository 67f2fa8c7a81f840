/* network.h - a multi-layer perceptron in float32: ReLU between layers, softmax cross-entropy at
 * the end, matrix products by product.h.
 *
 * All parameters lie in one array. The weights of layer l are [inputs, outputs] row-major at
 * weights[l], its biases follow at biases[l]; each starts on a multiple of 64 bytes and the gaps
 * are zero and stay so. A gradient has the same layout. The shape of every matrix product follows
 * from the number of rows alone, so the same rows give the same bits on every worker. */
#ifndef TRAIN_NETWORK_H
#define TRAIN_NETWORK_H

#include <stddef.h>
#include <stdint.h>

#include "base/error.h"

enum { NETWORK_MAX_LAYERS = 65 };

struct network_shape {
    uint32_t layer_count;
    uint32_t widths[NETWORK_MAX_LAYERS + 1]; /* features, hidden ..., classes */
    size_t weights[NETWORK_MAX_LAYERS];      /* offsets into the parameters */
    size_t biases[NETWORK_MAX_LAYERS];
    size_t parameter_count; /* with the gaps */
};

/* Lays out features -> hidden[0] -> ... -> classes. */
int network_shape_init(struct network_shape *shape, uint32_t features, const uint32_t *hidden,
                       uint32_t hidden_count, uint32_t classes, struct error *error);

/* Weights uniform within +-sqrt(6 / inputs) (He et al.), keyed by (seed, layer, index); biases 0.
 */
void network_init_parameters(const struct network_shape *shape, uint64_t seed, float *parameters);

/* Work space for up to max_rows rows. */
struct network;
int network_create(const struct network_shape *shape, uint32_t max_rows, struct network **network,
                   struct error *error);
void network_destroy(struct network *network);

/* Where the caller puts the rows ([rows, features]) and their classes before a pass. */
float *network_input(struct network *network);
int32_t *network_labels(struct network *network);
uint32_t network_features(const struct network *network);

/* The input of a gradient: `parts` runs of `rows` rows each, one behind the other. */
struct network_batch {
    uint32_t parts; /* a power of two, up to network_most_parts() */
    uint32_t rows;
    float scale;
};

/* Returns how many parts of that many rows one pass can take. `rows` is from 1 to max_rows. */
uint32_t network_most_parts(struct network *network, uint32_t rows);

/* gradient = scale * d(sum of the losses of the rows) / d parameters, every element written;
 * *loss is the sum of the losses, not scaled. Both have the bits that passes over single
 * parts would give if their results were added pairwise (pairwise.h). */
void network_gradient(struct network *network, const float *parameters,
                      const struct network_batch *batch, float *gradient, float *loss);

/* Promises that the next pass, and only that one, gets the same parameter values as the last pass.
 * It then need not copy the weights again. */
void network_keep_parameters(struct network *network);

struct network_score {
    double correct, loss; /* sums over rows */
    double *confusion;    /* rows of each class [actual, found]; NULL: not wanted */
};

/* Adds the score of the rows to *score. */
void network_evaluate(struct network *network, const float *parameters, uint32_t rows,
                      struct network_score *score);

/* Computes the class probabilities [rows, classes] of the rows. */
void network_predict(struct network *network, const float *parameters, uint32_t rows,
                     double *probabilities);

/* Allocates `count` zeroed floats, aligned to 64 bytes, or returns NULL. The caller frees them. */
float *network_floats(size_t count);

#endif
