"""Feeds Lightning's loop over the batches of an epoch from task.steps()."""
from typing import Any, Callable, Iterator, Tuple

from ..task import Task
from ..trainers.wrapper import Wrapper

_END: Any = object()


class Unread(Wrapper):
    """A training loader. Lightning begins to read it long before the first step, and then gets nothing.

    So the loader starts no processes in vain, and the generators stay as they are until Fetcher reads it.
    """

    _is_hidden: bool

    def __init__(self, loader: Any) -> None:
        super().__init__(loader, _is_hidden=True)

    def __iter__(self) -> Iterator[Any]:
        is_hidden, self._is_hidden = self._is_hidden, False
        return iter(() if is_hidden else self.loader)


def _first_of_each(combined: Any) -> Iterator[Any]:
    """A `for' would call iter() again, and so begin the pass anew."""
    while (fetched := next(combined, None)) is not None:
        yield fetched[0]


class _Marked:
    """The batches of a CombinedLoader, each with whether it is the last."""

    def __init__(self, combined: Any, looks_ahead: bool) -> None:
        self._combined, self._looks_ahead = combined, looks_ahead
        self.flattened = combined.flattened  # for sources.samplers()

    def __iter__(self) -> Iterator[Tuple[Any, bool]]:
        batches = _first_of_each(iter(self._combined))
        if not self._looks_ahead:
            yield from ((batch, False) for batch in batches)
            return
        batch = next(batches, _END)
        while batch is not _END:
            following = next(batches, _END)
            yield batch, following is _END
            batch = following


class Fetcher:
    """Takes the place of Lightning's fetcher, which would begin a step before the one before has ended."""

    def __init__(self, own: Any, progress: Any, task: Task, on_step: Callable[[Any], Any]) -> None:
        combined = own.combined_loader
        combined.flattened = [each.loader if isinstance(each, Unread) else each
                              for each in combined.flattened]
        self._length, self._progress, self._on_step = own.length, progress, on_step
        self._is_plain = self._length is not None and combined.iterables is combined.flattened[0]
        if self._is_plain:
            self._steps: Any = task.steps(combined.iterables.for_pass())
        else:
            self._steps = task.step_loop.batches(_Marked(combined, looks_ahead=self._length is None))
        self.done, self.fetched = False, 0

    def __iter__(self) -> "Fetcher":
        return self

    def __next__(self) -> Tuple[Any, int, int]:
        if self.done:
            raise StopIteration
        batch, is_last = (next(self._steps), False) if self._is_plain else next(self._steps)
        index = self._progress.current.ready  # A newcomer has loaded it just now.
        self.done = is_last or self._length is not None and index + 1 >= self._length
        return self._on_step(batch), index, 0

    def close(self) -> None:
        """Ends the loop over the steps."""
        self._steps.close()
