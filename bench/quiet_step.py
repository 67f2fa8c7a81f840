"""What a quiet step costs beside its own computing, with many tiny parameter tensors.

    onward run -n RANKS -- python3 quiet_step.py RANKS TENSORS mpi|gloo [SLEEP_S]
    torchrun --nproc-per-node RANKS quiet_step.py RANKS TENSORS ddp [SLEEP_S]

Each worker plays one rank. Rank 0 prints the median time of a step, and its own processor time in a step:
that of all its threads, less that of the same step without any other process. A step sleeps for SLEEP_S.
"""
import statistics
import sys
import time
from typing import Any, Callable, Iterable, List, Tuple

import torch

import onward

RANKS, TENSORS, WAY, SLEEP_S = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3], float([*sys.argv, 0][4])
STEPS, WARM_STEPS = 100, 20


class Net(torch.nn.Sequential):
    """Computes as little as possible, so that the difference of two times shows the rest."""

    def __init__(self, tensors: int) -> None:
        super().__init__(*(torch.nn.Linear(4, 1) for _ in range(tensors // 2)))
        self.used = list(self.parameters())

    def forward(self, x: Any) -> Any:
        time.sleep(SLEEP_S)
        return torch.cat([each.view(-1) for each in self.used]).sum() * x


def measure(steps: Iterable[Any], step: Callable[[Any], None]) -> Tuple[float, float]:
    """The medians of the clock and of the processor's time, in ms."""
    times: List[Tuple[float, float]] = []
    for batch in steps:
        step(batch)
        times.append((time.perf_counter(), time.process_time()))
    clock_ms, own_ms = (1000 * statistics.median(new - old for old, new in zip(some, some[1:]))
                        for some in zip(*times[WARM_STEPS:]))
    return clock_ms, own_ms


def compare(tensors: int, task: Any) -> str:
    torch.manual_seed(0)
    net = Net(tensors)
    optimizer = torch.optim.SGD(net.parameters(), lr=1e-6, foreach=True)

    def train(model: Any, parts: Iterable[Any]) -> None:
        optimizer.zero_grad()
        for x in parts:
            model(x).backward()
        optimizer.step()

    count = WARM_STEPS + STEPS
    plain = measure(range(count), lambda x: train(net, [x]))
    if task:
        task.keep(model=net, optimizer=optimizer)
        shared = measure(task.steps(range(count * RANKS)), lambda batch: train(net, task.split(batch)))
    else:
        parallel = torch.nn.parallel.DistributedDataParallel(net)
        shared = measure(range(count), lambda x: train(parallel, [x]))
    return f"{WAY}, {RANKS} ranks, {tensors} tensors: a step takes {shared[0]:.2f} ms, and " \
        f"{shared[1] - plain[1]:.2f} ms of the processor beside the plain step's {plain[1]:.2f}"


torch.set_num_threads(1)
if WAY == "ddp":
    torch.distributed.init_process_group("gloo")
    line = compare(TENSORS, None)
    if torch.distributed.get_rank() == 0:
        print(line)
else:
    task = onward.Task(ranks=RANKS, backend=WAY)
    line = compare(TENSORS, task)
    task.once(lambda: print(line))
