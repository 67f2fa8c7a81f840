/* network.c - forward and backward passes.
 *
 * Matrix products write where their result is wanted (the gradient goes straight into the caller's
 * array); what lies between two products is one pass over the small activations: bias and ReLU
 * forward, ReLU's mask and the bias gradient backward, softmax with loss and its derivative. */
#include "apps/train/base/network.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "apps/train/base/pairwise.h"
#include "apps/train/base/product.h"
#include "apps/train/base/random.h"
#include "base/pages.h"
#include "base/vectors.h"

enum { ALIGNMENT_BYTES = 64, ALIGNMENT_FLOATS = ALIGNMENT_BYTES / (int)sizeof(float) };

struct network {
    struct network_shape shape;
    float *memory;                              /* holds the activations and the deltas */
    float *activations[NETWORK_MAX_LAYERS + 1]; /* [0] is the input; the last is the output */
    float *deltas[2];                           /* derivatives, used in turn by the layers */
    float *bias_parts;                          /* one layer's bias gradient for each part */
    uint32_t max_rows;
    int32_t *labels;
    struct multiplier *multiplier;
    bool keeps_parameters; /* see network_keep_parameters() */
};

static size_t align_up(size_t count)
{
    return (count + ALIGNMENT_FLOATS - 1) / ALIGNMENT_FLOATS * ALIGNMENT_FLOATS;
}

float *network_floats(size_t count)
{
    return pages_allocate_zeroed(align_up(count ? count : 1) * sizeof(float));
}

int network_shape_init(struct network_shape *shape, uint32_t features, const uint32_t *hidden,
                       uint32_t hidden_count, uint32_t classes, struct error *error)
{
    if (hidden_count >= NETWORK_MAX_LAYERS)
        return error_set(error, ONWARD_ERR_LIMIT, "%u hidden layers, expected at most %d",
                         hidden_count, NETWORK_MAX_LAYERS - 1);
    *shape = (struct network_shape){.layer_count = hidden_count + 1};
    shape->widths[0] = features;
    for (uint32_t layer = 0; layer < hidden_count; layer++)
        shape->widths[layer + 1] = hidden[layer];
    shape->widths[hidden_count + 1] = classes;
    size_t offset = 0;
    for (uint32_t layer = 0; layer < shape->layer_count; layer++) {
        shape->weights[layer] = offset;
        offset = align_up(offset + (size_t)shape->widths[layer] * shape->widths[layer + 1]);
        shape->biases[layer] = offset;
        offset = align_up(offset + shape->widths[layer + 1]);
    }
    shape->parameter_count = offset;
    return ONWARD_OK;
}

void network_init_parameters(const struct network_shape *shape, uint64_t seed, float *parameters)
{
    memset(parameters, 0, shape->parameter_count * sizeof *parameters);
    for (uint32_t layer = 0; layer < shape->layer_count; layer++)
        random_uniform(seed, layer, sqrtf(6.0F / (float)shape->widths[layer]),
                       parameters + shape->weights[layer],
                       (size_t)shape->widths[layer] * shape->widths[layer + 1]);
}

static size_t find_widest_output(const struct network_shape *shape)
{
    size_t widest = 0;
    for (uint32_t layer = 1; layer <= shape->layer_count; layer++)
        widest = shape->widths[layer] > widest ? shape->widths[layer] : widest;
    return widest;
}

/* sgemm crosses a small page with almost every row, so all matrices share a few huge pages. */
static int allocate(struct network *network, uint32_t max_rows)
{
    const struct network_shape *shape = &network->shape;
    size_t delta_count = align_up(max_rows * find_widest_output(shape));
    size_t starts[NETWORK_MAX_LAYERS + 2] = {
        2 * delta_count + align_up(PRODUCT_MAX_PARTS * find_widest_output(shape))};
    for (uint32_t layer = 0; layer <= shape->layer_count; layer++)
        starts[layer + 1] = starts[layer] + align_up((size_t)max_rows * shape->widths[layer]);
    network->memory = network_floats(starts[shape->layer_count + 1]);
    network->labels = calloc(max_rows, sizeof *network->labels);
    network->multiplier = multiplier_create();
    if (!network->memory || !network->labels || !network->multiplier)
        return ONWARD_ERR_MEMORY;
    network->deltas[0] = network->memory;
    network->deltas[1] = network->memory + delta_count;
    network->bias_parts = network->memory + 2 * delta_count;
    for (uint32_t layer = 0; layer <= shape->layer_count; layer++)
        network->activations[layer] = network->memory + starts[layer];
    return ONWARD_OK;
}

int network_create(const struct network_shape *shape, uint32_t max_rows, struct network **network,
                   struct error *error)
{
    *network = calloc(1, sizeof **network);
    if (*network) {
        (*network)->shape = *shape;
        (*network)->max_rows = max_rows;
        if (allocate(*network, max_rows) == ONWARD_OK)
            return ONWARD_OK;
    }
    network_destroy(*network);
    *network = NULL;
    return error_set(error, ONWARD_ERR_MEMORY, "out of memory for a network on %u rows", max_rows);
}

void network_destroy(struct network *network)
{
    if (!network)
        return;
    free(network->memory);
    free(network->labels);
    multiplier_destroy(network->multiplier);
    free(network);
}

float *network_input(struct network *network)
{
    return network->activations[0];
}

int32_t *network_labels(struct network *network)
{
    return network->labels;
}

uint32_t network_features(const struct network *network)
{
    return network->shape.widths[0];
}

void network_keep_parameters(struct network *network)
{
    network->keeps_parameters = true;
}

static void add_bias(float *restrict rows_of, const float *restrict bias, uint32_t rows,
                     uint32_t width)
{
    for (uint32_t row = 0; row < rows; row++, rows_of += width)
#pragma omp simd
        for (uint32_t column = 0; column < width; column++)
            rows_of[column] += bias[column];
}

WIDE_VECTORS static void add_bias_relu(float *restrict rows_of, const float *restrict bias,
                                       uint32_t rows, uint32_t width)
{
    for (uint32_t row = 0; row < rows; row++, rows_of += width)
#pragma omp simd
        for (uint32_t column = 0; column < width; column++) {
            float value = rows_of[column] + bias[column];
            rows_of[column] = value > 0.0F ? value : 0.0F;
        }
}

/* Leaves the output before the softmax in the last activations. */
static void forward(struct network *network, const float *parameters, uint32_t parts, uint32_t rows)
{
    const struct network_shape *shape = &network->shape;
    if (!network->keeps_parameters)
        multiplier_forget(network->multiplier);
    network->keeps_parameters = false;
    for (uint32_t layer = 0; layer < shape->layer_count; layer++) {
        uint32_t inputs = shape->widths[layer], outputs = shape->widths[layer + 1];
        const float *bias = parameters + shape->biases[layer];
        float *output = network->activations[layer + 1];
        const struct product sums = {{rows, outputs, inputs, TRANSPOSED_NONE},
                                     network->activations[layer],
                                     parameters + shape->weights[layer],
                                     output,
                                     parts};
        product_compute_constant(network->multiplier, &sums);
        if (layer + 1 < shape->layer_count)
            add_bias_relu(output, bias, parts * rows, outputs);
        else
            add_bias(output, bias, parts * rows, outputs);
    }
}

/* One row: output becomes scale * (softmax(output) - one-hot(label)); returns the loss. */
static float softmax_derivative(float *output, uint32_t classes, int32_t label, float scale)
{
    float largest = output[0], sum = 0.0F;
    for (uint32_t column = 1; column < classes; column++)
        largest = output[column] > largest ? output[column] : largest;
    float of_label = output[label] - largest;
    for (uint32_t column = 0; column < classes; column++) {
        output[column] = expf(output[column] - largest);
        sum += output[column];
    }
    float factor = scale / sum;
    for (uint32_t column = 0; column < classes; column++)
        output[column] *= factor;
    output[label] -= scale;
    /* The largest output adds expf(0) = 1 to the sum: */
    /* cppcheck-suppress invalidFunctionArg */
    return logf(sum) - of_label;
}

static float loss_derivative(struct network *network, const struct network_batch *batch)
{
    uint32_t classes = network->shape.widths[network->shape.layer_count];
    float *output = network->activations[network->shape.layer_count];
    float losses[PRODUCT_MAX_PARTS] = {0}, loss;
    for (uint32_t row = 0; row < batch->parts * batch->rows; row++, output += classes)
        losses[row / batch->rows] +=
            softmax_derivative(output, classes, network->labels[row], batch->scale);
    pairwise_sum(&loss, losses, batch->parts, 1);
    return loss;
}

static void bias_gradient(const float *restrict delta, uint32_t rows, uint32_t width,
                          float *restrict gradient)
{
    for (uint32_t row = 0; row < rows; row++, delta += width)
#pragma omp simd
        for (uint32_t column = 0; column < width; column++)
            gradient[column] += delta[column];
}

/* Sets delta to zero where ReLU cut the unit off, and adds the rest to the bias gradient. */
WIDE_VECTORS static void masked_bias_gradient(float *restrict delta,
                                              const float *restrict activations, uint32_t rows,
                                              uint32_t width, float *restrict gradient)
{
    for (uint32_t row = 0; row < rows; row++, delta += width, activations += width)
#pragma omp simd
        for (uint32_t column = 0; column < width; column++) {
            delta[column] = activations[column] > 0.0F ? delta[column] : 0.0F;
            gradient[column] += delta[column];
        }
}

/* Clears a layer's biases and the gaps around them. */
static void clear_biases(const struct network_shape *shape, uint32_t layer, float *gradient)
{
    size_t from = shape->weights[layer] + (size_t)shape->widths[layer] * shape->widths[layer + 1];
    size_t to = layer + 1 < shape->layer_count ? shape->weights[layer + 1] : shape->parameter_count;
    memset(gradient + from, 0, (to - from) * sizeof *gradient);
}

/* Writes a layer's bias gradient, and applies ReLU's mask to delta. */
static void sum_biases(struct network *network, const struct network_batch *batch, uint32_t layer,
                       float *delta, float *gradient)
{
    const struct network_shape *shape = &network->shape;
    uint32_t outputs = shape->widths[layer + 1];
    memset(network->bias_parts, 0, (size_t)batch->parts * outputs * sizeof(float));
    for (size_t part = 0; part < batch->parts; part++) {
        size_t first = part * batch->rows * outputs;
        float *own = network->bias_parts + part * outputs;
        if (layer + 1 < shape->layer_count)
            masked_bias_gradient(delta + first, network->activations[layer + 1] + first,
                                 batch->rows, outputs, own);
        else
            bias_gradient(delta + first, batch->rows, outputs, own);
    }
    clear_biases(shape, layer, gradient);
    pairwise_sum(gradient + shape->biases[layer], network->bias_parts, batch->parts, outputs);
}

static struct product_shape shape_of_weights(const struct network_shape *shape, uint32_t layer,
                                             uint32_t rows)
{
    return (struct product_shape){shape->widths[layer], shape->widths[layer + 1], rows,
                                  TRANSPOSED_LEFT};
}

static void backward(struct network *network, const float *parameters,
                     const struct network_batch *batch, float *gradient)
{
    const struct network_shape *shape = &network->shape;
    float *delta = network->activations[shape->layer_count];
    for (uint32_t layer = shape->layer_count; layer-- > 0;) {
        sum_biases(network, batch, layer, delta, gradient);
        const struct product of_weights = {shape_of_weights(shape, layer, batch->rows),
                                           network->activations[layer], delta,
                                           gradient + shape->weights[layer], batch->parts};
        product_compute(network->multiplier, &of_weights);
        if (layer == 0)
            break; /* the input needs no gradient */
        const struct product of_inputs = {
            {batch->rows, shape->widths[layer], shape->widths[layer + 1], TRANSPOSED_RIGHT},
            delta,
            parameters + shape->weights[layer],
            network->deltas[layer % 2],
            batch->parts};
        product_compute_constant(network->multiplier, &of_inputs);
        delta = network->deltas[layer % 2];
    }
}

uint32_t network_most_parts(struct network *network, uint32_t rows)
{
    size_t most = network->max_rows / rows;
    for (uint32_t layer = 0; layer < network->shape.layer_count && most > 1; layer++) {
        const struct product_shape shape = shape_of_weights(&network->shape, layer, rows);
        size_t limit = multiplier_most_parts(network->multiplier, &shape);
        most = limit < most ? limit : most;
    }
    return (uint32_t)most;
}

void network_gradient(struct network *network, const float *parameters,
                      const struct network_batch *batch, float *gradient, float *loss)
{
    forward(network, parameters, batch->parts, batch->rows);
    *loss = loss_derivative(network, batch);
    backward(network, parameters, batch, gradient);
}

static uint32_t largest_of(const float *output, uint32_t classes)
{
    uint32_t largest = 0;
    for (uint32_t column = 1; column < classes; column++)
        if (output[column] > output[largest])
            largest = column;
    return largest;
}

void network_evaluate(struct network *network, const float *parameters, uint32_t rows,
                      struct network_score *score)
{
    uint32_t classes = network->shape.widths[network->shape.layer_count];
    float *output = network->activations[network->shape.layer_count];
    forward(network, parameters, 1, rows);
    for (uint32_t row = 0; row < rows; row++, output += classes) {
        int32_t label = network->labels[row];
        uint32_t found = largest_of(output, classes);
        score->correct += found == (uint32_t)label ? 1.0 : 0.0;
        if (score->confusion)
            score->confusion[(size_t)label * classes + found] += 1.0;
        score->loss += (double)softmax_derivative(output, classes, label, 1.0F);
    }
}

void network_predict(struct network *network, const float *parameters, uint32_t rows,
                     double *probabilities)
{
    uint32_t classes = network->shape.widths[network->shape.layer_count];
    const float *output = network->activations[network->shape.layer_count];
    forward(network, parameters, 1, rows);
    for (uint32_t row = 0; row < rows; row++, output += classes, probabilities += classes) {
        double sum = 0, largest = (double)output[largest_of(output, classes)];
        for (uint32_t column = 0; column < classes; column++)
            sum += probabilities[column] = exp((double)output[column] - largest);
        for (uint32_t column = 0; column < classes; column++)
            probabilities[column] /= sum;
    }
}
