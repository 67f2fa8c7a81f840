"""Keeps what onward has made of a source file in __pycache__, beside Python's own bytecode."""
import contextlib
import importlib.util
import marshal
import os
import sys
from typing import Any, Callable

_TAG = "onward4"  # Change this with the form of the code, or of flows.File.

Keep = Callable[[str, str, bytes, Callable[[], Any]], Any]


def skip(_path: str, _kind: str, _inputs: bytes, make: Callable[[], Any]) -> Any:
    return make()


def keep(path: str, kind: str, inputs: bytes, make: Callable[[], Any]) -> Any:
    """Returns the result of `make`, which depends only on `path` and `inputs`."""
    cache = importlib.util.cache_from_source(path, optimization=f"{_TAG}{kind}{sys.flags.optimize}")
    digest: Any = importlib.util.source_hash(os.fsencode(path) + inputs)
    head = importlib.util.MAGIC_NUMBER + digest
    with contextlib.suppress(OSError, ValueError, EOFError, TypeError), open(cache, "rb") as file:
        if file.read(len(head)) == head:
            return marshal.loads(file.read())
    made = make()
    if not sys.dont_write_bytecode:
        unfinished = f"{cache}.{os.urandom(8).hex()}"
        with contextlib.suppress(OSError):
            os.makedirs(os.path.dirname(cache), exist_ok=True)
            with open(unfinished, "wb") as written:
                written.write(head + marshal.dumps(made))
            os.replace(unfinished, cache)
    return made
