"""The store in which the workers of a new process group find each other: keys on the launcher's board."""
import base64
import contextlib
import datetime
import glob
import hashlib
import itertools
import os
import shutil
import zlib
from typing import Any, Callable, Iterator, List, Optional

import torch.distributed as dist

from .._runtime import channel

_MEETING_S = 60  # in which the workers of a new group have to find each other


def find_folder(directory: str, number: int, rank: int) -> str:
    """Returns the path that names a group's keys. The first worker removes those of earlier groups."""
    name = f"torch.{number}"
    if rank == 0 and channel.has_keeper():
        with contextlib.suppress(OSError):  # Connecting reports that.
            channel.Call("forget", key="torch.", **{"except": f"{name}/"}).close()
    elif rank == 0:
        for path in glob.glob(os.path.join(glob.escape(directory), "torch.*")):
            if os.path.basename(path) != name:
                shutil.rmtree(path, ignore_errors=True)
    return os.path.join(directory, name)


class Store(dist.Store):
    """Each wait ends when is_wanted() is false."""

    def __init__(self, folder: str, rank: int, is_wanted: Callable[[], bool]) -> None:
        super().__init__()
        (self._directory, self._name), self._rank, self._is_wanted = os.path.split(folder), rank, is_wanted

    def _key(self, key: str) -> str:
        return f"{self._name}/{hashlib.blake2b(key.encode(), digest_size=12).hexdigest()}"

    def _look_for_loss(self) -> None:
        if not self._is_wanted():
            raise RuntimeError("a worker was lost")

    @contextlib.contextmanager
    def _as_torch(self) -> Iterator[None]:
        """torch's own stores fail with a RuntimeError."""
        try:
            yield
        except OSError as error:
            self._look_for_loss()
            raise RuntimeError(str(error)) from error

    def set(self, key: str, value: Any) -> None:
        """gloo's values have a number for each worker, and shrink well."""
        packed = zlib.compress(value.encode() if isinstance(value, str) else bytes(value))
        with self._as_torch():
            channel.put(self._directory, self._key(key), base64.b64encode(packed).decode(), True,
                        self._is_wanted)

    def get(self, key: str) -> bytes:
        with self._as_torch():
            if (value := channel.get(self._directory, self._key(key), _MEETING_S, self._is_wanted)) is None:
                raise TimeoutError(f"a worker did not come to the process group within {_MEETING_S} s")
        return zlib.decompress(base64.b64decode(value))

    def check(self, keys: List[str]) -> bool:
        with self._as_torch():
            return all(channel.get(self._directory, self._key(key)) for key in keys)

    def add(self, key: str, amount: int) -> int:
        """Each amount takes the first free one of a row of keys. torch counts so who has come."""
        self._look_for_loss()
        own, total = f"{amount} {self._rank} {os.urandom(8).hex()}", 0
        with self._as_torch():
            for name in (f"{self._key(key)}.{number}" for number in itertools.count()):
                value = channel.put(self._directory, name, own, False, self._is_wanted) if amount \
                    else channel.get(self._directory, name)
                total += int(value.split()[0]) if value else 0
                if value in (own, None):
                    break
        return total

    def wait(self, keys: List[str], timeout: Optional[datetime.timedelta] = None) -> None:
        for key in keys:
            self.get(key)
