"""Outlines the data that a script's setup has made, so that a refusal can name the value that differs.

The outline has only values that no script varies by itself, as it may vary its batches and its samples.
"""
import contextlib
import os
import zlib
from typing import Any, Dict, Iterator, Optional, Tuple

from torch.utils.data import DataLoader, IterableDataset, Subset

from ..._variables.baseline import Baseline

_LEAST_NAMES, _MOST_VALUES = 8, 256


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
