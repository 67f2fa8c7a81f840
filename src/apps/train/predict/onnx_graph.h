/* onnx_graph.h - a graph of ONNX operators, built node by node and written as an .onnx file.
 *
 * Each function that adds a value returns its name, by which later nodes take it. Names and texts
 * are copied; numbers are borrowed until onnx_close. Running out of memory ends the program,
 * because the graph uses an obstack. */
#ifndef TRAIN_ONNX_GRAPH_H
#define TRAIN_ONNX_GRAPH_H

#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/error.h"

/* The ONNX format defines these numbers. */
enum onnx_type { ONNX_FLOAT = 1, ONNX_INT64 = 7, ONNX_STRING = 8, ONNX_DOUBLE = 11 };

struct onnx_graph;

struct onnx_graph *onnx_open(const char *name);
void onnx_close(struct onnx_graph *graph); /* NULL is allowed */

/* Adds an input matrix [rows, columns]. A name that is already taken gets a suffix. */
const char *onnx_input(struct onnx_graph *graph, const char *name, enum onnx_type type,
                       uint32_t columns);

/* These functions add constants. onnx_number adds a scalar. */
const char *onnx_array(struct onnx_graph *graph, enum onnx_type type, int ndims,
                       const uint64_t *dims, const void *data);
const char *onnx_number(struct onnx_graph *graph, enum onnx_type type, double value);
const char *onnx_texts(struct onnx_graph *graph, const char *const *texts, uint64_t count);

/* The node's inputs are names, with a NULL at the end. */
const char *onnx_node(struct onnx_graph *graph, const char *operation, const char *const *inputs);
#define ONNX_NODE(graph, operation, ...)                                                           \
    onnx_node(graph, operation, (const char *const[]){__VA_ARGS__, NULL})

/* These functions set attributes of the newest node. */
void onnx_set(struct onnx_graph *graph, const char *name, int64_t value);
void onnx_set_texts(struct onnx_graph *graph, const char *name, const char *const *texts,
                    size_t count);

/* Makes the newest node's value an output of shape [rows, columns], or [rows] if columns is 0. */
void onnx_output(struct onnx_graph *graph, const char *name, enum onnx_type type, uint32_t columns);

/* Adds an entry to the model's metadata. */
void onnx_tell(struct onnx_graph *graph, const char *key, const char *value);

/* The caller must check the file for write errors. Returns ONWARD_ERR_INPUT if the model is too
 * large for the format. */
int onnx_write(const struct onnx_graph *graph, FILE *file, struct error *error);

#endif
