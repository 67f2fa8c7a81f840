"""Checks that a framework still has the private names that onward uses. Each has a table in private.py."""
import functools
import operator
import types
from typing import Any, FrozenSet, Mapping, NoReturn


@functools.lru_cache(maxsize=None)
def _names_in(kind: type, package: str) -> FrozenSet[str]:
    """The attributes that the methods of a class use, as far as those are of the package."""
    return frozenset(name for base in kind.__mro__ if package in base.__module__.partition(".")[0]
                     for key, each in vars(base).items() for name in (key, *_used_by(each)))


def _used_by(method: Any) -> Any:
    while hasattr(method, "__wrapped__"):
        method = method.__wrapped__
    return method.__code__.co_names if isinstance(method, types.FunctionType) else ()


def _refuse(package: Any, missing: str) -> NoReturn:
    raise RuntimeError(f"{package.__name__} {package.__version__} has no {missing}, which onward needs; "
                       "expected a release that doc/users/reference/trainers.md names") from None


def check(package: Any, roots: Any, table: Mapping[str, str]) -> None:
    """The table has names by the path of their owner in `roots`. An owner is an object, class or function."""
    for path, names in table.items():
        try:
            owner = operator.attrgetter(path)(roots)
        except AttributeError:
            _refuse(package, path)
        family = package.__name__.partition(".")[0].rpartition("_")[2]  # as "lightning" of lightning_fabric
        known = _names_in(owner if isinstance(owner, type) else type(owner), family)
        for name in names.split():
            if name not in (*known, *_used_by(owner)) and not hasattr(owner, name):
                _refuse(package, f"{path}.{name}")
