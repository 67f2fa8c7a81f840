"""The files in which a script hands its state to its member, and gets it back.

src/store/checkpoint/script_part.h has the format, and src/fixed_ranks/member/protocol.h the blobs' roles.

Blob 0 is the manifest, in JSON, and blob 1 the record of the files. This file needs no PyTorch, since a new
start reads the manifest before the script imports anything.
"""
import collections
import ctypes
import json
import mmap
import os
import struct
import weakref
from typing import Any, Callable, Dict, Iterable, List, NamedTuple, Optional, Sequence, Tuple

HEAD, BLOB = struct.Struct("<16sQQ"), struct.Struct("<16sQQ")
MAGIC = b"onward script 1\0"
MANIFEST, FILES, FIRST_DATA = 0, 1, 2
_ALIGNMENT = 64
TARGET, _ROLE = struct.Struct("<QQQQQ"), struct.Struct("<QQQ")
_OWNS, _STORES, _OMITS = range(3)
_LARGE_STATE_BYTES, _LARGE_BYTES = 32 << 20, 16384

_libc = ctypes.CDLL(None, use_errno=True)
_libc.mmap.restype = ctypes.c_ssize_t
_libc.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, *[ctypes.c_int] * 3, ctypes.c_int64]
_libc.munmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t]
_libc.madvise.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int]
_MAP_POPULATE, _MADV_HUGEPAGE = 0x8000, 14


class Target(NamedTuple):
    """struct script_target, and the two files."""
    offset: int
    most_bytes: int
    dirty_bytes: int
    generation: int
    may_be_put_off: int
    descriptor: int
    roles_descriptor: int


def read_table(memory: Any, start: int = 0) -> Tuple[int, List[Tuple[bytes, int, int]]]:
    """Returns the size of the part at `start`, and the digest, offset and size of each blob."""
    magic, size, count = HEAD.unpack_from(memory, start)
    if magic != MAGIC:
        raise ValueError(f"the saved state begins with {magic!r}; expected {MAGIC!r}")
    table: List[Any] = list(BLOB.iter_unpack(memory[start + HEAD.size:start + HEAD.size + count * BLOB.size]))
    return size, table


def read_preamble(descriptor: int) -> Tuple[Any, bytes]:
    """Takes the file of WELCOME. Returns the manifest, and the record of the script's files."""
    with open(descriptor, "rb") as file:
        data = file.read()
    manifest, files = (data[begin:begin + size] for _, begin, size in read_table(data)[1][:FIRST_DATA])
    return json.loads(manifest), files


def _align(offset: int) -> int:
    return -(-offset // _ALIGNMENT) * _ALIGNMENT


def _unmap(process: int, address: int, size: int, is_temporary: bool) -> None:
    if os.getpid() == process:
        if is_temporary:
            _libc.madvise(address, size, mmap.MADV_REMOVE)
        _libc.munmap(address, size)


def map_file(descriptor: int, size: int, flags: int, offset: int = 0, is_temporary: bool = False) -> Any:
    """The mapping ends with the last tensor that shows it. Python's own keeps the file open, so each loading
    process would hold on to the memory of a copy that is long gone. Temporary bytes end with the mapping."""
    address = _libc.mmap(None, size, mmap.PROT_READ | mmap.PROT_WRITE, flags, descriptor, offset)
    if address == -1:
        raise OSError(ctypes.get_errno(), f"cannot map {size} bytes: {os.strerror(ctypes.get_errno())}")
    _libc.madvise(address, size, mmap.MADV_DONTFORK)
    memory = (ctypes.c_char * size).from_address(address)
    weakref.finalize(memory, _unmap, os.getpid(), address, size, is_temporary).atexit = False
    return memory


def allocate(size: int) -> Any:
    """The kernel makes huge pages several times as fast as small ones, if it has any."""
    memory = map_file(-1, size, mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS)
    _libc.madvise(ctypes.addressof(memory), size, _MADV_HUGEPAGE)
    return memory


def _read_roles(descriptor: int) -> List[Any]:
    return list(_ROLE.iter_unpack(os.pread(descriptor, os.fstat(descriptor).st_size, 0)))


def _name(sizes: Iterable[int]) -> List[Tuple[int, int]]:
    """Names each blob by its size, and its number among those of that size. Its index would change with each
    blob that comes or goes before it."""
    counts: Dict[int, int] = collections.defaultdict(int)
    names = []
    for size in sizes:
        counts[size] += 1
        names.append((size, counts[size]))
    return names


def write_all(descriptor: int, data: memoryview, offset: int) -> None:
    while data:
        written = os.pwrite(descriptor, data, offset)
        data, offset = data[written:], offset + written


class Mapping:
    """A snapshot's file in memory. It stays mapped, since the member hands it out again."""

    def __init__(self, memory: Any) -> None:
        self.memory = memory
        self.unpin: Optional[Callable[[], None]] = None
        self.may_pin = True

    def close(self) -> None:
        if self.unpin:
            self.unpin()


class Snapshot:
    def __init__(self) -> None:
        self.restored: List[Tuple[Any, int, int]] = []  # the mapping, offset and size of each blob
        self._mappings: Dict[Tuple[int, int], Mapping] = {}
        self._generation = 0

    def open(self, offset: int, descriptors: List[int]) -> None:
        """Takes the files of STATE."""
        part, fetched = (map_file(each, os.fstat(each).st_size, mmap.MAP_PRIVATE)
                         for each in descriptors[::2])
        roles = _read_roles(descriptors[1])
        for each in descriptors:
            os.close(each)
        self.restored = [(part, offset + begin, size) if begin else (fetched, roles[index][2], size)
                         for index, (_, begin, size) in enumerate(read_table(part, offset)[1])]

    def lay_out(self, target: Target, sizes: Sequence[int], has_peers: bool,
                digest: Callable[[int], bytes]) -> Tuple[bytes, List[int], int]:
        """Returns the head with its table, each blob's offset in the part or 0, and the size of the part.

        No blob has an offset if the ranks have to compare their tables first, or if the part would not fit.
        """
        roles, is_first = [_OWNS] * len(sizes), False
        if has_peers and sum(sizes) >= _LARGE_STATE_BYTES:
            told = _read_roles(target.roles_descriptor)
            known, is_first = dict(zip(_name(each[0] for each in told), (each[1] for each in told))), not told
            roles = [known.get(name, _STORES) if name[0] >= _LARGE_BYTES and index >= FIRST_DATA else _OWNS
                     for index, name in enumerate(_name(sizes))]
        offsets = []
        end = table_end = _align(HEAD.size + len(sizes) * BLOB.size)
        for size, role in zip(sizes, roles):
            offsets.append(0 if role == _OMITS else end)
            end += 0 if role == _OMITS else _align(size)
        if is_first or end > target.most_bytes:
            offsets, end = [0] * len(sizes), table_end
        table = b"".join(BLOB.pack(digest(index) if role != _OWNS else b"", offset, size)
                         for index, (role, offset, size) in enumerate(zip(roles, offsets, sizes)))
        return HEAD.pack(MAGIC, end, len(sizes)) + table, offsets, end

    def map_ahead(self, descriptor: int) -> Mapping:
        """Maps a file whose pages the member has reserved."""
        status = os.fstat(descriptor)
        key = status.st_dev, status.st_ino
        if key in self._mappings and len(self._mappings[key].memory) < status.st_size:
            self._mappings.pop(key).close()
        if key not in self._mappings:
            self._mappings[key] = Mapping(
                map_file(descriptor, status.st_size, mmap.MAP_SHARED | _MAP_POPULATE))
        return self._mappings[key]

    def reserve(self, target: Target, size: int) -> Optional[Mapping]:
        """Makes room for a part. Returns its file's mapping, unless the file lies on a disk."""
        status, end = os.fstat(target.descriptor), target.offset + size
        key = status.st_dev, status.st_ino
        for each, old in list(self._mappings.items()):
            if len(old.memory) < end if each == key else target.generation != self._generation:
                self._mappings.pop(each).close()
        self._generation = target.generation
        if target.dirty_bytes:
            os.ftruncate(target.descriptor, max(end, status.st_size))
            return None
        mapping = self._mappings.get(key)
        # A state that grows a little with each copy is not mapped and pinned again each time.
        length = len(mapping.memory) if mapping else end + min(size // 128, 16 << 20) + (1 << 16)
        if not mapping or status.st_size < length:
            # Reserving the pages gives an error where touching them would give SIGBUS.
            os.posix_fallocate(target.descriptor, 0, length)
        if not mapping:
            mapping = Mapping(map_file(target.descriptor, length, mmap.MAP_SHARED | _MAP_POPULATE))
        return self._mappings.setdefault(key, mapping)
