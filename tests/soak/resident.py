"""The resident program of kills.py: a few seconds of steps, each with a short and a long sum."""
import time

import numpy as np

import onward

task = onward.Task(steps=300, parts=6)
x = task.array("x", 8)
x[:] = np.arange(len(x))
wave = np.sin(np.arange(50_000))
for step in task:
    x += 0.01 * task.sum(lambda part: np.cos(x * (part + 1) + step))
    time.sleep(0.01)
    x += 0.01 * task.sum(lambda part: wave * x[part])[-len(x):]
