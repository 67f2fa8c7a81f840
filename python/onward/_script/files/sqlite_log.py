"""The log of a rank's changes to its databases: RUN/script/databases/START.RANK, in lines of JSON.

A line is written before its change is committed. An undo is logged too, so any note can be restored.
"""
import contextlib
import glob
import json
import os
import sys
import threading
from typing import Any, Dict, Iterator, List, Optional, Tuple

from . import sqlite_changes
from .libfiles import surviving, suspended
from .sqlite_changes import Change

CREATED = ["file", "", None, None]  # in the place of a change: the script has made the database
_BUSY_S = 60.0


def connect(path: str) -> Any:
    return contextlib.closing(sys.modules["sqlite3"].Connection(path, _BUSY_S, isolation_level=None))


def _read(path: str, offset: int = 0) -> Iterator[Tuple[int, str, Change]]:
    with open(path, "rb") as file:
        file.seek(offset)
        for line in file:
            with contextlib.suppress(ValueError):  # A kill has torn it.
                database, *change = json.loads(line, object_hook=_decode)
                yield offset, database, change
            offset += len(line)


def _decode(pairs: Dict[str, Any]) -> Any:
    return bytes.fromhex(pairs["\0"]) if "\0" in pairs else pairs


class Log:
    def __init__(self, run: str, rank: str, start: int) -> None:
        self._folder, self._rank, self.start = os.path.join(run, "script", "databases"), rank, start
        self._descriptor: Optional[int] = None
        self._lock = threading.RLock()

    def _path(self, start: int) -> str:
        return os.path.join(self._folder, f"{start}.{self._rank}")

    def _list(self, rank: Any) -> List[Tuple[int, str]]:
        paths = glob.glob(os.path.join(glob.escape(self._folder), f"*.{rank}"))
        return sorted((int(os.path.basename(path).partition(".")[0]), path) for path in paths)

    def size(self) -> int:
        return 0 if self._descriptor is None else os.fstat(self._descriptor).st_size

    def add(self, database: str, change: Change) -> None:
        line = json.dumps([database, *change], default=lambda data: {"\0": data.hex()}) + "\n"
        with self._lock, surviving(database):
            if self._descriptor is None:
                os.makedirs(self._folder, 0o700, exist_ok=True)
                flags = os.O_WRONLY | os.O_CREAT | os.O_APPEND
                self._descriptor = os.open(self._path(self.start), flags, 0o600)
            os.write(self._descriptor, line.encode())

    def since(self, database: str, start: int, offset: int) -> List[Change]:
        """Returns this rank's changes of one database, from an offset in the log of that start on."""
        return [change for number, log in self._list(self._rank) if number >= start
                for _, path, change in _read(log, offset if number == start else 0)
                if path == database and change != CREATED]

    def of_task(self, database: str) -> List[Change]:
        """Returns all ranks' changes of one database."""
        return [change for _, log in self._list("*") for _, path, change in _read(log)
                if path == database and change != CREATED]

    def forget(self) -> None:
        for _, path in self._list(self._rank):
            os.remove(path)

    def roll_back(self, start: int, offset: int, begun: Dict[str, int]) -> Dict[str, List[Change]]:
        """Undoes all changes after a note, and returns those of the transactions that were open at it.

        `begun` has the offset at which each such transaction began.
        """
        undone: Dict[str, List[Change]] = {}
        owed: Dict[str, List[Change]] = {}
        for number, log in (each for each in self._list(self._rank) if each[0] >= start):
            for at, path, change in _read(log, min([offset, *begun.values()]) if number == start else 0):
                if number > start or at >= begun.get(path, offset):
                    undone.setdefault(path, []).append(change)
                    if number == start and at < offset:
                        owed.setdefault(path, []).append(change)
        for path, changes in undone.items():
            with suspended(), surviving(path):
                self._undo(path, changes)
        return owed

    def _undo(self, path: str, changes: List[Change]) -> None:
        if not os.path.exists(path):
            return
        __import__("sqlite3")
        with connect(path) as connection:
            sqlite_changes.undo(connection, [each for each in changes if each != CREATED],
                                lambda change: self.add(path, change))
            is_empty = not sqlite_changes.run(connection, "SELECT 1 FROM sqlite_master")
        if is_empty and CREATED in changes:
            os.remove(path)
