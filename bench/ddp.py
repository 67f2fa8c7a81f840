"""The network of bench/mlp in PyTorch's DistributedDataParallel with gloo, on two workers of one thread.

    ddp.py BATCH LOG      trains until it is ended, and writes a line with the time after each step
"""
import ctypes
import itertools
import multiprocessing
import signal
import sys
import time

import torch
import torch.distributed as dist
from torch.nn.parallel import DistributedDataParallel

WORKERS, WARM_UP_STEPS = 2, 5
M_TRIM_THRESHOLD, M_MMAP_THRESHOLD = -1, -3  # of malloc.h


def keep_freed_memory() -> None:
    """Otherwise glibc may return large tensors to the kernel in each step, which slows DDP by a quarter."""
    libc = ctypes.CDLL(None)
    libc.mallopt(M_TRIM_THRESHOLD, 1 << 30)
    libc.mallopt(M_MMAP_THRESHOLD, 1 << 25)


def train(rank: int, batch: int, log: str) -> None:
    keep_freed_memory()
    torch.set_num_threads(1)
    # Debian's PyTorch lacks libuv, which the default store asks for.
    dist.init_process_group("gloo", init_method="tcp://localhost:29511?use_libuv=0", rank=rank,
                            world_size=WORKERS)
    torch.manual_seed(1)
    model = DistributedDataParallel(torch.nn.Sequential(
        torch.nn.Linear(784, 256), torch.nn.ReLU(),
        torch.nn.Linear(256, 128), torch.nn.ReLU(), torch.nn.Linear(128, 10)))
    optimizer = torch.optim.SGD(model.parameters(), lr=0.1, momentum=0.9)
    data = torch.randint(0, 256, (60000, 784), dtype=torch.uint8)
    labels = torch.randint(0, 10, (60000,))
    with open(log, "a") as ends:
        for step in itertools.count():
            rows = torch.randint(0, 60000, (batch // WORKERS,))
            optimizer.zero_grad()
            torch.nn.functional.cross_entropy(model(data[rows].float().div_(255)), labels[rows]).backward()
            optimizer.step()
            if rank == 0 and step >= WARM_UP_STEPS:
                print(time.time(), file=ends, flush=True)


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())  # An orderly exit ends the workers, too.
    workers = [multiprocessing.Process(target=train, args=(rank, int(sys.argv[1]), sys.argv[2]), daemon=True)
               for rank in range(WORKERS)]
    for worker in workers:
        worker.start()
    workers[0].join()
