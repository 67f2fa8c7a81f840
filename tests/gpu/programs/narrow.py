"""A training with weights of bfloat16 beside a layer of float32, under torchrun or with ranks.

    narrow.py NOTES [onward ORACLE]

Without onward the weights go to NOTES. With it their update is compared with that in ORACLE.
"""
import os

import torch
from torch import nn

from common import NOTES, WORDS, has, report, whole

RANKS, STEPS = 2, 4


def make_model():
    torch.manual_seed(0)
    layers = nn.Sequential(*(nn.Linear(384, 384) for _ in range(16)))
    model = nn.ModuleDict({"layers": layers.bfloat16(), "norm": nn.BatchNorm1d(384)}).cuda()
    model.forward = lambda x: model["norm"](layers(x.cuda().bfloat16()).float())[:, 0].sin().mean()
    return model, torch.optim.AdamW(model.parameters(), 0.01, eps=1e-3, foreach=False)


def weights():
    return torch.cat([whole(each).float().flatten() for each in model.parameters()])


def update():
    optimizer.step()
    optimizer.zero_grad()


batches = torch.randn(STEPS * RANKS, 4, 384, generator=torch.Generator().manual_seed(1)).unbind()
if has("onward"):
    import onward
    task = onward.Task(ranks=RANKS, verify="off")
    torch.cuda.set_device(task.local_rank)
    model, optimizer = make_model()
    first = weights()
    task.keep(model=model, optimizer=optimizer)
    for batch in task.steps(batches):
        for x in task.split(batch):
            model(x).backward()
        update()
    wanted = torch.load(f"{WORDS[1]}/weights")
    assert (weights() - wanted).norm() < 0.01 * (first - wanted).norm(), "not the update of DDP"
else:
    torch.cuda.set_device(int(os.environ["LOCAL_RANK"]))
    torch.distributed.init_process_group("nccl")
    (model, optimizer), rank = make_model(), torch.distributed.get_rank()
    network = nn.parallel.DistributedDataParallel(model)
    for x in batches[rank::RANKS]:
        network(x).backward()
        update()
    if rank == 0:
        torch.save(weights(), NOTES / "weights")
report(model)
if not has("onward"):
    torch.distributed.destroy_process_group()
