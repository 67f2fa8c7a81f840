"""torch's own DistributedDataParallel inside a task.

onward keeps the lineup, the ranks and the state. torch sums the gradients, unless they are very few. Its
process group is made again after each change of the lineup. An error in that group never reaches the program:
the step goes on with meaningless numbers, and all workers discard it at its end.
"""
import contextlib
import inspect
import random
from typing import Any, Dict, Iterator, List, Optional

import torch
import torch.distributed as dist
from torch.nn.parallel import DistributedDataParallel

from .._runtime.member import Member
from .._torch import torch_private
from . import data
from .buffers import Buffers, SmallBuffers, find_places, is_small
from .endings import Endings
from .group import Group
from .loop import Loop

_MOST_FAILURES = 3
_MOST_SUMMED = 1 << 21  # elements in all parts together, since onward adds a vector for each part


class Replica(torch.nn.Module):
    """The model of task.ddp(). It makes a DistributedDataParallel(module) for each new process group."""

    def __init__(self, module: torch.nn.Module, models: "Models", options: Dict[str, Any]) -> None:
        super().__init__()
        self.module, self._models = module, models
        # The gradients are summed where they are. A copy there and back would cost a large model more than
        # onward's copy of its state.
        self._options: Dict[str, Any] = {"gradient_as_bucket_view": True, **options}
        names = ("forward_sync_buffers", "broadcast_buffers")  # The second is the name in older releases.
        if not options.keys() & names:
            known = inspect.signature(DistributedDataParallel.__init__).parameters
            self._options[next(name for name in names if name in known)] = False
        self._inner: List[DistributedDataParallel] = []  # a list, or it would be a part of this model

    def connect(self) -> None:
        """Makes the DistributedDataParallel of a new process group."""
        inner = DistributedDataParallel(self.module, **self._options)
        # Before its second step it broadcasts the order of its buckets, and before any step maybe buffers.
        torch_private.guard_before_forward(inner, self._models.group.watched)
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
                if not self._models.task.runtime.await_loss():
                    raise
                self._models.group.give_up()
        return self.module(*inputs, **named)

    def no_sync(self) -> Any:
        """As DistributedDataParallel.no_sync()."""
        return self._inner[0].no_sync() if self._inner else contextlib.nullcontext()


class Models:
    """All models of task.ddp(), and the process group that they share."""

    def __init__(self, task: Member, backend: str, timeout_s: float) -> None:
        self.task, self.group = task, Group(task, backend, timeout_s)
        self.replicas: List[Replica] = []
        self.share = 1.0  # of the batch's items, those of this worker
        self._failures = 0  # in a row
        # DistributedDataParallel regroups the gradients after its first step, and so changes the order of its
        # additions. A step that is repeated in a new group gives other bits.
        task.runtime.verify_states_only()

    def connect(self, number: int) -> None:
        """Connects the models by a new process group; see Group.open()."""
        try:
            self.group.open(number, next(self.replicas[0].parameters()).device)
            with self.group.watched():
                for replica in self.replicas:
                    replica.connect()
            self._failures = 0
        except RuntimeError:
            self.disconnect()
            self._failures += self.task.runtime.poll()
            if self._failures == _MOST_FAILURES:
                raise  # no worker was lost: the next attempt would fail as well

    def disconnect(self) -> None:
        """Leaves the process group, without waiting for the other workers."""
        self.group.give_up()
        for replica in self.replicas:
            replica.disconnect()
        self.group.close()

    def _is_small_model(self, bucket: dist.GradBucket) -> bool:
        """Whether onward's sum is faster: gloo takes a millisecond even for a few numbers.

        All workers give the same answer. Inside task.sum() the library's only sum is in use.
        """
        buffer = bucket.buffer()
        return (self.group.backend == "gloo" and bucket.index() == 0 and bucket.is_last()
                and buffer.dtype == torch.float32 and buffer.device.type == "cpu" and not buffer.is_sparse
                and 0 < buffer.numel() * self.task.parts <= _MOST_SUMMED and not self.task.is_in_sum)

    def _add_up_by_onward(self, values: torch.Tensor) -> None:
        """A worker's first part contributes the values, and its other parts contribute zeros."""
        task, parts = self.task, self.task.own_parts
        if not self.group.is_broken and not task.lost:
            zeros = torch.zeros_like(values) if len(parts) > 1 else values
            task.runtime.sum_tensors(lambda part: values if part == parts[0] else zeros, values)
        if task.lost:
            self.group.give_up()

    def reduce(self, _state: Any, bucket: dist.GradBucket) -> torch.futures.Future[torch.Tensor]:
        """The mean over the items of the whole batch, for DistributedDataParallel; never an error.

        The sums run beside backward(). torch reads no result before it has handed over the last bucket,
        so the wait for all of them is there.
        """
        buffer = bucket.buffer().mul_(self.share)
        if self._is_small_model(bucket):
            self._add_up_by_onward(buffer)
        else:
            self.group.add_up(buffer)
        if bucket.is_last():
            self.group.wait()
        result: "torch.futures.Future[torch.Tensor]" = torch.futures.Future()
        result.set_result(buffer)
        return result


def _meet(task: Member) -> Optional[int]:
    """Waits until all workers are in the same step. Returns a number for a new group; None if one was lost.

    A worker that is in a change of the lineup does not come to torch's process group, where the other
    workers would wait for it. A change ends the wait here, since it is for the library.
    """
    number = task.runtime.share(random.SystemRandom().getrandbits(64)) if task.changed else 0
    if number is None:
        return None
    nothing = torch.zeros(1, dtype=torch.float64, device="cpu")
    return number if task.runtime.sum_tensors(lambda _: nothing, nothing) else None


class _Means:
    """Gives all workers the same buffers: each changes by the mean of what the parts of a step changed.

    onward sums these few numbers. One more call of gloo would cost a small network a tenth of its step.
    """

    def __init__(self, task: Member, objects: Dict[str, Any]) -> None:
        places = find_places(objects)
        self._task, self._has_buffers = task, bool(places)
        self._small = SmallBuffers([each for each in places if is_small(each)])
        self._large = Buffers(task, [each for each in places if not is_small(each)])

    def _average(self, values: torch.Tensor) -> torch.Tensor:
        """All parts of this worker contribute the same values."""
        return self._large.mean(len(values), lambda _: values)

    def begin_step(self) -> None:
        """Before the body of the loop."""
        if self._has_buffers:
            self._small.begin_step()
            self._large.begin_step()

    def settle(self) -> None:
        """After the body of the loop: sets the buffers to what all workers learned."""
        if not self._has_buffers or self._task.lost:
            return
        changes, count = self._small.changes(), len(self._large)
        means = self._average(torch.cat([changes.new_tensor(self._large.moved()), changes]))
        if self._task.lost:
            return
        self._small.add(means[count:])
        moved = [i for i, flag in enumerate(means[:count].tolist()) if flag]
        if moved:
            learned = self._average(self._large.difference(moved))
            if not self._task.lost:
                self._large.add(moved, learned)


def shared(task: Member, models: Models, source: Any, objects: Dict[str, Any]) -> Iterator[Any]:
    """The batches of a worker, one a step, for a model of task.ddp()."""
    objects = {name: each.module if isinstance(each, Replica) else each for name, each in objects.items()}
    loop, group = Loop(task, source, objects), models.group
    means = _Means(task, objects)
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
            means.begin_step()
            loop.plant(step, parts[0])
            with endings.guard(), group.guard(), loop.leftovers.watch(lambda: endings.has_stepped):
                yield piece.batch
            if not group.is_broken:
                means.settle()
        if group.is_broken and not task.lost:
            task.discard()
        if task.lost:
            models.disconnect()  # or the other workers would wait for this one
        else:
            loop.state.save()
    models.disconnect()
    if task.changed:
        loop.state.load()  # all steps were complete before this start
