"""Tells of a Python that is newer than those of doc/users/reference/support.md."""
import sys
from typing import Optional

NEWEST_PYTHON = (3, 14)


def doubt_python() -> Optional[str]:
    """onward reads a program's frames and bytecode, and each Python changes those."""
    if sys.version_info[:2] <= NEWEST_PYTHON:
        return None
    return ("onward is tested up to Python {}.{}, and this is {}.{}, on which onward may miss loops or "
            "variables. `onward drill` tries a failure before you rely on it"
            ).format(*NEWEST_PYTHON, *sys.version_info[:2])
