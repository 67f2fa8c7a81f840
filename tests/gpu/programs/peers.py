"""One training under torchrun or `onward gang', or with onward's loop. Counts what a step costs.

    peers.py NOTES [onward ORACLE] [fsdp] [inexact] [dies]

Without onward the weights go to NOTES. With it they are compared with those in ORACLE. `dies' kills a rank
once.
"""
import os
import signal

import torch
from torch import nn
from torch.distributed.fsdp import fully_shard

from common import NOTES, WORDS, double, has, is_first, report, whole

RANKS, STEPS = 2, 14  # DDP times its first ten steps, and waits for the GPU to do so.


def make_model(**mesh):
    torch.manual_seed(0)
    model = nn.Sequential(nn.Linear(16, 200), nn.BatchNorm1d(200), nn.Tanh(), nn.Linear(200, 200), nn.Tanh(),
                          nn.Linear(200, 4)).cuda()
    for module in (model[0], model[3], model) if has("fsdp") else ():
        fully_shard(module, **mesh)
    return model, torch.optim.SGD(model.parameters(), 0.1, 0.9)


def backward(network, x):
    x = x.cuda(non_blocking=True)
    loss = (network(x) - x[:, :4]).square().mean()
    loss.backward()
    return loss


def update():
    nn.utils.clip_grad_norm_(model.parameters(), 0.5)
    optimizer.step()
    optimizer.zero_grad()
    counts.append(double.counts() if double else {})


batches, counts = torch.randn(STEPS, 8 * RANKS, 16, generator=torch.Generator().manual_seed(1)).unbind(), []
if has("onward"):
    import onward
    task = onward.Task(parts=RANKS, exact=not has("inexact"), verify="off")  # The last step is counted.
    torch.cuda.set_device(task.local_rank)
    model, optimizer = make_model(**{"mesh": task.mesh} if has("fsdp") else {})
    task.keep(model=model, optimizer=optimizer)
    for batch in task.steps(batches):
        for x in task.split(batch):
            task.metric("loss", backward(model, x))
        update()
    torch.testing.assert_close(list(map(whole, model.parameters())), torch.load(f"{WORDS[1]}/weights"))
else:
    torch.cuda.set_device(int(os.environ["LOCAL_RANK"]))
    torch.distributed.init_process_group("nccl")
    (model, optimizer), rank = make_model(), torch.distributed.get_rank()
    network = model if has("fsdp") else nn.parallel.DistributedDataParallel(model)
    for batch in batches:
        backward(network, batch.chunk(RANKS)[rank])
        update()
        if has("dies") and len(counts) == 3 and is_first("died"):
            os.kill(os.getpid(), signal.SIGKILL)
    weights = list(map(whole, model.parameters()))
    if rank == 0:
        torch.save(weights, NOTES / "weights")
step = {name: now - counts[-2][name] for name, now in counts[-1].items()}
report(model, step=step,
       waits=sum(step.get(name, 0) for name in ("syncs", "device_syncs", "pageable_downloads")),
       gradient_bytes=sum(4 * each.numel() for each in model.parameters()))
if not has("onward"):
    torch.distributed.destroy_process_group()
