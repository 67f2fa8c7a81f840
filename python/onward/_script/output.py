"""Keeps a new start from printing again what the task has printed. Such lines go to logs/rank-N.repeated."""
import contextlib
import ctypes
import functools
import io
import os
import re
import stat
import sys
from typing import Any, Callable, Dict, Iterator, List, Optional, Sequence, Tuple

from . import guard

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


class Transcript:
    """A file with the text that Python has written to a pipe or a terminal, which nobody can read back."""

    def __init__(self, path: str, stream: int, is_shown: Callable[[], bool]) -> None:
        self.descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_APPEND, 0o666)
        self._is_shown = is_shown
        files = {id(each): each for each in (sys.stdout, sys.stderr, sys.__stdout__, sys.__stderr__)}
        for file in files.values():
            with contextlib.suppress(ValueError):  # The script has closed or detached it, or it is in memory.
                if isinstance(file, io.TextIOWrapper) and file.fileno() == stream:
                    self._hook(file)

    def _hook(self, file: Any) -> None:
        """A hook below the text would run under the buffer's lock, where a signal handler cannot print."""
        plain, encoding, part = file.write, file.encoding, guard.OUTPUT

        def write(text: str) -> Any:
            count = plain(text)
            with part:
                if self._is_shown():
                    self.append(str.encode(text, encoding, "replace"))
            return count

        file.write = write

    def append(self, data: bytes, write: Callable[[int, bytes], int] = os.write) -> None:
        """`write` is bound early, since a script may print while Python finalizes its modules."""
        try:
            write(self.descriptor, data)
        except OSError:  # On a full disk some lines may be shown twice.
            pass


class Output:
    """`transcript_paths` has a path for each stream."""

    def __init__(self, path: str, transcript_paths: Sequence[str]) -> None:
        self._path, self._transcript_paths = path, transcript_paths
        self._real: List[int] = []
        self._held: List[Tuple[int, List[bytes]]] = []  # a file for each stream, and the lines already shown

    @functools.cached_property
    def _transcripts(self) -> Dict[int, Transcript]:
        """These begin at the end of step 1, so a Python that never trains has none."""
        made = {}
        for stream, real, path in zip(_STREAMS, self._real or _STREAMS, self._transcript_paths):
            with contextlib.suppress(OSError):
                if stat.S_IFMT(os.fstat(real).st_mode) in (stat.S_IFIFO, stat.S_IFSOCK) or os.isatty(real):
                    made[stream] = Transcript(path, stream, lambda: not self._real)
        return made

    def _list_logs(self) -> List[int]:
        """Returns for each stream the file that has its shown text."""
        return [self._transcripts[stream].descriptor if stream in self._transcripts else real
                for stream, real in zip(_STREAMS, self._real or _STREAMS)]

    def sizes(self) -> List[int]:
        return [os.fstat(each).st_size for each in self._list_logs()]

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
        shown = [_read_from(log, size).splitlines() for log, size in zip(self._list_logs(), sizes)]
        if not self._real or not any(shown):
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
            if stream in self._transcripts:
                self._transcripts[stream].append(b"".join(lines[same:]))
            os.close(held)
        self._real, self._held = [], []
