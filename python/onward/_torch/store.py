"""The store in which the workers of a new process group find each other.

Each key is a file in the run directory. torch's FileStore needs locks, which some shared file systems lack.
"""
import contextlib
import datetime
import glob
import hashlib
import os
import shutil
import time
from typing import Any, Callable, List, Optional

import torch.distributed as dist

_MEETING_S = 60  # in which the workers of a new group have to find each other
_LOOK_S = 0.002


def find_folder(directory: str, number: int, rank: int) -> str:
    """Returns the path of a group's folder. The first worker deletes those of earlier groups."""
    name = f"torch.{number}"
    for path in glob.glob(os.path.join(glob.escape(directory), "torch.*")):
        if rank == 0 and os.path.basename(path) != name:
            shutil.rmtree(path, ignore_errors=True)
    return os.path.join(directory, name)


class Store(dist.Store):
    """A folder with one file for each key. Each wait for a key ends when is_wanted() is false."""

    def __init__(self, folder: str, rank: int, is_wanted: Callable[[], bool]) -> None:
        super().__init__()
        self._folder, self._rank, self._is_wanted = folder, rank, is_wanted

    def _names(self) -> List[str]:
        """Listing the folder makes NFS forget that a file was missing."""
        try:
            return os.listdir(self._folder)
        except OSError:
            return []

    def _write(self, name: str, value: bytes) -> None:
        path = os.path.join(self._folder, f"new.{self._rank}")
        try:
            os.makedirs(self._folder, 0o755, exist_ok=True)
            with open(path, "wb") as file:
                file.write(value)
            os.replace(path, os.path.join(self._folder, name))
        except OSError as error:  # The workers of a later lineup remove this folder.
            raise RuntimeError(str(error)) from error

    def _read(self, name: str) -> bytes:
        try:
            with open(os.path.join(self._folder, name), "rb") as file:
                return file.read()
        except OSError as error:
            raise RuntimeError(str(error)) from error

    def _look_for_loss(self) -> None:
        if not self._is_wanted():
            raise RuntimeError("a worker was lost")

    def set(self, key: str, value: Any) -> None:
        self._write(_name(key), value.encode() if isinstance(value, str) else bytes(value))

    def get(self, key: str) -> bytes:
        self.wait([key])
        return self._read(_name(key))

    def check(self, keys: List[str]) -> bool:
        return set(map(_name, keys)) <= set(self._names())

    def add(self, key: str, amount: int) -> int:
        """Each worker counts in a file of its own. torch counts who has come, and asks until all have."""
        self._look_for_loss()
        prefix = f"{_name(key)}."
        own = f"{prefix}{self._rank}"
        if amount:
            self._write(own, b"%d" % (amount + (int(self._read(own)) if own in self._names() else 0)))
        return sum(int(self._read(name)) for name in self._names() if name.startswith(prefix))

    def wait(self, keys: List[str], timeout: Optional[datetime.timedelta] = None) -> None:
        limit = time.monotonic() + _MEETING_S
        with contextlib.suppress(OSError):  # NFS would remember a missing folder for up to a minute.
            os.mkdir(self._folder, 0o755)
        while not self.check(keys):
            self._look_for_loss()
            if time.monotonic() > limit:
                raise RuntimeError(f"a worker did not come to the process group within {_MEETING_S} s")
            time.sleep(_LOOK_S)


def _name(key: str) -> str:
    return hashlib.blake2b(key.encode(), digest_size=12).hexdigest()
