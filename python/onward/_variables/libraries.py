"""Finds the state of a training in the globals of libraries, where no variable of the script reaches it.

Most of those globals are caches, registries and lazy setups, which a new process has to build by itself. So
the search goes by types. It copies random generators, modules and tensors, and it watches numbers.
"""
import contextlib
import operator
import sys
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Any, Callable, Container, Dict, Iterator, List, Tuple

import torch

from . import fields
from .fields import ABSENT, is_name
from .ownership import is_own_module
from .rows import cached, find_row
from .rules import GENERATORS, Kind, kind_of

SCOPE = "0:libraries"
_DEEPEST, _MOST_ITEMS = 3, 64
_DULL = frozenset((type(None), bool, str, bytes, FunctionType, BuiltinFunctionType, ModuleType, type))
_NUMBERS = (int, float)
# settings.py and the script's room have the state of these, and NumPy's own generator.
_KNOWN = ("torch", "numpy", "onward")


@cached
def _is_state(kind: type) -> bool:
    return issubclass(kind, (torch.Tensor, torch.nn.Module)) or bool(find_row(GENERATORS, kind)) \
        and kind_of(kind) is Kind.CALLS


def _contents(value: Any) -> Any:
    """Returns the items or the fields of an object, as the object itself holds them."""
    if type(value) is dict or type(value) is list:
        return value if len(value) <= _MOST_ITEMS else ()
    is_plain = kind_of(type(value)) is Kind.OBJECT and not callable(value)
    return fields.own_dictionary(value) if is_plain else ()


class Libraries:
    """`is_known` tells the objects that the script's variables reach."""

    def __init__(self, is_known: Callable[[Any], Any], ignored: Container[int]) -> None:
        self.found: Dict[str, Any] = {}  # the objects to copy, by their names
        self._is_known, self._ignored = is_known, ignored
        self._spots: List[Tuple[str, Any, Any]] = []  # a name, a table, and a key in it
        self._first: List[Any] = []  # what each spot has held
        numpy = sys.modules.get("numpy.random")
        self._seen = {id(torch.default_generator), id(sys.modules["random"]._inst),
                      id(numpy and numpy.mtrand._rand)}
        for name, module in sorted(sys.modules.copy().items()):
            names = fields.own_dictionary(module) if isinstance(module, ModuleType) else {}
            if "-packages/" in str(names.get("__file__")) and name.partition(".")[0] not in _KNOWN \
                    and not is_own_module(module) and id(module) not in ignored:
                with contextlib.suppress(Exception):  # No odd object may end the search of other modules.
                    self._search(name, names, 1)

    def _search(self, name: str, table: Any, depth: int) -> None:
        pairs = enumerate(table) if type(table) is list else table.items()
        for key, value in [pair for pair in pairs if type(pair[1]) not in _DULL]:
            kind = type(value)
            if id(value) in self._seen or not is_name(key) or str(key).startswith("__"):
                continue
            if kind in _NUMBERS:
                self._watch(f"{name}.{key}", table, key, value)
            elif id(value) in self._ignored or self._is_known(value):
                continue
            elif _is_state(kind):
                self._seen.add(id(value))
                self.found[f"{name}.{key}"] = value
                self._watch(f"{name}.{key}", table, key, value)
            elif depth < _DEEPEST and (inner := _contents(value)):
                self._seen.add(id(value))
                self._search(f"{name}.{key}", inner, depth + 1)

    def _watch(self, name: str, table: Any, key: Any, value: Any) -> None:
        if type(table) is not list:
            self._spots.append((name, table, key))
            self._first.append(value)

    def list_changed(self) -> Iterator[Tuple[str, Any]]:
        """Yields the name and the first value of each number that differs, and of each replaced object."""
        values = [table.get(key, ABSENT) for _, table, key in self._spots]
        if all(map(operator.is_, values, self._first)):
            return
        for (name, _, _), first, value in zip(self._spots, self._first, values):
            if value is not first and not (type(value) in _NUMBERS and type(first) in _NUMBERS
                                           and value == first):
                yield name, first
