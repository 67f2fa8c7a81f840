"""Holds the weights of an earlier moment, such as the end of a training, outside of the script's memory.

Most scripts never need those weights again, and must not be killed for them. So large ones go into a file
that the member has opened. The kernel writes its pages out when memory runs short.
"""
import itertools
import mmap
import os
from typing import Any, List, Sequence

import torch

from .._runtime import free_memory
from . import snapshot
from .member import Member
from .transfer import to_host, write_pieces

_LARGE_BYTES = 32 << 20


class Spill:
    def __init__(self, member: Member) -> None:
        self._member, self._end = member, 0

    def keep(self, blobs: Sequence[Any]) -> List[Any]:
        """Returns copies of tensors of bytes. A file server gets them only if memory is short."""
        descriptor = self._member.spill_descriptor
        if descriptor < 0 or sum(each.numel() for each in blobs) < _LARGE_BYTES:
            return list(map(to_host, blobs))
        *offsets, size = itertools.accumulate((-(-each.numel() // 64) * 64 for each in blobs), initial=0)
        free_bytes = free_memory.free_bytes() // int(os.environ.get("LOCAL_WORLD_SIZE", 1))
        if not self._member.facts.get("has_disk") and free_bytes > 3 * size:
            return list(map(to_host, blobs))
        begin, self._end = self._end, self._end + -(-size // mmap.PAGESIZE) * mmap.PAGESIZE
        os.ftruncate(descriptor, self._end)
        mapped = snapshot.map_file(descriptor, size, mmap.MAP_SHARED, begin, is_temporary=True)
        write_pieces(descriptor, [(begin + offset, each) for offset, each in zip(offsets, blobs)],
                     free_bytes // 2)
        whole = torch.frombuffer(mapped, dtype=torch.uint8)
        return [whole[offset:offset + each.numel()] for offset, each in zip(offsets, blobs)]
