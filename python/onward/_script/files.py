"""Lets the script's files follow its state, by libonward-files (doc/developers/files.md)."""
import builtins
import contextlib
import ctypes
import functools
import io
import os
import weakref
from typing import Any, Dict, Iterator, List, Optional

from .._ranks.imports import after_import

_library: Any = ctypes.CDLL(None)  # The member has preloaded it.
_buffered: Any = weakref.WeakSet()


def watch(holder: Any) -> None:
    """Calls holder.flush() before each copy, for as long as the holder lives."""
    _buffered.add(holder)


def _open_watched(plain: Any, *arguments: Any, **options: Any) -> Any:
    file = plain(*arguments, **options)
    if file.writable():
        watch(file)
    return file


def _hook_safetensors(module: Any) -> None:
    """safetensors renames its file by a system call of its own, which the library would not see."""
    plain = module.serialize_file

    @functools.wraps(plain)
    def serialize_file(data: Any, filename: Any, *arguments: Any, **options: Any) -> Any:
        unfinished = f"{os.fspath(filename)}.{os.urandom(4).hex()}"
        with open(unfinished, "xb") as file:
            real = os.readlink(f"/proc/self/fd/{file.fileno()}")  # A repeated setup writes elsewhere.
        try:
            with suspended():
                plain(data, real, *arguments, **options)
            os.replace(unfinished, filename)
        except BaseException:
            os.remove(unfinished)
            raise

    module.serialize_file = serialize_file


def watch_writers() -> None:
    """Call this before any library is imported."""
    for name in ("safetensors.torch", "safetensors.numpy"):
        after_import(name, _hook_safetensors)
    # A partial, like the built-in function, does not become a method in a class.
    watched = functools.update_wrapper(functools.partial(_open_watched, io.open), io.open)
    vars(builtins)["open"] = vars(io)["open"] = watched


def flush() -> None:
    for holder in list(_buffered):
        with contextlib.suppress(ValueError, RuntimeError, BrokenPipeError):  # It is closed.
            holder.flush()


def _check(code: int) -> None:
    if code != 0:
        _library.onward_files_text.restype = ctypes.c_char_p
        raise OSError(os.fsdecode(_library.onward_files_text()))


def begin(run: str, rank: int, ranks: int, start: int, record: Optional[bytes]) -> None:
    _check(_library.onward_files_begin(os.fsencode(run), rank, ranks, ctypes.c_int64(start), record,
                                       ctypes.c_size_t(len(record or b""))))


def end_setup() -> None:
    flush()
    _check(_library.onward_files_end_setup())


def arrive() -> None:
    flush()
    _check(_library.onward_files_arrive())


def note(step: int) -> bytes:
    record, size = ctypes.c_void_p(), ctypes.c_size_t()
    flush()
    _check(_library.onward_files_note(ctypes.c_int64(step), ctypes.byref(record), ctypes.byref(size)))
    return ctypes.string_at(record, size.value)


def detach() -> None:
    """From now on no write of this rank reaches the user's files. The rank still sees its own writes."""
    flush()
    _check(_library.onward_files_detach())


def written() -> Dict[str, int]:
    """Returns the files that this rank has changed since the last call, with the offsets of their new bytes."""
    found, size = ctypes.c_void_p(), ctypes.c_size_t()
    flush()
    _check(_library.onward_files_written(ctypes.byref(found), ctypes.byref(size)))
    pairs = (each.split(b" ", 1) for each in ctypes.string_at(found, size.value).split(b"\0")[:-1])
    return {os.fsdecode(path): int(offset) for offset, path in pairs}


def warnings() -> List[str]:
    _library.onward_files_warning.restype = ctypes.c_char_p
    texts: Iterator[bytes] = iter(_library.onward_files_warning, None)
    return [os.fsdecode(text) for text in texts]


@contextlib.contextmanager
def suspended() -> Iterator[None]:
    _library.onward_files_suspend()
    try:
        yield
    finally:
        _library.onward_files_resume()
