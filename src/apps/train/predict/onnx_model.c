/* onnx_model.c - see onnx_model.h. The operators compute what model_predict does. */
#include "apps/train/predict/onnx_model.h"

#include <jansson.h>
#include <math.h>
#include <obstack.h>
#include <search.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/error.h"
#include "config.h"
#include "onnx.pb-c.h"

/* ---- the graph ----
 * A graph of ONNX operators, built node by node and written as an .onnx file.
 *
 * Each function that adds a value returns its name, by which later nodes take it. Names and texts
 * are copied; numbers are borrowed until onnx_close. Running out of memory ends the program,
 * because the graph uses an obstack. The messages are those that protoc-c made out of onnx.proto.
 */

/* The ONNX format defines these numbers. */
enum onnx_type { ONNX_FLOAT = 1, ONNX_INT64 = 7, ONNX_STRING = 8, ONNX_DOUBLE = 11 };

struct onnx_graph;

void onnx_close(struct onnx_graph *graph); /* NULL is allowed */

#define ONNX_NODE(graph, operation, ...)                                                           \
    onnx_node(graph, operation, (const char *const[]){__VA_ARGS__, NULL})

#define obstack_chunk_alloc malloc
#define obstack_chunk_free free

/* These versions have all needed operators, and old releases of onnxruntime still read them. */
enum { FORMAT_VERSION = 7, OPERATORS_VERSION = 13, ML_OPERATORS_VERSION = 2 };

struct onnx_graph {
    struct obstack memory;
    void *names; /* the value names in use */
    Onnx__ModelProto model;
    Onnx__GraphProto graph;
};

/* Appends to a list. The list grows whenever its count is zero or a power of two. */
#define PUSH(graph, list, count, item)                                                             \
    do {                                                                                           \
        if (((count) & ((count)-1)) == 0) {                                                        \
            void *grown = obstack_alloc(&(graph)->memory, (2 * (count) + 1) * sizeof *(list));     \
            if ((count) > 0)                                                                       \
                memcpy(grown, (list), (count) * sizeof *(list));                                   \
            (list) = grown;                                                                        \
        }                                                                                          \
        (list)[(count)++] = (item);                                                                \
    } while (0)

static void *new_message(struct onnx_graph *graph, const ProtobufCMessageDescriptor *type)
{
    void *message = obstack_alloc(&graph->memory, type->sizeof_message);
    protobuf_c_message_init(type, message);
    return message;
}

static char *copy_text(struct onnx_graph *graph, const char *text)
{
    return obstack_copy0(&graph->memory, text, strlen(text));
}

static int compare_names(const void *one, const void *other)
{
    return strcmp(one, other);
}

/* Reserves the name, or NAME_2, NAME_3 and so on if it is taken. Every value in a graph needs a
 * unique name. */
static char *take_name(struct onnx_graph *graph, const char *name)
{
    char *taken = copy_text(graph, name);
    for (unsigned number = 2; tfind(taken, &graph->names, compare_names); number++) {
        obstack_printf(&graph->memory, "%s_%u", name, number);
        obstack_1grow(&graph->memory, '\0');
        taken = obstack_finish(&graph->memory);
    }
    if (!tsearch(taken, &graph->names, compare_names))
        obstack_alloc_failed_handler();
    return taken;
}

static void add_operators(struct onnx_graph *graph, const char *domain, int64_t version)
{
    Onnx__OperatorSetIdProto *set = new_message(graph, &onnx__operator_set_id_proto__descriptor);
    set->domain = copy_text(graph, domain);
    set->has_version = true;
    set->version = version;
    PUSH(graph, graph->model.opset_import, graph->model.n_opset_import, set);
}

static struct onnx_graph *onnx_open(const char *name)
{
    struct onnx_graph *graph = calloc(1, sizeof *graph);
    if (!graph)
        obstack_alloc_failed_handler();
    obstack_init(&graph->memory);
    graph->model = (Onnx__ModelProto)ONNX__MODEL_PROTO__INIT;
    graph->graph = (Onnx__GraphProto)ONNX__GRAPH_PROTO__INIT;
    graph->graph.name = copy_text(graph, name);
    graph->model.graph = &graph->graph;
    graph->model.has_ir_version = true;
    graph->model.ir_version = FORMAT_VERSION;
    graph->model.producer_name = copy_text(graph, PACKAGE_NAME);
    graph->model.producer_version = copy_text(graph, PACKAGE_VERSION);
    add_operators(graph, "", OPERATORS_VERSION);
    add_operators(graph, "ai.onnx.ml", ML_OPERATORS_VERSION);
    return graph;
}

static void keep(void *name)
{
    (void)name; /* the obstack owns the name */
}

void onnx_close(struct onnx_graph *graph)
{
    if (!graph)
        return;
    tdestroy(graph->names, keep);
    obstack_free(&graph->memory, NULL);
    free(graph);
}

/* An extent of 0 stands for the variable number of rows. */
static Onnx__ValueInfoProto *describe(struct onnx_graph *graph, char *name, enum onnx_type type,
                                      const uint32_t *extents, int ndims)
{
    Onnx__ValueInfoProto *value = new_message(graph, &onnx__value_info_proto__descriptor);
    value->name = name;
    value->type = new_message(graph, &onnx__type_proto__descriptor);
    value->type->value_case = ONNX__TYPE_PROTO__VALUE_TENSOR_TYPE;
    Onnx__TypeProto__Tensor *tensor = value->type->tensor_type =
        new_message(graph, &onnx__type_proto__tensor__descriptor);
    tensor->has_elem_type = true;
    tensor->elem_type = type;
    tensor->shape = new_message(graph, &onnx__tensor_shape_proto__descriptor);
    for (int i = 0; i < ndims; i++) {
        Onnx__TensorShapeProto__Dimension *extent =
            new_message(graph, &onnx__tensor_shape_proto__dimension__descriptor);
        extent->value_case = extents[i] ? ONNX__TENSOR_SHAPE_PROTO__DIMENSION__VALUE_DIM_VALUE
                                        : ONNX__TENSOR_SHAPE_PROTO__DIMENSION__VALUE_DIM_PARAM;
        if (extents[i])
            extent->dim_value = extents[i];
        else
            extent->dim_param = copy_text(graph, "rows");
        PUSH(graph, tensor->shape->dim, tensor->shape->n_dim, extent);
    }
    return value;
}

/* Adds an input matrix [rows, columns]. A name that is already taken gets a suffix. */
static const char *onnx_input(struct onnx_graph *graph, const char *name, enum onnx_type type,
                              uint32_t columns)
{
    const uint32_t extents[] = {0, columns};
    char *taken = take_name(graph, name);
    PUSH(graph, graph->graph.input, graph->graph.n_input, describe(graph, taken, type, extents, 2));
    return taken;
}

static Onnx__TensorProto *add_tensor(struct onnx_graph *graph, enum onnx_type type, int ndims,
                                     const uint64_t *dims)
{
    Onnx__TensorProto *tensor = new_message(graph, &onnx__tensor_proto__descriptor);
    tensor->name = take_name(graph, "constant");
    tensor->has_data_type = true;
    tensor->data_type = type;
    for (int i = 0; i < ndims; i++)
        PUSH(graph, tensor->dims, tensor->n_dims, (int64_t)dims[i]);
    PUSH(graph, graph->graph.initializer, graph->graph.n_initializer, tensor);
    return tensor;
}

/* These functions add constants. onnx_number adds a scalar. */
static const char *onnx_array(struct onnx_graph *graph, enum onnx_type type, int ndims,
                              const uint64_t *dims, const void *data)
{
    Onnx__TensorProto *tensor = add_tensor(graph, type, ndims, dims);
    size_t bytes = type == ONNX_FLOAT ? 4 : 8;
    for (int i = 0; i < ndims; i++)
        bytes *= dims[i];
    tensor->has_raw_data = true;
    tensor->raw_data = (ProtobufCBinaryData){bytes, (uint8_t *)data};
    return tensor->name;
}

static const char *onnx_number(struct onnx_graph *graph, enum onnx_type type, double value)
{
    const float of_float = (float)value;
    const int64_t of_int64 = type == ONNX_INT64 ? (int64_t)value : 0;
    const void *data = type == ONNX_FLOAT    ? (const void *)&of_float
                       : type == ONNX_DOUBLE ? (const void *)&value
                                             : (const void *)&of_int64;
    size_t bytes = type == ONNX_FLOAT ? sizeof of_float : sizeof value;
    return onnx_array(graph, type, 0, NULL, obstack_copy(&graph->memory, data, bytes));
}

static const char *onnx_texts(struct onnx_graph *graph, const char *const *texts, uint64_t count)
{
    Onnx__TensorProto *tensor = add_tensor(graph, ONNX_STRING, 1, &count);
    for (uint64_t i = 0; i < count; i++) {
        ProtobufCBinaryData text = {strlen(texts[i]), (uint8_t *)copy_text(graph, texts[i])};
        PUSH(graph, tensor->string_data, tensor->n_string_data, text);
    }
    return tensor->name;
}

/* The node's inputs are names, with a NULL at the end. */
static const char *onnx_node(struct onnx_graph *graph, const char *operation,
                             const char *const *inputs)
{
    Onnx__NodeProto *node = new_message(graph, &onnx__node_proto__descriptor);
    node->op_type = copy_text(graph, operation);
    for (; *inputs; inputs++)
        PUSH(graph, node->input, node->n_input, copy_text(graph, *inputs));
    PUSH(graph, node->output, node->n_output, take_name(graph, operation));
    node->name = node->output[0];
    PUSH(graph, graph->graph.node, graph->graph.n_node, node);
    return node->output[0];
}

static Onnx__NodeProto *newest(const struct onnx_graph *graph)
{
    return graph->graph.node[graph->graph.n_node - 1];
}

static Onnx__AttributeProto *add_attribute(struct onnx_graph *graph, const char *name,
                                           Onnx__AttributeProto__AttributeType type)
{
    Onnx__AttributeProto *attribute = new_message(graph, &onnx__attribute_proto__descriptor);
    Onnx__NodeProto *node = newest(graph);
    attribute->name = copy_text(graph, name);
    attribute->has_type = true;
    attribute->type = type;
    PUSH(graph, node->attribute, node->n_attribute, attribute);
    return attribute;
}

/* These functions set attributes of the newest node. */
static void onnx_set(struct onnx_graph *graph, const char *name, int64_t value)
{
    Onnx__AttributeProto *attribute =
        add_attribute(graph, name, ONNX__ATTRIBUTE_PROTO__ATTRIBUTE_TYPE__INT);
    attribute->has_i = true;
    attribute->i = value;
}

/* Only operators of the domain ai.onnx.ml have attributes that are texts. */
static void onnx_set_texts(struct onnx_graph *graph, const char *name, const char *const *texts,
                           size_t count)
{
    Onnx__AttributeProto *attribute =
        add_attribute(graph, name, ONNX__ATTRIBUTE_PROTO__ATTRIBUTE_TYPE__STRINGS);
    newest(graph)->domain = copy_text(graph, "ai.onnx.ml");
    for (size_t i = 0; i < count; i++) {
        ProtobufCBinaryData text = {strlen(texts[i]), (uint8_t *)copy_text(graph, texts[i])};
        PUSH(graph, attribute->strings, attribute->n_strings, text);
    }
}

/* Makes the newest node's value an output of shape [rows, columns], or [rows] if columns is 0. */
static void onnx_output(struct onnx_graph *graph, const char *name, enum onnx_type type,
                        uint32_t columns)
{
    const uint32_t extents[] = {0, columns};
    newest(graph)->output[0] = take_name(graph, name);
    PUSH(graph, graph->graph.output, graph->graph.n_output,
         describe(graph, newest(graph)->output[0], type, extents, columns ? 2 : 1));
}

/* Adds an entry to the model's metadata. */
static void onnx_tell(struct onnx_graph *graph, const char *key, const char *value)
{
    Onnx__StringStringEntryProto *entry =
        new_message(graph, &onnx__string_string_entry_proto__descriptor);
    entry->key = copy_text(graph, key);
    entry->value = copy_text(graph, value);
    PUSH(graph, graph->model.metadata_props, graph->model.n_metadata_props, entry);
}

struct file_buffer {
    ProtobufCBuffer base;
    FILE *file;
};

static void append(ProtobufCBuffer *buffer, size_t bytes, const uint8_t *data)
{
    fwrite(data, 1, bytes, ((struct file_buffer *)buffer)->file);
}

/* The caller must check the file for write errors. Returns ONWARD_ERR_INPUT if the model is too
 * large for the format. */
static int onnx_write(const struct onnx_graph *graph, FILE *file, struct error *error)
{
    struct file_buffer buffer = {{append}, file};
    size_t bytes = protobuf_c_message_get_packed_size(&graph->model.base);
    if (bytes > INT32_MAX)
        return error_set(error, ONWARD_ERR_INPUT,
                         "the model has %zu bytes; expected at most 2 GiB, as ONNX allows", bytes);
    protobuf_c_message_pack_to_buffer(&graph->model.base, &buffer.base);
    return ONWARD_OK;
}

/* ---- the model ---- */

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
