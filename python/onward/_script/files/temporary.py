"""Brings back the temporary files and folders that the script's own code makes with tempfile.

Their names get a mark by which libonward-files follows them, and each setup gets the same names. They lie on
one host's disk, so a note also describes them, and a restore names those that differ.
"""
import contextlib
import hashlib
import itertools
import os
import sys
import time
import zlib
from typing import Any, Dict, Iterator, List, Optional

from ..._variables.ownership import is_own_file
from .. import guard
from .libfiles import doubt, suspended

_MARK = "_ow_"  # as in src/preload/files/process.c
_MOST_FILES, _CHECKED_BYTES = 64, 4096


class _Own:
    process = 0
    seed: Optional[str] = None  # during the setup
    count = 0
    setup_end_s = 0.0
    roots: List[str] = []


def _make_names() -> Iterator[str]:
    while True:
        _Own.count += 1
        source = os.urandom(16) if _Own.seed is None else f"{_Own.seed} {_Own.count}".encode()
        yield _MARK + hashlib.blake2b(source, digest_size=5).hexdigest()


def hook(tempfile: Any) -> None:
    plain = tempfile._get_candidate_names

    def get_names() -> Any:
        with guard.FILES:
            caller: Any = sys._getframe(1)
            maker = caller.f_locals
            while caller.f_back and caller.f_globals.get("__name__") in ("tempfile", __package__):
                caller = caller.f_back
            if os.getpid() == _Own.process and is_own_file(caller.f_code.co_filename):
                return _noting(maker.get("dir"), maker.get("pre", maker.get("prefix")),
                               maker.get("suf", maker.get("suffix")), plain())
        return plain()

    tempfile._get_candidate_names = get_names


def _noting(folder: Any, prefix: Any, suffix: Any, plain_names: Iterator[str]) -> Iterator[str]:
    with guard.FILES:
        for name in _make_names():
            with contextlib.suppress(TypeError):
                path = os.path.join(os.fsdecode(folder), os.fsdecode(prefix) + name + os.fsdecode(suffix))
                _Own.roots = [*filter(os.path.exists, _Own.roots[-_MOST_FILES:]), os.path.abspath(path)]
            yield name
    yield from plain_names


def _describe(path: str) -> Optional[List[int]]:
    with contextlib.suppress(OSError), open(path, "rb") as file:
        size = os.fstat(file.fileno()).st_size
        return [size, zlib.crc32(b"".join(os.pread(file.fileno(), _CHECKED_BYTES, at)
                                          for at in (0, size // 2, max(0, size - _CHECKED_BYTES))))]
    return None


def begin(seed: str, noted: Optional[Dict[str, Any]]) -> None:
    _Own.process, _Own.seed, _Own.count = os.getpid(), seed, 0
    if noted:
        _Own.roots, _Own.setup_end_s = noted["roots"], noted["setup_end_s"]
        with suspended():
            for path in (path for path, described in noted["files"].items() if _describe(path) != described):
                doubt(path, "is a temporary file of the script, and is not here as it was at the copy, as "
                            "after a move to another host: keep such files in the output folder")


def end_setup() -> None:
    _Own.seed, _Own.setup_end_s = None, _Own.setup_end_s or time.time()


def _list_files() -> Iterator[str]:
    for root in _Own.roots:
        yield root
        for folder, _, names in os.walk(root):
            yield from (os.path.join(folder, name) for name in names)


def note() -> Dict[str, Any]:
    """The files that have not changed since the setup are left out, since each setup makes them again."""
    described: Dict[str, Any] = {}
    for path in itertools.islice(_list_files(), 16 * _MOST_FILES):
        with contextlib.suppress(OSError):
            if len(described) < _MOST_FILES and os.path.isfile(path) \
                    and os.path.getmtime(path) >= _Own.setup_end_s - 0.01:
                described[path] = _describe(path)
    return {"roots": _Own.roots, "setup_end_s": _Own.setup_end_s, "files": described}
