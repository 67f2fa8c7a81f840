"""One process's membership in a task: its role, its steps and sums, and its end. task.py adds the loops.

    for step in task:
        total = task.sum(contribution)      # the same bits for any number of workers

When a worker is lost in such a step, all others discard it, and the loop repeats it with the remaining
workers. Where the programs are MPI processes, one of them leads the others and never returns from Task().
"""
import atexit
import functools
import os
import signal
import sys
import types
from typing import TYPE_CHECKING, Any, Callable, Dict, Iterator, Optional, Sequence, Tuple, Type, Union

from . import evidence, failure, injected, library, local_rank, tested
from .metrics import Metrics
from .runtime import Runtime

if TYPE_CHECKING:
    import numpy
    from mpi4py import MPI
    from numpy.typing import ArrayLike, DTypeLike

Setting = Union[str, int, float, bool]
_TYPES = {"float32": library.FLOAT, "float64": library.DOUBLE, "int32": library.INT32,
          "int64": library.INT64, "uint64": library.UINT64}


def _text(value: Setting) -> str:
    return {True: "yes", False: "no"}[value] if isinstance(value, bool) else str(value)


def _check_backend(name: Optional[Setting]) -> Optional[str]:
    if name not in (None, "mpi", "gloo", "nccl"):
        raise ValueError(f"backend is {name!r}; expected \"mpi\", \"gloo\" or \"nccl\"")
    return None if name is None else str(name)


def _check_exact(value: Setting) -> bool:
    if not isinstance(value, bool):
        raise ValueError(f"exact is {value!r}; expected True or False")
    return value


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
        self.exact = _check_exact(settings.pop("exact", True))
        self.shard_optimizer = bool(settings.pop("shard_optimizer", False))
        settings = {**settings, "subtask_count": parts, "wants_finish": True,
                    "step_count": library.UNTIL_FINISH if steps is None else steps}
        self.runtime = Runtime(calls, {name: _text(value) for name, value in settings.items()})
        self.step_metrics = Metrics(self.runtime)
        self.whereabouts, self._has_failed_alike = failure.Whereabouts(), False
        self.pack_last_step: Callable[[], Optional[Tuple[int, memoryview]]] = lambda: None
        self._pid, self._has_stepped = os.getpid(), False
        self._hook = sys.excepthook
        if self.runtime.is_launched:
            injected.listen()
            if doubt := tested.doubt_python():
                self.runtime.warn(doubt)
            if "hydra" in sys.modules:  # Otherwise it prints the traceback on each worker.
                os.environ.setdefault("HYDRA_FULL_ERROR", "1")
            sys.excepthook = self._fail
            atexit.register(self._end_program, failure.ExitWatch(), failure.AfterExitFunctions())

    # ---- what this worker is ---------------------------------------------------------------------
    @property
    def rank(self) -> int:
        """The place of this worker in the lineup, from 0."""
        return self._current_role("rank").rank

    def _current_role(self, name: str) -> library.Role:
        if self.runtime.phase == "start":
            raise RuntimeError(f"task.{name} is known only in the loop and after it; for work that one "
                               "worker does before the loop, see task.once() in "
                               "doc/users/reference/python.md")
        return self.runtime.role

    @functools.cached_property
    def local_rank(self) -> int:
        """The number of this process on its host, from 0, by which to choose a GPU. It never changes.

        A process that replaces a lost one gets the number of that one, unless its GPU has failed and another
        is free. Spares have numbers, too.
        """
        return local_rank.LocalRank(local_rank.claim(self.directory))

    @property
    def workers(self) -> int:
        """How many workers there are now."""
        return self._current_role("workers").size

    @property
    def step(self) -> int:
        """The step to do, from 0: how many steps are complete."""
        return self.runtime.role.step

    @property
    def changed(self) -> bool:
        """Whether this is the first step of a new lineup."""
        return self.runtime.role.changed

    @property
    def own_parts(self) -> range:
        """The parts of the step that are this worker's."""
        return self.runtime.own_parts

    @property
    def directory(self) -> str:
        """The run directory, which all workers see."""
        return self.runtime.directory

    @property
    def comm(self) -> "MPI.Intracomm":
        """The workers as an mpi4py communicator. Ask for it again in each step."""
        return self.runtime.communicator()

    @property
    def lost(self) -> bool:
        """Whether a worker was lost in this step, which will be discarded."""
        return self.runtime.is_lost

    @lost.setter
    def lost(self, value: bool) -> None:
        self.runtime.is_lost = value

    # ---- the loop --------------------------------------------------------------------------------
    def __iter__(self) -> Iterator[int]:
        while self._next():
            yield self.runtime.role.step

    def enter_step(self) -> None:
        """Is called before each step. The first one names the GPU, which a crashed worker cannot do."""
        self.whereabouts.enter_step()
        if not self._has_stepped and self.runtime.is_launched and local_rank.describe_gpu():
            evidence.give(self.directory, "gpu", self.step, "", is_of_gpu=True)
        self._has_stepped = True

    def _next(self) -> bool:
        """Ends the step before and waits for the next. False: all steps are complete."""
        if self.runtime.phase == "final":
            return False
        if self.runtime.phase == "forward" or self.step_count is None:
            raise RuntimeError("`for step in task' needs Task(steps=...), and does not mix with "
                               "task.steps(); expected one kind of loop")
        self.runtime.phase = "steps"
        self.step_metrics.report()
        verdict = self.runtime.next()
        if verdict == library.STEP:
            self.enter_step()
            injected.suffer()
            return True
        if verdict != library.FINISH:
            # The task was stopped, or failed, and the launcher says why. Or it is complete without this
            # process, which has no trained state for the code behind the loop.
            self.runtime.leave()
        self.runtime.phase = "final"
        return False

    # ---- metrics ---------------------------------------------------------------------------------
    def metric(self, name: str, value: Any) -> None:
        """Notes a number of this step, such as the loss, for the lines of progress and onward.metrics().

        Only the numbers of rank 0 count. If a step notes several of one name, their mean is taken.
        """
        self.step_metrics.pending.setdefault(name, []).append(number(value))
        if self.runtime.phase == "final":
            self.step_metrics.report()

    # ---- NumPy -----------------------------------------------------------------------------------
    def array(self, name: str, shape: Union[int, Sequence[int]],
              dtype: "DTypeLike" = "float64") -> "numpy.ndarray[Any, Any]":
        """An array of zeros that is part of the state: every worker has it, and a step may change it.

        All workers have to leave the same numbers in it. Fill it before the loop begins.

        Args:
            name: The array's name in checkpoints.
            shape: As for numpy.zeros().
            dtype: As for numpy.zeros().

        Returns:
            The array. Change it in place.
        """
        import numpy
        array = numpy.zeros(shape, dtype)
        kind = _TYPES.get(array.dtype.name, library.BYTE)
        extents = list(array.shape) or [1]
        if kind == library.BYTE:
            extents[-1] *= array.itemsize
        self.runtime.protect(name, array, kind, extents)
        return array

    def sum(self, contribution: Callable[[int], "ArrayLike"]) -> "numpy.ndarray[Any, Any]":
        """The sum of contribution(part) over all parts, with the same bits for any number of workers.

        All workers have to call it. If one was lost meanwhile, `lost` is true, and the result has the
        right shape but no meaning.

        Args:
            contribution: Gets the number of a part, and returns an array or a number.

        Returns:
            An array of float32 for contributions of that type, and otherwise of float64.

        Raises:
            ValueError: The parts have different shapes.
            RuntimeError: The program uses task.steps().
        """
        if self.runtime.is_summing or self.runtime.phase == "forward":
            raise RuntimeError("task.sum() cannot be called within another sum, or with "
                               "task.steps(); expected task.metric() in task.split(), which gives "
                               "task.means (doc/users/reference/python.md)")
        try:
            return self._sum_parts(contribution)
        finally:
            self.runtime.is_summing = False

    def _sum_parts(self, contribution: Callable[[int], Any]) -> "numpy.ndarray[Any, Any]":
        import numpy
        result: Optional["numpy.ndarray[Any, Any]"] = None
        for part in self.own_parts or range(1):
            value = numpy.asarray(contribution(part))
            if result is None:
                kind: "numpy.dtype[Any]" = numpy.dtype("float32" if value.dtype == "float32" else "float64")
                result = numpy.ndarray(value.shape, kind, self.runtime.lend(value.size * kind.itemsize))
                self.runtime.begin_sum(_TYPES[result.dtype.name], result.size)
            value = numpy.asarray(value, result.dtype, order="C")
            if value.shape != result.shape:
                raise ValueError(f"sum: part {part} has shape {value.shape}, expected {result.shape}")
            if self.own_parts:
                self.runtime.add(part, value)
        assert result is not None
        if not self.runtime.end_sum(result):
            result[...] = value * self.parts  # numbers of a likely size, for the rest of the step
        return result

    def attempt(self, work: Callable[[], Any]) -> bool:
        """Communicates with the other workers, and suppresses the exception that a loss causes.

        Args:
            work: Uses `comm`, or a library of the program's own.

        Returns:
            False if a worker was lost. Leave the step then.
        """
        try:
            work()
        except Exception:
            if not self.runtime.await_loss():
                raise
        self.lost = self.lost or not self.runtime.ok()
        return not self.lost

    def discard(self) -> None:
        """Lets all workers discard this step and repeat it, as when a connection of the program broke."""
        self.runtime.discard()
        self.lost = True

    def busy(self, seconds: float) -> None:
        """Says that this worker does not hang in the next `seconds`, for instance since it validates."""
        self.runtime.busy(seconds)

    # ---- the end ---------------------------------------------------------------------------------
    def _end_program(self, watch: failure.ExitWatch, last: failure.AfterExitFunctions) -> None:
        if self.runtime.phase == "ended" or self._pid != os.getpid():
            return
        call = watch.failure()
        if call and watch.handled:
            self._drop_out_if_local(watch.handled)
            self._leave_last_step(error := watch.handled)
            call += f" after {failure.summary(type(error), error, error.__traceback__)}"
        if call:
            self._blame_program(f"the program ended in step {self.step} by {call}")
        if self.runtime.phase == "forward":  # A logger may still upload, and the task is complete only then.
            self.runtime.busy()
            last.action = self._complete
        else:
            self._complete()

    def _complete(self) -> None:
        try:
            self._finish()
        except Exception as error:  # Python does not call sys.excepthook at its exit.
            self._fail(type(error), error, error.__traceback__)

    def _finish(self) -> None:
        """At the end of the program. The task is complete when every worker is here."""
        if self.runtime.phase != "final":
            self.runtime.give_up(f"the program ended in step {self.step} of {self.step_count}; for `break', "
                                 "and for a task without a number of steps, see task.steps() in "
                                 "doc/users/reference/python.md")
        rank = self.runtime.role.rank
        while (verdict := self.runtime.next()) > 0:
            # The lineup changed after the loop. If this worker has rank 0 only now, the one before it may
            # have been lost before it saved the model, say. This process is past that code, so it ends.
            # The process that replaces it finds all steps complete, and runs that code at once.
            # The same holds if the task has gone back to an earlier step.
            is_behind = verdict == library.STEP or self.runtime.role.rank == 0 and rank != 0
            if is_behind and "ONWARD_INCARNATION" in os.environ:
                os.kill(os.getpid(), signal.SIGKILL)
        if verdict < 0:
            self.runtime.leave()
        self.runtime.close()

    def _gets_second_opinion(self, error: BaseException) -> bool:
        """Whether other workers can show that the exception is this worker's, and have not refuted that."""
        runtime, where, key = self.runtime, self.whereabouts, failure.signature(error)
        if not failure.is_of_file_system(error):
            if runtime.role.size == 1 or runtime.is_joining or failure.is_refusal(error) \
                    or not isinstance(error, Exception) or "ONWARD_INCARNATION" not in os.environ:
                return False
            if runtime.phase == "forward" and not where.is_in_round():
                # Nobody repeats such code, and this worker may be the one that saves the model there.
                if not where.was_in_loop(error) or runtime.role.rank == 0 and \
                        evidence.has_failed_alike(self.directory, key, None, 1):
                    return False
        if self._follows_loss(error) and not evidence.is_recorded(self.directory, f"{self.step} {key}"):
            return False
        self._has_failed_alike = evidence.has_failed_alike(self.directory, f"{self.step} {key}", where.part,
                                                           runtime.role.size)
        return not self._has_failed_alike

    def _drop_out_if_local(self, error: BaseException) -> None:
        """Ends this worker alone, if another may well succeed."""
        is_of_gpu = isinstance(error, injected.RehearsedError) or failure.is_of_gpu(error)
        is_of_worker = failure.is_of_worker(error)
        if is_of_gpu or self.runtime.phase in ("steps", "forward") and (
                is_of_worker or self._gets_second_opinion(error)):
            text = failure.summary(type(error), error, error.__traceback__)
            evidence.give(self.directory, "kill" if is_of_worker else "failure", self.step, text,
                          is_of_gpu or isinstance(error, RuntimeError) and not is_of_worker)
            self.runtime.drop_out(text)

    def _follows_loss(self, error: BaseException) -> bool:
        """Whether a worker was lost in this step, whose numbers may have caused the error."""
        return self.runtime.phase != "forward" and not self.runtime.ok()

    def _leave_last_step(self, error: BaseException) -> None:
        """After a refusal of onward's own, the state itself may be what is wrong."""
        if self.runtime.phase != "forward" or self.runtime.is_joining or failure.is_refusal(error):
            return
        try:
            self.runtime.busy(evidence.SAVER_S)
            evidence.leave_last_step(self.directory, self.pack_last_step)
        except Exception as obstacle:  # The program's own exception has to stay the cause of the end.
            failure.tell(f"onward: the last good step is not saved: {obstacle!r}\n")

    def _blame_program(self, text: str, is_refusal: bool = False) -> None:
        if self.runtime.phase != "start" and not self.runtime.is_joining:
            evidence.give(self.directory, "program", self.step, text)
        self.runtime.give_up(text, is_refusal)

    def _fail(self, kind: Type[BaseException], error: BaseException,
              trace: Optional[types.TracebackType]) -> None:
        """The program raised an exception. That ends this worker, or the task if the program is at fault."""
        runtime = self.runtime
        if runtime.phase == "ended" or self._pid != os.getpid():
            self._hook(kind, error, trace)
            return
        signal.signal(signal.SIGCHLD, signal.SIG_DFL)  # A DataLoader's handler would raise in this hook.
        self._drop_out_if_local(error)
        if not self._has_failed_alike and self._follows_loss(error):
            # This process cannot return to the loop. It ends, as a lost worker.
            if runtime.next() < 0:
                runtime.leave()
            os.kill(os.getpid(), signal.SIGKILL)
        start = runtime.incarnation.partition(".")[0] + (".new" if runtime.is_joining else "")
        if failure.is_first(self.directory, start if runtime.phase == "forward" else runtime.incarnation,
                            kind, error, trace):
            with failure.uncaptured():
                self._hook(kind, error, trace)
            failure.tell_other_way(error)
        self._leave_last_step(error)
        self._blame_program(failure.summary(kind, error, trace), failure.is_refusal(error))
