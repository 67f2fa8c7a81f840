"""Chooses how a task without ranks makes the parts of a batch, and checks them (trainers/trial.py).

"items" are cut before they are collated. "rows" are cut from the batch that the transfer hooks have had.
A "whole" batch is one part.
"""
import functools
from typing import Any, Callable, List

from .._data import loaders
from .._runtime.member import number
from .._steps.parts import Weight
from .._values import copies, cutting
from ..trainers import trial
from ..trainers.session import Session


def guess(batch: Any, transferred: Any) -> str:
    """For a batch that the hooks have had as a whole."""
    rows = cutting.count_items(transferred)
    if isinstance(batch, cutting.Batch):
        return "rows" if rows and rows % batch.item_count == 0 else "items"
    return "rows" if rows else "whole"


class Check:
    """backward(piece, factor) runs the step. transfer(piece) calls the hooks."""

    def __init__(self, session: Session, weight: Weight, backward: Callable[[Any, float], None],
                 transfer: Callable[[Any], Any], is_rounded: bool) -> None:
        self._session, self._weight, self._backward, self._transfer = session, weight, backward, transfer
        self._trial = trial.Trial(session.task.step_loop.model(), is_rounded)

    def _runs(self, pieces: List[Any], count: int) -> List[trial.Run]:
        sizes = [len(range(count)[cutting.span(count, at, len(pieces))]) for at in range(len(pieces))]
        weights: Any = [number(self._weight(each)) for each in pieces] if callable(self._weight) else sizes
        return [functools.partial(self._run, piece, 1 if self._weight == "sum" else weight / sum(weights))
                for piece, weight in zip(pieces, weights) if weight]

    def _run(self, piece: Any, factor: float) -> None:
        self._backward(copies.clone(piece), factor)

    def _by_rows(self, wholes: List[Any]) -> List[List[trial.Run]]:
        counts = [cutting.count_items(each) or 0 for each in wholes]
        return [self._runs([cutting.cut(each, count, at, 2) for at in range(2)], count)
                for each, count in zip(wholes, counts)]

    def choose(self, way: str, unloaded: Any, batch: Any, loader: Any) -> str:
        """`way` stays, unless it is wrong and another is right."""
        generators = [] if unloaded is None else loaders.find_generators(loader.dataset, loader.collate_fn)
        return trial.attempt(self._session.task, generators,
                             lambda: self._choose(way, unloaded, batch, loader), way)

    def _choose(self, way: str, unloaded: Any, batch: Any, loader: Any) -> str:
        count = cutting.count_items(batch if unloaded is None else unloaded) or 0
        if way == "whole" or min(count, self._session.task.parts) < 2:
            return way
        groups = -(-count // trial.ITEMS)
        if unloaded is None:
            wholes = [cutting.cut(batch, count, at, groups) for at in range(min(groups, trial.GROUPS))]
        else:
            keys = [unloaded.keys_of_items[cutting.span(count, at, groups)]
                    for at in range(min(groups, trial.GROUPS))]
            loaded = [list(map(self._transfer, unloaded.load_some(each, 2))) for each in keys]
            wholes = [each[0] for each in loaded]
        if not self._trial.begin([functools.partial(self._run, each, 1) for each in wholes]):
            return way
        difference = self._trial.compare(lambda: self._by_rows(wholes)) if way == "rows" else None
        if unloaded is not None and (way == "items" or difference):
            of_items = self._trial.compare(lambda: [self._runs(each[1:], len(some))
                                                    for each, some in zip(loaded, keys)])
            way, difference = (way, difference or of_items) if of_items else ("items", None)
        elif difference and count != (getattr(loader, "batch_size", None) or count):
            return "whole"  # The rows of this stream are not its items.
        if difference and difference.is_measured:
            self._session.task.step_parts.doubts.record(str(difference))
        return way
