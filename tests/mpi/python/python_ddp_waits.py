"""A loop of task.ddp() that makes collective calls of its own, and trains its model in eval() mode.

    silent   a worker dies in step 5, and another one in step 10, while children hold their sockets open.
             gloo then reports no error, which NCCL does not either.
    small    as silent, with a model whose gradients onward sums. They are also summed inside task.sum().
    buckets  the first worker dies as silently before step 1, in which it would broadcast the buckets' order.
    hang     a worker never ends step 5.
    unused   a parameter gets no gradient, which DistributedDataParallel refuses.
"""
import os
import signal
import sys
import time

import onward

task = onward.Task(steps=15, parts=6)

import torch  # noqa: E402: the process that leads the others does not come here
import torch.distributed as dist  # noqa: E402
from onward._batches import group  # noqa: E402

case = sys.argv[1]


def descriptors():
    """The open files of this process: number -> what it is."""
    return {int(name): os.path.realpath(f"/proc/self/fd/{name}") for name in os.listdir("/proc/self/fd")}


def die_silently():
    """A child holds the sockets of the process group until the task is complete."""
    complete = os.path.join(task.directory, "complete.json")
    others = [number for number, what in descriptors().items() if before_group.get(number) == what]
    if os.fork() == 0:
        os.setsid()
        for number in others:
            os.closerange(number, number + 1)
        limit = time.monotonic() + 200
        while time.monotonic() < limit and os.path.isdir(task.directory) and not os.path.exists(complete):
            time.sleep(0.1)
        os._exit(0)
    os.kill(os.getpid(), signal.SIGKILL)


def is_due(step, workers):
    """Whether this worker is the one to fail now."""
    return (task.step, task.workers, task.rank) == (step, workers, 1)


def refuse_outside_sum(self, values, add_up=group.Group.add_up):
    """Stands in for gloo's sum."""
    assert task.is_in_sum, "gloo sums the gradients of a small model"
    add_up(self, values)


def count_with_backward(_part):
    """A contribution to task.sum() that computes gradients."""
    model(torch.ones(1, 4)).sum().backward()
    return 1


torch.manual_seed(1)
dtype = torch.float64 if case == "silent" else torch.float32  # gloo sums float64, however small the model is
module = torch.nn.Linear(4, 1).to(dtype)
if case == "small":
    group.Group.add_up = refuse_outside_sum
if case == "unused":
    module.unused = torch.nn.Parameter(torch.zeros(1))
model = task.ddp(module).eval()
optimizer = torch.optim.SGD(model.parameters(), lr=0.1)
before_group = descriptors()
for x in task.batches(lambda step: torch.rand(12, 4), model=model, optimizer=optimizer):
    if case == "small" and task.step == 2:
        assert task.sum(count_with_backward) == task.parts
    if case == "buckets" and (task.step, task.workers, task.rank) == (1, 2, 0):
        die_silently()
    optimizer.zero_grad()
    loss = (model(x.to(dtype)) - 1).pow(2).mean()
    if case in ("silent", "small") and is_due(5, 3):
        die_silently()
    if case == "hang" and is_due(5, 2):
        time.sleep(200)
    loss.backward()
    if case in ("silent", "small") and is_due(10, 2):
        die_silently()
    total = loss.detach() / dist.get_world_size()
    dist.all_reduce(total)
    dist.barrier()
    optimizer.step()
if task.rank == 0:
    print(f"loss {total.item():.6f}")
