"""How a copy holds the objects that stand for open files."""
import io
import os
from typing import Any, Dict

from .rows import Calls


def _get_file(file: Any) -> Any:
    """A file that is read by next() cannot tell its position, and counts as an iterator."""
    if file.closed or not isinstance(getattr(file, "name", 0), (str, os.PathLike)):
        return None
    try:
        position = None if file.writable() else file.tell()
    except OSError:
        position = None
    return os.fspath(file.name), getattr(file, "mode", "r"), getattr(file, "encoding", None), position


def _put_file(file: Any, state: Any) -> None:
    if state and state[3] is not None and not file.closed:
        file.seek(state[3])


def _make_file(_: Any, state: Any) -> Any:
    if not state:
        raise LookupError("a closed file")
    mode = state[1].replace("w", "a").replace("x", "a")
    return open(state[0], mode, encoding=state[2])


ROWS: Dict[Any, Calls] = {
    **dict.fromkeys((io.TextIOWrapper, io.BufferedReader, io.BufferedWriter, io.BufferedRandom, io.FileIO),
                    Calls(_get_file, _put_file, _make_file)),
}
