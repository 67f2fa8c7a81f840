"""The file of one frozen tensor: its bytes, and then their CRC-32. All checkpoints of a task share it.

src/store/checkpoint/checkpoint_frozen.c reads the same format.
"""
import contextlib
import glob
import os
import re
import zlib
from typing import Iterable, Iterator

_CHECKSUM_BYTES = 4


def folder_of(run_directory: str) -> str:
    """The folder with all such files of a task."""
    return os.path.join(run_directory, "ckpt", "frozen")


def _sync(folder: str) -> None:
    descriptor = os.open(folder, os.O_RDONLY)
    with contextlib.suppress(OSError):  # Some file systems cannot sync a folder.
        os.fsync(descriptor)
    os.close(descriptor)


def write(folder: str, name: str, pieces: Iterable[memoryview]) -> None:
    """The file is whole and synced, or not there. Several workers may write it at once."""
    path, checksum = os.path.join(folder, name), 0
    unfinished = [f"{path}.{os.urandom(8).hex()}"]
    try:
        with open(unfinished[0], "xb", opener=lambda path, flags: os.open(path, flags, 0o644)) as file:
            for piece in pieces:
                file.write(piece)
                checksum = zlib.crc32(piece, checksum)
            file.write(checksum.to_bytes(_CHECKSUM_BYTES, "little"))
            file.flush()
            os.fsync(file.fileno())
        os.replace(unfinished[0], path)
        unfinished = glob.glob(glob.escape(path) + ".*")  # Killed writers have left those.
    except OSError:
        if not os.path.exists(path):
            raise
    finally:
        for each in unfinished:
            with contextlib.suppress(OSError):
                os.remove(each)
    _sync(folder)


def read(folder: str, name: str, rooms: Iterable[memoryview]) -> Iterator[memoryview]:
    """Fills and yields one room after the other. Damage raises a ValueError behind the last."""
    if not re.fullmatch("[0-9a-f]{32}", name):
        raise ValueError(f"the state has frozen weights called {name!r}; expected 32 hexadecimal digits")
    path, checksum = os.path.join(folder, name), 0
    with open(path, "rb") as file:
        for room in rooms:
            checksum = zlib.crc32(room[:file.readinto(room)], checksum)
            yield room
        if file.read(_CHECKSUM_BYTES + 1) != checksum.to_bytes(_CHECKSUM_BYTES, "little"):
            raise ValueError(f"{path} is damaged; expected the frozen weights that the task has stored there")
