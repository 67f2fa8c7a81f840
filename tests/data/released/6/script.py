"""A script without onward, for `onward exec' as in 0.6. It compares its model and its log with those of then."""
import os
import random
import time

import torch
import torch.distributed as dist
from torch.utils.data import DataLoader, DistributedSampler, TensorDataset

torch.set_default_dtype(torch.float64)
dist.init_process_group("gloo")
rank = dist.get_rank()
torch.manual_seed(0)
random.seed(rank)
x = torch.arange(160 * 4.0).reshape(160, 4).mul(0.7).sin()
data = TensorDataset(x, x[:, :1] * x[:, 1:2])
net = torch.nn.Sequential(torch.nn.Linear(4, 600).requires_grad_(False), torch.nn.Tanh(), torch.nn.Dropout(0.1), torch.nn.Linear(600, 1))
model = torch.nn.parallel.DistributedDataParallel(net)
optimizer = torch.optim.AdamW(net[3].parameters(), 1e-3)
schedule = torch.optim.lr_scheduler.LambdaLR(optimizer, lambda step: 1 / (1 + step / 20))
sampler = DistributedSampler(data)
log, losses = open(f"log.{rank}", "w"), []
for epoch in range(4):
    sampler.set_epoch(epoch)
    for inputs, wanted in DataLoader(data, 4, sampler=sampler):
        optimizer.zero_grad()
        loss = (model(inputs * random.uniform(0.9, 1.1)) - wanted).square().mean()
        loss.backward()
        optimizer.step()
        schedule.step()
        losses.append(loss.item())
        print(len(losses), file=log)
        time.sleep(0.1)
log.close()
total = net[3].weight.abs().sum().item() + sum(losses)
print("total", rank, total, "from start", os.environ.get("TORCHELASTIC_RESTART_COUNT"))
assert open(f"log.{rank}").read().split() == [str(step + 1) for step in range(80)]
if os.path.exists("expected-script"):
    assert abs(total - float(open("expected-script").read().split()[rank])) < 1e-6
