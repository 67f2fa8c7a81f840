"""Sees into objects, and takes them apart, by their own protocol for pickling.

A copy names the functions `make_...` of this file, so they keep their names.
"""
import contextlib
import copyreg
import csv
import ctypes
import functools
import gc
import hashlib
import inspect
import io
import pickle
import random
import re
import struct
import sys
import types
import warnings
import weakref
import zlib
from types import CellType, FrameType, GeneratorType
from typing import Any, Callable, Dict, Iterable, Iterator, List, NamedTuple, Optional

import torch

from .._torch import torch_private
from . import fields, generator_calls, iterator_tools, names
from .ownership import installed_package, is_own_file
from .rows import cached, find_row
from .rules import SCALARS, Kind, goes_by_protocol, inherits, kind_of

_FEW, _HEAP_TYPE = 64, 1 << 9
_CLIENTS = ("aim", "clearml", "comet_ml", "loguru", "mlflow", "neptune", "swanlab", "tensorboard", "wandb")
_PROTOCOL = 4  # With 5, some libraries hand out buffers that only pickle itself can use.


class Parts(NamedTuple):
    """As pickle has them."""
    make: Any
    arguments: Any
    state: Any = None
    items: Any = None
    pairs: Any = None
    put_state: Any = None


def make_dead_reference() -> Any:
    return weakref.ref(set())


def make_ended_generator() -> Any:
    generator = (each for each in "")
    generator.close()
    return generator


def make_cache(function: Any, options: Dict[str, Any]) -> Any:
    """Only older copies name this."""
    return functools.lru_cache(**options)(function)


def make_writer(file: Any, options: Dict[str, Any]) -> Any:
    """A closed file may have come back as nothing."""
    return csv.writer(file or io.StringIO(), **options)


def make_error(kind: Any, arguments: Any) -> Any:
    """The constructor of a subclass need not take the error's `args`."""
    error = kind.__new__(kind, *arguments)
    error.args = arguments
    return error


def make_match(pattern: Any, text: Any, begin: int, end: int, last: int) -> Any:
    found = pattern.match(text, begin, last)
    return found if found and found.end() == end else pattern.fullmatch(text, begin, end)


def make_stream(kind: Any, options: Dict[str, int]) -> Any:
    return kind(**options)


def make_ended_work() -> Any:
    future = torch.futures.Future()
    future.set_result(None)
    return future


def make_nothing() -> None:
    """Stands for an object that has no use once its step is over."""


def _split_reference(reference: Any) -> Any:
    target = reference()
    if target is None:
        return make_dead_reference, ()
    if isinstance(reference, weakref.WeakMethod):
        return type(reference), (target,)
    extra = (reference.key,) if isinstance(reference, weakref.KeyedRef) else ()
    return type(reference), (target, reference.__callback__, *extra)


def _split_proxy(proxy: Any) -> Any:
    try:
        return weakref.proxy, (proxy.__repr__.__self__,)
    except ReferenceError:
        return make_nothing, ()


def _split_view(view: Any) -> Any:
    owner = next(each for each in gc.get_referents(view) if isinstance(each, dict))
    return getattr(fields.base_of_map(type(owner)), type(view).__name__.partition("_")[2]), (owner,)


def _split_writer(writer: Any) -> Any:
    write = next(each for each in gc.get_referents(writer) if getattr(each, "__name__", "") == "write")
    options = "delimiter doublequote escapechar lineterminator quotechar quoting skipinitialspace".split()
    return make_writer, (write.__self__, {name: getattr(writer.dialect, name) for name in options})


def _split_generator(generator: Any) -> Any:
    call = generator_calls.present_call(generator) if generator.gi_frame else make_ended_generator
    if not call:
        raise TypeError("a running generator cannot be pickled")
    return call, ()


def _split_method(method: Any) -> Any:
    """pickle would look the method up by its name, which an object may have given to something else."""
    return types.MethodType, (method.__func__, method.__self__)


def _split_summary_writer(writer: Any) -> Any:
    """A closed writer opens a new file only once it is used again."""
    if writer.all_writers is None:
        return copyreg.__newobj__, (type(writer),), dict(vars(writer))  # type: ignore
    return type(writer), (getattr(writer, "log_dir", None) or writer.logdir,)


def _split_if_over(is_over: bool) -> Any:
    if not is_over:
        raise TypeError("the script has yet to end it")
    return make_nothing, ()


def _split_block(block: Any) -> Any:
    return _split_if_over(not getattr(block.gen, "gi_frame", None))


def _split_finalizer(finalizer: Any) -> Any:
    """A library's function may free a resource of this process by its number."""
    target, function, arguments, options = finalizer.peek() or (None, None, (), {})
    if not is_own_file(getattr(getattr(function, "__code__", None), "co_filename", "<")):
        return make_nothing, ()
    return functools.partial(weakref.finalize, target, function, *arguments, **options), ()


def _split_stream(stream: Any) -> Any:
    return make_stream, (type(stream), {name: getattr(stream, name)
                                        for name in ("stream_id", "device_index", "device_type")})


# pickle refuses these types, or loses a part of them.
_SPLITTERS: Dict[Any, Callable[[Any], Any]] = {
    weakref.ref: _split_reference, **dict.fromkeys(weakref.ProxyTypes, _split_proxy),
    **dict.fromkeys((type({}.keys()), type({}.values()), type({}.items())), _split_view),
    types.MappingProxyType: lambda proxy: (types.MappingProxyType, tuple(gc.get_referents(proxy))),
    types.MethodType: _split_method, GeneratorType: _split_generator,
    **dict.fromkeys((staticmethod, classmethod), lambda each: (type(each), (each.__func__,))),
    property: lambda each: (type(each), (each.fget, each.fset, each.fdel, each.__doc__)),
    **iterator_tools.SPLITTERS,
    **dict.fromkeys(("_csv.writer", "_csv.Writer"), _split_writer),
    BaseException: lambda error: (make_error, (type(error), error.args), dict(vars(error)) or None),
    re.Match: lambda match: (make_match, (match.re, match.string, *match.span(), match.endpos)),
    struct.Struct: lambda each: (type(each), (each.format,)),
    random.SystemRandom: lambda each: (type(each), ()),
    "torch.finfo": lambda each: (type(each), (getattr(torch, each.dtype),)),
    "torch.iinfo": lambda each: (type(each), (getattr(torch, each.dtype),)),
    **dict.fromkeys(torch_private.STREAMS, _split_stream),
    "torch.ProcessGroup": torch_private.split_group,
    **dict.fromkeys(("torch.Work", "torch.Future"), lambda _: (make_ended_work, ())),
    **dict.fromkeys((FrameType, types.TracebackType, "multiprocessing.Finalize"),
                    lambda _: (make_nothing, ())),
    "contextlib._GeneratorContextManagerBase": _split_block,
    "_contextvars.Token": lambda token: _split_if_over(repr(token).startswith("<Token used")),
    weakref.finalize: _split_finalizer,
    **dict.fromkeys(("psutil.Process", "rich.Console", "rich.Progress", "rich.Live"),
                    lambda each: (type(each), ())),
    **dict.fromkeys(("torch.SummaryWriter", "tensorboardX.SummaryWriter"), _split_summary_writer),
    **dict.fromkeys(("torch.OpOverload", "torch.OpOverloadPacket"),
                    lambda each: (names.look_up, (f"torch:ops.{each}",))),
}


@cached
def _splitter(kind: type) -> Any:
    return find_row(_SPLITTERS, kind)


@cached
def has_own_protocol(kind: type) -> bool:
    return any(name in vars(each)
               for each in kind.__mro__ if each.__module__ not in ("builtins", "collections")
               for name in ("__reduce_ex__", "__reduce__", "__getstate__", "__setstate__"))


def is_safe(kind: type) -> bool:
    return bool(_splitter(kind)) or not any(
        str(each.__module__).startswith(_CLIENTS) for each in kind.__mro__)


@contextlib.contextmanager
def _quietly(value: Any) -> Iterator[None]:
    """Python 3.12 warns that itertools will lose its protocol."""
    with contextlib.ExitStack() as stack:
        if type(value).__module__ == "itertools":
            stack.enter_context(warnings.catch_warnings())
            warnings.simplefilter("ignore")
        yield


def split(value: Any) -> Parts:
    """Raises if the object has no protocol."""
    kind: Any = type(value)
    splitter = _splitter(kind) or vars(copyreg)["dispatch_table"].get(kind)
    with _quietly(value):
        found = splitter(value) if splitter else kind.__reduce_ex__(value, _PROTOCOL)
    if isinstance(found, str):
        name = names.own_name(value) or names.global_name(value)
        if not name:
            raise TypeError(f"no module has {found}")
        return Parts(names.look_up, (name, True))
    parts = Parts(*found)
    return parts._replace(items=parts.items and list(parts.items), pairs=parts.pairs and list(parts.pairs))


def fill(value: Any, parts: Parts) -> None:
    """Does what pickle does once it has made an object."""
    if parts.state is not None and parts.put_state:
        parts.put_state(value, parts.state)
    elif parts.state is not None and hasattr(type(value), "__setstate__"):
        with _quietly(value):
            value.__setstate__(parts.state)
    elif parts.state is not None:
        for named in parts.state if type(parts.state) is tuple else (parts.state,):
            for name, each in (named or {}).items():
                fields.write(value, name, each)
    for each in parts.items or ():
        value.append(each)
    for key, each in parts.pairs or ():
        value[key] = each


def referents(value: Any) -> List[Any]:
    """Returns the objects that the part of C holds, unless the class is known to have caches there."""
    if goes_by_protocol(type(value)):
        return []
    known = {id(type(value)), id(fields.own_dictionary(value)), *map(id, fields.read(value).values())}
    return [each for each in gc.get_referents(value) if id(each) not in known]


class _Digest(pickle.Pickler):
    """Sums the pickle of one object. Another object that is watched by itself counts by its identity."""

    def __init__(self, value: Any, is_watched: Callable[[Any], Any]) -> None:
        self.sum, self._value, self._is_watched = (0, 0), value, is_watched
        super().__init__(types.SimpleNamespace(write=self._add), 5, buffer_callback=self._add)
        with _quietly(value):
            self.dump(value)

    def _add(self, data: Any) -> None:
        data = data.raw() if type(data) is pickle.PickleBuffer else data
        self.sum = zlib.crc32(data, self.sum[0]), self.sum[1] + len(data)

    def reducer_override(self, value: Any) -> Any:
        is_code = issubclass(type(value), (type, types.FunctionType))
        if value is not int and value is not self._value and (is_code or self._is_watched(value)):
            return int, (id(value),)
        return NotImplemented


def _glance(value: Any, depth: int = 0) -> Any:
    """What an object shows without its protocol: its own bytes, and which objects it holds."""
    kind = type(value)
    if kind is GeneratorType:
        own: Any = inspect.getgeneratorstate(value), value.gi_frame and value.gi_frame.f_lasti
    else:
        data = bytearray(ctypes.string_at(id(value), kind.__basicsize__))
        if kind.__weakrefoffset__ > 0:
            data[kind.__weakrefoffset__:kind.__weakrefoffset__ + struct.calcsize("P")] = b""
        own = bytes(data[object.__basicsize__:])
    frames = [value.gi_frame] if kind is GeneratorType and sys.version_info < (3, 11) else []
    held = [each for part in gc.get_referents(value, *frames)
            for each in (part if type(part) is tuple else (part,))]
    return own, [repr(each) if type(each) in SCALARS else
                 _glance(each, depth + 1) if kind_of(type(each)) is Kind.ITERATOR and depth < 8 else id(each)
                 for each in held if type(each) is not FrameType]


def fingerprint(value: Any, is_watched: Callable[[Any], Any]) -> Optional[Any]:
    """Returns a value that changes if the object does, in this process. None: a change cannot be seen."""
    kind = type(value)
    if "hash" in kind.__module__ and hasattr(kind, "digest"):
        with contextlib.suppress(TypeError):
            return hashlib.blake2b(value.digest()).digest()
    if kind_of(kind) is Kind.ITERATOR:  # Its pickle would hold all items.
        return dict(vars(value)).get("_num_yielded", 0) \
            if inherits(kind, "_BaseDataLoaderIter") else _glance(value)
    try:
        return _Digest(value, is_watched).sum
    except Exception:  # An object of pybind11 is only a pointer to its state.
        return None if inherits(kind, "pybind11_object") else _glance(value)


def is_blind(value: Any, mark: Any) -> bool:
    """Whether the fingerprint `mark` shows only the bytes of a library's object, and these may be a pointer.

    The objects of Python's own modules have their state within those bytes.
    """
    if type(mark) is not tuple or type(mark[0]) is not bytes:
        return False
    home = str(type(value).__module__).partition(".")[0]
    if home == "builtins":  # Classes of Rust say so, too. Unlike Python's own, they lie on the heap.
        return bool(type(value).__flags__ & _HEAP_TYPE)
    path = getattr(sys.modules.get(home), "__file__", None) or "<"
    return home not in ("torch", "numpy") and bool(installed_package(path) or is_own_file(path))


def had_begun(mark: Any) -> bool:
    """`mark` is the fingerprint of a generator."""
    return bool(mark and mark[0][0] != inspect.GEN_CREATED)


def sources_of(iterators: Iterable[Any]) -> Dict[int, Any]:
    """Returns the iterators from which these may take their items, by their ids.

    The search goes through iterators, and through one other object between two of them, such as `self`.
    """
    found: Dict[int, Any] = {}
    pending = [(each, 0) for each in iterators]
    for value, hops in pending:
        kind = type(value)
        is_iterator = hasattr(kind, "__next__")
        if is_iterator and id(value) not in found:
            found[id(value)], hops = value, 0
        elif is_iterator or hops > 1 \
                or kind_of(kind) is not Kind.OBJECT and kind not in (CellType, FrameType) \
                or issubclass(kind, (list, tuple, dict)) and len(value) > _FEW:
            continue
        held = fields.read(value).values() if kind_of(kind) is Kind.OBJECT else ()
        hops += kind not in (CellType, FrameType, tuple, list)
        pending += [(each, hops) for each in (*held, *gc.get_referents(value))
                    if not (kind in (tuple, list, FrameType) and type(each) in (tuple, list, FrameType))]
    return found


def _are_alike(one: Any, other: Any, is_watched: Callable[[Any], Any]) -> bool:
    try:
        return _Digest(one, is_watched).sum == _Digest(other, is_watched).sum
    except Exception:
        return False


def assimilate(old: Any, new: Any, is_watched: Callable[[Any], Any]) -> bool:
    """Tries to give `old` the state of `new`. Many classes of C take a state only as they are made."""
    if _are_alike(old, new, is_watched):
        return True
    try:
        fill(old, split(new)._replace(items=None, pairs=None))
    except Exception:
        return False
    return _are_alike(old, new, is_watched) or inherits(type(old), "NDFrame")  # Its pickle varies.


def rebuilt(holder: Any, old: Any, new: Any) -> Any:
    """Returns an object that is like an immutable `holder`, but holds `new` in place of `old`."""
    def replace(value: Any) -> Any:
        return new if value is old else tuple(map(replace, value)) if type(value) is tuple else value

    if issubclass(type(holder), tuple):
        return tuple.__new__(type(holder), map(replace, holder))
    parts = Parts(*replace(tuple(split(holder))))
    made = parts.make(*parts.arguments)
    fill(made, parts)
    return made
