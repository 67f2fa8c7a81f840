"""The script of bench/sizes-lab: scripts_sized.py TOTAL_MB SETUP_S FILE

Each step changes every page, and sleeps. Rank 0 then appends "STEP TIME" to FILE.
"""
import sys
import time

import torch
import torch.distributed as dist

dist.init_process_group("gloo")
time.sleep(int(sys.argv[2]))
numbers = torch.full((int(sys.argv[1]) * 250_000 // dist.get_world_size(),), 1.0 + dist.get_rank())
weight = torch.nn.Parameter(torch.ones(4))
optimizer = torch.optim.SGD([weight], 0.01)
for step in range(1, 1_000_000):
    weight.square().sum().backward()
    optimizer.step()
    numbers[::1024] += 1
    time.sleep(0.2)
    dist.barrier()
    if dist.get_rank() == 0:
        with open(sys.argv[3], "a") as file:
            print(step, time.clock_gettime(time.CLOCK_REALTIME), file=file)
