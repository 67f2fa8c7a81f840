"""onward.Task: a program's handle on a training that outlives its workers."""
import contextlib
import functools
import os
import sys
import time
from typing import (Any, Callable, ContextManager, Dict, Iterable, Iterator, List, Optional, Sequence, Tuple,
                    TypeVar)

from ._ranks.world import choose_size, without_torchrun, world
from ._runtime import library
from ._runtime.alone import Alone
from ._runtime.member import Member, Setting
from ._runtime.relay import Relay
from ._steps.parts import Parts, Weight
from ._steps.shared_map import shared_map
from ._steps.steps import Loop, Steps
from ._values import seeds
from ._values.kept import Values

Result = TypeVar("Result")
_DISCOVERY_S = 120  # NFS may hide a new file for a minute.
_LAUNCH_VARIABLES = ("OMPI_COMM_WORLD_SIZE", "ONWARD_INCARNATION")


@functools.lru_cache(maxsize=None)
def _launched_calls() -> library.Calls:
    return Relay() if library.PROGRAM_VARIABLE in os.environ else library.Library()


def _make_known() -> None:
    """Tells a launcher that has not seen the import (src/cli/verbs/discovery.h), and waits for its end."""
    note = os.environ.get("ONWARD_DISCOVERY")
    if note and os.environ.get("ONWARD_START") == "1" and "mpi4py.MPI" not in sys.modules:
        open(note, "a").close()
        time.sleep(_DISCOVERY_S)
        raise RuntimeError(f"the launcher has not seen {note}; expected a run directory that all hosts share")


def _is_below_launcher() -> bool:
    """Whether a keeper or a rank has started this process, through wrappers that are no Python."""
    pid = os.getppid()
    with contextlib.suppress(OSError):
        while pid > 1:
            with open(f"/proc/{pid}/stat", errors="replace") as file:
                name, _, rest = file.read().partition("(")[2].rpartition(")")
            if "onward" in name or name.startswith("python"):
                return name.endswith(("onward-keeper", "onward-rank"))
            pid = int(rest.split()[1])
    return False


def _calls() -> library.Calls:
    """The relay of a resident program, the library in an MPI process, or else one worker alone."""
    if any(name in os.environ for name in (library.PROGRAM_VARIABLE, *_LAUNCH_VARIABLES)):
        _make_known()
        return _launched_calls()
    if "ONWARD_REPETITION" not in os.environ and _is_below_launcher():
        raise RuntimeError("onward has started this program, and its variables are gone, so each process "
                           "would train alone; expected a wrapper that keeps the environment")
    return Alone()


class Task(Member):
    """A training whose batches are each cut into `parts` parts.

    The parts are shared out over the workers, so no more than `parts` workers can work at once. The
    result depends on `parts`, never on how many workers there are. `steps` limits the number of steps.
    `seed` seeds the random generators of the modules that are imported by now. `settings` are the fields
    of struct onward_options in onward.h, such as checkpoint="30s" or min_workers=2. The setting `backend`
    names what sums the gradients of split(): "mpi", "gloo" or "nccl". By default that is NCCL for
    parameters on a GPU, and otherwise MPI. With shard_optimizer=True each worker has only a shard of the
    state of the kept optimizers (ZeRO-1). With exact=False NCCL or gloo sums by its own all-reduce. No step
    is lost then either, but the last bits depend on the workers.

    With `ranks`, or under `onward run --ranks', no batch is cut. A part is then the whole batch of one of so
    many ranks of torchrun, and the gradient is their mean, as under DistributedDataParallel.
    """

    def __init__(self, steps: Optional[int] = None, parts: int = 8, *, seed: Optional[int] = None,
                 ranks: Optional[int] = None, **settings: Setting) -> None:
        self.ranks = world.size = choose_size(ranks)
        self.at_end: Callable[[], None] = lambda: None  # is called before the task is complete
        with without_torchrun():
            super().__init__(steps, self.ranks or parts, seed or 0, settings, _calls())
        world.has_task = True
        if self.ranks:
            from ._ranks import distributed
            distributed.install()
        world.is_writer, world.share = self._is_first_worker, self._share_value
        if seed is not None:
            seeds.plant(seed)
            if "torch" in sys.modules:
                sys.modules["torch"].manual_seed(seed)  # also for a GPU that is not yet in use
        self.step_loop = Steps(self)
        self.step_parts = Parts(self, self.step_loop, bool(self.ranks))

    def _is_first_worker(self) -> bool:
        return self.rank == 0

    def _share_value(self, value: Any) -> Any:
        if self.step_count is not None or self.step_loop.open_call:
            return value
        shared = self.once(lambda: [value])
        return shared[0] if shared else value

    def keep(self, **named: Any) -> Values:
        """Names what changes from step to step: objects with state_dict(), dicts, arrays, plain values.

        With `keep(best=best)` onward reads and restores the caller's variable `best`. Each value is an
        attribute of the result, too.
        """
        return self.step_loop.kept.add(named, sys._getframe(1))

    @property
    def mesh(self) -> Any:
        """The DeviceMesh for fully_shard(module, mesh=task.mesh). It is on a GPU if there is one.

        The model is cut into shards when the first step begins, and again when the lineup has changed.
        """
        return self.step_loop.shard().make_mesh()

    def initialize(self, model: Any, function: Callable[[Any], Any]) -> None:
        """For a sharded model on the meta device: function(model) will fill its parameters and buffers.

        The function sees whole parameters, but only those in use have memory. It may be called more than
        once. Without it, reset_parameters() of each module is called.
        """
        self.step_loop.shard().initialize(model, function)

    def epochs(self, count: Any) -> Iterable[int]:
        """range(count), or the given range. A worker that joins later begins in the epoch of the others."""
        numbers = count if isinstance(count, range) else range(count)
        return Loop(self.step_loop.epochs(numbers), numbers)

    def _batches(self, data: Any) -> Iterator[Any]:
        if not self.ranks:
            yield from self.step_loop.batches(data)
            return
        from ._data.ranks import RankLoader
        loader = data if isinstance(data, RankLoader) else RankLoader.dealing(data)
        steps: Any = self.step_loop.batches(loader.data)
        with contextlib.closing(steps):
            yield from map(loader.wrap, steps)

    def steps(self, data: Iterable[Any]) -> Iterable[Any]:
        """The batches of a DataLoader or any other iterable. Each is a step, and the batch of all workers."""
        return Loop(self._batches(data), data, self.step_loop.warn_of_counter)

    def enumerate(self, data: Iterable[Any]) -> Iterable[Tuple[int, Any]]:
        """enumerate(task.steps(data)), with the right numbers on a worker that joins in mid-epoch."""
        return Loop(((self.step_loop.index, batch) for batch in self._batches(data)), data)

    def split(self, batch: Any, weight: Weight = "items", *, like: Any = None) -> Iterator[Any]:
        """This worker's parts of a batch. Afterwards each .grad has the gradient of the whole batch.

        `weight` says what the loss of a part is: a mean over its "items", a "sum", or a mean over
        weight(part) things, such as tokens. With `like`, a pytree of JAX, the gradient of each part is
        given to add(), and that of the batch is `task.gradient`.
        """
        return self.step_parts.split(batch, weight, like)

    def add(self, gradient: Any) -> None:
        """Inside split(..., like=parameters): the gradient of this part, as a pytree."""
        self.step_parts.add(gradient)

    @property
    def gradient(self) -> Any:
        """After split(..., like=parameters): the gradient of the whole batch."""
        return self.step_parts.gradient

    def skip(self) -> None:
        """Inside split(): drops the batch on all workers. No .grad is left, and `skipped` is true."""
        self.step_parts.skip()

    @property
    def skipped(self) -> bool:
        """After split(): whether any part called skip()."""
        return self.step_parts.skipped

    @property
    def means(self) -> Dict[str, float]:
        """After split(): each metric() of the parts for the whole batch, the same on all workers."""
        return self.step_parts.means

    def collect(self, value: Any) -> None:
        """Inside split(): sends a value of this part, such as its predictions, to all. See `collected`."""
        self.step_parts.collect(value)

    @property
    def collected(self) -> List[Any]:
        """After split(): the values of collect(), in the order of the parts."""
        return self.step_parts.collected

    def map(self, work: Callable[[Any], Result], items: Sequence[Any]) -> List[Result]:
        """[work(item) for item in items], shared out over the workers. `work` must change nothing."""
        return shared_map(self, self.step_loop, work, items)

    def metric(self, name: str, value: Any) -> None:
        """Notes a number, such as the loss, for the lines of progress and for onward.metrics().

        Inside split() the parts' numbers are combined as their gradients are; see `means`.
        """
        if not self.step_parts.note(name, value):
            super().metric(name, value)

    def once(self, work: Callable[[], Result], busy_s: float = 3600) -> Result:
        """Lets one worker call `work`, or the next if that one is lost. Every worker gets the result."""
        result: Result = self.step_loop.once(work, busy_s)
        return result

    def _current_role(self, name: str) -> library.Role:
        if self.step_count is None:
            self.step_loop.join()
        return super()._current_role(name)

    def _finish(self) -> None:
        if self.runtime.phase == "forward" or self.runtime.phase == "start" and self.step_count is None:
            self.at_end()
            self.step_loop.finish()
        else:
            super()._finish()

    # ---- loops that repeat a step after a loss (doc/users/older.md) -----------------------------
    def batches(self, source: Any, **state: Any) -> Iterator[Any]:
        """The parts of this worker, for a body that runs once for each part. Prefer steps() and split().

        `source` is a DataLoader, or load(step), which gives the whole batch of a step, or
        load(step, part). `state` names all that changes from step to step. The optimizer steps once
        a step, with the mean gradient of all parts.
        """
        if self.runtime.phase != "start":
            raise RuntimeError("task.batches() runs all steps of the task, and can be called once; for "
                               "epochs, expected task.epochs() and task.steps() (doc/users/python.md)")
        if self.ranks:
            raise RuntimeError("task.batches() does not support ranks; expected task.steps()")
        if self._models:
            from ._batches import ddp
            return ddp.shared(self, self._models, source, state)
        from ._batches import loop
        return loop.summed(self, source, state)

    def ddp(self, model: Any, *, backend: str = "gloo", timeout_s: float = 1800, **options: Any) -> Any:
        """Wraps `model` as DistributedDataParallel(model) does, for a loop over batches().

        `backend` and `timeout_s` are those of the process group that all such models share, `options`
        those of DistributedDataParallel. The body of the loop runs once a step, with all items that
        are this worker's. The result then depends on the number of workers in its last bits.
        """
        from ._batches import ddp
        self._models = self._models or ddp.Models(self, backend, timeout_s)
        self._models.replicas.append(ddp.Replica(model, self._models, options))
        return self._models.replicas[-1]

    def no_sync(self) -> ContextManager[None]:
        """In batches(): calls of backward() inside only add up, for a body that calls it more than once."""
        return self.hold_gradients()
