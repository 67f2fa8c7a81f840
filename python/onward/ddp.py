"""torch's own DistributedDataParallel inside a task.

onward keeps the lineup, the ranks and the state. torch sums the gradients, in a process group that is
made again after each change of the lineup. An error in that group never reaches the program: the step
goes on with meaningless numbers, and all workers discard it at its end.
"""
import contextlib
import ctypes as C
import random
from typing import Any, Dict, Iterator, List, Optional

import torch
import torch.distributed as dist
from torch.nn.parallel import DistributedDataParallel

from . import data, library
from .buffers import Buffers
from .endings import Endings
from .group import Group
from .loop import Loop
from .task import Task

_MOST_FAILURES = 3


class Replica(torch.nn.Module):
    """The model of task.ddp(). It makes a DistributedDataParallel(module) for each new process group."""

    def __init__(self, module: torch.nn.Module, models: "Models", options: Dict[str, Any]) -> None:
        super().__init__()
        self.module, self._models = module, models
        # The gradients are summed where they are. A copy there and back would cost a large model more than
        # onward's copy of its state.
        self._options: Dict[str, Any] = {"broadcast_buffers": False, "gradient_as_bucket_view": True,
                                         **options}
        self._inner: List[DistributedDataParallel] = []  # a list, or it would be a part of this model

    def connect(self) -> None:
        """Makes the DistributedDataParallel of a new process group."""
        inner = DistributedDataParallel(self.module, **self._options)
        inner.register_comm_hook(None, self._models.reduce)  # type: ignore[arg-type]
        self._inner = [inner]

    def disconnect(self) -> None:
        """Forgets the DistributedDataParallel, and the gradients, into which its sums may still write."""
        self._inner = []
        self.module.zero_grad(set_to_none=True)

    def forward(self, *inputs: Any, **named: Any) -> Any:
        """The model's output, also where the process group is broken."""
        if self._inner and torch.is_grad_enabled() and self._models.group.takes_calls:
            try:
                return self._inner[0](*inputs, **named)
            except RuntimeError:
                if not self._models.task._await_loss():
                    raise
                self._models.group.give_up()
        return self.module(*inputs, **named)

    def no_sync(self) -> Any:
        """As DistributedDataParallel.no_sync()."""
        return self._inner[0].no_sync() if self._inner else contextlib.nullcontext()


class Models:
    """All models of task.ddp(), and the process group that they share."""

    def __init__(self, task: Task, backend: str, timeout_s: float) -> None:
        self.task, self.group = task, Group(task, backend, timeout_s)
        self.replicas: List[Replica] = []
        self.share = 1.0  # of the batch's items, those of this worker
        self._failures = 0  # in a row
        # DistributedDataParallel regroups the gradients after its first step, and so changes the order of its
        # additions. A step that is repeated in a new group gives other bits.
        task._library.verify_states_only(task._handle)

    def connect(self, number: int) -> None:
        """Connects the models by a new process group; see Group.open()."""
        try:
            self.group.open(number)
            for replica in self.replicas:
                replica.connect()
            self._failures = 0
        except RuntimeError:
            self.disconnect()
            self._failures += self.task._library.poll(self.task._handle)
            if self._failures == _MOST_FAILURES:
                raise  # no worker was lost: the next attempt would fail as well

    def disconnect(self) -> None:
        """Leaves the process group, without waiting for the other workers."""
        self.group.give_up()
        for replica in self.replicas:
            replica.disconnect()
        self.group.close()

    def reduce(self, _state: Any, bucket: dist.GradBucket) -> torch.futures.Future[torch.Tensor]:
        """The mean over the items of the whole batch, for DistributedDataParallel; never an error.

        The sums run beside backward(). torch reads no result before it has handed over the last bucket,
        so the wait for all of them is there.
        """
        buffer = bucket.buffer().mul_(self.share)
        self.group.add_up(buffer)
        if bucket.is_last():
            self.group.wait()
        result: "torch.futures.Future[torch.Tensor]" = torch.futures.Future()
        result.set_result(buffer)
        return result


def _meet(task: Task) -> Optional[int]:
    """Waits until all workers are in the same step. Returns a number for a new group; None if one was lost.

    A worker that is in a change of the lineup does not come to torch's process group, where the other
    workers would wait for it. A change ends the wait here, since it is for the library.
    """
    number = C.c_uint64(random.SystemRandom().getrandbits(64) if task.changed else 0)
    if task.changed and not task._share(C.byref(number), C.sizeof(number)):
        return None
    nothing, total = C.c_double(), C.c_double()
    task._sum_begin(library.DOUBLE, 1)
    for part in task.own_parts:
        task._sum_add(part, C.addressof(nothing))
    return number.value if task._sum_end(C.addressof(total)) else None


class _Means:
    """Gives all workers the same buffers: each changes by the mean of what the parts of a step changed.

    onward sums these few numbers. One more call of gloo would cost a small network a tenth of its step.
    """

    def __init__(self, task: Task, buffers: Buffers) -> None:
        self._task, self._buffers = task, buffers
        self._small, self._large = buffers.split()

    def _average(self, values: torch.Tensor) -> torch.Tensor:
        """All parts of this worker contribute the same values."""
        return self._buffers.mean(len(values), lambda _: values)

    def settle(self) -> None:
        """After the body of the loop: sets the buffers to what all workers learned."""
        count = len(self._buffers)
        if not count or self._task.lost:
            return
        moved = torch.tensor(self._buffers.moved(), dtype=torch.float64, device="cpu")
        means = self._average(torch.cat([moved, self._buffers.difference(self._small)]))
        flags, learned = means[:count].tolist(), means[count:]
        large = [i for i in self._large if flags[i]]
        if large and not self._task.lost:
            learned = torch.cat([learned, self._average(self._buffers.difference(large))])
        if not self._task.lost:
            self._buffers.add(self._small + large, learned, [i for i, flag in enumerate(flags) if flag])


def shared(task: Task, models: Models, source: Any, objects: Dict[str, Any]) -> Iterator[Any]:
    """The batches of a worker, one a step. torch sums the gradients."""
    objects = {name: each.module if isinstance(each, Replica) else each for name, each in objects.items()}
    loop, group = Loop(task, source, objects), models.group
    buffers = Buffers(task, objects)
    means = _Means(task, buffers)
    endings = Endings(objects, lambda: not group.is_broken, takes_closure=True)
    pieces: Iterator[data.Piece] = iter(())
    for step in task:
        parts = list(task.own_parts)
        if task.changed:
            models.disconnect()
            loop.restore()
            pieces = loop.source.pieces(step, [parts])
        piece = next(pieces)  # before the group is made, or a DataLoader's processes would hold its sockets
        number = _meet(task)
        if number is not None and task.changed:
            models.connect(number)
        if number is not None and not group.is_broken:
            models.share = piece.share
            buffers.begin_step()
            loop.plant(step, parts[0])
            with endings.guard(), group.guard(), loop.leftovers.watch(lambda: endings.has_stepped):
                yield piece.batch
            if not group.is_broken:
                means.settle()
            group.sweep()
        if group.is_broken and not task.lost:
            task.discard()
        if task.lost:
            models.disconnect()  # or the other workers would wait for this one
        else:
            loop.state.save()
    models.disconnect()
    if task.changed:
        loop.state.load()  # all steps were complete before this start
