"""Cuts a batch into parts of neighbouring items."""
import copy
from typing import Any, Mapping, Optional


def span(length: int, part: int, parts: int) -> slice:
    """The items of a part. The first parts get one more if `parts` does not divide `length`."""
    each, larger = divmod(length, parts)
    begin = part * each + min(part, larger)
    return slice(begin, begin + each + (part < larger))


class Batch:
    """A batch of a DataLoader that is loaded part by part, as task.split() asks for the parts.

    Any other use loads all of it, and the batch then acts as what the DataLoader gives.
    """

    is_on_every_worker = True  # False: loading another worker's part would read that worker's stream.

    def __init__(self, item_count: int) -> None:
        self.item_count, self.is_whole = item_count, False
        self._whole: Any = None

    def load(self, part: Optional[int]) -> Any:
        """Loads a part, or the whole batch for None."""
        raise NotImplementedError

    def cut(self, part: int, parts: int) -> Any:
        """A part. The program may have changed the whole batch, so that is cut if it has a row an item."""
        is_cut = self.is_whole and _has_rows(self._whole, self.item_count)
        return cut(self._whole, self.item_count, part, parts) if is_cut else self.load(part)

    def share(self) -> None:
        """All workers call this before they compute each other's parts."""

    @property
    def whole(self) -> Any:
        """The batch as the DataLoader gives it."""
        if not self.is_whole:
            self._whole, self.is_whole = self.load(None), True
        return self._whole

    def __getattr__(self, name: str) -> Any:
        if name.startswith("_") or name == "whole":
            raise AttributeError(name)
        return getattr(self.whole, name)

    def __iter__(self) -> Any:
        return iter(self.whole)

    def __len__(self) -> int:
        return len(self.whole)

    def __getitem__(self, key: Any) -> Any:
        return self.whole[key]

    def __setitem__(self, key: Any, value: Any) -> None:
        self.whole[key] = value


def _is_array(value: Any) -> bool:
    return hasattr(value, "shape") and hasattr(value, "dtype") and len(value.shape) > 0


def _is_column(value: Any) -> bool:
    """Whether it is a list with one text, number or list of such for each item."""
    if not isinstance(value, (list, tuple, range)) or len(value) == 0:
        return False
    first = value[0]
    if isinstance(value, list) and isinstance(first, list) and first:
        first = first[0]
    return isinstance(first, (str, bytes, int, float))


def _has_rows(batch: Any, count: int) -> bool:
    if _is_array(batch) or _is_column(batch):
        return len(batch) == count
    values = batch.values() if isinstance(batch, Mapping) else batch
    return isinstance(batch, (Mapping, list, tuple)) and any(_has_rows(each, count) for each in values)


def count_items(batch: Any) -> Optional[int]:
    """The length of the first array or column in a batch."""
    if isinstance(batch, Batch):
        return batch.item_count
    if _is_array(batch) or _is_column(batch):
        return len(batch)
    values = list(batch.values()) if isinstance(batch, Mapping) else batch
    if not isinstance(values, (list, tuple)):
        return None
    return next((count for count in map(count_items, values) if count is not None), None)


def cut(batch: Any, count: int, part: int, parts: int) -> Any:
    """A part of each array and column that has `count` items. Everything else is passed whole."""
    if isinstance(batch, Batch):
        return batch.cut(part, parts)
    if _is_array(batch) or _is_column(batch):
        if len(batch) != count:
            return batch
        piece = batch[span(count, part, parts)]
        # A part is computed again after a loss, so the body must not change the batch through it.
        if hasattr(piece, "clone"):
            return piece.clone()
        return piece.copy() if hasattr(piece, "fill") else piece
    if isinstance(batch, Mapping):
        pieces = {key: cut(each, count, part, parts) for key, each in batch.items()}
        if not hasattr(batch, "update"):
            return pieces
        same_kind: Any = copy.copy(batch)
        same_kind.update(pieces)
        return same_kind
    if isinstance(batch, (list, tuple)):
        items = [cut(each, count, part, parts) for each in batch]
        return type(batch)(*items) if hasattr(batch, "_fields") else type(batch)(items)
    return batch
