"""A short script for script_doubts.mpi. It dies once in step 30 of each signal that has a file in $CUES.

With the argument `child`, it has a child process that no copy can hold.
"""
import os
import subprocess
import sys
import time

import torch

CUES = os.environ["CUES"]
child = subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) \
    if "child" in sys.argv else None
with open("config") as config:
    goal = float(config.read())
weight = torch.zeros(1, requires_grad=True)
for step in range(1, 41):
    (weight - goal).square().sum().backward()
    weight.data -= 0.1 * weight.grad
    weight.grad = None
    with open("progress", "w") as file:
        print(step, file=file)
    time.sleep(0.05)
    for name in sorted(os.listdir(CUES)) if step == 30 else ():
        os.remove(f"{CUES}/{name}")
        os.kill(os.getpid(), int(float(name)))
print(f"weight {weight.item():.6f}")
