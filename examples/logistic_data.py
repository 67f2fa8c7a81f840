"""Writes data for logistic.c: python3 logistic_data.py data.h5 SAMPLES FEATURES LABELS"""
import sys

import h5py
import numpy

samples, features, labels = map(int, sys.argv[2:])
generator = numpy.random.default_rng(1)
x = generator.normal(size=(samples, features))
with h5py.File(sys.argv[1], "w") as file:
    file["x"] = x
    file["y"] = (x @ generator.normal(size=(features, labels)) > 0).astype(float)
