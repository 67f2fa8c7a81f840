"""One process's membership in a task: its role, its steps and sums, and its end. task.py adds the loops.

    for step in task:
        total = task.sum(contribution)      # the same bits for any number of workers

When a worker is lost in such a step, all others discard it, and the loop repeats it with the remaining
workers. Where the programs are MPI processes, one of them leads the others and never returns from Task().
"""
import atexit
import contextlib
import ctypes as C
import functools
import json
import os
import signal
import sys
import time
import types
from typing import TYPE_CHECKING, Any, Callable, ContextManager, Dict, Iterator, List, Optional, Type, Union

from ..checkpoint import METRICS
from . import failure, library, local_rank

if TYPE_CHECKING:
    import numpy
    import torch

Setting = Union[str, int, float, bool]
_TYPES = {"float32": library.FLOAT, "float64": library.DOUBLE, "int32": library.INT32,
          "int64": library.INT64, "uint64": library.UINT64}
_NOTICE_S = 2  # in which the library learns of a loss that a connection of the program has noticed


def _text(value: Setting) -> str:
    return {True: "yes", False: "no"}[value] if isinstance(value, bool) else str(value)


def _check_backend(name: Optional[Setting]) -> Optional[str]:
    if name not in (None, "mpi", "gloo", "nccl"):
        raise ValueError(f"backend is {name!r}; expected \"mpi\", \"gloo\" or \"nccl\"")
    return None if name is None else str(name)


def number(value: Any) -> float:
    """A tensor or any other number as a float. float() warns of a tensor that needs a gradient."""
    return float(value.item() if hasattr(value, "item") else value)


class Member:
    """The part of onward.Task that all loops share."""

    def __init__(self, steps: Optional[int], parts: int, seed: int, settings: Dict[str, Setting],
                 calls: library.Calls) -> None:
        self.parts, self.seed, self.step_count = parts, seed, steps
        # Whether pickled objects of any class may be read from a checkpoint.
        self.pickled = bool(settings.pop("pickled", False)) or os.environ.get("ONWARD_PICKLED") == "yes"
        self.backend = _check_backend(settings.pop("backend", None))
        self.shard_optimizer = bool(settings.pop("shard_optimizer", False))
        self.lost = False  # a worker was lost in this step, which will be discarded
        self._role = library.Role(rank=-1)
        self._handle = library.Handle()
        self._library = calls
        self._kept: List[Any] = []  # memory that the library uses until the task is closed
        self._kept_arrays: List[Any] = []
        self._hold: Callable[[], ContextManager[None]] = contextlib.nullcontext
        self._models: Any = None  # those of ddp()
        self._is_summing = False  # inside sum()
        self._is_joining = False  # other workers have the state, and this one has not reached their step
        self._has_open_sum = False  # the sum of the gradients of task.batches()
        self._metrics: Dict[str, List[float]] = {}
        self._metrics_file = -1
        # Then "steps", "final" (behind the loop) and "ended"; or "forward" in the loop of steps.py.
        self._phase = "start"
        settings = {**settings, "subtask_count": parts, "wants_finish": True,
                    "step_count": library.UNTIL_FINISH if steps is None else steps}
        self._library.open({name: _text(value) for name, value in settings.items()}, self._handle)
        if self._library.is_controller(self._handle):
            self._library.control(self._handle)
            self._leave()
        self._pid = os.getpid()
        self._hook = sys.excepthook
        if self._library.is_launched:
            sys.excepthook = self._fail
            atexit.register(self._end_program, failure.ExitWatch())

    # ---- what this worker is ---------------------------------------------------------------------
    @property
    def rank(self) -> int:
        """The place of this worker in the lineup, from 0."""
        return self._current_role("rank").rank

    def _current_role(self, name: str) -> library.Role:
        if self._phase == "start":
            raise RuntimeError(f"task.{name} is known only in the loop and after it; for work that one "
                               "worker does before the loop, see task.once() in doc/users/python.md")
        return self._role

    @functools.cached_property
    def local_rank(self) -> int:
        """The number of this process on its host, from 0, by which to choose a GPU. It never changes.

        A process that replaces a lost one gets the number of that one. Spares have numbers, too.
        """
        number, holder = local_rank.claim(self.directory)
        self._kept.append(holder)
        return number

    @property
    def workers(self) -> int:
        """How many workers there are now."""
        return self._current_role("workers").size

    @property
    def step(self) -> int:
        """The step to do, from 0: how many steps are complete."""
        return self._role.step

    @property
    def changed(self) -> bool:
        """Whether this is the first step of a new lineup."""
        return self._role.changed

    @property
    def own_parts(self) -> range:
        """The parts of the step that are this worker's."""
        return range(self._role.first, self._role.first + self._role.count)

    @property
    def directory(self) -> str:
        """The run directory, which all workers see."""
        return os.fsdecode(self._library.run_directory(self._handle))

    @property
    def comm(self) -> Any:
        """The workers as an mpi4py communicator. Ask for it again in each step."""
        self._library.need_mpi("it uses task.comm")
        from mpi4py import MPI  # type: ignore[import]
        comm = MPI.Intracomm()
        C.c_void_p.from_address(MPI._addressof(comm)).value = self._role.comm
        return comm

    # ---- the loop --------------------------------------------------------------------------------
    def __iter__(self) -> Iterator[int]:
        while self._next():
            yield self._role.step

    def _next(self) -> bool:
        """Ends the step before and waits for the next. False: all steps are complete."""
        if self._phase == "final":
            return False
        if self._phase == "forward" or self.step_count is None:
            raise RuntimeError("`for step in task' and task.batches() need Task(steps=...), and do not mix "
                               "with task.steps(); expected one kind of loop")
        self._phase = "steps"
        self._note_metrics()
        self.lost = False
        verdict = self._library.next(self._handle, C.byref(self._role))
        if verdict == library.STEP:
            return True
        if verdict != library.FINISH:
            # The task was stopped, or failed, and the launcher says why. Or it is complete without this
            # process, which has no trained state for the code behind the loop.
            self._leave()
        self._phase = "final"
        return False

    # ---- metrics ---------------------------------------------------------------------------------
    def metric(self, name: str, value: Any) -> None:
        """Notes a number of this step, such as the loss, for the lines of progress and onward.metrics().

        Only the numbers of rank 0 count. If a step notes several of one name, their mean is taken.
        """
        self._metrics.setdefault(name, []).append(number(value))
        if self._phase == "final":
            self._note_metrics()

    def _tell_metric(self, name: str, value: float) -> None:
        self._library.check(self._library.metric(self._handle, name.encode(), value), self._handle)

    def _note_metrics(self) -> None:
        means = {name: sum(values) / len(values) for name, values in self._metrics.items()}
        self._metrics.clear()
        if not means or self.lost:
            return
        for name, mean in means.items():
            self._tell_metric(name, mean)
        if self._role.rank == 0 and self._library.is_launched:
            with contextlib.suppress(OSError):  # a full disk does not stop the training
                if self._metrics_file < 0:
                    flags = os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC
                    self._metrics_file = os.open(os.path.join(self.directory, METRICS), flags, 0o666)
                os.write(self._metrics_file, (json.dumps({"step": self.step, **means}) + "\n").encode())

    # ---- NumPy -----------------------------------------------------------------------------------
    def array(self, name: str, shape: Any, dtype: Any = "float64") -> "numpy.ndarray[Any, Any]":
        """An array of zeros that is part of the state: every worker has it, and a step may change it.

        All workers have to leave the same numbers in it. Fill it before the loop begins.
        """
        import numpy
        array = numpy.zeros(shape, dtype)
        kind = _TYPES.get(array.dtype.name, library.BYTE)
        extents = list(array.shape) or [1]
        if kind == library.BYTE:
            extents[-1] *= array.itemsize
        self._library.check(self._library.protect(
            self._handle, name.encode(), array.ctypes.data, kind, len(extents),
            (C.c_uint64 * len(extents))(*extents), library.REPLICATED), self._handle)
        self._kept_arrays.append(array)
        return array

    def sum(self, contribution: Callable[[int], Any]) -> "numpy.ndarray[Any, Any]":
        """The sum of contribution(part) over all parts, with the same bits for any number of workers.

        All workers have to call it. If one was lost meanwhile, `lost` is true, and the result has the
        right shape but no meaning.
        """
        if self._has_open_sum or self._phase == "forward":
            raise RuntimeError("task.sum() cannot be called while gradients are summed, or with "
                               "task.steps(); expected task.metric() in task.split(), which gives "
                               "task.means (doc/users/python.md)")
        self._is_summing = True
        try:
            return self._sum_parts(contribution)
        finally:
            self._is_summing = False

    def _sum_parts(self, contribution: Callable[[int], Any]) -> "numpy.ndarray[Any, Any]":
        import numpy
        result: Optional["numpy.ndarray[Any, Any]"] = None
        for part in self.own_parts or range(1):
            value = numpy.asarray(contribution(part))
            if result is None:
                kind = numpy.dtype("float32" if value.dtype == "float32" else "float64")
                result = numpy.ndarray(value.shape, kind, self._library.lend(value.size * kind.itemsize))
                self._sum_begin(_TYPES[result.dtype.name], result.size)
            value = numpy.asarray(value, result.dtype, order="C")
            if value.shape != result.shape:
                raise ValueError(f"sum: part {part} has shape {value.shape}, expected {result.shape}")
            if self.own_parts:
                self._sum_add(part, value.ctypes.data)
        assert result is not None
        if not self._sum_end(result.ctypes.data):
            result[...] = value * self.parts  # numbers of a likely size, for the rest of the step
        return result

    def attempt(self, work: Callable[[], Any]) -> bool:
        """Calls `work`, which communicates with the other workers by `comm` or by a library of its own.

        False: a worker was lost, so leave the step. An exception that this caused is suppressed.
        """
        try:
            work()
        except Exception:
            if not self._await_loss():
                raise
        self.lost = self.lost or not self._library.ok(self._handle)
        return not self.lost

    def _await_loss(self) -> bool:
        """After an error of a connection: whether the cause is a loss, or a step that a worker discarded."""
        limit = time.monotonic() + _NOTICE_S
        while self._library.poll(self._handle) and time.monotonic() < limit:
            time.sleep(0.002)
        return not self._library.ok(self._handle)

    def discard(self) -> None:
        """Lets all workers discard this step and repeat it, as when a connection of the program broke."""
        self._library.check(self._library.discard(self._handle), self._handle)
        self.lost = True

    def busy(self, seconds: float) -> None:
        """Says that this worker does not hang in the next `seconds`, for instance since it validates."""
        self._library.check(self._library.busy(self._handle, seconds), self._handle)

    def _warn(self, text: str) -> None:
        """Writes a line to the event log, which the launcher shows."""
        self._library.warn(self._handle, text.encode(errors="replace")[:255])

    # ---- sums, by address ------------------------------------------------------------------------
    def _sum_begin(self, kind: int, length: int) -> None:
        self._library.check(self._library.sum_begin(self._handle, kind, length), self._handle)

    def _sum_buffer(self, length: int) -> int:
        """The address at which the next part's `length` numbers are built."""
        address: int = self._library.sum_buffer(self._handle)
        if not address:
            raise MemoryError(f"no memory for the sum of {length} numbers")
        return address

    def _sum_add(self, part: int, address: int) -> None:
        self._library.check(self._library.sum_add(self._handle, part, address), self._handle)

    def _sum_end(self, address: int) -> bool:
        return self._settle(self._library.sum_end(self._handle, address))

    def _sum_tensors(self, values_of: Callable[[int], "torch.Tensor"], total: "torch.Tensor") -> bool:
        """Sums a tensor of each part into `total`. False: a worker was lost.

        All tensors must be contiguous, on the CPU, and of one size and type: float32 or float64.
        """
        self._sum_begin(library.FLOAT if total.element_size() == 4 else library.DOUBLE, total.numel())
        for part in self.own_parts:
            values = values_of(part)  # The name keeps the memory alive until it is added.
            self._sum_add(part, values.data_ptr())
        return self._sum_end(total.data_ptr())

    def _share(self, address: Any, size: int) -> bool:
        """Copies the bytes at `address` from the first worker to all."""
        return self._settle(self._library.share(self._handle, address, size))

    def _settle(self, code: int) -> bool:
        """Whether a collective call succeeded. False: a worker was lost."""
        if code == library.ERR_LOST:
            self.lost = True
        else:
            self._library.check(code, self._handle)
        return not self.lost

    # ---- the end ---------------------------------------------------------------------------------
    def _leave(self) -> None:
        """Ends this process with the exit status of the task. No code of the program runs any more."""
        self._phase = "ended"
        code = self._library.exit_code(self._library.close(self._handle))
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(code)

    def _end_program(self, watch: failure.ExitWatch) -> None:
        if self._phase == "ended" or self._pid != os.getpid():
            return
        call = watch.failure()
        if call:
            self._give_up(f"the program ended in step {self.step} by {call}")
        self._finish()

    def _finish(self) -> None:
        """At the end of the program. The task is complete when every worker is here."""
        if self._phase != "final":
            self._give_up(f"the program ended in step {self.step} of {self.step_count}; for `break', and "
                          "for a task without a number of steps, see task.steps() in doc/users/python.md")
        rank = self._role.rank
        while (verdict := self._library.next(self._handle, C.byref(self._role))) > 0:
            # The lineup changed after the loop. If this worker has rank 0 only now, the one before it may
            # have been lost before it saved the model, say. This process is past that code, so it ends.
            # The process that replaces it finds all steps complete, and runs that code at once.
            # The same holds if the task has gone back to an earlier step.
            is_behind = verdict == library.STEP or self._role.rank == 0 and rank != 0
            if is_behind and "ONWARD_INCARNATION" in os.environ:
                os.kill(os.getpid(), signal.SIGKILL)
        if verdict < 0:
            self._leave()
        self._phase = "ended"
        self._library.close(self._handle)

    def _drop_out(self, text: str) -> None:
        """Ends this worker alone. The other workers learn only of a process that is killed."""
        failure.tell(f"onward: worker {self._role.rank} ends, and counts as lost: {text}\n")
        os.kill(os.getpid(), signal.SIGKILL)

    def _give_up(self, text: str) -> None:
        if self._is_joining:  # The script may have been edited. That must not end a healthy training.
            self._drop_out(text)
        self._library.give_up(self._handle, library.ERR_GAVE_UP, text.encode(errors="replace")[:255])
        while self._library.next(self._handle, C.byref(self._role)) > 0:
            pass
        self._leave()

    def _fail(self, kind: Type[BaseException], error: BaseException,
              trace: Optional[types.TracebackType]) -> None:
        """The program raised an exception. That ends the task, since a new worker would raise it again."""
        if self._phase == "ended" or self._pid != os.getpid():
            self._hook(kind, error, trace)
            return
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)  # A DataLoader's handler would raise in this hook.
        if self._phase in ("steps", "forward") and failure.is_of_worker(error):
            self._drop_out(failure.summary(kind, error, trace))
        if self._models and self._phase == "steps" and isinstance(error, RuntimeError):
            self._await_loss()  # the error may be one of torch's process group
        if self._phase != "forward" and not self._library.ok(self._handle):
            # Another worker was lost in this step, so its numbers mean nothing, and may have caused the
            # exception. This process cannot return to the loop. It ends, as a lost worker.
            if self._library.next(self._handle, C.byref(self._role)) < 0:
                self._leave()
            os.kill(os.getpid(), signal.SIGKILL)
        start = self._library.incarnation.partition(".")[0] + (".new" if self._is_joining else "")
        if failure.is_first(self.directory, start if self._phase == "forward" else self._library.incarnation,
                            kind, error, trace):
            with failure.uncaptured():
                self._hook(kind, error, trace)
        self._give_up(failure.summary(kind, error, trace))
