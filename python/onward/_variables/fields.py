"""Reads and writes the fields and the items of any object, without calling the object's own code."""
import collections
import ctypes
import functools
import sys
from types import (BuiltinFunctionType, FunctionType, GetSetDescriptorType, MethodType, MethodWrapperType,
                   ModuleType)
from typing import Any, Dict, Iterable, List, Optional

import torch

from .._torch import torch_private
from .insides import CACHE, inside_row
from .ownership import is_own_file, is_own_module
from .rows import cached
from .rules import CONTAINERS, SCALARS, Kind, kind_of, slot_descriptors

ABSENT: Any = type("Absent", (), {})()  # in place of a value that does not exist, or cannot be made
CELL = "closure of "
OF_FUNCTIONS = ("__defaults__", "__kwdefaults__", "__name__", "__qualname__", "__module__")
_BOUND = (BuiltinFunctionType, MethodWrapperType)
_get_dictionary = ctypes.PYFUNCTYPE(ctypes.py_object, ctypes.py_object, ctypes.c_void_p)(
    ("PyObject_GenericGetDict", ctypes.pythonapi))
_ADDRESS = 1 << 32  # A larger key is probably the id() of an object.


def is_name(key: Any) -> bool:
    """Whether a key is the same in another process."""
    return type(key) in SCALARS and not (type(key) is int and key > _ADDRESS)


def is_a(value: Any, kinds: Any) -> bool:
    """isinstance() asks the object for its class, and a proxy may answer with anything."""
    return issubclass(type(value), kinds)


def is_flat(values: Iterable[Any]) -> bool:
    return SCALARS.issuperset(map(type, values))


def base_of_map(kind: type) -> Any:
    return collections.OrderedDict if issubclass(kind, collections.OrderedDict) else dict


@cached
def _pairs_row(kind: type) -> Any:
    row = inside_row(kind)
    return row if row and row.pairs else None


def is_map(value: Any) -> bool:
    return bool(issubclass(type(value), dict) or _pairs_row(type(value)))


def items_of(value: Any) -> Any:
    """Returns the values of a container in their order, or None for another object."""
    kind = type(value)
    if issubclass(kind, dict):
        return base_of_map(kind).values(value)
    base: Any
    for base in (list, tuple, collections.deque):
        if issubclass(kind, base):
            return value if kind is base else list(base.__iter__(value))
    row = _pairs_row(kind)
    return row and row.pairs(value)[1]


def keys_of(value: Any) -> Any:
    kind = type(value)
    return base_of_map(kind).keys(value) if issubclass(kind, dict) else _pairs_row(kind).pairs(value)[0]


def fill(container: Any, values: List[Any], keys: Optional[List[Any]] = None) -> None:
    pairs = [pair for pair in zip(keys or (), values) if pair[0] is not ABSENT and pair[1] is not ABSENT]
    if row := _pairs_row(type(container)):
        row.fill(container, [key for key, _ in pairs], [value for _, value in pairs])
        return
    base: Any = next(
        each for each in (collections.OrderedDict, *CONTAINERS) if isinstance(container, each)
    )
    if base in (tuple, frozenset):
        return
    base.clear(container)
    if keys is None:
        (base.update if base is set else base.extend)(container, values)
    for key, value in pairs:
        base.__setitem__(container, key, value)


def _public(names: Any) -> Dict[str, Any]:
    """A method such as __getitem__ may have a cache."""
    return {name: each for name, each in names.items()
            if type(name) is str and (not name.startswith("__") or type(each) is CACHE)}


def is_own_class(value: Any) -> bool:
    return is_own_module(sys.modules.get(vars(value).get("__module__"))) and \
        not hasattr(value, "_member_map_")


def _cells(function: FunctionType) -> Dict[str, Any]:
    return {
        CELL + name: cell for name, cell in zip(function.__code__.co_freevars, function.__closure__ or ())
    }


def _read_function(function: FunctionType) -> Dict[str, Any]:
    """A library's decorators close over its registries, which are no state of the program.

    functools.singledispatch has a registry for each function.
    """
    wrapped: Any = vars(function).get("__wrapped__")
    is_dispatcher = function.__globals__ is vars(functools) and type(wrapped) is FunctionType
    if not is_own_file((wrapped if is_dispatcher else function).__code__.co_filename):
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


@cached
def _hides_dictionary(kind: type) -> bool:
    """Only the classes of Python's `class` statement are sure to show the real dictionary."""
    found = next((vars(each)["__dict__"] for each in kind.__mro__ if "__dict__" in vars(each)), None)
    return type(found) is not GetSetDescriptorType or kind_of(kind) is Kind.OPAQUE


def own_dictionary(value: Any) -> Any:
    kind = type(value)
    if not kind.__dictoffset__:
        return {}
    if _hides_dictionary(kind):
        return _get_dictionary(ctypes.py_object(value), None)
    return object.__getattribute__(value, "__dict__")


def data_of_class(kind: Any) -> Dict[str, Any]:
    return {name: each for name, each in read(kind).items()
            if (type(each) is CACHE or not hasattr(type(each), "__get__")) and name != "_abc_impl"}


@cached
def _is_built_in(kind: type) -> bool:
    return issubclass(kind, (type, ModuleType, *_BOUND)) or bool(inside_row(kind)) or any(
        kind is each for each in (FunctionType, MethodType, staticmethod, classmethod, functools.partial,
                                  memoryview, torch_private.SCRIPT_MODULE))


def _read_built_in(value: Any) -> Dict[str, Any]:
    kind = type(value)
    if row := inside_row(kind):
        return row.read(value)
    if kind is FunctionType:
        return _read_function(value)
    if kind is MethodType:
        return {"__self__": value.__self__, "__func__": value.__func__}
    if issubclass(kind, _BOUND):
        return {"__self__": value.__self__}
    if kind is torch_private.SCRIPT_MODULE:
        return torch_private.script_fields(value)
    if kind is memoryview:
        return {} if repr(value).startswith("<released") else {"obj": value.obj}
    if kind in (staticmethod, classmethod):
        return {"__func__": value.__func__}
    if kind is functools.partial:
        return {"func": value.func, "args": value.args, "keywords": value.keywords}
    return _public(vars(value))


@cached
def has_only_dictionary(kind: type) -> bool:
    """Whether the fields are the attribute __dict__, as for most objects."""
    return bool(kind.__dictoffset__) and not issubclass(kind, torch.Tensor) \
        and not (_is_built_in(kind) or _hides_dictionary(kind) or slot_descriptors(kind))


def read(value: Any) -> Dict[str, Any]:
    """The result may be the object's own dictionary: do not change it."""
    kind = type(value)
    if _is_built_in(kind):
        return _read_built_in(value)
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
    if kind in (MethodType, staticmethod, classmethod, functools.partial, memoryview) \
            or issubclass(kind, _BOUND):
        return
    if row := inside_row(kind):
        if new is not ABSENT:
            row.write(value, name, new)
    elif kind is FunctionType and name.startswith(CELL):
        if new is not ABSENT and name in _cells(value):
            _cells(value)[name].cell_contents = new
    elif name == "__defaults__" or issubclass(kind, torch.Tensor) and name in ("requires_grad", "grad"):
        if new is not ABSENT:
            setattr(value, name, new)
    elif issubclass(kind, torch.Tensor) and name in torch_private.HOOK_TABLES:
        torch_private.put_hooks(value, name, None if new is ABSENT else new)
    elif kind is torch_private.SCRIPT_MODULE:
        if new is not ABSENT:
            value.setattr(name, new)
    elif issubclass(kind, type):
        type.__delattr__(value, name) if new is ABSENT else type.__setattr__(value, name, new)
    elif name in slot_descriptors(kind):
        slot = slot_descriptors(kind)[name]
        slot.__delete__(value) if new is ABSENT else slot.__set__(value, new)
    elif new is ABSENT:
        own_dictionary(value).pop(name, None)
    else:
        own_dictionary(value)[name] = new
