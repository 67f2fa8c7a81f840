"""A fine-tuning with AdamW and an average of the weights, whose tensors are the most of a GPU's memory.

    memory.py NOTES [STEPS]     Without STEPS it runs until three workers have made some steps after a loss.
"""
import time

import torch
from torch import nn

import onward
from common import number, report

task = onward.Task(parts=3, seed=0)
gpu = torch.device("cuda", task.local_rank)  # It is not made the current one.
model = nn.Sequential(*(nn.Conv2d(64, 64, 3, padding=1) for _ in range(60)))
model.to(gpu, memory_format=torch.channels_last)[:30].requires_grad_(False)
optimizer = torch.optim.AdamW(model[30:].parameters(), foreach=False)
average, workers = [each.detach().clone() for each in model[30:].parameters()], []
task.keep(model=model, optimizer=optimizer, average=average, workers=workers)
for step in task.steps(range(number(10 ** 6))):
    for x in task.split(torch.randn(9, 64, 1, 1)):
        model(x.to(gpu)).square().mean().backward()
    optimizer.step()
    optimizer.zero_grad()
    for old, new in zip(average, model[30:].parameters()):
        old.lerp_(new.detach(), 0.1)
    workers.append(task.once(lambda: task.workers))
    if not number(0) and step > 7 and workers[-2:] == [3, 3]:
        break
    time.sleep(0 if number(0) or task.workers == 3 else 1)
model.average = nn.ParameterList(average)
report(model, steps=task.step + 1)
