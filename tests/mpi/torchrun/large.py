"""An ordinary script with a large state: large.py OWN_MB SHARED_MB STEPS

Each rank changes OWN_MB of its own in every step, and SHARED_MB in the same way as the others. In step 9 one
shared tensor begins to differ. The scenarios steer the script by files in $CUES: kill.N strikes rank 1 once
in step N, step N waits until wait.N is gone, and from step 12 on each rank grows by the MB in the file grow.
While the file crawl exists, the steps from 4 on are slow. Each start of a rank appends a line to setups.RANK.
"""
import os
import signal
import sys
import time
import zlib

import torch
import torch.distributed as dist

CUES = os.environ.get("CUES", "/nonexistent")
own_mb, shared_mb, steps = map(int, sys.argv[1:])
dist.init_process_group("gloo")
rank = dist.get_rank()
torch.manual_seed(0)
shared = [torch.rand(2**20) for _ in range(shared_mb // 4)]
torch.manual_seed(1 + rank)
own = [torch.rand(2**20) for _ in range(own_mb // 4)]
weight = torch.zeros(4, requires_grad=True)
if os.path.isdir(CUES):
    with open(f"{CUES}/setups.{rank}", "a") as file:
        print(os.getpid(), file=file)


def grow():
    """The memory is no part of the state, like that of an evaluation."""
    pieces = []
    for _ in range(int(open(f"{CUES}/grow").read()) // 4):
        pieces.append(torch.ones(2**20))
        time.sleep(0.02)


for step in range(1, steps + 1):
    if rank == 1 and os.path.exists(f"{CUES}/kill.{step}"):
        os.remove(f"{CUES}/kill.{step}")
        os.kill(os.getpid(), signal.SIGKILL)
    while os.path.exists(f"{CUES}/wait.{step}"):
        time.sleep(0.1)
    for _ in range(50 * (step >= 4)):
        time.sleep(0.1 * os.path.exists(f"{CUES}/crawl"))
    if step in (12, 24) and os.path.exists(f"{CUES}/grow"):
        grow()
    (weight - own[0][0] - shared[0][0]).square().sum().backward()
    weight.data -= 0.1 * weight.grad
    weight.grad = None
    for each in own + shared:
        each[::512] += step
    shared[-1][1] += rank * (step >= 9)
    time.sleep(float(os.environ.get("PAUSE_S", 0)))
    with open(f"rows.{rank}", "a") as file:
        print(step, own[0][0].item(), file=file)
    dist.barrier()
with open(f"sum.{rank}", "w") as file:
    print([zlib.crc32(each.detach().numpy()) for each in (weight, *own, *shared)], file=file)
