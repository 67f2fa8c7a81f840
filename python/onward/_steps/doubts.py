"""Warnings about a training's result. The launcher repeats a recorded one in the task's last line."""
import contextlib
import os
import zlib
from typing import Set

from .._runtime import evidence
from .._runtime.runtime import Runtime

_FILE = "doubt.txt"  # src/cli/start/ending.c reads it.


class Doubts:
    """Says each text once."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._said: Set[str] = set()

    def warn(self, text: str) -> None:
        """Writes to the event log, which the launcher shows."""
        if text not in self._said:
            self._said.add(text)
            self._runtime.warn(text)

    def warn_once(self, text: str) -> None:
        """As warn(), for a text that any number of workers may find."""
        try:
            if self._runtime.is_launched and text not in self._said:
                evidence.claim(self._runtime.directory, f"doubt.{zlib.crc32(text.encode()):x}", {})
        except OSError as error:  # Without the launcher's answer, each worker says it.
            if isinstance(error, FileExistsError):
                self._said.add(text)
        self.warn(text)

    def record(self, text: str) -> None:
        """As warn(), for a model that may be wrong. The task keeps the first such text."""
        if text not in self._said and self._runtime.is_launched:
            with contextlib.suppress(OSError):  # Another worker was first, or the disk is full.
                with open(os.path.join(self._runtime.directory, _FILE), "x",
                          opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
                    file.write(text + "\n")
        self.warn(text)
