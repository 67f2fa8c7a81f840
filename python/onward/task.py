"""onward.Task: a program's handle on a training that outlives its workers."""
import contextlib
import functools
import os
import sys
import time
from typing import (TYPE_CHECKING, Any, Callable, Dict, Iterable, Iterator, List, NoReturn, Optional,
                    Sequence, SupportsFloat, Tuple, TypeVar, Union)

from ._ranks.world import choose_size, without_torchrun, world
from ._runtime import library
from ._runtime.alone import Alone
from ._runtime.member import Member, Setting
from ._runtime.relay import Relay
from ._steps.loop import Loop
from ._steps.parts import Parts, Weight
from ._steps.shared_map import Workers, shared_map
from ._steps.steps import Steps
from ._values import seeds
from ._variables import choices
from ._variables.kept import Values

if TYPE_CHECKING:
    from torch.distributed.device_mesh import DeviceMesh
    from torch.nn import Module

Batch = TypeVar("Batch")
Item = TypeVar("Item")
Result = TypeVar("Result")
_DISCOVERY_S = 120  # NFS may hide a new file for a minute.
_LAUNCH_VARIABLES = ("OMPI_COMM_WORLD_SIZE", "ONWARD_INCARNATION")


@functools.lru_cache(maxsize=None)
def _launched_calls() -> library.Calls:
    return Relay() if library.PROGRAM_VARIABLE in os.environ else library.Library()


def _make_known() -> None:
    """Tells a launcher that has not seen the import (src/cli/verbs/verb_run.c), and waits for its end."""
    note = os.environ.get("ONWARD_DISCOVERY")
    if note and os.environ.get("ONWARD_START") == "1" and "mpi4py.MPI" not in sys.modules:
        open(note, "a").close()
        time.sleep(_DISCOVERY_S)
        raise RuntimeError(f"the launcher has not seen {note}; expected a run directory that all hosts share")


def is_below_launcher() -> bool:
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


def is_launched() -> bool:
    """Whether onward's launcher or mpirun has started this program."""
    return any(name in os.environ for name in (library.PROGRAM_VARIABLE, *_LAUNCH_VARIABLES))


choices.is_used |= is_launched()


def open_calls() -> library.Calls:
    """The relay of a resident program, the library in an MPI process, or else one worker alone."""
    if is_launched():
        _make_known()
        return _launched_calls()
    if "ONWARD_REPETITION" not in os.environ and is_below_launcher():
        raise RuntimeError("onward has started this program, and its variables are gone, so each process "
                           "would train alone; expected a wrapper that keeps the environment")
    return Alone()


class Task(Member):
    """A training whose steps each consist of parts, which the workers share out.

    The result depends on the number of parts, and never on the number of workers.

    Args:
        steps: The most steps. By default the task ends with the program.
        parts: Each batch is cut into so many, and no more workers can work at once.
        seed: Seeds the random generators of the modules that are imported by now.
        ranks: Replaces `parts`, as `onward run --ranks` does. No batch is cut: a part is the whole batch of
            one of so many ranks of torchrun, and the gradient is their mean.
        backend: Sums the gradients of split(): "mpi", "gloo" or "nccl". By default that is NCCL for
            parameters on a GPU, and otherwise MPI.
        shard_optimizer: If true, each worker has only a shard of the kept optimizers' state (ZeRO-1).
        exact: If false, NCCL or gloo sums by its own all-reduce. No step is lost then either, but the last
            bits depend on the workers.
        settings: The fields of struct onward_options in onward.h, such as checkpoint="30s" or min_workers=2.

    Raises:
        ValueError: `ranks`, `backend` or `exact` has no such value.
        Error: The library refuses a setting, or torchrun has started the program.
    """

    def __init__(self, steps: Optional[int] = None, parts: int = 8, *, seed: Optional[int] = None,
                 ranks: Optional[int] = None, **settings: Setting) -> None:
        self.ranks = world.size = choose_size(ranks)
        self.at_end: Callable[[], None] = lambda: None  # is called before the task is complete
        with without_torchrun():
            super().__init__(steps, self.ranks or parts, seed or 0, settings, open_calls())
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
        world.workers = Workers(self, self.step_loop)

    def _is_first_worker(self) -> bool:
        return self.rank == 0

    def _share_value(self, value: Any) -> Any:
        if self.step_count is not None or self.step_loop.open_call:
            return value
        shared = self.once(lambda: [value])
        return shared[0] if shared else value

    def keep(self, **named: object) -> Values:
        """Names values for the checkpoints, where onward.load() and `onward ckpt export` find them.

        In a program with PyTorch 2, onward also finds and saves what else the loop changes. Any other program
        has to name all that changes from step to step.

        Args:
            named: Objects with state_dict(), dicts, arrays or plain values. With `keep(best=best)` onward
                reads and restores the caller's variable `best`.

        Returns:
            An object that has each value as an attribute.
        """
        return self.step_loop.kept.add(named, sys._getframe(1))

    @property
    def mesh(self) -> "DeviceMesh":
        """The DeviceMesh for fully_shard(module, mesh=task.mesh). It is on a GPU if there is one.

        The model is cut into shards when the first step begins, and again when the lineup has changed.
        """
        return self.step_loop.shard().make_mesh()

    def initialize(self, model: "Module", function: Callable[["Module"], object]) -> None:
        """Says how to fill a sharded model on the meta device, in place of reset_parameters().

        Args:
            model: The module that is sharded on `task.mesh`.
            function: Gets the model, and fills its parameters and buffers. It sees whole parameters, but only
                those in use have memory. It may be called more than once.
        """
        self.step_loop.shard().initialize(model, function)

    def epochs(self, count: Union[int, range]) -> Iterable[int]:
        """Replaces range() in the loop over epochs.

        Args:
            count: The number of epochs, or their range.

        Yields:
            The number of each epoch. A worker that joins later begins in the epoch of the others.

        Raises:
            ValueError: A resumed task is in an epoch outside of the range.
        """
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

    def steps(self, data: Iterable[Batch]) -> Iterable[Batch]:
        """The loop over the steps of an epoch.

        Args:
            data: A DataLoader or any other iterable, with the same batches on every worker.

        Yields:
            One batch for each step: the batch of all workers.

        Raises:
            RuntimeError: Another loop over steps runs within this one.
        """
        return Loop(self._batches(data), data, self.step_loop.warn_of_counter)

    def enumerate(self, data: Iterable[Batch]) -> Iterable[Tuple[int, Batch]]:
        """enumerate(task.steps(data)), with the right numbers on a worker that joins in mid-epoch.

        Args:
            data: A DataLoader or any other iterable, with the same batches on every worker.

        Yields:
            The number of a batch from 0, and the batch.

        Raises:
            RuntimeError: Another loop over steps runs within this one.
        """
        return Loop(((self.step_loop.index, batch) for batch in self._batches(data)), data)

    def split(self, batch: Batch, weight: Weight = "items", *, like: object = None) -> Iterator[Batch]:
        """Shares out a batch. After the loop each .grad has the gradient of the whole batch added.

        Args:
            batch: Tensors, arrays or lists with one entry for each item, also within tuples and dicts.
            weight: Says what the loss of a part is: a mean over its "items", a "sum", or a mean over
                weight(part) things, such as tokens.
            like: A pytree of JAX or NumPy. The gradient of each part is then given to add(), and that of the
                batch is `task.gradient`.

        Yields:
            This worker's parts, in the form of the batch. After a failure a part may come twice.

        Raises:
            RuntimeError: No parameters are kept, or an earlier loop was left by `break`.
        """
        return self.step_parts.split(batch, weight, like)

    def add(self, gradient: object) -> None:
        """Inside split(..., like=parameters): hands over the gradient of this part.

        Args:
            gradient: A pytree with the form of `like`.

        Raises:
            RuntimeError: The call is outside of split().
        """
        self.step_parts.add(gradient)

    @property
    def gradient(self) -> Any:
        """After split(..., like=parameters): the gradient of the whole batch."""
        return self.step_parts.gradient

    def skip(self) -> None:
        """Inside split(): drops the batch on all workers. No .grad is left, and `skipped` is true.

        Raises:
            RuntimeError: The call is outside of split().
        """
        self.step_parts.skip()

    @property
    def skipped(self) -> bool:
        """After split(): whether any part called skip()."""
        return self.step_parts.skipped

    @property
    def means(self) -> Dict[str, float]:
        """After split(): each metric() of the parts for the whole batch, the same on all workers."""
        return self.step_parts.means

    def collect(self, value: object) -> None:
        """Inside split(): sends a value of this part, such as its predictions, to all. See `collected`.

        Args:
            value: Tensors, arrays or plain values, also nested.

        Raises:
            RuntimeError: The call is outside of split().
        """
        self.step_parts.collect(value)

    @property
    def collected(self) -> List[Any]:
        """After split(): the values of collect(), in the order of the parts."""
        return self.step_parts.collected

    def map(self, work: Callable[[Item], Result], items: Sequence[Item]) -> List[Result]:
        """Shares out work that changes nothing, such as a validation.

        Args:
            work: Is called with each item, on some worker. After a failure it may get an item twice.
            items: The same on every worker.

        Returns:
            `[work(item) for item in items]`, on every worker.

        Raises:
            RuntimeError: The call is inside split() or once().
        """
        return shared_map(self, self.step_loop, work, items)

    def metric(self, name: str, value: SupportsFloat) -> None:
        """Notes a number, such as the loss, for the lines of progress and for onward.metrics().

        Inside split() the parts' numbers are combined as their gradients are; see `means`.

        Args:
            name: At most 31 bytes.
            value: A number, or a tensor of one element.
        """
        if not self.step_parts.note(name, value):
            super().metric(name, value)

    def once(self, work: Callable[[], Result], busy_s: float = 3600) -> Result:
        """Lets one worker do some work, or the next if that one is lost. All workers must call it.

        In a program with PyTorch 2, what the work changes in the variables changes on all workers.

        Args:
            work: Is called without arguments.
            busy_s: For so many seconds the worker is not taken for one that hangs.

        Returns:
            The result of `work`, on every worker.

        Raises:
            TypeError: The result cannot be pickled.
            ValueError: The result has more than 65 kB.
        """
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

    def _refuse_removed(self, *_: object, **__: object) -> NoReturn:
        raise RuntimeError("task.batches(), task.ddp() and task.no_sync() are gone; expected task.steps() "
                           "and task.split() (doc/users/reference/python.md), or a script with its own "
                           "DistributedDataParallel under `onward torchrun'")

    batches = ddp = no_sync = _refuse_removed
