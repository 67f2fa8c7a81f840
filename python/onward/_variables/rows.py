"""The forms of the rows in the tables of types, and the search in such a table."""
import functools
from typing import Any, Callable, Container, Dict, NamedTuple, Optional, TypeVar

Result = TypeVar("Result")


class Value(NamedTuple):
    """`split` gives simpler values, and `join` takes the class and those."""
    split: Callable[[Any], Any]
    join: Callable[[Any, Any], Any]


class Calls(NamedTuple):
    """`make` creates an object for `put`, from the class and the state. None: the object must exist.

    `fits` says whether a present object can take the state, which one of another file cannot.
    `parts` gives the first items of a present object's state, so that a restore does not make them again.
    """
    get: Callable[[Any], Any]
    put: Callable[[Any, Any], Any]
    make: Optional[Callable[[Any, Any], Any]] = None
    fits: Callable[[Any, Any], bool] = lambda _object, _state: True
    parts: Callable[[Any], Any] = lambda _object: ()


class Shell(NamedTuple):
    """Of an object that is copied by its fields, except for the `hidden` ones, which belong to its process.

    `seed` gives plain data about the hidden part. `make` takes the class and the seed. `finish` takes the
    object, the seed and whether the restore has made the object, once all variables are loaded. `is_named`:
    `make` finds the one object that has the seed as its name.
    """
    hidden: Container[str] = ()
    seed: Callable[[Any], Any] = lambda _: None
    make: Optional[Callable[[Any, Any], Any]] = None
    finish: Optional[Callable[[Any, Any, bool], Any]] = None
    is_named: bool = False


class Inside(NamedTuple):
    """`read` gives an object's fields, and `write` takes a name and a value.

    For an object that also has items, `pairs` gives the keys and the values, and `fill` takes both.
    """
    read: Callable[[Any], Dict[str, Any]]
    write: Callable[[Any, str, Any], Any] = lambda *_: None
    pairs: Any = None
    fill: Any = None


def cached(function: Callable[[type], Result]) -> Callable[[type], Result]:
    """Goes by identity, since a metaclass may compare its classes in any way, or refuse to hash them."""
    known: Dict[int, Any] = {}

    @functools.wraps(function)
    def look_up(kind: type) -> Any:
        try:
            return known[id(kind)][0]
        except KeyError:
            return known.setdefault(id(kind), (function(kind), kind))[0]

    return look_up


def find_row(table: Dict[Any, Any], kind: type) -> Any:
    """A key is a class, or "package.Class" for one that may not be imported. Subclasses match."""
    for each in kind.__mro__:
        row = table.get(each) if type(each).__hash__ is not None else None
        row = row or table.get(f"{str(each.__module__).partition('.')[0]}.{each.__name__}")
        if row:
            return row
    return None
