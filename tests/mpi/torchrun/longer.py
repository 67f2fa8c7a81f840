"""longer.py SHAPE COUNT: trains in one of several shapes of loop, and writes log and weights."""
import os
import sys

import torch
import tqdm

shape, count = sys.argv[1], int(sys.argv[2])
rank = int(os.environ.get("RANK", 0))
torch.manual_seed(0)
model = plain = torch.nn.Sequential(torch.nn.Linear(4, 8), torch.nn.Dropout(), torch.nn.Linear(8, 1))
if int(os.environ.get("WORLD_SIZE", 1)) > 1:
    torch.distributed.init_process_group("gloo")
    model = torch.nn.parallel.DistributedDataParallel(plain)
optimizer = torch.optim.Adam(model.parameters())
schedule = torch.optim.lr_scheduler.ExponentialLR(optimizer, 0.9)
loader = torch.utils.data.DataLoader(torch.randn(20, 4) + rank, batch_size=4, shuffle=True)


def train(batch: torch.Tensor) -> None:
    optimizer.zero_grad()
    model(batch).square().mean().backward()
    optimizer.step()


def write(name: str, mode: str, line: object) -> None:
    if rank == 0:
        with open(name, mode) as file:
            print(line, file=file)


step = 0
if shape == "epochs":
    for epoch in tqdm.trange(count):
        for x in loader:
            train(x)
        schedule.step()
        write("log", "a", epoch)
        write(f"epoch-{epoch}", "w", plain[2].weight.tolist())
elif shape == "while":
    while step < count:
        train(torch.randn(4, 4))
        write("log", "a", step := step + 1)
else:
    for epoch in range(100):
        for x in loader:
            train(x)
            write("log", "a", step := step + 1)
            if step == count:
                break
        if step == count:
            break
write("log", "a", "done")
write("weights", "w", plain[2].weight.tolist())
