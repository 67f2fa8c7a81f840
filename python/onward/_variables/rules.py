"""What onward knows about types: copy by these calls, or leave alone. All else is walked by its fields."""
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
import sys
import types
import weakref
from typing import Any, Callable, Dict, TypeVar

import torch

from .._torch import torch_private
from . import open_files
from .rows import Calls, Value

SCALARS = frozenset((type(None), bool, int, float, str))  # JSON has these
Result = TypeVar("Result")
_searched: Dict[str, Any] = {}


class Kind(enum.Enum):
    VALUE = "immutable, and copied by a row of VALUES"
    OBJECT = "walked by its items and fields"
    TENSOR = "a tensor of PyTorch"
    ARRAY = "an array of NumPy"
    CALLS = "copied by a row of CALLS"
    ITERATOR = "brought to its place by taking items"
    ALONE = "belongs to the process, and is never copied"
    OPAQUE = "may hold state that onward cannot reach"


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


def _make_generator(kind: Any, state: Any) -> Any:
    return kind(getattr(_numpy().random, state["bit_generator"])())


_AS_TEXT = Value(str, lambda kind, text: kind(text))
_AS_ISO = Value(lambda value: value.isoformat(), lambda kind, text: kind.fromisoformat(text))
_OF_TORCH = Value(lambda value: str(value).split(".")[1], lambda _, name: vars(torch)[name])

# Both tables are searched for each class that a type inherits from.
VALUES: Dict[Any, Value] = {
    enum.Enum: Value(lambda member: member.value, lambda kind, value: kind(value)),
    "numpy.generic": Value(lambda number: (number.dtype.str, _split_bytes(number.tobytes())),
                           lambda _, parts: _numpy().frombuffer(base64.b64decode(parts[1]), parts[0])[0]),
    "numpy.dtype": Value(str, lambda _, name: _numpy().dtype(name)),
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

CALLS: Dict[Any, Calls] = {
    torch.Generator: Calls(lambda each: (str(each.device), each.get_state()),
                           lambda each, state: each.set_state(state[1]), lambda kind, state: kind(state[0])),
    random.Random: Calls(lambda each: each.getstate(), lambda each, state: each.setstate(state),
                         lambda kind, _: random.Random()),
    "numpy.RandomState": Calls(lambda each: each.get_state(legacy=False),
                               lambda each, state: each.set_state(state), _make_generator),
    "numpy.Generator": Calls(lambda each: each.bit_generator.state,
                             lambda each, state: setattr(each.bit_generator, "state", state),
                             _make_generator),
    "numpy.BitGenerator": Calls(lambda each: each.state, lambda each, state: setattr(each, "state", state)),
    "tqdm.tqdm": Calls(lambda bar: getattr(bar, "n", 0), lambda bar, count: vars(bar).update(
        n=count, last_print_n=count)),
    bytearray: Calls(bytes, _put_slice, lambda kind, _: bytearray()),
    array.array: Calls(lambda each: (each.typecode, each.tobytes()), _put_slice,
                       lambda kind, state: array.array(state[0])),
    **dict.fromkeys((io.StringIO, io.BytesIO), Calls(
        lambda buffer: None if buffer.closed else (buffer.getvalue(), buffer.tell()),
        _put_buffer, lambda kind, _: kind())),
    **open_files.ROWS,
}

# Objects of these packages and modules are handles, caches or constants of one process.
_ALONE = tuple(name + "." for name in """
    _abc _csv _ctypes _io _queue _socket _ssl _struct _thread abc argparse.ArgumentParser asyncio concurrent
    contextlib _contextvars ctypes dataclasses importlib _frozen_importlib inspect io logging mmap
    multiprocessing os posix queue re select signal socket sqlite3 subprocess tempfile threading typing
    typing_extensions warnings weakref _weakrefset __future__ onward
    torch.autograd torch.cuda torch.futures torch.fx torch.jit torch.profiler
    torch.utils.hooks torch.utils.tensorboard
    torch.distributed.device_mesh torch.distributed.distributed_c10d
    torch.distributed.tensor.placement_types torch.Stream torch.Event torch.storage
    aim clearml comet_ml fsspec h5py loguru mlflow neptune psutil pyarrow rich sentencepiece swanlab sympy
    tensorboard tensorboardX tiktoken tokenizers triton wandb datasets.arrow_dataset datasets.dataset_dict
    datasets.iterable_dataset transformers.tokenization_utils_base.PreTrainedTokenizerBase
    transformers.utils.import_utils deepspeed.utils.timer deepspeed.runtime.zero.stage3.IPGBucketZ3
    deepspeed.runtime.zero.stage_1_and_2.IPGBucket lightning.pytorch.callbacks.progress
    pytorch_lightning.callbacks.progress""".split() + list(torch_private.STATELESS_MODULES))
_ALONE_TYPES = (type, types.ModuleType, types.BuiltinFunctionType, types.CodeType, types.FrameType,
                types.TracebackType, types.MappingProxyType, types.GenericAlias, types.MemberDescriptorType,
                types.GetSetDescriptorType, types.MethodDescriptorType, types.WrapperDescriptorType,
                types.MethodWrapperType, property, memoryview, BaseException, random.SystemRandom,
                weakref.ref, *weakref.ProxyTypes, type(...), type(NotImplemented), type({}.keys()),
                type({}.values()), type({}.items()), type(functools.lru_cache(len)))
# A trainer keeps the state of these itself, or makes them anew. So it does with their subclasses.
_OF_TRAINERS = tuple(name + "." for name in """
    accelerate bitsandbytes.functional torch.distributed transformers.training_args
    transformers.trainer.Trainer transformers.trainer_callback.CallbackHandler
    transformers.trainer_callback.TrainerControl transformers.trainer_callback.TrainerState""".split() + [
    f"{package}.{module}" for package in ("lightning.pytorch", "pytorch_lightning", "lightning.fabric",
                                          "lightning_fabric")
    for module in "accelerators core.optimizer loggers loops plugins profilers strategies trainer".split()])
CONTAINERS = (dict, list, tuple, collections.deque, set, frozenset)
_WALKED = (*CONTAINERS, types.FunctionType, types.MethodType, functools.partial, staticmethod, classmethod)


def _cached(function: Callable[[type], Result]) -> Callable[[type], Result]:
    return functools.lru_cache(maxsize=None)(function)


def _find_row(table: Dict[Any, Any], kind: type) -> Any:
    for each in kind.__mro__:
        row = table.get(each) or table.get(f"{str(each.__module__).partition('.')[0]}.{each.__name__}")
        if row:
            return row
    return None


@_cached
def value_row(kind: type) -> Value:
    return VALUES[enum.Enum] if issubclass(kind, enum.Enum) else _find_row(VALUES, kind)


@_cached
def calls_row(kind: type) -> Calls:
    return _find_row(CALLS, kind)


@_cached
def slot_descriptors(kind: type) -> Dict[str, Any]:
    return {name: each for base in kind.__mro__ if "__slots__" in vars(base)
            for name, each in vars(base).items() if isinstance(each, types.MemberDescriptorType)}


def _is_alone(kind: type) -> bool:
    names = (f"{each.__module__}.{each.__name__}." for each in kind.__mro__)
    handles = ("threading.", "logging.", "multiprocessing.", "transformers.", "argparse.", "lightning.",
               "pytorch_lightning.")
    return issubclass(kind, _ALONE_TYPES) or next(names).startswith(_ALONE) or \
        any(name.startswith(_ALONE) and name.startswith(handles) for name in names)


@_cached
def is_trainer_part(kind: type) -> bool:
    return not issubclass(kind, torch.nn.Module) and any(
        f"{each.__module__}.{each.__name__}.".startswith(_OF_TRAINERS) for each in kind.__mro__)


@_cached
def is_process_bound(kind: type) -> bool:
    """Only some workers of a trainer have such an object, although onward can copy it."""
    return _inherits(kind, "tqdm") or issubclass(kind, io.IOBase) and not hasattr(kind, "getvalue")


@_cached
def is_kept_apart(kind: type) -> bool:
    """Data, optimizers and metrics, which a step's watch leaves out."""
    return any(each.__name__ in ("Dataset", "DataLoader", "Sampler", "Optimizer", "LRScheduler", "Metric")
               and each.__module__.startswith("torch") for each in kind.__mro__)


def _inherits(kind: type, name: str) -> bool:
    return any(each.__name__ == name for each in kind.__mro__)


@_cached
def kind_of(kind: type) -> Kind:
    if kind in SCALARS or value_row(kind):
        return Kind.VALUE
    if issubclass(kind, torch.Tensor):
        return Kind.TENSOR
    if issubclass(kind, torch.nn.Module):
        return Kind.OBJECT
    if _inherits(kind, "ndarray"):
        return Kind.ALONE if _inherits(kind, "memmap") else Kind.ARRAY
    if calls_row(kind) and not issubclass(kind, random.SystemRandom):
        return Kind.CALLS
    if _is_alone(kind) or kind is object:
        return Kind.ALONE
    has_fields = bool(kind.__dictoffset__ or any("__slots__" in vars(each) for each in kind.__mro__))
    if _inherits(kind, "_BaseDataLoaderIter") or hasattr(kind, "__next__") and not has_fields:
        return Kind.ITERATOR
    if str(kind.__module__).startswith(("pandas.", "polars.")):
        return Kind.OPAQUE
    return Kind.OBJECT if has_fields or issubclass(kind, _WALKED) else \
        Kind.ALONE if "__call__" in vars(kind) else Kind.OPAQUE


def name_class(kind: type) -> str:
    return f"{kind.__module__}:{kind.__qualname__}"


def find_class(name: str) -> Any:
    """Returns a class of a module that the program has imported, or None. Nothing is imported for it."""
    module, _, path = name.partition(":")
    found: Any = sys.modules.get(module)
    for part in path.split("."):
        found = getattr(found, "__dict__", {}).get(part)
    return found if isinstance(found, type) else _search_class(name)


def _search_class(name: str) -> Any:
    """A private class has another name in its owner, and a function's class has none."""
    known = _searched.get(name)
    if name not in _searched and ("<locals>" in name or ".__" in name):
        classes, seen = [object], {id(object)}
        for each in classes:
            new = [below for below in type.__subclasses__(each) if id(below) not in seen]
            seen.update(map(id, new))
            classes += new
        path = name.partition(":")[2]
        found = [each for each in classes if each.__qualname__ == path and name_class(each) == name]
        known = _searched[name] = found[0] if len(found) == 1 else None
    return known
