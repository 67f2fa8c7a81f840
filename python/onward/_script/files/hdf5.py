"""Brings back the files that h5py has open for writing.

Each note flushes them, so that their bytes are a whole file, which a rollback puts back like any other. The
library's memory describes the file of the repeated setup, so all objects are opened again at the arrival.
"""
import contextlib
import functools
import os
import struct
import sys
import weakref
from typing import Any, Dict, Iterable, Iterator, List, Tuple

from .. import guard
from .libfiles import library, path_of, surviving, suspended

_SUPERBLOCK = struct.Struct("<8sBBBB32sI")  # of version 3, with addresses of 8 bytes
_objects: Any = weakref.WeakValueDictionary()  # by id(), since h5py's objects are equal by their contents


def _is_writable(file: Any) -> bool:
    h5py = sys.modules["h5py"]
    return bool(file.get_intent() & h5py.h5f.ACC_RDWR) and \
        bool(file.get_access_plist().get_driver() == h5py.h5fd.SEC2)


def _vouch(file: Any) -> None:
    library.onward_files_vouch(file.get_vfd_handle())


def hook(h5py: Any) -> None:
    for kind in (h5py.HLObject, h5py.AttributeManager):
        def begin(new: Any, *arguments: Any, _plain: Any = kind.__init__, **options: Any) -> None:
            _plain(new, *arguments, **options)
            with guard.FILES:
                _objects[id(new)] = new
                if isinstance(new, h5py.File) and _is_writable(new.id):
                    _vouch(new.id)

        kind.__init__ = functools.wraps(kind.__init__)(begin)


def _list_files() -> List[Tuple[Any, List[Any]]]:
    """Returns the identifier of each writable file, with its objects."""
    found: Dict[int, Tuple[Any, List[Any]]] = {}
    for each in list(_objects.values()):
        with contextlib.suppress(ValueError, RuntimeError, TypeError):  # It is closed, or in no file.
            file = sys.modules["h5py"].h5i.get_file_id(each._id)
            found.setdefault(file.id, (file, []))[1].append(each)
    return [each for each in found.values() if _is_writable(each[0])]


def complete() -> List[str]:
    """Returns the paths of the open files."""
    paths = []
    for file, _ in _list_files():
        with surviving(os.fsdecode(file.name)):
            sys.modules["h5py"].h5f.flush(file)
            _vouch(file)
            with suspended():
                paths.append(path_of(file.get_vfd_handle()))
    return paths


def _checksum(data: bytes) -> int:
    """Bob Jenkins's lookup3, as the format of HDF5 specifies it."""
    def rotate(word: int, bits: int) -> int:
        return (word << bits | word >> 32 - bits) % 2**32

    state = [(0xDEADBEEF + len(data)) % 2**32] * 3
    for at in range(0, len(data), 12):
        words = struct.unpack("<3I", data[at:at + 12].ljust(12, b"\0"))
        a, b, c = ((each + word) % 2**32 for each, word in zip(state, words))
        if at + 12 < len(data):
            for bits in (4, 6, 8, 16, 19, 4):
                a, b, c = b, (c + b) % 2**32, (a - c) % 2**32 ^ rotate(c, bits)
        state = [a, b, c]
    a, b, c = state
    for bits in (14, 11, 25, 16, 4, 14, 24):
        a, b, c = b, ((c ^ b) - rotate(b, bits)) % 2**32, a
    return b


def mark_closed(paths: Iterable[str]) -> None:
    """The newest format marks a file while it is open, and HDF5 refuses to open such a file."""
    for path in paths:
        with contextlib.suppress(OSError, struct.error), suspended(), open(path, "r+b") as file:
            signature, version, *sizes, flags, addresses, _ = _SUPERBLOCK.unpack(file.read(_SUPERBLOCK.size))
            if (signature[1:4], version, sizes) == (b"HDF", 3, [8, 8]) and flags:
                head = _SUPERBLOCK.pack(signature, version, *sizes, 0, addresses, 0)[:-4]
                os.pwrite(file.fileno(), head + struct.pack("<I", _checksum(head)), 0)


def _reopen(path: str, name: bytes, access: Any, objects: List[Tuple[Any, Any]]) -> None:
    h5py = sys.modules["h5py"]
    if not os.path.exists(path):
        return  # The script has closed and removed it since its setup.
    is_same = os.path.exists(name) and os.path.samefile(name, path)
    file = h5py.h5f.open(name if is_same else os.fsencode(path), h5py.h5f.ACC_RDWR, fapl=access)
    for each, inner in objects:
        with contextlib.suppress(KeyError, TypeError):  # The script has deleted it since its setup.
            each._id = file if isinstance(each, h5py.File) else h5py.h5o.open(file, inner)
            getattr(each, "_cache_props", {}).clear()
    _vouch(file)


@contextlib.contextmanager
def reopened() -> Iterator[None]:
    """The files are closed within this block."""
    closed = []
    for file, objects in _list_files():
        h5py, path = sys.modules["h5py"], path_of(file.get_vfd_handle())
        with surviving(path):
            names = [(each, h5py.h5i.get_name(each._id)) for each in objects]
            closed.append((path, file.name, file.get_access_plist(), names))
            h5py.File(file).close()
    yield
    for each in closed:
        with surviving(each[0]):
            _reopen(*each)
