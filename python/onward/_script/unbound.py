"""A stand-in for a built-in function."""
import functools
from typing import Any


class Unbound(functools.partial):  # type: ignore[type-arg]
    """Like a built-in function, this does not become a method when a class stores it. From Python 3.14 on, a
    plain partial does."""

    def __get__(self, _instance: Any, _owner: Any = None) -> "Unbound":
        return self
