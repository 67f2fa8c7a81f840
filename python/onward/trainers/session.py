"""The task of a trainer, and the choice of the worker that writes its files and logs."""
import os
import sys
from typing import Any, Callable, Dict, Iterator, List, Mapping, Optional, Sequence, Set

from .._runtime.member import Setting, number
from ..task import Task
from . import process

_LEAST_PARTS = 4
_MOST_METRICS, _MOST_NAME_BYTES = 7, 31  # The library has room for 8 names, and one is onward's own.
_launched: List["Session"] = []


def _choose_parts(told: Optional[int], batch_items: Optional[int]) -> int:
    """Each part costs a pass over the gradient, so there are few. Up to four workers have the same parts."""
    text = os.environ.get("ONWARD_PARTS")
    if told is None and text is not None:
        told = int(text) if text.isdecimal() else 0
    if told is not None and told < 1:
        raise ValueError(f"parts is {text if text is not None and not told else told!r}; expected at least 1")
    parts = max(_LEAST_PARTS, 1 << (process.first_workers() - 1).bit_length())
    agreed: int = process.agree("parts", told or min(parts, batch_items or parts))
    if told and told != agreed:
        raise ValueError(f"parts is {told}, and the task began with {agreed}; expected that, or a new task")
    return agreed


class Session:
    """A launched process has one task. A program that runs alone has one for each training."""

    def __init__(self, parts: int, settings: Dict[str, Setting]) -> None:
        with process.mpi_shown():
            self.task = Task(None, parts, **settings)  # type: ignore[arg-type]
        self.is_writer = process.is_first()
        self.on_role: Callable[[], None] = lambda: None  # is called when is_writer may have changed
        self.has_trained = False
        self._has_told = False
        self._shown: Set[str] = {"loss"}

    @classmethod
    def open(cls, parts: Optional[int], batch_items: Optional[int],
             settings: Dict[str, Setting]) -> "Session":
        """The session of this process. `batch_items` is the size of a batch, if that is known."""
        if _launched:
            return _launched[0]
        session = cls(_choose_parts(parts, batch_items), settings)
        if session.task.runtime.is_launched:
            _launched.append(session)
        return session

    @property
    def is_arriving(self) -> bool:
        """Whether this is a newcomer on its way to the other workers' step. It joins the task, if needed."""
        self.task.step_loop.join()
        return self.task.step_loop.is_arriving

    @property
    def has_shards(self) -> bool:
        """Whether the model or the state of its optimizer is sharded."""
        return bool(self.task.step_loop.sharded or self.task.shard_optimizer)

    def begin_training(self, call: str) -> Iterator[int]:
        """Returns the task's epochs. A newcomer has the kept values once it has taken the first."""
        if self.has_trained:
            raise RuntimeError(f"{call} was called a second time; expected one training in a task")
        self.has_trained = True
        return iter(self.task.epochs(sys.maxsize))

    def _set_writer(self, is_writer: bool) -> None:
        self.is_writer = is_writer
        self.on_role()

    def follow_lineup(self) -> None:
        """Makes the first worker the writer."""
        self._set_writer(not self.is_arriving and self.task.rank == 0)

    def once(self, work: Callable[[], Any]) -> Any:
        """As Task.once(), and the worker that does the work is the writer from then on."""
        if self.task.step_loop.open_call:
            return work()
        if self.is_arriving:
            return None
        has_worked = False

        def as_writer() -> Any:
            nonlocal has_worked
            has_worked = True
            self._set_writer(True)
            return work()

        result = self.task.once(as_writer)
        self._set_writer(has_worked)
        return result

    def decide(self, decision: Callable[[], Any]) -> Any:
        """The writer's answer to a question on which workers may differ, such as one about the time."""
        return decision() if self.is_arriving else self.once(decision)

    def map(self, work: Callable[[Any], Any], items: Sequence[Any]) -> List[Any]:
        """As Task.map()."""
        results = self.task.map(work, items)
        self.follow_lineup()
        return results

    def announce_work(self) -> None:
        """A validation may take far longer than a step."""
        if self.task.runtime.phase == "forward":
            self.task.runtime.busy()

    def tell_batch(self, items: int) -> None:
        """Prints how the batch is shared out, before this process's first step."""
        if self.is_writer and not self._has_told:
            print(f"onward: a batch of {items} items is the batch of all workers. It is cut into "
                  f"{self.task.parts} parts, which they share out (ONWARD_PARTS sets that)",
                  file=sys.__stderr__, flush=True)
        self._has_told = True

    def show(self, metrics: Mapping[str, Any], most: int = _MOST_METRICS) -> None:
        """Gives numbers to `onward top` and the report, as far as the library has room for their names."""
        for name, value in metrics.items():
            is_number = isinstance(value, (int, float)) or getattr(value, "shape", None) == ()
            has_room = name in self._shown or len(self._shown) < most
            if is_number and has_room and 0 < len(name.encode()) <= _MOST_NAME_BYTES:
                self._shown.add(name)
                self.task.metric(name, number(value))
