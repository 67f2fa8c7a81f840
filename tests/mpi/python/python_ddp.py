"""A loop whose gradients torch's DistributedDataParallel sums, with BatchNorm, whose running means differ
from worker to worker. With an argument one of three workers dies while they make the process group, and the
argument is the step in which the group breaks though no worker is lost."""
import os
import signal
import sys
import time

import onward

task = onward.Task(steps=60, parts=12)

import torch  # noqa: E402: the process that leads the others does not come here
import torch.distributed as dist  # noqa: E402

device = os.environ.get("ONWARD_TEST_DEVICE", "cpu")
backend = os.environ.get("ONWARD_TEST_BACKEND", "gloo")
if backend == "nccl":
    torch.cuda.set_device(task.local_rank)
break_at = int(sys.argv[1]) if len(sys.argv) > 1 else -1
# gloo sums float64, however small the model is. onward sums a small model of float32.
dtype = getattr(torch, os.environ.get("ONWARD_TEST_DTYPE", "float64"))
if break_at >= 0:
    init_process_group = dist.init_process_group

    def die(*arguments, **named):
        """The other workers wait for this one in the making of the group."""
        if task.rank == 1 and task.workers == 3:
            os.kill(os.getpid(), signal.SIGKILL)
        init_process_group(*arguments, **named)

    dist.init_process_group = die


def load(step):
    return torch.rand(48, 10, generator=torch.Generator().manual_seed(step))


torch.manual_seed(1)
first_layer = torch.nn.BatchNorm1d(10)
first_layer.register_buffer("mask", torch.tensor([0, -torch.inf]))
first_layer.register_buffer("large", torch.zeros(70000))
model = task.ddp(torch.nn.Sequential(first_layer, torch.nn.Linear(10, 32), torch.nn.Tanh(),
                                     torch.nn.Linear(32, 1)).to(device, dtype), backend=backend)
optimizer = torch.optim.Adam(model.parameters(), lr=0.01)
for x in task.batches(load, model=model, optimizer=optimizer):
    x = x.to(device, dtype)
    optimizer.zero_grad()
    time.sleep(float(os.environ.get("ONWARD_TEST_PAUSE_S", 0)))
    loss = (model(x) - x.pow(2).sum(1, keepdim=True)).pow(2).mean()
    first_layer.mask[0] += 1
    first_layer.large += x.mean()
    if task.step == break_at and task.rank == 0:
        break_at = -1
        model.disconnect()
        dist.destroy_process_group()
    loss.backward()
    optimizer.step()
expected = sum(0.1 * 0.9 ** (59 - step) * load(step).mean(0) for step in range(60))
means = first_layer.running_mean.cpu().float()
assert torch.allclose(means, expected, atol=1e-5), "not the whole batch's means"
assert first_layer.mask.tolist() == [60, -torch.inf] and first_layer.num_batches_tracked == 60
assert abs(first_layer.large[-1].item() - sum(load(step).mean() for step in range(60))) < 1e-3
if task.rank == 0:
    print(f"loss {loss.item():.3f}")
