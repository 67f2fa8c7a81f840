"""Holds the weights of an earlier moment, such as the end of a training, outside of the script's memory.

Most scripts never need those weights again, and must not be killed for them. So large ones go into a file
that the member has opened. The kernel writes its pages out when memory runs short. If the host has memory
to spare, the script waits only for a copy in memory, and a thread moves that into the file.
"""
import itertools
import mmap
import os
from typing import Any, List, Sequence, Tuple

import torch

from .._runtime import free_memory
from . import snapshot
from .background import Background
from .member import Member
from .transfer import to_host, write_pieces

LARGE_BYTES = 32 << 20


def _show(memory: Any, placed: List[Tuple[int, Any]]) -> List[Any]:
    whole = torch.frombuffer(memory, dtype=torch.uint8)
    return [whole[offset:offset + each.numel()] for offset, each in placed]


class Spill:
    def __init__(self, member: Member) -> None:
        self._member, self._end = member, 0
        self.background = Background()

    def keep(self, blobs: Sequence[Any]) -> List[Any]:
        """Returns copies of tensors of bytes. A file server gets them only if memory is short."""
        descriptor = self._member.spill_descriptor
        if descriptor < 0 or sum(each.numel() for each in blobs) < LARGE_BYTES:
            return list(map(to_host, blobs))
        *offsets, size = itertools.accumulate((-(-each.numel() // 64) * 64 for each in blobs), initial=0)
        free_bytes = free_memory.free_bytes() // int(os.environ.get("LOCAL_WORLD_SIZE", 1))
        placed = list(zip(offsets, blobs))
        if free_bytes <= 3 * size:
            return self._write(placed, self._reserve(size), size, free_bytes // 2)
        kept = _show(snapshot.allocate(size), placed)
        for copy, each in zip(kept, blobs):
            copy.copy_(each)
        if self._member.facts.get("has_disk"):
            begin, placed = self._reserve(size), list(zip(offsets, kept))
            self.background.begin(
                lambda: kept.__setitem__(slice(None), self._write(placed, begin, size, free_bytes // 4)))
        return kept

    def _reserve(self, size: int) -> int:
        begin, self._end = self._end, self._end + -(-size // mmap.PAGESIZE) * mmap.PAGESIZE
        os.ftruncate(self._member.spill_descriptor, self._end)
        return begin

    def _write(self, placed: List[Tuple[int, Any]], begin: int, size: int,
               most_dirty_bytes: int) -> List[Any]:
        descriptor = self._member.spill_descriptor
        mapped = snapshot.map_file(descriptor, size, mmap.MAP_SHARED, begin, is_temporary=True)
        write_pieces(descriptor, [(begin + offset, each) for offset, each in placed], most_dirty_bytes,
                     self.background.check_wanted)
        return _show(mapped, placed)
