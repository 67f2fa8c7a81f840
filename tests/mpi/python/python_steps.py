"""A loop over task.steps() with most of what real ones have. Prints one line with a hash of all results.

    python_steps.py OUT [PATTERN]

The steps are slow until a file matches PATTERN.
"""
import glob
import hashlib
import os
import random
import sys
import time

import numpy
import torch
from torch import nn

import onward

OUT, AWAITED = sys.argv[1], sys.argv[2:]


class Noisy(torch.utils.data.Dataset):
    def __init__(self, x, y):
        self.x, self.y = x, y

    def __len__(self):
        return len(self.x)

    def __getitem__(self, i):
        return self.x[i] + 0.01 * (random.random() + numpy.random.rand()), self.y[i]


def write_result(line):
    with open(OUT, "a") as file:
        print(line, file=file)


def main():
    task = onward.Task(parts=6, seed=1)
    name = task.once(lambda: f"by {os.getpid()}")
    x = torch.randn(260, 8)
    y = (x[:, :3] + 0.5 * torch.randn(260, 3)).argmax(1)
    y[torch.rand(260) < 0.3] = -100
    loader = torch.utils.data.DataLoader(Noisy(x[:200], y[:200]), batch_size=28, shuffle=True, num_workers=1)
    model = nn.Sequential(nn.Linear(8, 16), nn.LayerNorm(16), nn.Dropout(0.2), nn.Tanh(), nn.Linear(16, 3))
    model[0].requires_grad_(False)
    optimizer = torch.optim.AdamW(model[1:].parameters(), lr=0.02)
    plateau = torch.optim.lr_scheduler.ReduceLROnPlateau(optimizer, patience=0)
    average = torch.optim.swa_utils.AveragedModel(model)
    seen, best, count = {"losses": [], "name": name}, float("inf"), 0
    task.keep(model=model, optimizer=optimizer, plateau=plateau, average=average, seen=seen, best=best,
              count=count)
    for epoch in task.epochs(10):
        model.train()
        for i, batch in task.enumerate(loader):
            count += 1
            for _ in range(1 + (i == 3)):
                for inputs, labels in task.split(batch, lambda part: (part[1] >= 0).sum()):
                    loss = nn.functional.cross_entropy(model(inputs), labels)
                    loss.backward()
                    task.metric("loss", loss)
            seen["losses"].append(task.means.get("loss"))
            if i % 2 == 1:
                nn.utils.clip_grad_norm_(model.parameters(), 1.0 + random.random())
                optimizer.step()
                optimizer.zero_grad()
                average.update_parameters(model)
            if AWAITED and not glob.glob(AWAITED[0]):
                time.sleep(0.4)
        if epoch == 0:
            model[0].requires_grad_(True)
            optimizer.add_param_group({"params": model[0].parameters()})
            plateau.min_lrs.append(0)
        model.eval()
        score = nn.functional.cross_entropy(model(x[200:]), y[200:]).item()
        plateau.step(score)
        best = min(best, task.once(lambda: score))
        if epoch == 5:
            break
    assert name == seen["name"], "a newcomer has another result of once()"
    weights = [each.tolist() for each in (*model.parameters(), *average.parameters())]
    digest = hashlib.sha256(repr((weights, seen["losses"], best)).encode()).hexdigest()[:16]
    task.once(lambda: write_result(f"{count} steps, {digest}"))


main()
