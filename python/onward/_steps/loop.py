"""What task.steps() and task.epochs() return."""
from typing import Any, Callable, Iterator, Optional


class Loop:
    """An iterator with the length of its data, for progress bars."""

    def __init__(self, items: Iterator[Any], data: Any,
                 inspect: Optional[Callable[["Loop"], None]] = None) -> None:
        self._items, self._data, self._inspect = items, data, inspect

    def __iter__(self) -> "Loop":
        return self

    def __next__(self) -> Any:
        item = next(self._items)
        if self._inspect:
            inspect, self._inspect = self._inspect, None
            inspect(self)
        return item

    def __len__(self) -> int:
        return len(self._data)

    def close(self) -> None:
        """Leaves the loop, as `break' does."""
        self._items.close()  # type: ignore[attr-defined]
