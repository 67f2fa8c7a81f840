"""Shares out a validation by whole batches, while the trainer's own loop asks for one after the other."""
import itertools
from typing import Any, Callable, Dict, Iterator, Tuple

from .session import Session


class Wrapper:
    """Acts as the loader within it."""

    loader: Any

    def __init__(self, loader: Any, **own: Any) -> None:
        vars(self).update(own, loader=loader)

    def __getattr__(self, name: str) -> Any:
        if name == "loader":  # while it is unpickled
            raise AttributeError(name)
        return getattr(self.loader, name)

    def __setattr__(self, name: str, value: Any) -> None:
        if name in vars(self):
            vars(self)[name] = value
        else:
            setattr(self.loader, name, value)

    def __len__(self) -> int:
        return len(self.loader)

    def __bool__(self) -> bool:
        return True


class Lookahead(Wrapper):
    """A loader that reads as many batches ahead as there are parts."""

    _items: Iterator[Tuple[int, Any]]
    _batches: Dict[int, Any]
    _results: Dict[int, Any]
    _taken: int

    def __init__(self, loader: Any) -> None:
        super().__init__(loader, _items=iter(()), _batches={}, _results={}, _taken=0)

    def __iter__(self) -> Iterator[Any]:
        self._items, self._batches, self._results, self._taken = enumerate(self.loader), {}, {}, 0
        return self._hand_out()

    def _hand_out(self) -> Iterator[Any]:
        for index in itertools.count():
            self._batches.pop(index - 2, None)  # The trainer may itself be one batch ahead.
            if not self._has(index):
                return
            yield self._batches[index]

    def _has(self, index: int) -> bool:
        if index not in self._batches:
            self._batches.update(itertools.islice(self._items, 1))
        return index in self._batches

    def take(self, session: Session, work: Callable[[int, Any], Any]) -> Any:
        """The result for the next batch. work(ahead, batch) computes that of a batch so many places later."""
        index, self._taken = self._taken, self._taken + 1
        if index not in self._results:
            indices = list(itertools.takewhile(self._has, range(index, index + session.task.parts)))
            results = session.map(lambda each: work(each - index, self._batches[each]), indices)
            self._results = dict(zip(indices, results))
        return self._results.pop(index)
