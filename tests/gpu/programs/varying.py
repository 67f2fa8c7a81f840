"""A training whose kernels do not repeat to the bit. The double's do, so a hook adds the differences.

    varying.py NOTES varying|tuned|random [wrong] [fsdp]

varying: each backward pass rounds otherwise, as that of flash attention does.
tuned:   one process always rounds otherwise, as after it has chosen another kernel.
random:  each backward pass is far from the one before.
wrong:   from step WRONG_STEP on, one process computes gradients that are far too large.
"""
import functools
import os
import random

import torch
from torch import nn

import onward
from common import NOTES, has, report, whole

STEPS, WRONG_STEP = 12, 5
chance = random.SystemRandom()


@functools.cache
def is_odd():
    """Whether this is the oldest program. A keeper that knew no culprit would end the newest."""
    return os.getpid() == min(map(int, (NOTES / "starts").read_text().split()))


def disturb(gradient):
    spread = 1e-3 * has("varying") + has("random")
    factor = 1 + spread * chance.random() + 1e-3 * (is_odd() and has("tuned"))
    return gradient * factor * (2 if is_odd() and has("wrong") and task.step >= WRONG_STEP else 1)


task = onward.Task(parts=6, seed=0)
torch.cuda.set_device(task.local_rank)
model = nn.Sequential(nn.Linear(16, 32), nn.Tanh(), nn.Linear(32, 6)).cuda()
if has("fsdp"):
    from torch.distributed.fsdp import fully_shard
    fully_shard(model, mesh=task.mesh)
optimizer = torch.optim.SGD(model.parameters(), 0.1)
task.keep(model=model, optimizer=optimizer)
for batch in task.steps(torch.randn(STEPS, 12, 16).unbind()):
    for x in task.split(batch):
        loss = model(x.cuda()).square().mean()
        loss.register_hook(disturb)
        loss.backward()
    optimizer.step()
    optimizer.zero_grad()
report(model, is_odd=int(is_odd()), norm=sum(float(whole(each).norm()) for each in model.parameters()))
