"""Warnings about a training's result. The launcher repeats a recorded one in the task's last line."""
from typing import Set

from . import doubt_file
from .runtime import Runtime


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

    def record(self, text: str) -> None:
        """As warn(), for a model that may be wrong. The task then does not end with status 0."""
        if text not in self._said and self._runtime.is_launched:
            doubt_file.write(self._runtime.directory, text)
        self.warn(text)
