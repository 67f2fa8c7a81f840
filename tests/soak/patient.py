"""A training that falls ill on request, for sickness.lab.

    patient.py NOTES numpy|gloo|nccl|fsdp [STEPS]

The file NOTES/ill.HOST names what happens on that host, and a name without "+" happens once.
Each step writes a checksum of the weights to NOTES/sums.HOST. The loop ends when NOTES/end exists.
"""
import errno
import os
import pathlib
import signal
import socket
import sys
import time
import zlib

import numpy as np

import onward

NOTES, WAY, STEPS = pathlib.Path(sys.argv[1]), sys.argv[2], int((sys.argv[3:] or [0])[0])
HOST, PARTS, WIDTH, PART_S, STALL_S = socket.gethostname(), 8, 128, 0.1, 12
ILL = NOTES / f"ill.{HOST}"


def note(name, *values):
    with open(NOTES / name, "a") as file:
        print(*values, file=file)


def suffer():
    """Returns the factor of the part's gradient."""
    time.sleep(0 if STEPS else PART_S)
    try:
        illness = ILL.read_text().strip()
    except FileNotFoundError:
        return 1
    if not illness.endswith("+"):
        ILL.unlink()
    illness = illness.rstrip("+")
    if illness == "ecc":
        raise RuntimeError("CUDA error: uncorrectable ECC error encountered")
    if illness == "read":
        raise OSError(errno.EIO, "Input/output error", "data/shard-7")
    if illness == "error":
        raise LookupError("no such item")
    if illness in ("kill", "crash"):
        os.kill(os.getpid(), signal.SIGKILL if illness == "kill" else signal.SIGBUS)
    time.sleep(3600 if illness == "hang" else 0)
    return {"nan": np.nan, "wrong": 1.01}.get(illness, 1)


def parts_of(step, **options):
    for items in task.split(np.arange(PARTS) + PARTS * step, **options):
        yield np.random.default_rng(items[0]).normal(size=WIDTH).astype("float32"), suffer()
        task.metric("end", (NOTES / "end").exists())
        task.metric("stall", (NOTES / "stall").exists())


def step_numpy(step):
    for values, factor in parts_of(step, like=weights):
        task.add((weights - values) * factor)
    weights[:] -= 0.01 * task.gradient
    return weights


def step_torch(step):
    for values, factor in parts_of(step):
        (model(torch.from_numpy(values).to(device)).square().mean() * factor).backward()
    optimizer.step()
    optimizer.zero_grad()
    return (model.weight.full_tensor() if WAY == "fsdp" else model.weight).detach().cpu().numpy()


task = onward.Task(parts=PARTS, seed=0, **({"backend": WAY} if WAY in ("gloo", "nccl") else {}))
note("starts", HOST)
if WAY == "numpy":
    weights = np.zeros((WIDTH, WIDTH))
    task.keep(weights=weights)
else:
    import torch
    torch.manual_seed(0)
    device = f"cuda:{task.local_rank}" if WAY == "nccl" else "cpu"
    model = torch.nn.Linear(WIDTH, 2 * WIDTH).to(device)
    if WAY == "fsdp":
        from torch.distributed.fsdp import fully_shard
        fully_shard(model, mesh=task.mesh)
    optimizer = torch.optim.SGD(model.parameters(), 0.01, momentum=0.9)
    task.keep(model=model, optimizer=optimizer)

for step in task.steps(range(STEPS or 10 ** 6)):
    result = step + 1, zlib.crc32((step_numpy if WAY == "numpy" else step_torch)(step).tobytes())
    note(f"sums.{HOST}", *result, time.time())
    if task.means["end"]:
        break
    if task.means["stall"] and task.rank > 0:
        (NOTES / "stall").unlink(missing_ok=True)
        time.sleep(STALL_S)
task.once(lambda: note("result", *result))
