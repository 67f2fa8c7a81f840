"""Keeps a new start from printing again what the task has printed. Such lines go to logs/rank-N.repeated."""
import contextlib
import ctypes
import os
import re
import stat
import sys
from typing import Iterator, List, Optional, Sequence, Tuple

_STREAMS = (1, 2)
_MOST_BYTES = 1 << 20


def flush() -> None:
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(AttributeError, ValueError, OSError):
            stream.flush()
    ctypes.CDLL(None).fflush(None)


def _is_file(descriptor: int) -> bool:
    return stat.S_ISREG(os.fstat(descriptor).st_mode)


def _read_from(descriptor: int, offset: int) -> bytes:
    if not _is_file(descriptor):
        return b""
    try:
        with open(f"/proc/self/fd/{descriptor}", "rb") as file:
            file.seek(offset)
            return file.read(_MOST_BYTES)
    except OSError:
        return b""


def _shape(line: bytes) -> bytes:
    """Times and rates differ when a line is printed again."""
    return re.sub(rb"[\d\s]+", b"", line)


class Output:
    def __init__(self, path: str) -> None:
        self._path = path
        self._real: List[int] = []
        self._held: List[Tuple[int, List[bytes]]] = []  # a file for each stream, and the lines already shown

    def sizes(self) -> List[int]:
        return [os.fstat(each).st_size for each in self._real or _STREAMS]

    def write(self, text: str) -> None:
        os.write(self._real[1] if self._real else 2, f"onward: {text}\n".encode(errors="replace"))

    def mute(self) -> None:
        flush()
        self._real = [os.dup(each) for each in _STREAMS]
        descriptor = os.open(self._path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC | os.O_APPEND, 0o666)
        for each in _STREAMS:
            os.dup2(descriptor, each)
        os.close(descriptor)

    @contextlib.contextmanager
    def shown(self) -> Iterator[None]:
        """A process that is started in here gets the real streams."""
        flush()
        muted = [os.dup(each) for each in _STREAMS[:len(self._real)]]
        for stream, real in zip(_STREAMS, self._real):
            os.dup2(real, stream)
        try:
            yield
        finally:
            for stream, each in zip(_STREAMS, muted):
                os.dup2(each, stream)
                os.close(each)

    def divert(self) -> None:
        """Sends all further output into memory, where read_diverted() finds it."""
        flush()
        self._real = self._real or [os.dup(each) for each in _STREAMS]
        for stream in _STREAMS:
            os.dup2(ctypes.CDLL(None).memfd_create(b"onward-output", 1), stream)

    def read_diverted(self) -> List[bytes]:
        flush()
        return [_read_from(stream, 0) for stream in _STREAMS]

    def read_logs(self, sizes: Sequence[int]) -> List[Optional[bytes]]:
        """Returns what the logs have behind `sizes`, and None for a stream that is no file, as under srun."""
        flush()
        return [_read_from(each, size) if _is_file(each) else None
                for each, size in zip(self._real or _STREAMS, sizes)]

    def hold_back(self, sizes: Sequence[int]) -> None:
        """Call this before the step that a failure has interrupted. `sizes` are those of the logs at that
        step's beginning: the lines behind them are not shown again."""
        shown = [_read_from(real, size).splitlines() for real, size in zip(self._real, sizes)]
        if not any(shown):
            self.unmute()
            return
        flush()
        for stream, lines in zip(_STREAMS, shown):
            self._held.append((ctypes.CDLL(None).memfd_create(b"onward-output", 1), lines))
            os.dup2(self._held[-1][0], stream)

    @property
    def holds_back(self) -> bool:
        return bool(self._held)

    def unmute(self) -> None:
        flush()
        for stream, real in zip(_STREAMS, self._real):
            os.dup2(real, stream)
            os.close(real)
        for stream, (held, shown) in zip(_STREAMS, self._held):
            lines = os.pread(held, os.fstat(held).st_size, 0).splitlines(keepends=True)
            same = next((index for index, (new, old) in enumerate(zip(lines, shown))
                         if _shape(new) != _shape(old)), min(len(lines), len(shown)))
            with open(stream, "wb", closefd=False) as file:
                file.writelines(lines[same:])
            os.close(held)
        self._real, self._held = [], []
