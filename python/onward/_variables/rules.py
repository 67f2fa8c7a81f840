"""What onward knows about types: which are values, which are copied by calls, and how to see into others."""
import abc
import array
import base64
import collections
import datetime
import decimal
import enum
import fractions
import functools
import io
import pathlib
import random
import struct
import sys
import types
import weakref
from typing import Any, Dict

import torch

from .._torch import torch_private
from . import arrays, concurrency, open_files
from .harmless import harmless_row
from .insides import CACHE, inside_row
from .rows import Calls, Value, cached, find_row

SCALARS = frozenset((type(None), bool, int, float, str))  # JSON has these


class Kind(enum.Enum):
    VALUE = "immutable, and copied by a row of VALUES"
    OBJECT = "walked by its items and fields"
    TENSOR = "a tensor of PyTorch"
    ARRAY = "an array of NumPy"
    CALLS = "copied by a row of CALLS"
    ITERATOR = "brought to its place by taking items"
    ALONE = "harmless by a row of harmless.py, or ignored"
    OPAQUE = "seen and copied by its own protocol for pickling"


def _split_bytes(data: Any) -> str:
    return base64.b64encode(data).decode()


def _numpy() -> Any:
    return sys.modules["numpy"]


def _put_slice(target: Any, state: Any) -> None:
    target[:] = state if isinstance(target, bytearray) else array.array(target.typecode, state[1])


def _put_buffer(buffer: Any, state: Any) -> None:
    if not state:
        return
    buffer.seek(0)
    buffer.truncate()
    buffer.write(state[0])
    buffer.seek(state[1])


def _join_number(_: Any, parts: Any) -> Any:
    kind, data = arrays.join_type(parts[0]), base64.b64decode(parts[1])
    return _numpy().frombuffer(data, kind)[0] if kind.itemsize else kind.type()


def _get_bar(bar: Any) -> Any:
    return getattr(bar, "n", 0), getattr(bar, "total", None), getattr(bar, "disable", True)


def _put_bar(bar: Any, state: Any) -> None:
    count = state[0] if type(state) is tuple else state  # An older copy has only the count.
    vars(bar).update(n=count, last_print_n=count)


def _make_bar(kind: Any, state: Any) -> Any:
    if type(state) is not tuple:
        raise LookupError("an older copy")
    bar = object.__new__(kind) if state[2] else kind.__new__(kind)
    sys.modules["tqdm"].tqdm.__init__(bar, total=state[1], initial=state[0], disable=state[2])
    return bar


def _make_generator(kind: Any, state: Any) -> Any:
    return kind(getattr(_numpy().random, state["bit_generator"])())


_AS_TEXT = Value(str, lambda kind, text: kind(text))
_AS_ISO = Value(lambda value: value.isoformat(), lambda kind, text: kind.fromisoformat(text))
_OF_TORCH = Value(lambda value: str(value).split(".")[1], lambda _, name: vars(torch)[name])

# Both tables are searched for each class that a type inherits from.
VALUES: Dict[Any, Value] = {
    enum.Enum: Value(lambda member: member.value, lambda kind, value: kind(value)),
    "numpy.generic": Value(lambda number: (arrays.split_type(number.dtype), _split_bytes(number.tobytes())),
                           _join_number),
    "numpy.dtype": Value(arrays.split_type, lambda _, parts: arrays.join_type(parts)),
    bytes: Value(_split_bytes, lambda _, text: base64.b64decode(text)),
    complex: _AS_TEXT, decimal.Decimal: _AS_TEXT, fractions.Fraction: _AS_TEXT, pathlib.PurePath: _AS_TEXT,
    datetime.date: _AS_ISO, datetime.time: _AS_ISO,
    datetime.timedelta: Value(lambda span: (span.days, span.seconds, span.microseconds),
                              lambda kind, parts: kind(*parts)),
    range: Value(lambda each: (each.start, each.stop, each.step), lambda kind, parts: kind(*parts)),
    slice: Value(lambda each: (each.start, each.stop, each.step), lambda kind, parts: kind(*parts)),
    torch.Size: Value(tuple, lambda kind, sizes: kind(sizes)),
    torch.device: _AS_TEXT, torch.dtype: _OF_TORCH, torch.layout: _OF_TORCH, torch.memory_format: _OF_TORCH,
    str: Value(str.__str__, str.__new__), int: Value(int.__int__, int.__new__),
    float: Value(float.__float__, float.__new__),
}

GENERATORS: Dict[Any, Calls] = {
    torch.Generator: Calls(lambda each: (str(each.device), each.get_state()),
                           lambda each, state: each.set_state(state[1]), lambda kind, state: kind(state[0])),
    random.Random: Calls(lambda each: each.getstate(), lambda each, state: each.setstate(state),
                         lambda kind, _: random.Random()),
    "numpy.RandomState": Calls(lambda each: each.get_state(legacy=False),
                               lambda each, state: each.set_state(state), _make_generator),
    "numpy.Generator": Calls(lambda each: each.bit_generator.state,
                             lambda each, state: setattr(each.bit_generator, "state", state),
                             _make_generator),
    "numpy.BitGenerator": Calls(lambda each: each.state, lambda each, state: setattr(each, "state", state),
                                lambda kind, _: kind()),
}
DATA_CALLS: Dict[Any, Calls] = {
    **GENERATORS,
    "tqdm.tqdm": Calls(_get_bar, _put_bar, _make_bar),
    bytearray: Calls(bytes, _put_slice, lambda kind, _: bytearray()),
    array.array: Calls(lambda each: (each.typecode, each.tobytes()), _put_slice,
                       lambda kind, state: array.array(state[0])),
    **dict.fromkeys((io.StringIO, io.BytesIO), Calls(
        lambda buffer: None if buffer.closed else (buffer.getvalue(), buffer.tell()),
        _put_buffer, lambda kind, _: kind())),
}
CALLS: Dict[Any, Calls] = {**DATA_CALLS, **concurrency.ROWS, **open_files.ROWS}
CONTAINERS = (dict, list, tuple, collections.deque, set, frozenset)
# fields.py reads and writes all that these classes of C hold.
_WALKED = (*CONTAINERS, collections.OrderedDict, collections.defaultdict, types.SimpleNamespace, object,
           types.FunctionType, types.MethodType, types.BuiltinFunctionType, types.MethodWrapperType,
           functools.partial, staticmethod, classmethod, memoryview, torch_private.SCRIPT_MODULE)
# The fields of these classes hold caches, which change when an object is only read.
_BY_PROTOCOL = dict.fromkeys(("pandas.NDFrame", "pandas.ExtensionArray", "polars.DataFrame", "polars.Series",
                              "PIL.Image"), True)
MADE_BY_SCRIPTS = (enum.Enum, str, int, float)  # A script may define subclasses of these values.
NAMED = (type, types.FunctionType, types.BuiltinFunctionType, CACHE)
PLAIN_METACLASSES = (type.__new__, abc.ABCMeta.__new__)
# Their protocol tells their place, also if code that nobody counts has taken items.
SEQUENCE_ITERATORS = tuple(type(iter(each)) for each in ([], (), range(1), reversed([])))
_POINTER_BYTES = struct.calcsize("P")


@cached
def value_row(kind: type) -> Value:
    return VALUES[enum.Enum] if issubclass(kind, enum.Enum) else find_row(VALUES, kind)


@cached
def calls_row(kind: type) -> Calls:
    return find_row(CALLS, kind)


@cached
def slot_descriptors(kind: type) -> Dict[str, Any]:
    return {name: each for base in kind.__mro__ if "__slots__" in vars(base)
            for name, each in vars(base).items() if isinstance(each, types.MemberDescriptorType)}


def inherits(kind: type, name: str) -> bool:
    return any(each.__name__ == name for each in kind.__mro__)


def goes_by_protocol(kind: type) -> bool:
    return bool(find_row(_BY_PROTOCOL, kind))


def lends_parts(kind: type) -> bool:
    """Whether such an object only binds others together, so that taking it apart costs nothing."""
    return issubclass(kind, (types.MethodType, types.BuiltinFunctionType, functools.partial, weakref.ref,
                             enumerate, zip, map, filter, *SEQUENCE_ITERATORS))


def _has_hidden_part(kind: Any) -> bool:
    """Whether a class of C has given its objects more room than their fields need."""
    while not any(kind is each for each in _WALKED):
        base = kind.__base__
        pointers = len(slot_descriptors(kind).keys() - slot_descriptors(base).keys()) \
            + bool(kind.__dictoffset__ and not base.__dictoffset__) \
            + (kind.__weakrefoffset__ > 0 and not base.__weakrefoffset__)
        if kind.__basicsize__ - base.__basicsize__ > pointers * _POINTER_BYTES:
            return True
        kind = base
    return False


@cached
def kind_of(kind: type) -> Kind:
    if type(kind) is type and kind in SCALARS or value_row(kind):
        return Kind.VALUE
    if issubclass(kind, torch.Tensor):
        return Kind.TENSOR
    if issubclass(kind, torch.nn.Module) or inside_row(kind):
        return Kind.OBJECT
    if find_row(open_files.ROWS, kind):
        return Kind.CALLS
    if inherits(kind, "ndarray"):
        return Kind.ARRAY
    if harmless_row(kind):
        return Kind.ALONE
    if calls_row(kind):
        return Kind.CALLS
    is_hidden = _has_hidden_part(kind)
    if inherits(kind, "_BaseDataLoaderIter") or is_hidden and hasattr(kind, "__next__"):
        return Kind.ITERATOR
    return Kind.OPAQUE if is_hidden or goes_by_protocol(kind) else Kind.OBJECT
