"""The calls of libonward-files (src/preload/files/files.h), and the warnings about files."""
import contextlib
import ctypes
import errno
import os
import re
from typing import Any, Iterator, List

library: Any = ctypes.CDLL(None)  # The member has preloaded it.
_SCRATCH = re.compile(r".*/files/\d+/(scratch(/\.waypoint-\d+)?|witness)(?=/)")
_INPUT_ERROR, _NO_SPACE = -7, -9  # ONWARD_ERR_INPUT and ONWARD_ERR_NO_SPACE
_warned: List[str] = []


class ChangedInput(OSError):
    """The job script has changed a file that the saved state was computed from."""


def check(code: int) -> None:
    if code != 0:
        library.onward_files_text.restype = ctypes.c_char_p
        text = os.fsdecode(library.onward_files_text())
        if code == _NO_SPACE:
            raise OSError(errno.ENOSPC, text)
        raise (ChangedInput if code == _INPUT_ERROR else OSError)(text)


def fetch(function: Any, *arguments: Any) -> bytes:
    """Calls a function whose last two parameters return bytes."""
    data, size = ctypes.c_void_p(), ctypes.c_size_t()
    check(function(*arguments, ctypes.byref(data), ctypes.byref(size)))
    return ctypes.string_at(data, size.value)


@contextlib.contextmanager
def suspended() -> Iterator[None]:
    library.onward_files_suspend()
    try:
        yield
    finally:
        library.onward_files_resume()


def place_of(descriptor: int) -> str:
    """Returns where an open file really lies, which may be in the scratch tree."""
    return os.readlink(f"/proc/self/fd/{descriptor}")


def path_of(descriptor: int) -> str:
    """Returns the path that an open file has for the script."""
    return _SCRATCH.sub("", place_of(descriptor))


def warn(path: str, text: str) -> None:
    if f"{path}: {text}" not in _warned:
        _warned.append(f"{path}: {text}")


def doubt(path: str, text: str, is_risk: bool = False) -> None:
    """The file is not as it should be. With `is_risk`, that holds only in a repeated step."""
    library.onward_files_doubt(os.fsencode(path), text.encode(errors="replace"), int(is_risk))


def repeat_steps(repeats: bool) -> None:
    library.onward_files_repeat_steps(int(repeats))


@contextlib.contextmanager
def surviving(path: str) -> Iterator[None]:
    """An error in onward's work on a file is a warning, and the training goes on."""
    try:
        yield
    except Exception as error:
        warn(path, f"may not be as it should after a restart: {type(error).__name__}: {error}")


def warnings() -> List[str]:
    library.onward_files_warning.restype = ctypes.c_char_p
    texts: Iterator[bytes] = iter(library.onward_files_warning, None)
    found = [*map(os.fsdecode, texts), *_warned]
    _warned.clear()
    return found


def take_error() -> int:
    """Returns the errno of a call that has just failed as in an outage, or 0."""
    return int(library.onward_files_take_error())
