"""An ordinary script with DDP on GPUs: script.py NOTES [dies] [clamps]

`clamps' writes a weight outside of the update, beside a copy that is under way.
"""
import os
import signal

import torch
from torch import nn

from common import double, has, report

torch.cuda.set_device(int(os.environ["LOCAL_RANK"]))
torch.distributed.init_process_group("nccl")
torch.manual_seed(0)
model = nn.Sequential(
    nn.Linear(16, 1000), nn.BatchNorm1d(1000), nn.Dropout(0.1), nn.Linear(1000, 1000), nn.Linear(1000, 4)
)
parallel = nn.parallel.DistributedDataParallel(model.cuda())
optimizer = torch.optim.SGD(model.parameters(), 0.01, 0.9)
torch.manual_seed(torch.distributed.get_rank())
for step in range(24):
    if has("clamps"):
        model[3].weight.data.mul_(0.99)
    x = torch.randn(8, 16).cuda(non_blocking=True)
    (parallel(x) - x[:, :4]).square().mean().backward()
    optimizer.step()
    optimizer.zero_grad()
    if has("dies") and step == 20 and os.environ["TORCHELASTIC_RESTART_COUNT"] == "0":
        os.kill(os.getpid(), signal.SIGKILL)
    if step == 1:
        before = double.counts() if double else {}
during = {name: count - before[name] for name, count in double.counts().items()} if double else {}
if torch.distributed.get_rank() == 0:
    report(model, during=during)
torch.distributed.destroy_process_group()
