"""Meets the troubles of tests/mpi/programs/troubled.c, by the same files in $CUES, as a script with two ranks."""
import errno
import gc
import os
import time

import torch
import torch.distributed as dist

STEPS = 100


def step_of(cue):
    try:
        with open(f"{os.environ['CUES']}/{cue}") as file:
            return int(file.read() or 0)
    except FileNotFoundError:
        return 2 * STEPS


while step_of("setup") == 0:
    time.sleep(0.1)
dist.init_process_group("gloo")
torch.manual_seed(0)
model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(1, 1, bias=False))
optimizer = torch.optim.SGD(model.parameters(), 0.01)
for step in range(STEPS):
    time.sleep(0.1 if step >= step_of("hold") else 0.002)
    while step == STEPS - 1 and step_of("hold") < STEPS:
        time.sleep(0.1)
    if step == step_of("crash"):
        raise KeyError("a bug")
    if step >= step_of("stale"):
        raise OSError(errno.ESTALE, os.strerror(errno.ESTALE))
    optimizer.zero_grad()
    (model(torch.ones(1)) - dist.get_rank()).square().sum().backward()
    optimizer.step()
    if dist.get_rank() == 0:
        with open(f"{os.environ['CUES']}/steps", "a") as file:
            print(step, file=file)
if dist.get_rank() == 0:
    print(f"weight {model.module.weight.item():.9f}")
del model  # See tests/packages/ddp.py.
gc.collect()
dist.destroy_process_group()
