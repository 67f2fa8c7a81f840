"""A transformer of 101 million parameters under FSDP2, for bench/sharded.

    sharded_train.py onward|plain LOG STEPS

Each process appends a line of JSON for each step to LOG.HOST. Step MEMORY_STEP measures memory, and is slow.
"""
import ctypes
import json
import os
import pathlib
import re
import socket
import sys
import time
from typing import Any, Dict

import torch
from torch import nn
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.fsdp import fully_shard

WAY, LOG, STEPS = sys.argv[1], sys.argv[2], int(sys.argv[3])
WIDTH, LAYERS, WORDS, LENGTH, PARTS, MEMORY_STEP = 768, 12, 10240, 128, 4, 6
_MMAP_THRESHOLD = -3
libc = ctypes.CDLL(None)


def build(mesh: Any) -> nn.Module:
    with torch.device("meta"):
        blocks = [nn.TransformerEncoderLayer(WIDTH, 12, 4 * WIDTH, 0.0, batch_first=True, norm_first=True)
                  for _ in range(LAYERS)]
        model = nn.Sequential(nn.Embedding(WORDS, WIDTH), *blocks, nn.Linear(WIDTH, WORDS))
    for module in (*blocks, model):
        fully_shard(module, mesh=mesh)
    return model


def initialize(model: nn.Module) -> None:
    for each in model.parameters():
        each.detach().fill_(0.01)


def backward(words: torch.Tensor) -> None:
    nn.functional.cross_entropy(model(words).flatten(0, 1), words.flatten()).backward()


def status_bytes(name: str) -> int:
    found = re.search(rf"{name}:\s+(\d+)", pathlib.Path("/proc/self/status").read_text())
    assert found
    return int(found[1]) << 10


def copy_bytes() -> int:
    """Two generations of the mirrors of the state, and two of the gradients'."""
    if WAY == "plain":
        return 0
    state = task._steps.sharded
    mirrors = [each.mirrors for each in state.kept_cells().values()]
    gradients = [each.cell.mirrors for each in model.parameters()]
    return sum(rows.nbytes for each in mirrors for rows in (*each.rows.values(), *each.spare.values())) \
        + sum(rows.nbytes for each in gradients for rows in each.rows.values())


def end_step(step: int) -> None:
    nn.utils.clip_grad_norm_(model.parameters(), 1.0)
    optimizer.step()
    optimizer.zero_grad()
    line: Dict[str, Any] = {"step": step, "time_s": time.time(), "processor_s": time.process_time()}
    if step == MEMORY_STEP:
        line.update(peak_bytes=status_bytes("VmHWM") - empty_bytes, copy_bytes=copy_bytes(),
                    parameters=sum(each.numel() for each in model.parameters()))
        libc.mallopt(_MMAP_THRESHOLD, 32 << 20)
    with open(f"{LOG}.{socket.gethostname()}", "a", encoding="utf-8") as file:
        print(json.dumps(line), file=file)
    if step == MEMORY_STEP - 1:  # Freed tensors then leave the process at once.
        libc.mallopt(_MMAP_THRESHOLD, 64 << 10)
        libc.malloc_trim(0)
        pathlib.Path("/proc/self/clear_refs").write_text("5")


torch.set_num_threads(1)
if WAY == "onward":
    import onward
    task = onward.Task(parts=PARTS, seed=0)
model = build(task.mesh if WAY == "onward" else init_device_mesh("cpu", (int(os.environ["WORLD_SIZE"]),)))
optimizer = torch.optim.AdamW(model.parameters(), 1e-5)
empty_bytes = status_bytes("VmRSS")
if WAY == "onward":
    task.initialize(model, initialize)
    task.keep(model=model, optimizer=optimizer)
    for step in task.steps(range(STEPS)):
        for part in task.split(torch.randint(WORDS, (PARTS, LENGTH))):
            backward(part)
        end_step(step)
else:
    initialize(model.to_empty(device="cpu"))
    for step in range(STEPS):
        backward(torch.randint(WORDS, (1, LENGTH)))
        end_step(step)
