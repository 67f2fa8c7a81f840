"""The forms of the rows in the tables of types."""
from typing import Any, Callable, NamedTuple, Optional


class Value(NamedTuple):
    """`split` gives simpler values, and `join` takes the class and those."""
    split: Callable[[Any], Any]
    join: Callable[[Any, Any], Any]


class Calls(NamedTuple):
    """`make` creates an object for `put`, from the class and the state. None: the object must exist."""
    get: Callable[[Any], Any]
    put: Callable[[Any, Any], Any]
    make: Optional[Callable[[Any, Any], Any]] = None
