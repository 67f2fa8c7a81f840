/* onnx_model.h - a trained model as an .onnx file, for onnxruntime and others.
 *
 * The input is x [rows, features], in the order of the model's columns. If some columns hold text,
 * each column of the user's table is an input [rows, 1] with its name. Scales are in the graph. The
 * outputs are label [rows] and probabilities [rows, classes], or value [rows, 1]. A row in which a
 * value is missing has NaN, and the label -1 or NA. */
#ifndef TRAIN_ONNX_MODEL_H
#define TRAIN_ONNX_MODEL_H

#include <stdio.h>

#include "apps/train/predict/model.h"

int onnx_write_model(const struct model *model, FILE *file, struct error *error);

#endif
