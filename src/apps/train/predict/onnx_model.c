/* onnx_model.c - see onnx_model.h. The operators compute what model_predict does. */
#include "apps/train/predict/onnx_model.h"

#include <jansson.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "apps/train/predict/onnx_graph.h"

static const char *feature_name(const struct model *model, uint32_t feature)
{
    return model->feature_names + (size_t)feature * READER_NAME_BYTES;
}

/* Counts the features from `first` on that encode one text column; they are named COLUMN=TEXT. A
 * count of 1 means a numeric column. A numeric column may have such a name too, but two adjacent
 * ones rarely do. */
static uint32_t texts_of_column(const struct model *model, uint32_t first)
{
    const char *name = model->feature_names ? feature_name(model, first) : "";
    const char *equals = strchr(name, '=');
    uint32_t next = first + 1;
    while (equals && next < model->features &&
           strncmp(name, feature_name(model, next), (size_t)(equals - name) + 1) == 0)
        next++;
    return next - first;
}

static bool has_texts(const struct model *model)
{
    for (uint32_t i = 0; i < model->features; i++)
        if (texts_of_column(model, i) > 1)
            return true;
    return false;
}

/* Adds a table column as features [rows, count]. A text that the model does not know gives all
 * zeros. */
static const char *add_column(struct onnx_graph *graph, const struct model *model, uint32_t first,
                              uint32_t count)
{
    const char *name = feature_name(model, first);
    if (count == 1)
        return onnx_input(graph, name, ONNX_FLOAT, 1);
    const char **texts = calloc(count, sizeof *texts);
    size_t length = strcspn(name, "=");
    char column[READER_NAME_BYTES];
    if (!texts)
        return NULL;
    snprintf(column, sizeof column, "%.*s", (int)length, name);
    for (uint32_t i = 0; i < count; i++)
        texts[i] = feature_name(model, first + i) + length + 1;
    const char *is_text =
        ONNX_NODE(graph, "OneHotEncoder", onnx_input(graph, column, ONNX_STRING, 1));
    onnx_set_texts(graph, "cats_strings", texts, count);
    free(texts);
    return ONNX_NODE(graph, "Flatten", is_text); /* from [rows, 1, count] */
}

static const char *add_columns(struct onnx_graph *graph, const struct model *model)
{
    const char **columns = calloc((size_t)model->features + 1, sizeof *columns), *x = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0, texts; columns && i < model->features; i += texts) {
        texts = texts_of_column(model, i);
        columns[count] = add_column(graph, model, i, texts);
        if (!columns[count++])
            goto end;
    }
    if (columns) {
        x = onnx_node(graph, "Concat", columns);
        onnx_set(graph, "axis", 1);
    }
end:
    free(columns);
    return x;
}

static const char *cast(struct onnx_graph *graph, const char *value, enum onnx_type type)
{
    const char *result = ONNX_NODE(graph, "Cast", value);
    onnx_set(graph, "to", type);
    return result;
}

/* Computes (x - offset) / unit in double precision, as the reader does. */
static const char *scale(struct onnx_graph *graph, const struct model *model, const char *x)
{
    const uint64_t dims[] = {model->features};
    if (model->scale != 1)
        x = ONNX_NODE(graph, "Mul", x, onnx_number(graph, ONNX_FLOAT, model->scale));
    if (!model->units)
        return x;
    x = ONNX_NODE(graph, "Sub", cast(graph, x, ONNX_DOUBLE),
                  onnx_array(graph, ONNX_DOUBLE, 1, dims, model->offsets));
    x = ONNX_NODE(graph, "Div", x, onnx_array(graph, ONNX_DOUBLE, 1, dims, model->units));
    return cast(graph, x, ONNX_FLOAT);
}

/* An infinite value is missing too, and times 0 it is NaN. */
static const char *fill_in(struct onnx_graph *graph, const struct model *model, const char *x)
{
    const uint64_t dims[] = {model->features};
    const char *fills =
        cast(graph, onnx_array(graph, ONNX_DOUBLE, 1, dims, model->fills), ONNX_FLOAT);
    const char *gaps = ONNX_NODE(graph, "Mul", x, onnx_number(graph, ONNX_FLOAT, 0));
    return ONNX_NODE(graph, "Where", ONNX_NODE(graph, "IsNaN", gaps), fills, x);
}

/* The second axis, which ReduceSum and Squeeze take as a list. */
static const char *columns_axis(struct onnx_graph *graph)
{
    static const int64_t axis = 1;
    const uint64_t count = 1;
    return onnx_array(graph, ONNX_INT64, 1, &count, &axis);
}

/* Adds a node that gives NaN for each row with a missing value, and 0 for other rows. */
static const char *add_gaps(struct onnx_graph *graph, const char *x)
{
    return ONNX_NODE(graph, "ReduceSum",
                     ONNX_NODE(graph, "Mul", x, onnx_number(graph, ONNX_FLOAT, 0)),
                     columns_axis(graph));
}

static const char *add_network(struct onnx_graph *graph, const struct model *model, const char *x)
{
    const struct network_shape *shape = &model->shape;
    for (uint32_t layer = 0; layer < shape->layer_count; layer++) {
        const uint64_t dims[] = {shape->widths[layer], shape->widths[layer + 1]};
        const float *weights = model->parameters + shape->weights[layer];
        const float *bias = model->parameters + shape->biases[layer];
        if (layer > 0)
            x = ONNX_NODE(graph, "Relu", x);
        x = ONNX_NODE(graph, "Gemm", x, onnx_array(graph, ONNX_FLOAT, 2, dims, weights),
                      onnx_array(graph, ONNX_FLOAT, 1, dims + 1, bias));
    }
    x = ONNX_NODE(graph, "Softmax", x);
    onnx_set(graph, "axis", 1);
    return x;
}

/* Computes sqrt(2/D) cos(W x + b), or returns x for raw features. A shifted sine is used because
 * onnxruntime has no float64 cosine. */
static const char *add_waves(struct onnx_graph *graph, const struct model *model, const char *x)
{
    const double *directions, *phases;
    const uint32_t width = features_waves(model->map, &directions, &phases);
    const uint64_t dims[] = {width, model->features};
    if (width == 0)
        return x;
    x = ONNX_NODE(graph, "Gemm", x, onnx_array(graph, ONNX_DOUBLE, 2, dims, directions),
                  onnx_array(graph, ONNX_DOUBLE, 1, dims, phases));
    onnx_set(graph, "transB", 1);
    x = ONNX_NODE(graph, "Add", x, onnx_number(graph, ONNX_DOUBLE, M_PI / 2));
    return ONNX_NODE(graph, "Mul", ONNX_NODE(graph, "Sin", x),
                     onnx_number(graph, ONNX_DOUBLE, sqrt(2.0 / width)));
}

/* Clips the class outputs to [0, 1] and normalizes them to a sum of 1. The lower limit rounds to 0
 * in float32, and makes all classes equal if no output exceeds it. */
static const char *make_probabilities(struct onnx_graph *graph, const char *x)
{
    x = ONNX_NODE(graph, "Clip", x, onnx_number(graph, ONNX_DOUBLE, 1e-300),
                  onnx_number(graph, ONNX_DOUBLE, 1));
    return ONNX_NODE(graph, "Div", x, ONNX_NODE(graph, "ReduceSum", x, columns_axis(graph)));
}

static const char *add_regression(struct onnx_graph *graph, const struct model *model,
                                  const char *x)
{
    static const int64_t one_behind[] = {0, 0, 0, 1};
    const uint64_t pads = 4, dims[] = {model->outputs, features_terms(model->map)};
    x = add_waves(graph, model, cast(graph, x, ONNX_DOUBLE));
    x = ONNX_NODE(graph, "Pad", x, onnx_array(graph, ONNX_INT64, 1, &pads, one_behind),
                  onnx_number(graph, ONNX_DOUBLE, 1));
    x = ONNX_NODE(graph, "Gemm", x, onnx_array(graph, ONNX_DOUBLE, 2, dims, model->weights));
    onnx_set(graph, "transB", 1);
    return model_has_classes(model) ? make_probabilities(graph, x) : x;
}

/* Adds a constant with the class names, followed by that of a row without a prediction. */
static const char *add_class_names(struct onnx_graph *graph, const struct model *model)
{
    const char **names = calloc((size_t)model->outputs + 1, sizeof *names), *added;
    if (!names)
        return NULL;
    for (uint32_t i = 0; i < model->outputs; i++)
        names[i] = model->class_names + (size_t)i * READER_NAME_BYTES;
    names[model->outputs] = model_no_class(model);
    added = onnx_texts(graph, names, model->outputs + 1);
    free(names);
    return added;
}

static int add_label(struct onnx_graph *graph, const struct model *model, const char *outputs,
                     const char *gaps)
{
    const double missing = model->class_names ? (double)model->outputs : -1;
    const char *names = model->class_names ? add_class_names(graph, model) : NULL;
    const char *label = ONNX_NODE(graph, "ArgMax", outputs);
    if (model->class_names && !names)
        return ONWARD_ERR_MEMORY;
    onnx_set(graph, "axis", 1);
    label = ONNX_NODE(graph, "Where", ONNX_NODE(graph, "IsNaN", gaps),
                      onnx_number(graph, ONNX_INT64, missing), label);
    label = ONNX_NODE(graph, "Squeeze", label, columns_axis(graph));
    if (names)
        ONNX_NODE(graph, "Gather", names, label);
    onnx_output(graph, "label", names ? ONNX_STRING : ONNX_INT64, 0);
    return ONWARD_OK;
}

/* Stores the names of the features and of the target as metadata. */
static int tell_names(struct onnx_graph *graph, const struct model *model)
{
    json_t *features = json_array();
    for (uint32_t i = 0; model->feature_names && i < model->features; i++)
        json_array_append_new(features, json_string(feature_name(model, i)));
    char *text = json_dumps(features, JSON_COMPACT);
    if (text && model->feature_names)
        onnx_tell(graph, "features", text);
    if (model->target_name[0])
        onnx_tell(graph, "target", model->target_name);
    json_decref(features);
    free(text);
    return text ? ONWARD_OK : ONWARD_ERR_MEMORY;
}

static int build(struct onnx_graph *graph, const struct model *model)
{
    const char *x = has_texts(model) ? add_columns(graph, model)
                                     : onnx_input(graph, "x", ONNX_FLOAT, model->features);
    if (!x)
        return ONWARD_ERR_MEMORY;
    if (model->fills)
        x = fill_in(graph, model, x);
    const char *gaps = add_gaps(graph, x);
    const bool is_network = model->config.trainer == TRAINER_MLP;
    x = scale(graph, model, x);
    x = is_network ? add_network(graph, model, x) : add_regression(graph, model, x);
    int code = model_has_classes(model) ? add_label(graph, model, x, gaps) : ONWARD_OK;
    if (!is_network)
        x = cast(graph, x, ONNX_FLOAT);
    ONNX_NODE(graph, "Add", x, gaps);
    onnx_output(graph, model_has_classes(model) ? "probabilities" : "value", ONNX_FLOAT,
                model->outputs);
    return code == ONWARD_OK ? tell_names(graph, model) : code;
}

int onnx_write_model(const struct model *model, FILE *file, struct error *error)
{
    struct onnx_graph *graph = onnx_open(model->config.trainer == TRAINER_MLP ? "mlp" : "ridge");
    int code = build(graph, model);
    code = code == ONWARD_OK ? onnx_write(graph, file, error)
                             : error_set(error, code, "out of memory to export the model");
    onnx_close(graph);
    return code;
}
