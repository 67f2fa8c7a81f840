"""Outlines the data that a script's setup has made, so that a refusal can name the value that differs.

The outline has only values that no script varies by itself, as it may vary its batches and its samples.
The items of a list may vary, so they count only if no restore brings the first start's back.
"""
import contextlib
import itertools
import os
import zlib
from typing import Any, Dict, Iterator, List, Optional, Tuple

import torch
from torch.utils.data import DataLoader, IterableDataset, Subset

from ..._variables.baseline import Baseline, Entry

_LEAST_NAMES, _MOST_VALUES, _MOST_ITEMS = 8, 256, 256


def _describe(value: Any) -> Iterator[Tuple[str, Any]]:
    kind = type(value)
    if issubclass(kind, DataLoader):
        yield "{}.batch_size", value.batch_size or getattr(value.batch_sampler, "batch_size", None)
        if not isinstance(value.dataset, IterableDataset):
            yield "len({}.dataset)", len(value.dataset)
    elif issubclass(kind, Subset):
        indices = value.indices.tolist() if hasattr(value.indices, "tolist") else value.indices
        yield "the checksum of {}.indices", zlib.crc32(repr(indices).encode())
    elif kind is list and len(value) >= _LEAST_NAMES and issubclass(type(value[0]), (str, os.PathLike)):
        yield "len({})", len(value)


def make(baseline: Baseline) -> Dict[str, int]:
    outline: Dict[str, int] = {}
    for entry in baseline.entries:
        if issubclass(entry.type, (list, DataLoader, Subset)) and len(outline) < _MOST_VALUES:
            with contextlib.suppress(Exception):  # A subclass may lack any of these.
                outline.update((name.format(entry.name()), number) for name, number in _describe(entry.get())
                               if type(number) is int)
    return outline


def find_difference(old: Dict[str, int], new: Dict[str, int]) -> Optional[str]:
    return next((f"{name[-120:]} is {new[name]}, and was {number}" for name, number in old.items()
                 if new.get(name, number) != number), None)


def _sample(item: Any, depth: int = 0) -> Any:
    """Returns a few values that tell the items of a data set apart. A folder may differ by the job."""
    kind = type(item)
    if kind in (int, float) or issubclass(kind, (str, os.PathLike)):
        return os.path.basename(str(item))[:64]
    if kind is torch.Tensor and item.is_cpu or kind.__name__ == "ndarray" and not item.dtype.hasobject:
        flat = item.reshape(-1)
        return flat[::len(flat) // 8 + 1].tolist()
    if issubclass(kind, (tuple, list, dict)) and depth < 2:
        return [_sample(each, depth + 1) for each in itertools.islice(
            item.values() if isinstance(item, dict) else item, 4)]
    return None


def _sum_items(items: List[Any]) -> int:
    total = len(items)
    with contextlib.suppress(Exception):  # A tensor may lack a storage.
        for item in items[::len(items) // _MOST_ITEMS + 1]:
            total = zlib.crc32(ascii(_sample(item)).encode(), total)
    return total


class Lists:
    """Knows the order of the setup's long lists, since a script may split its data by that order."""

    def __init__(self, baseline: Baseline, saved: Dict[str, int]) -> None:
        entries = list(itertools.islice((each for each in baseline.entries if each.type is list
                                         and len(each.get()) >= 2 * _LEAST_NAMES), _MOST_VALUES))
        named = {each.name(): each for each in entries}
        self.sums = {name: _sum_items(each.get()) for name, each in named.items()}
        self._others: Dict[str, Entry] = {name: named[name] for name, total in self.sums.items()
                                          if saved.get(name, total) != total}

    def take_unrestored(self, baseline: Baseline) -> List[str]:
        """Returns the lists that differ from those of the first start, and that the load has left alone.
        Their entries are dropped, since they would keep the script's objects from being finalized."""
        others, self._others = self._others, {}
        if others:
            baseline.forget_dead()
        return [name for name, each in others.items()
                if type(each.get()) is list and _sum_items(each.get()) == self.sums[name]]
