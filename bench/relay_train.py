"""Prints the median seconds of a step, for bench/relay. Argument: empty, small or large."""
import statistics
import sys
import time

import onward

name = sys.argv[1]
task = onward.Task(steps={"empty": 5000, "small": 300, "large": 15}[name], parts=4, seed=0)
ends = {}

if name == "empty":
    import numpy
    x = task.array("x", 8)
    for step in task:
        x[:] = task.sum(lambda part: numpy.ones(8))
        ends[step] = time.perf_counter()
else:
    import torch
    torch.manual_seed(0)
    width, depth, items = (256, 3, 128) if name == "small" else (2500, 4, 4)
    model = torch.nn.Sequential(*(layer for _ in range(depth)
                                  for layer in (torch.nn.Linear(width, width), torch.nn.Tanh())))
    optimizer = torch.optim.SGD(model.parameters(), lr=0.01)
    batch = torch.randn(4 * items, width)
    task.keep(model=model, optimizer=optimizer)
    for whole in task.steps([batch] * task.step_count):
        optimizer.zero_grad()
        for x in task.split(whole):
            loss = model(x).square().mean()
            loss.backward()
            task.metric("loss", loss.item())
        optimizer.step()
        ends[task.step] = time.perf_counter()

if task.rank == 0:
    print(statistics.median(ends[step] - ends[step - 1] for step in ends if step >= 5))
