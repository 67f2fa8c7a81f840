"""Reads and writes the fields and the items of any object, without calling the object's own code."""
import collections
import functools
import sys
from types import FunctionType, MethodType, ModuleType
from typing import Any, Dict, Iterable, List, Optional

import torch

from .ownership import is_own_file, is_own_module
from .rules import CONTAINERS, SCALARS, slot_descriptors

ABSENT: Any = type("Absent", (), {})()  # in place of a value that does not exist, or cannot be made
_CELL = "closure of "
_ADDRESS = 1 << 32  # A larger key is probably the id() of an object.


def is_name(key: Any) -> bool:
    """Whether a key is the same in another process."""
    return type(key) in SCALARS and not (type(key) is int and key > _ADDRESS)


def is_flat(values: Iterable[Any]) -> bool:
    return SCALARS.issuperset(map(type, values))


def base_of_map(kind: type) -> Any:
    return collections.OrderedDict if issubclass(kind, collections.OrderedDict) else dict


def items_of(value: Any) -> Any:
    """Returns the values of a container in their order, or None for another object."""
    kind = type(value)
    if issubclass(kind, dict):
        return base_of_map(kind).values(value)
    base: Any
    for base in (list, tuple, collections.deque):
        if issubclass(kind, base):
            return value if kind is base else list(base.__iter__(value))
    return None


def keys_of(value: Any) -> Any:
    return base_of_map(type(value)).keys(value)


def fill(container: Any, values: List[Any], keys: Optional[List[Any]] = None) -> None:
    base: Any = next(
        each for each in (collections.OrderedDict, *CONTAINERS) if isinstance(container, each)
    )
    if base in (tuple, frozenset):
        return
    base.clear(container)
    if keys is None:
        (base.update if base is set else base.extend)(container, values)
    for key, value in zip(keys or (), values):
        if key is not ABSENT and value is not ABSENT:
            base.__setitem__(container, key, value)


def _public(names: Any) -> Dict[str, Any]:
    return {name: each for name, each in names.items() if type(name) is str and not name.startswith("__")}


def is_own_class(value: Any) -> bool:
    return is_own_module(sys.modules.get(vars(value).get("__module__"))) and \
        not hasattr(value, "_member_map_")


def _cells(function: FunctionType) -> Dict[str, Any]:
    return {
        _CELL + name: cell for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ())
    }


def _read_function(function: FunctionType) -> Dict[str, Any]:
    """A library's decorators close over its registries, which are no state of the program."""
    if not is_own_file(function.__code__.co_filename):
        if "__wrapped__" in vars(function):
            return {"__wrapped__": vars(function)["__wrapped__"]}
        if "<locals>" not in function.__qualname__:
            return {}
    found = {**vars(function), "__defaults__": function.__defaults__}
    for name, cell in _cells(function).items():
        try:
            found[name] = cell.cell_contents
        except ValueError:  # The variable has no value yet.
            pass
    return found


def own_dictionary(value: Any) -> Any:
    return object.__getattribute__(value, "__dict__") if type(value).__dictoffset__ else {}


def read(value: Any) -> Dict[str, Any]:
    """The result may be the object's own dictionary: do not change it."""
    kind = type(value)
    if kind is FunctionType:
        return _read_function(value)
    if kind is MethodType:
        return {"__self__": value.__self__, "__func__": value.__func__}
    if kind in (staticmethod, classmethod):
        return {"__func__": value.__func__}
    if kind is functools.partial:
        return {"func": value.func, "args": value.args, "keywords": value.keywords}
    if issubclass(kind, (type, ModuleType)):
        return _public(vars(value))
    found = own_dictionary(value)
    for name, slot in slot_descriptors(kind).items():
        try:
            found = {**found, name: slot.__get__(value)}
        except AttributeError:
            pass
    if issubclass(kind, torch.Tensor) and value.is_leaf:
        found = {**found, "requires_grad": value.requires_grad, "grad": value.grad}
    return found


def write(value: Any, name: str, new: Any) -> None:
    """ABSENT removes the field. A field that cannot be assigned stays as it is."""
    kind = type(value)
    if kind in (MethodType, staticmethod, classmethod, functools.partial):
        return
    if kind is FunctionType and name.startswith(_CELL):
        if new is not ABSENT and name in _cells(value):
            _cells(value)[name].cell_contents = new
    elif name == "__defaults__" or issubclass(kind, torch.Tensor) and name in ("requires_grad", "grad"):
        if new is not ABSENT:
            setattr(value, name, new)
    elif issubclass(kind, type):
        type.__delattr__(value, name) if new is ABSENT else type.__setattr__(value, name, new)
    elif name in slot_descriptors(kind):
        slot = slot_descriptors(kind)[name]
        slot.__delete__(value) if new is ABSENT else slot.__set__(value, new)
    elif new is ABSENT:
        own_dictionary(value).pop(name, None)
    else:
        own_dictionary(value)[name] = new
