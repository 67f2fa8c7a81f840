"""Trains on made-up images, and notes when each step ended: the same loop in three ways.

    python_train.py WAY MODEL LOG      WAY: torchrun, onward or gloo; MODEL: network or large
"""
import os
import sys
import time

import torch
import torch.distributed as dist
from torch import nn

way, size, log = sys.argv[1:]
STEPS, BATCH, SNAPSHOT = 1_000_000, 32, {"network": 500, "large": 50}[size]


def make_model():
    """A small convolutional network, or 100 MB of parameters."""
    if size == "large":
        return nn.Sequential(nn.Flatten(), nn.Linear(784, 4096), nn.ReLU(), nn.Linear(4096, 4096), nn.ReLU(),
                             nn.Linear(4096, 1200))
    return nn.Sequential(
        nn.Conv2d(1, 16, 3, padding=1), nn.BatchNorm2d(16), nn.ReLU(), nn.MaxPool2d(2),
        nn.Conv2d(16, 32, 3, padding=1), nn.BatchNorm2d(32), nn.ReLU(), nn.MaxPool2d(2),
        nn.Flatten(), nn.Linear(32 * 7 * 7, 10))


torch.set_num_threads(1)
torch.manual_seed(1)
images, labels = torch.randint(0, 256, (10000, 1, 28, 28), dtype=torch.uint8), torch.randint(0, 10, (10000,))
ends = open(f"{log}.{os.getpid()}", "w")


def load(step):
    """The batch of a step."""
    first = step * BATCH % (len(images) - BATCH)
    return images[first:first + BATCH], labels[first:first + BATCH]


def backward(x, y):
    """Adds the gradient of some images to the model's."""
    nn.functional.cross_entropy(model(x / 255), y).backward()


def note(step):
    """A line for each step that counts."""
    print(step, time.time(), file=ends, flush=True)


model = make_model()
optimizer = torch.optim.SGD(model.parameters(), lr=0.01, momentum=0.9)
if way == "torchrun":
    dist.init_process_group("gloo")
    first = 0
    if os.path.exists(log + ".pt"):
        state = torch.load(log + ".pt")
        model.load_state_dict(state["model"])
        optimizer.load_state_dict(state["optimizer"])
        first = state["step"]
    inner, model = model, nn.parallel.DistributedDataParallel(model)
    for step in range(first, STEPS):
        backward(*(each.chunk(2)[dist.get_rank()] for each in load(step)))
        optimizer.step()
        optimizer.zero_grad()
        note(step)
        if (step + 1) % SNAPSHOT == 0 and dist.get_rank() == 0:
            torch.save({"model": inner.state_dict(), "optimizer": optimizer.state_dict(), "step": step + 1},
                       log + ".new")
            os.replace(log + ".new", log + ".pt")
else:
    import onward
    task = onward.Task(backend="gloo" if way == "gloo" else "mpi", parts=2)
    task.keep(model=model, optimizer=optimizer)
    for step in task.steps(range(STEPS)):
        for x, y in task.split(load(step)):
            backward(x, y)
        optimizer.step()
        optimizer.zero_grad()
        note(step)
