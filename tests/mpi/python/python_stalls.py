"""python_stalls.py NOTES [STEPS]: a loop that runs until NOTES.end exists, and prints its steps and bits.

A worker waits for its data while NOTES.stall.RANK exists, or NOTES.stall.PID.
"""
import hashlib
import os
import sys
import time

import numpy as np

import onward

NOTES, STEPS = sys.argv[1], int(sys.argv[2]) if sys.argv[2:] else None


def read_data():
    while any(os.path.exists(f"{NOTES}.stall.{each}") for each in (task.rank, os.getpid())):
        time.sleep(0.1)
    time.sleep(0 if STEPS else 0.05)


task = onward.Task(parts=8, seed=0)
with open(NOTES, "a") as notes:
    print("start", os.getpid(), file=notes)
weights = np.zeros(20000)
task.keep(weights=weights)
for _ in task.epochs(10 ** 6):
    for _ in task.steps(range(5)):
        for part in task.split(np.arange(8), like=weights):
            read_data()
            task.add(np.cos(weights + part[0]))
        weights += task.gradient
    if task.once(lambda: task.step == STEPS if STEPS else os.path.exists(f"{NOTES}.end")):
        break
task.once(lambda: print(task.step, hashlib.sha256(weights).hexdigest()[:16]))
