"""A model with frozen weights, a teacher that changes through .data, and 4 MB of trained weights.

    python_frozen.py                     trains until three workers have made step 7, and prints its steps
    python_frozen.py STEPS RUN EXPORT    trains alone, and compares with the checkpoint and its exports

A successor begins with other values in one frozen layer.
"""
import json
import os
import sys
import time

import h5py
import numpy
import torch
from torch import nn

import onward

task = onward.Task(parts=3, seed=0)
model = nn.ModuleDict({"base": nn.Linear(999, 1000), "top": nn.Linear(1000, 1001),
                       "head": nn.Linear(1001, 20), "teacher": nn.Linear(1001, 20),
                       "first": nn.Linear(20, 999)})
for name in "first", "base", "teacher":
    model[name].requires_grad_(False)
if "ONWARD_SPAWNED" in os.environ:
    model["base"].weight.add_(1)
optimizer = torch.optim.SGD([each for each in model.parameters() if each.requires_grad], 0.1, 0.9)
task.keep(model=model, optimizer=optimizer)
for step in task.steps(range(int(sys.argv[1]) if sys.argv[1:] else 10 ** 6)):
    for x in task.split(torch.randn(6, 20)):
        hidden = model["top"](model["base"](model["first"](x)))
        (model["head"](hidden) - model["teacher"](hidden)).square().mean().backward()
    optimizer.step()
    optimizer.zero_grad(set_to_none=True)
    model["teacher"].weight.data.lerp_(model["head"].weight.data, 0.1)
    if step >= 7 and not sys.argv[1:] and task.once(lambda: task.workers == 3 or time.sleep(0.5)):
        break
task.once(lambda: print(task.step + 1))

if sys.argv[1:]:
    stored, export = onward.load(sys.argv[2]), sys.argv[3]
    torch.testing.assert_close([stored["model"], stored["optimizer"]["state"]],
                               [dict(model.state_dict()), optimizer.state_dict()["state"]], rtol=0, atol=0)
    with open(export + ".safetensors", "rb") as file:
        places, content = json.loads(file.read(int.from_bytes(file.read(8), "little"))), file.read()
    for name, each in model.state_dict().items():
        assert content[slice(*places[name]["data_offsets"])] == each.numpy().tobytes(), name
    for arrays in numpy.load(export + ".npz"), h5py.File(export + ".h5", "r")["kept.frozen"]:
        assert model["base"].weight.numpy().tobytes() in [each[()].tobytes() for each in arrays.values()]
