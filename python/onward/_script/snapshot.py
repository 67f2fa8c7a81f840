"""The memory that a script shares with its member. src/store/checkpoint/script_part.h has the format.

Blob 0 is the manifest, in JSON, and blob 1 the record of the files. This file needs no PyTorch, since a new
start reads the manifest before the script imports anything.
"""
import json
import mmap
import os
import struct
from typing import Any, List, Optional, Sequence, Tuple

HEAD, BLOB = struct.Struct("<16sQQ"), struct.Struct("<16sQQ")
MAGIC = b"onward script 1\0"
MANIFEST, FILES, FIRST_DATA = 0, 1, 2
_ALIGNMENT = 64


def read_table(memory: Any, start: int = 0) -> Tuple[int, List[Tuple[bytes, int, int]]]:
    """Returns the size of the part at `start`, and the digest, offset and size of each blob."""
    magic, size, count = HEAD.unpack_from(memory, start)
    if magic != MAGIC:
        raise ValueError(f"the saved state begins with {magic!r}; expected {MAGIC!r}")
    table: List[Any] = list(BLOB.iter_unpack(memory[start + HEAD.size:start + HEAD.size + count * BLOB.size]))
    return size, table


def _align(offset: int) -> int:
    return -(-offset // _ALIGNMENT) * _ALIGNMENT


class Snapshot:
    def __init__(self, descriptor: int) -> None:
        self.descriptor = descriptor  # -1 until a candidate of a job step has become a rank
        self.memory: Optional[mmap.mmap] = None
        self.table: List[Tuple[bytes, int, int]] = []

    def _map(self) -> mmap.mmap:
        """The old mapping ends with the last tensor that shows it. Loading processes need neither."""
        self.memory = mmap.mmap(self.descriptor, 0)
        self.memory.madvise(mmap.MADV_DONTFORK)
        return self.memory

    def read(self) -> Tuple[Any, bytes]:
        """Returns the manifest, and the record of the files."""
        memory = self._map()
        self.table = read_table(memory)[1]
        manifest, files = (memory[offset:offset + size] for _, offset, size in self.table[:FIRST_DATA])
        return json.loads(manifest), files

    def lay_out(self, manifest: Any, files: bytes, sizes: Sequence[int]) -> None:
        """Writes all but the blobs from FIRST_DATA on, whose places are in `table` afterwards."""
        text = json.dumps(manifest, separators=(",", ":"), check_circular=False).encode()
        self.table, end = [], HEAD.size + (FIRST_DATA + len(sizes)) * BLOB.size
        for size in (len(text), len(files), *sizes):
            self.table.append((b"", _align(end), size))
            end = _align(end) + size
        memory = self.memory
        if memory is None or len(memory) < _align(end):
            # Reserving the pages gives an error where touching them would give SIGBUS.
            os.posix_fallocate(self.descriptor, 0, _align(end + end // 32 + (1 << 20)))
            memory = self._map()
        head = HEAD.pack(MAGIC, _align(end), len(self.table)) + b"".join(
            BLOB.pack(*each) for each in self.table
        )
        for data, offset in ((head, 0), (text, self.table[MANIFEST][1]), (files, self.table[FILES][1])):
            memory[offset:offset + len(data)] = data
