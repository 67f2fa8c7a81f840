"""Finds the files that compiled code keeps open and writes."""
import contextlib
import fcntl
import os
from typing import Any, Dict, Iterable

from .libfiles import library, path_of


def list_sizes(holders: Iterable[Any]) -> Dict[str, int]:
    """`holders` are Python's own open files. A file that is opened for appending is a log, and left out."""
    descriptors, sizes = set(map(int, os.listdir("/proc/self/fd"))) - {0, 1, 2}, {}
    for holder in holders:
        with contextlib.suppress(ValueError, OSError, AttributeError):
            descriptors.discard(holder.fileno())
    for each in filter(library.onward_files_is_plain_output, descriptors):
        with contextlib.suppress(OSError):
            if not fcntl.fcntl(each, fcntl.F_GETFL) & os.O_APPEND:
                sizes[path_of(each)] = os.fstat(each).st_size
    return sizes
