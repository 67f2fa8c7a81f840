"""Refuses bodies of task.batches() that would train wrongly, because they run for each part."""
import zlib
from typing import Any, Dict, List, NoReturn, Optional, Set

import torch

from .._runtime.member import Member
from .._torch.model import Model
from .._values import digests
from .state import Snapshot

_MARKS = 4093  # Sums of so small numbers are exact in a float.


def refuse(what: str) -> NoReturn:
    """Raises the error that points to the loop of steps.py."""
    raise ValueError(f"batches: {what}; expected task.steps() and task.split() "
                     "(doc/users/reference/python.md)")


def _subsets(source: Any) -> List[Any]:
    """The indices of a dataset that random_split() has made."""
    dataset, found = getattr(source, "dataset", None), []
    while isinstance(dataset, torch.utils.data.Subset):
        found.append(list(map(int, dataset.indices)))
        dataset = dataset.dataset
    return found


class Misuse:
    """Watches what the body does in one worker's parts. The workers compare the two marks in their sum."""

    def __init__(self, task: Member, objects: Dict[str, Any], source: Any) -> None:
        self._task, self._objects, self._model = task, objects, Model(list(objects.values()))
        self._modes: Optional[List[bool]] = None  # of the modules in the first step
        self._warnings: Set[str] = set()
        self._optimizers = [each for each in objects.values() if isinstance(each, torch.optim.Optimizer)]
        if not self._optimizers:
            raise ValueError("batches: no optimizer is named; expected batches(..., optimizer=optimizer)")
        self.data_mark = zlib.crc32(repr(_subsets(source)).encode()) % _MARKS
        self.rate_mark = 0  # of the learning rates with which the step began
        self._rates: Optional[List[float]] = None  # at optimizer.step() in the part before
        self._before: Any = None
        self._changes = 0  # steps in which a part before the last changed the state
        self._is_watched = False

    def _warn(self, what: str) -> None:
        if self._task.rank == 0 and what not in self._warnings:
            self._warnings.add(what)
            self._task.runtime.warn(f"batches: {what}; see task.steps() in doc/users/reference/python.md")

    def _read_rates(self) -> List[float]:
        return [float(group.get("lr") or 0) for each in self._optimizers for group in each.param_groups]

    def _digest(self) -> Any:
        return digests.digest(Snapshot(self._objects).tensors)

    def begin_step(self, step: int) -> None:
        """A digest costs a pass over the state, so it is made in ever fewer steps."""
        self.rate_mark, self._rates = zlib.crc32(repr(self._read_rates()).encode()) % _MARKS, None
        self._is_watched = step & (step - 1) == 0

    def begin_part(self, is_last: bool) -> None:
        """Is called before the body."""
        self._before = self._digest() if self._is_watched and not is_last else None

    def note_step(self, optimizer: Any) -> None:
        """The body calls optimizer.step()."""
        if optimizer is not self._optimizers[0]:
            return
        self._modes = self._modes or self._model.modes()
        if self._modes != self._model.modes():
            self._warn("a module went from train() to eval() or back, and a new worker would not know that")
        rates, self._rates = self._rates, self._read_rates()
        if rates is not None and rates != self._rates:
            refuse("the learning rate changed from one part to the next: a counter or schedule runs "
                   "for each part")

    def end_part(self) -> None:
        """A change that happens only once, such as clamping the first weights, does no harm."""
        noted = self._task.step_metrics.pending.values()
        if self._task.workers > 1 and any(len(set(each)) > 1 for each in noted):
            self._warn("task.metric() gives the mean of the first worker's parts, and not of the batch")
        if self._before is None:
            return
        after, self._is_watched = self._digest(), False
        self._changes += repr(after) != repr(self._before)
        if self._changes > 1:
            refuse("the body changes tensors of the state in each part, as an average of the weights does")
