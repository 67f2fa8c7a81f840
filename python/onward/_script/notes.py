"""Small JSON files in the run directory, by which one start tells something to later ones."""
import contextlib
import json
import os
from typing import Any


def read(path: str) -> Any:
    """Returns None if the file is missing or damaged."""
    with contextlib.suppress(OSError, ValueError), open(path) as file:
        return json.load(file)


def write(path: str, value: Any) -> None:
    """A kill leaves the old file or the new one. A full disk leaves the old one."""
    unfinished = f"{path}.{os.urandom(4).hex()}"
    try:
        with open(unfinished, "w") as file:
            json.dump(value, file)
        os.replace(unfinished, path)
    except OSError:
        remove(unfinished)


def remove(path: str) -> None:
    with contextlib.suppress(OSError):
        os.remove(path)
