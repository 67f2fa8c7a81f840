"""The operations that the program did to its shard since the mirrors were sent.

All workers do the same operations. So a partner can repeat its own on a mirror, and then has the rows that
the owner has, or had when it was lost. Without a loss the journal is only thrown away.
"""
import collections
from typing import Any, Deque, Dict, List, NamedTuple, Sequence

import torch

from . import kernels

_MOST_ENTRIES = 1 << 17  # for a program that calls task.split() rarely


class Mirrors:
    """The rows of one tensor in other workers' shards, on the host. They lag by the journal."""

    def __init__(self, device: torch.device) -> None:
        self.device = device  # on which the owners compute
        self.rows: Dict[int, torch.Tensor] = {}  # by shard
        self.spare: Dict[int, torch.Tensor] = {}  # the next mirrors arrive here


class _Entry(NamedTuple):
    operation: Any
    named: kernels.Named  # has Mirrors in place of the operands that are cut by rows
    results: List[Mirrors]


def _repeat(entry: _Entry, shard: int) -> None:
    def rows_of(_name: str, _index: int, each: Any) -> Any:
        return kernels.Rows(each.rows[shard], each.device) if isinstance(each, Mirrors) else each

    for i, rows in enumerate(kernels.compute(entry.operation, kernels.replace(entry.named, rows_of))):
        entry.results[i].rows[shard] = rows.cpu()


class Journal:
    """Keeps no rows of the own shard alive."""

    def __init__(self, shards: Sequence[int]) -> None:
        self.shards = list(shards)  # which this worker mirrors
        self._entries: Deque[_Entry] = collections.deque()

    def note(self, operation: Any, named: kernels.Named, results: List[Mirrors]) -> None:
        """Adds an operation."""
        self._entries.append(_Entry(operation, named, results))
        if len(self._entries) > _MOST_ENTRIES:
            self.replay()

    def clear(self) -> None:
        """Is called when newer mirrors have arrived."""
        self._entries.clear()

    def replay(self) -> None:
        """Brings all mirrors up to date. The program may be in any mode, such as that of a validation."""
        device_type = "cuda" if torch.cuda.is_initialized() else "cpu"
        if device_type == "cuda":
            torch.cuda.current_stream().synchronize()  # Mirrors may still be on their way to the host.
        with torch.inference_mode(False), torch.no_grad(), torch.autocast(device_type, enabled=False):
            while self._entries:
                entry = self._entries.popleft()
                for shard in self.shards:
                    _repeat(entry, shard)
