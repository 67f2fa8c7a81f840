"""A script without onward, for `onward python3' as in 0.9. It compares its model and its files with those of then."""
import json
import os
import sqlite3
import time

import torch
from torch.utils.data import DataLoader, TensorDataset

from model import make_net

torch.set_default_dtype(torch.float64)
torch.manual_seed(0)
x = torch.arange(80 * 4.0).reshape(80, 4).mul(0.7).sin()
loader = DataLoader(TensorDataset(x, x[:, :1] * x[:, 1:2]), 4, shuffle=True, num_workers=1)
net = make_net(json.load(open("config.json"))["width"])
optimizer = torch.optim.AdamW(net.parameters(), 1e-2)
table = sqlite3.connect("losses.db")
table.execute("create table losses (loss real)")
weights = torch.arange(400_000.0).remainder(7).add(1).div(4)  # A constant is stored by its checksum.
log, step, schedule = open("log", "w"), 0, None
for epoch in range(4):
    if epoch == 1:
        schedule = torch.optim.lr_scheduler.LambdaLR(optimizer, lambda count: 1 / (1 + count / 20))
    for inputs, wanted in loader:
        optimizer.zero_grad()
        loss = (net(inputs) - wanted).square().mean() * weights[step * 4001]
        loss.backward()
        optimizer.step()
        if schedule:
            schedule.step()
        step += 1
        with table:
            table.execute("insert into losses values (?)", (loss.item(),))
        print(step, file=log, flush=True)
        time.sleep(0.1)
    torch.save({"epoch": epoch, "net": net.state_dict()}, "last.pt")
    with open("epochs", "a") as epochs:
        print(epoch, file=epochs)
log.close()
total = net[3].weight.abs().sum().item() + table.execute("select sum(loss) from losses").fetchone()[0]
print("total", total)
assert open("log").read().split() == [str(step + 1) for step in range(80)]
assert open("epochs").read().split() == ["0", "1", "2", "3"] and torch.load("last.pt")["epoch"] == 3
if os.path.exists("expected-line"):
    assert abs(total - float(open("expected-line").read())) < 1e-6
