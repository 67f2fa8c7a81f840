"""A loop for one process, with much of what changes from step to step in real ones: BatchNorm, dropout, Adam
with a schedule, clipped gradients, two backward() for each part, an average of the model, bfloat16 with a
gradient scaler (which PyTorch has for GPUs alone: it does nothing on a processor), a random generator of its
own, and a DataLoader whose dataset draws random numbers in processes of its own.

With the argument `shared', all workers take the first GPU.
"""
import os
import sys
import time

import onward

task = onward.Task(steps=60, parts=4, seed=5)

import torch  # noqa: E402: the process that leads the others does not come here

from python_bits import write_bits  # noqa: E402


class Noisy(torch.utils.data.Dataset):
    """Items that are a little different each time."""

    def __len__(self):
        return 90

    def __getitem__(self, index):
        x = torch.linspace(-1, 1, 10) * (index / 90 - 0.5) + 0.01 * torch.randn(10)
        return x, x.pow(2).sum().reshape(1)


class Total:
    """A sum over all steps. Its state_dict() has a copy, so writing into that does not change it."""

    def __init__(self):
        self.value = torch.zeros(1)

    def update(self, weights):
        self.value = self.value + weights.detach().abs().max().cpu()

    def state_dict(self):
        return {"value": self.value.clone()}

    def load_state_dict(self, state):
        self.value = state["value"]


device = os.environ.get("ONWARD_TEST_DEVICE", "cpu")
if device == "cuda":
    torch.cuda.set_device(0 if "shared" in sys.argv else task.local_rank)
torch.manual_seed(1)
model = torch.nn.Sequential(torch.nn.Linear(10, 32), torch.nn.BatchNorm1d(32), torch.nn.Tanh(),
                            torch.nn.Dropout(0.2), torch.nn.Linear(32, 1)).to(device)
model.register_buffer("mask", torch.tensor([0, -torch.inf], device=device))
average = torch.optim.swa_utils.AveragedModel(model)
optimizer = torch.optim.Adam(model.parameters())
schedule = torch.optim.lr_scheduler.OneCycleLR(optimizer, 0.01, total_steps=70)
scaler = torch.cuda.amp.GradScaler(enabled=device != "cpu")
total = Total()
generator = torch.Generator().manual_seed(3)
loader = torch.utils.data.DataLoader(Noisy(), batch_size=20, shuffle=True, num_workers=1)
task.keep(model=model, optimizer=optimizer, schedule=schedule, average=average, scaler=scaler, total=total,
          generator=generator)
for epoch in task.epochs(12):
    for batch in task.steps(loader):
        optimizer.zero_grad()
        for x, y in task.split(batch):
            if os.path.exists(os.environ.get("ONWARD_TEST_PAUSE_WHILE", "/")):
                time.sleep(float(os.environ.get("ONWARD_TEST_PAUSE_S", 0)))
            model.mask[0] += 1
            with torch.autocast(device, torch.bfloat16):
                x, y = (x + 0.01 * torch.randn(x.shape, generator=generator)).to(device), y.to(device)
                halves = [(model(x) - y).pow(2).mean() / 2 for _ in range(2)]
            for half in halves:
                scaler.scale(half).backward()
        scaler.unscale_(optimizer)
        torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0)
        scaler.step(optimizer)
        scaler.update()
        schedule.step()
        average.update_parameters(model)
        total.update(model[0].weight)
assert model.mask.tolist() == [60, -torch.inf], model.mask
write_bits(task, model, optimizer, schedule, average, scaler, total, generator)
