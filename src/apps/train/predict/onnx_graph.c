/* onnx_graph.c - see onnx_graph.h. The messages are those that protoc-c made out of onnx.proto. */
#include "apps/train/predict/onnx_graph.h"

#include <obstack.h>
#include <search.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "config.h"
#include "onnx.pb-c.h"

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

struct onnx_graph *onnx_open(const char *name)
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

const char *onnx_input(struct onnx_graph *graph, const char *name, enum onnx_type type,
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

const char *onnx_array(struct onnx_graph *graph, enum onnx_type type, int ndims,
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

const char *onnx_number(struct onnx_graph *graph, enum onnx_type type, double value)
{
    const float of_float = (float)value;
    const int64_t of_int64 = type == ONNX_INT64 ? (int64_t)value : 0;
    const void *data = type == ONNX_FLOAT    ? (const void *)&of_float
                       : type == ONNX_DOUBLE ? (const void *)&value
                                             : (const void *)&of_int64;
    size_t bytes = type == ONNX_FLOAT ? sizeof of_float : sizeof value;
    return onnx_array(graph, type, 0, NULL, obstack_copy(&graph->memory, data, bytes));
}

const char *onnx_texts(struct onnx_graph *graph, const char *const *texts, uint64_t count)
{
    Onnx__TensorProto *tensor = add_tensor(graph, ONNX_STRING, 1, &count);
    for (uint64_t i = 0; i < count; i++) {
        ProtobufCBinaryData text = {strlen(texts[i]), (uint8_t *)copy_text(graph, texts[i])};
        PUSH(graph, tensor->string_data, tensor->n_string_data, text);
    }
    return tensor->name;
}

const char *onnx_node(struct onnx_graph *graph, const char *operation, const char *const *inputs)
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

void onnx_set(struct onnx_graph *graph, const char *name, int64_t value)
{
    Onnx__AttributeProto *attribute =
        add_attribute(graph, name, ONNX__ATTRIBUTE_PROTO__ATTRIBUTE_TYPE__INT);
    attribute->has_i = true;
    attribute->i = value;
}

/* Only operators of the domain ai.onnx.ml have attributes that are texts. */
void onnx_set_texts(struct onnx_graph *graph, const char *name, const char *const *texts,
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

void onnx_output(struct onnx_graph *graph, const char *name, enum onnx_type type, uint32_t columns)
{
    const uint32_t extents[] = {0, columns};
    newest(graph)->output[0] = take_name(graph, name);
    PUSH(graph, graph->graph.output, graph->graph.n_output,
         describe(graph, newest(graph)->output[0], type, extents, columns ? 2 : 1));
}

void onnx_tell(struct onnx_graph *graph, const char *key, const char *value)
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

int onnx_write(const struct onnx_graph *graph, FILE *file, struct error *error)
{
    struct file_buffer buffer = {{append}, file};
    size_t bytes = protobuf_c_message_get_packed_size(&graph->model.base);
    if (bytes > INT32_MAX)
        return error_set(error, ONWARD_ERR_INPUT,
                         "the model has %zu bytes; expected at most 2 GiB, as ONNX allows", bytes);
    protobuf_c_message_pack_to_buffer(&graph->model.base, &buffer.base);
    return ONWARD_OK;
}
