"""onnx_compare.py MODEL.onnx ROWS PREDICTIONS.csv: onnxruntime predicts what `onward predict` wrote.

ROWS is a table, or a file ROWS.idx of images. Inputs are found as a user finds them: x with the columns in
the order of the file's own list, else one input for each column.
"""
import csv
import json
import math
import sys

import numpy
import onnx
import onnxruntime


def number(text):
    return float(text) if text else math.nan


model, rows, predictions = sys.argv[1:]
onnx.checker.check_model(onnx.load(model), full_check=True)
session = onnxruntime.InferenceSession(model, providers=["CPUExecutionProvider"])
inputs = session.get_inputs()
if rows.endswith(".idx"):
    images = numpy.fromfile(rows, "uint8", offset=16).astype("float32")
    table = images.reshape(-1, inputs[0].shape[1])
else:
    with open(rows, encoding="utf-8", newline="") as file:
        table = list(csv.DictReader(file))
with open(predictions, encoding="utf-8", newline="") as file:
    header, *expected = csv.reader(file)
if rows.endswith(".idx"):
    feeds = {"x": table}
elif [value.name for value in inputs] == ["x"]:
    names = json.loads(session.get_modelmeta().custom_metadata_map["features"])
    feeds = {"x": numpy.array([[number(row[name]) for name in names] for row in table], "float32")}
else:
    feeds = {}
    for value in inputs:
        read, kind = (str, object) if value.type == "tensor(string)" else (number, "float32")
        feeds[value.name] = numpy.array([[read(row[value.name])] for row in table], kind)
results = dict(zip([value.name for value in session.get_outputs()], session.run(None, feeds)))
assert len(table) == len(expected) > 0
if "value" in results:
    labels, numbers = expected, results["value"]
else:
    labels, numbers = [row[1:] for row in expected], results["probabilities"]
    wrong = [(row[0], label) for row, label in zip(expected, results["label"]) if row[0] != str(label)]
    assert not wrong, f"{len(wrong)} other labels: {wrong[:5]}"
known = numpy.array([[math.nan if text == "NA" else float(text) for text in row] for row in labels])
numpy.testing.assert_allclose(numbers, known, rtol=2e-5, atol=2e-6)
print(f"{len(table)} rows are equal")
