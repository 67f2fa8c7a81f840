"""The training of generated jobs. It has the arguments and the files of work.c."""
import gc
import os
import sys
import time
from pathlib import Path

import torch

STEPS, EARLY_STEPS, MODEL_STEPS, FAST_MS = 160, 140, 20, 10
name, data, mode = sys.argv[1:4]
folder = Path(sys.argv[4] if len(sys.argv) > 4 else os.environ.get("OUT", "."))
cues = os.environ["CUES"]
rank, size = int(os.environ["SLURM_PROCID"]), int(os.environ.get("SLURM_STEP_NUM_TASKS", 1))


def pace(step: int) -> None:
    try:
        slow_from, pause_ms = map(int, os.readlink(f"{cues}/{name}.slow").split())
    except FileNotFoundError:
        slow_from, pause_ms = 0, FAST_MS
    time.sleep((pause_ms if step >= slow_from else FAST_MS) / 1000)


folder.mkdir(exist_ok=True)
config = Path(os.environ["PROGRAMS"], name, "config")
torch.manual_seed(sum(map(int, (Path(data).read_text() + config.read_text()).split())))
model = net = torch.nn.Linear(8, 1)
first = 0
if mode == "r" and (folder / "last").exists():
    first, weights = torch.load(folder / "last")
    net.load_state_dict(weights)
if size > 1:
    torch.distributed.init_process_group("gloo", rank=rank, world_size=size)
    model = torch.nn.parallel.DistributedDataParallel(net)
optimizer = torch.optim.SGD(net.parameters(), 0.001, momentum=0.5)
end = EARLY_STEPS if mode == "r" and first == 0 else STEPS
with open(folder / f"rank-{rank}.csv", "w" if mode == "w" else "a") as log:
    for step in range(first, end):
        pace(step)
        inputs = torch.randn(4, 8) + rank
        loss = (model(inputs) - inputs.sum(1, keepdim=True)).square().mean()
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
        value = int(loss.item() * 1e6)
        print(step, value, sep=",", file=log)
        if rank == 0:
            print("step", name, step, value)
            if step % MODEL_STEPS == 0:
                torch.save(net.state_dict(), folder / f"model-{step}")
                (folder / "best").write_text(f"{step} {value}\n")
            with open(f"{cues}/{name}.steps", "a") as steps:
                print(step, value, file=steps)
if rank == 0 and end == STEPS:
    (folder / "result").write_text(f"{end} {value}\n")
elif rank == 0:
    torch.save((end, net.state_dict()), folder / "last")
if size > 1:
    del model  # See tests/packages/ddp.py.
    gc.collect()
    torch.distributed.destroy_process_group()
