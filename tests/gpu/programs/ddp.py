"""task.ddp() on NCCL. One worker falls silent before DDP's broadcast in step 1, and one dies in a sum."""
import os
import signal
import time

import torch

import onward
from common import has, report


def make():
    torch.manual_seed(0)
    model = torch.nn.Linear(16, 4).cuda()
    return model, torch.optim.SGD(model.parameters(), 0.1)


def train(model, optimizer, x):
    optimizer.zero_grad()
    model(x.cuda()).square().mean().backward()
    optimizer.step()


task = onward.Task(steps=8, parts=6, seed=0)
torch.cuda.set_device(0 if has("shared") else torch.cuda.device_count() - 1 - task.local_rank)
batches, (module, optimizer) = torch.randn(8, 12, 16), make()
model = task.ddp(module, backend="nccl")
for x in task.batches(lambda step: batches[step], model=model, optimizer=optimizer):
    if (task.step, task.workers, task.rank) in ((1, 3, 0), (5, 2, 1)):
        time.sleep(1)
        os.kill(os.getpid(), signal.SIGSTOP if task.step == 1 else signal.SIGKILL)
    train(model, optimizer, x)
    torch.distributed.all_reduce(count := torch.ones(1, device="cuda"))
    assert has("shared") or task.step in (1, 5) or count.item() == task.workers
plain, optimizer = make()
for x in batches:
    train(plain, optimizer, x)
torch.testing.assert_close(module.state_dict(), plain.state_dict())
report(module)
