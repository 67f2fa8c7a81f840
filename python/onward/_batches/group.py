"""torch's default process group, made again for each lineup.

gloo need not notice that a worker is lost, as when its host is silent. So each collective call is only begun
in torch, and the wait for it is here. A thread ends the calls that DistributedDataParallel makes by itself.

With the backend "nccl" the default group is one of gloo all the same, since torch's NCCL cannot be aborted
safely. The gradients then take a connection of onward's.
"""
import contextlib
import datetime
import functools
import inspect
import time
from typing import Any, Callable, Iterator, List, Optional

import torch
import torch.distributed as dist

from .._runtime import failure
from .._runtime.loss_watch import LossWatch
from .._runtime.member import Member
from .._sums.watched_group import WatchedGroup
from .._torch import gloo, nccl, torch_private
from .._torch.store import Store, find_folder

_LOOK = datetime.timedelta(milliseconds=10)  # so often a worker that waits inside torch looks for losses
_LONGEST_NAP_S = 0.002
_COLLECTIVES = ("all_gather", "all_gather_into_tensor", "all_reduce", "all_to_all", "all_to_all_single",
                "barrier", "broadcast", "gather", "reduce", "reduce_scatter", "reduce_scatter_tensor",
                "scatter", "all_gather_single", "gather_single", "reduce_scatter_single")


class Group:
    """The process group of one lineup. torch's errors set `is_broken`, and never reach the program."""

    def __init__(self, task: Member, backend: str, timeout_s: float) -> None:
        self._task, self.backend, self._timeout = task, backend, datetime.timedelta(seconds=timeout_s)
        self.is_broken = False
        self._store: Optional[Store] = None
        self._works: List[Any] = []  # collective calls that were begun and not waited for
        self._of_gpus: Optional[WatchedGroup] = None
        self._watch: Optional[LossWatch] = None
        self._is_unguarded = False
        self._default_backend = "gloo" if "nccl" in backend else backend
        self._calls = {name: getattr(dist, name) for name in _COLLECTIVES if hasattr(dist, name)}
        self._guarded = {name: self._guard_call(call) for name, call in self._calls.items()}

    def open(self, number: int, device: torch.device) -> None:
        """Makes a new group. `number` is the same on all workers, and no other group has it."""
        self.is_broken = False
        task = self._task
        self._store = Store(find_folder(task.directory, number, task.rank), task.rank, task.runtime.poll)
        torch_private.reset_group_count()
        dist.init_process_group(self._default_backend, store=self._store, rank=self._task.rank,
                                world_size=self._task.workers, timeout=self._timeout)
        self._watch = LossWatch(task.runtime, lambda: self._is_unguarded, self._abort)
        if "nccl" in self.backend and device.type == "cuda" and task.workers > 1 and nccl.functions():
            self._of_gpus = WatchedGroup(task.runtime, "nccl", device, number, task.rank, task.workers)

    def _abort(self) -> None:
        if self._default_backend == "gloo" and dist.is_initialized():
            gloo.abort(dist.group.WORLD)

    @contextlib.contextmanager
    def watched(self) -> Iterator[None]:
        """Inside, a loss makes the calls fail that torch waits for by itself."""
        self._is_unguarded = True
        try:
            yield
        finally:
            self._is_unguarded = False

    def give_up(self) -> None:
        """No call of this group is waited for any more."""
        if self._of_gpus:
            self._of_gpus.close()
        self.is_broken, self._of_gpus = True, None

    @property
    def takes_calls(self) -> bool:
        """A broken group of gloo still gets all calls: a gap would pair later ones with the wrong ones."""
        return not (self.is_broken and "nccl" in self.backend)

    def close(self) -> None:
        """Ends the group's calls, for which its destructor would wait, and forgets the group."""
        if self._watch:
            self._watch.stop()
        if self._works and self._default_backend == "gloo" and dist.is_initialized():
            gloo.abandon(dist.group.WORLD, self._works)
        self._works = []
        if dist.is_initialized():
            dist.destroy_process_group()

    def add_up(self, values: torch.Tensor) -> None:
        """Begins to sum a tensor over all workers, in place. wait() ends the sum."""
        try:
            if self._of_gpus and values.is_cuda and not values.is_sparse:
                connection = self._of_gpus.connection
                connection.submit(functools.partial(connection.all_reduce, values))
            elif self._task.workers > 1 and self.takes_calls:
                self._works.append(self._calls["all_reduce"](values, async_op=True))
        except (RuntimeError, ValueError):
            self.give_up()

    def wait(self) -> None:
        """Waits until all calls that were begun have ended, or the group is broken."""
        if self._of_gpus and not self._of_gpus.finish():
            if self._task.runtime.ok():  # A warning of the library would be lost with the discarded step.
                failure.tell(f"onward: nccl failed: {self._of_gpus.connection.error}\n")
            self.give_up()
        while self._works and not self.is_broken:
            try:
                self._await(self._works[0])
                del self._works[0]
            except RuntimeError:
                self.give_up()

    def _await(self, work: Any) -> None:
        runtime, began = self._task.runtime, time.monotonic()
        if self._default_backend == "gloo":
            # gloo wakes this thread at once, and its call goes on after a timeout.
            with contextlib.suppress(RuntimeError):
                work.wait(_LOOK)
        try:
            while not work.is_completed():
                waited = time.monotonic() - began
                if not runtime.waiting() or waited > self._timeout.total_seconds():
                    raise RuntimeError("a worker was lost, or did not come")
                time.sleep(min(waited / 32, _LONGEST_NAP_S))
        finally:
            runtime.poll()
        work.wait()  # raises the call's error

    def _guard_call(self, call: Callable[..., Any]) -> Callable[..., Any]:
        signature = inspect.signature(call)

        @functools.wraps(call)
        def guarded(*arguments: Any, **named: Any) -> Any:
            given = signature.bind(*arguments, **named).arguments
            if given.get("async_op") or given.get("group") not in (None, dist.group.WORLD):
                return call(*arguments, **named)
            if self.takes_calls:
                self._works.append(call(**{**given, "async_op": True}))
            self.wait()
            return None
        return guarded

    @contextlib.contextmanager
    def guard(self) -> Iterator[None]:
        """Inside, dist.all_reduce() and similar calls of the program return when a worker is lost."""
        vars(dist).update(self._guarded)
        try:
            yield
        finally:
            vars(dist).update(self._calls)
