"""What a quiet step costs beside its own computing, with many tiny parameter tensors.

    onward run -n RANKS -- python3 quiet_step.py RANKS TENSORS mpi|gloo [SLEEP_S]
    torchrun --nproc-per-node RANKS quiet_step.py RANKS TENSORS ddp [SLEEP_S]
    python3 quiet_step.py RANKS TENSORS simulated

Each worker plays one rank. Rank 0 prints the median time of a step, and its own processor time in a step:
that of all its threads, less that of the same step without any other process. A step sleeps for SLEEP_S.
`simulated' is one worker of a process group, without a relay or a network. The other workers echo its notes.
"""
import statistics
import sys
import time
import types
from typing import Any, Callable, Iterable, List, Tuple

import torch

import onward
from onward._runtime import alone, library
from onward._steps import notes
from onward._sums import process_group
from onward._torch import connection

RANKS, TENSORS, WAY, SLEEP_S = int(sys.argv[1]), int(sys.argv[2]), sys.argv[3], float([*sys.argv, 0][4])
STEPS, WARM_STEPS = 60, 40


class Net(torch.nn.Sequential):
    """Computes as little as possible, so that the difference of two times shows the rest."""

    def __init__(self, tensors: int) -> None:
        super().__init__(*(torch.nn.Linear(4, 1) for _ in range(tensors // 2)))
        self.used = list(self.parameters())

    def forward(self, x: Any) -> Any:
        time.sleep(SLEEP_S)
        return torch.cat([each.view(-1) for each in self.used]).sum() * x


class OneOfMany(alone.Alone):
    """The library for worker 0, on hosts with eight workers each."""

    def _give_role(self, role: Any) -> None:
        super()._give_role(role)
        role.size, role.count = RANKS, 1

    def place(self) -> Any:
        return types.SimpleNamespace(round=1, meeting_round=0)

    def gather(self, handle: Any, kind: int, length: int, role: Any) -> Tuple[int, int]:
        code, address = super().gather(handle, kind, length, role)
        if code == library.OK and kind == library.FLOAT:
            rows = torch.frombuffer(self._stack[0][1], dtype=torch.float32)[-notes.length(RANKS):]
            rows.view(RANKS, -1)[1:] = rows[:notes.length(1)]
        elif code == library.OK:
            seats = torch.frombuffer(self._stack[0][1], dtype=torch.float64).view(RANKS, -1)
            seats[1:], fields = seats[0], process_group._Seat._fields
            seats[:, fields.index("first")] = torch.arange(RANKS)
            seats[:, fields.index("host")] = torch.arange(RANKS) // 8
        return code, address


def simulate() -> onward.Task:
    def nothing(*_: Any) -> None:
        pass

    calls = OneOfMany()
    onward.task.open_calls = lambda: calls
    connection.Gloo = lambda *_: types.SimpleNamespace(**dict.fromkeys(
        ("connect", "exchange", "check", "abort", "await_end"), nothing))
    task = onward.Task(ranks=RANKS, backend="gloo")
    calls.is_launched = True
    return task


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
    task = simulate() if WAY == "simulated" else onward.Task(ranks=RANKS, backend=WAY)
    line = compare(TENSORS, task)
    task.once(lambda: print(line))
