"""A transformer of 101 million parameters under FSDP2, for bench/sharded.

    sharded_train.py onward|plain LOG STEPS

Each process appends a line of JSON for each step to LOG.HOST. Step MEMORY_STEP samples the memory.
"""
import ctypes
import json
import os
import socket
import sys
import threading
import time
from typing import Any, Dict, List

import torch
from torch import nn
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.fsdp import fully_shard

WAY, LOG, STEPS = sys.argv[1], sys.argv[2], int(sys.argv[3])
WIDTH, LAYERS, WORDS, LENGTH, PARTS, MEMORY_STEP = 768, 12, 10240, 128, 4, 10
libc, is_measured = ctypes.CDLL(None), threading.Event()
samples: List[int] = []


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


class Heap(ctypes.Structure):
    """glibc's struct mallinfo2."""

    _fields_ = [(name, ctypes.c_size_t) for name in
                "arena ordblks smblks hblks hblkhd usmblks fsmblks uordblks fordblks keepcost".split()]


def allocated_bytes() -> int:
    heap = libc.mallinfo2()
    return int(heap.uordblks + heap.hblkhd)


def sample() -> None:
    while not is_measured.wait(0.002):
        samples.append(allocated_bytes() - empty_bytes)


def copy_bytes() -> int:
    """Two generations of the mirrors of the state, and the one of the gradients' that lasts."""
    if WAY == "plain":
        return 0
    state = task.step_loop.sharded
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
        line.update(peak_bytes=max(samples), copy_bytes=copy_bytes(),
                    parameters=sum(each.numel() for each in model.parameters()))
        is_measured.set()
    with open(f"{LOG}.{socket.gethostname()}", "a", encoding="utf-8") as file:
        print(json.dumps(line), file=file)
    if step == MEMORY_STEP - 1:
        threading.Thread(target=sample, daemon=True).start()


libc.mallinfo2.restype = Heap
torch.set_num_threads(1)
if WAY == "onward":
    import onward
    import onward._torch.memory
    onward._torch.memory._MAPPED_BYTES = 1 << 60  # The heap's statistics then have all tensors.
    task = onward.Task(parts=PARTS, seed=0)
model = build(task.mesh if WAY == "onward" else init_device_mesh("cpu", (int(os.environ["WORLD_SIZE"]),)))
optimizer = torch.optim.AdamW(model.parameters(), 1e-5)
empty_bytes = allocated_bytes()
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
