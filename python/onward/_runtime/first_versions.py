"""Tells libonward-files which reads are of code, so that these get the task's first versions also behind the
setup (src/preload/files/first_inputs.h). This file is used before PyTorch is imported."""
import ctypes
import functools
import importlib
import importlib.machinery
import linecache
import os
from typing import Any, Callable

_library: Any = ctypes.CDLL(None)  # The launcher may have preloaded it.


def find_edition(run: str) -> int:
    """Returns when a person last started the task, in nanoseconds, or 0. Such a start may have edits."""
    try:
        return os.lstat(os.path.join(run, "first-versions", "begun")).st_mtime_ns
    except OSError:
        return 0


class ReadingCode:
    def __enter__(self) -> None:
        _library.onward_files_read_code(1)

    def __exit__(self, *_: Any) -> None:
        _library.onward_files_read_code(-1)


def _reading_code(plain: Callable[..., Any]) -> Callable[..., Any]:
    @functools.wraps(plain)
    def read(*arguments: Any, **options: Any) -> Any:
        with ReadingCode():
            return plain(*arguments, **options)
    return read


def release(path: Any) -> None:
    """From now on, each start reads this file as it is."""
    if isinstance(path, (str, bytes, os.PathLike)) and hasattr(_library, "onward_files_take_edit"):
        _library.onward_files_take_edit(os.fsencode(path))


def _taking_edit(plain: Callable[..., Any]) -> Callable[..., Any]:
    """A program that loads a module again wants its new version."""
    @functools.wraps(plain)
    def reload(module: Any) -> Any:
        release(getattr(module, "__file__", None))
        return plain(module)
    return reload


@functools.lru_cache(maxsize=None)
def follow_code() -> None:
    if not hasattr(_library, "onward_files_read_code"):
        return
    loader, finder = importlib.machinery.SourceFileLoader, importlib.machinery.FileFinder
    for owner, name in ((loader, "get_data"), (loader, "path_stats"), (finder, "find_spec"),
                        (linecache, "updatecache")):
        setattr(owner, name, _reading_code(getattr(owner, name)))
    setattr(importlib, "reload", _taking_edit(importlib.reload))


@functools.lru_cache(maxsize=None)
def end_setup() -> None:
    """For a program that uses the module. A changed input that is too large for a copy ends the process."""
    if hasattr(_library, "onward_files_end_first_inputs"):
        _library.onward_files_end_first_inputs()
        follow_code()
