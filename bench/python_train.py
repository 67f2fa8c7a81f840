"""Trains on made-up images, and notes when each step ended: the same loop in four ways.

    python_train.py WAY MODEL LOG      WAY: torchrun, copying, kept or summed; MODEL: network or large

`copying` is `torchrun` with a copy of the state after each step, the least that keeps every complete step.
"""
import ctypes
import os
import sys
import time

way, size, log = sys.argv[1:]
STEPS, BATCH, SNAPSHOT = 1_000_000, 32, {"network": 500, "large": 50}[size]

if way in ("kept", "summed"):
    import onward
    task = onward.Task(steps=STEPS, parts=2)

import torch  # noqa: E402: the process that leads the others does not come here
import torch.distributed as dist  # noqa: E402
from torch import nn  # noqa: E402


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


def load(step, part):
    """The images of one half of a step's batch."""
    first = (step * 2 + part) * BATCH // 2 % (len(images) - BATCH)
    return images[first:first + BATCH // 2], labels[first:first + BATCH // 2]


def train(x, y):
    """One step, or, where onward sums the gradients, a worker's part of it."""
    optimizer.zero_grad()
    nn.functional.cross_entropy(model(x / 255), y).backward()
    optimizer.step()


def note(step, is_done):
    """A line for each step that counts."""
    if is_done:
        print(step, time.time(), file=ends, flush=True)


def copy_state(slot):
    """Overwrites the tensors in `slot` with the parameters, buffers and momenta."""
    tensors = [*model.parameters(), *model.buffers(),
               *(each["momentum_buffer"] for each in optimizer.state.values())]
    if not slot:
        slot += [torch.empty_like(each) for each in tensors]
    for place, tensor in zip(slot, tensors):
        ctypes.memmove(place.data_ptr(), tensor.data_ptr(), tensor.numel() * tensor.element_size())


if way in ("torchrun", "copying"):
    dist.init_process_group("gloo")
    model = make_model()
    optimizer = torch.optim.SGD(model.parameters(), lr=0.01, momentum=0.9)
    first, slots = 0, ([], [])
    if os.path.exists(log + ".pt"):
        state = torch.load(log + ".pt")
        model.load_state_dict(state["model"])
        optimizer.load_state_dict(state["optimizer"])
        first = state["step"]
    inner, model = model, nn.parallel.DistributedDataParallel(model)
    for step in range(first, STEPS):
        train(*load(step, dist.get_rank()))
        if way == "copying":
            copy_state(slots[step % 2])
        note(step, True)
        if (step + 1) % SNAPSHOT == 0 and dist.get_rank() == 0:
            torch.save({"model": inner.state_dict(), "optimizer": optimizer.state_dict(), "step": step + 1},
                       log + ".new")
            os.replace(log + ".new", log + ".pt")
else:
    model = make_model()
    if way == "kept":
        model = task.ddp(model)
    optimizer = torch.optim.SGD(model.parameters(), lr=0.01, momentum=0.9)
    step = -1
    for x, y in task.batches(load, model=model, optimizer=optimizer):
        if step not in (-1, task.step):
            note(step, True)
        step = task.step
        train(x, y)
