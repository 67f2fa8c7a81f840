"""Finds the state of a training in the globals of libraries, where no variable of the script reaches it.

Most of those globals are caches, registries and lazy setups, which a new process has to build by itself. So
the search goes by types. It copies random generators, modules and tensors, and it watches numbers.
In a *near* library, which the script's own files import, it also watches options, histories and classes.
"""
import collections
import contextlib
import itertools
import pickle
import re
import sys
from types import BuiltinFunctionType, FunctionType, ModuleType
from typing import Any, Callable, Container, Dict, Iterator, List, NamedTuple, Set, Tuple

import torch

from . import fields, insides, memory, origins, ownership
from .fields import ABSENT, is_a, is_name
from .rows import cached, find_row
from .rules import GENERATORS, SCALARS, Kind, calls_row, kind_of

SCOPE = "0:libraries"
_DEEPEST, _MOST_ITEMS, _MOST_BYTES = 3, 64, 4096
_CODE = frozenset((bytes, FunctionType, BuiltinFunctionType, ModuleType, property, classmethod, staticmethod))
_DULL = frozenset((*_CODE, type(None), bool, str, type))
_TABLES = (dict, list, collections.defaultdict, collections.OrderedDict, collections.Counter)
# These libraries only report, compile or connect. So do their objects, also in another library's globals.
_STATELESS = frozenset("""
    tensorboard tensorboardX wandb mlflow comet_ml clearml neptune aim swanlab sentry_sdk tqdm rich loguru
    absl psutil pynvml triton llvmlite sympy pyparsing fsspec urllib3 grpc filelock joblib sqlalchemy alembic
    """.split())
_KNOWN = _STATELESS | {"torch", "numpy", "onward", "matplotlib", "numba"}  # Other files have their state.
# These words in a name stand for a cache, a clock, a message, or a number that only has to be unique.
_OF_PROCESS = re.compile(r"cache|profil|warn|(?<![a-z])(u?id|pid|time|timer|timestamp)s?(?![a-z])"
                         r"|__count|creation_|instance", re.IGNORECASE)


class _Spot(NamedTuple):
    name: str
    table: Any
    key: Any
    first: Any
    mark: Any  # of _look_into()


@cached
def _is_state(kind: type) -> bool:
    return issubclass(kind, (torch.Tensor, torch.nn.Module)) or bool(find_row(GENERATORS, kind)) \
        and kind_of(kind) is Kind.CALLS


def _contents(value: Any) -> Any:
    """Returns the items or the fields of an object, as the object itself holds them."""
    if type(value) in _TABLES:
        return value if len(value) <= _MOST_ITEMS else ()
    is_plain = kind_of(type(value)) is Kind.OBJECT and not callable(value) \
        and str(type(value).__module__).partition(".")[0] not in _STATELESS
    return fields.own_dictionary(value) if is_plain else ()


def _is_measured(value: Any, depth: int = 0) -> bool:
    """Whether an item looks like a result of the training. A registry holds names, classes and functions."""
    if type(value) in (tuple, list, dict) and depth < 2:
        return any(_is_measured(each, depth + 1) for each in itertools.islice(fields.items_of(value), 8))
    return is_a(value, float) or type(value) is int and depth == 0 \
        or kind_of(type(value)) in (Kind.TENSOR, Kind.ARRAY)


def _look_into(value: Any) -> Any:
    """Returns what changes along with a history, a counter, a small array or a generator. None: no such."""
    kind = type(value)
    if kind in (list, collections.deque):
        return (len(value), id(value[-1])) if value and _is_measured(value[-1]) else ()
    if kind in _TABLES:  # Any other table may be a cache.
        return [mark for each in list(itertools.islice(value.values(), _MOST_ITEMS))
                if (mark := each if kind is collections.Counter else
                    type(each) in (list, collections.deque) and _look_into(each))]
    if kind is itertools.count:
        return repr(value)
    if kind_of(kind) is Kind.ARRAY:
        return value.tobytes() if value.nbytes <= _MOST_BYTES and memory.is_watched(value) else None
    if kind is torch.Generator:
        return value.get_state().tolist()
    if kind_of(kind) is Kind.TENSOR:
        return memory.count_changes(value)
    return pickle.dumps(calls_row(kind).get(value)) if _is_state(kind) and calls_row(kind) else None


def _has_changed(spot: _Spot, value: Any) -> bool:
    if spot.mark is not None:
        return bool(_look_into(value) != spot.mark)
    if type(spot.first) not in SCALARS or _is_state(type(value)) and calls_row(type(value)):
        return True
    if type(value) in SCALARS and value == spot.first \
            or type(value) not in SCALARS and spot.first is None and not _is_measured(value):
        return False
    return spot.key not in origins.lazy_globals(str(spot.table.get("__file__")))


class Libraries:
    """`is_known` tells the objects that the script's variables reach."""

    def __init__(self, is_known: Callable[[Any], Any], ignored: Container[int]) -> None:
        self.found: Dict[str, Any] = {}  # the objects to copy, by their names
        self.containers: List[Any] = []  # Any of these may be a cache that hands its items to the script.
        self._is_known, self._ignored = is_known, ignored
        self._spots: List[_Spot] = []
        self._searched: Set[str] = set()
        self._seen = {id(torch.default_generator), id(sys.modules["random"]._inst)}
        self._is_near = self._is_late = False
        self._search_new_modules()
        self._is_late = True  # A new process lacks later modules at its baseline, so no copy holds theirs.

    def _search_new_modules(self) -> None:
        numpy, new = sys.modules.get("numpy.random"), sorted(sys.modules.keys() - self._searched)
        self._seen.add(id(numpy and numpy.mtrand._rand))
        self._searched.update(new)
        near = ownership.imported_packages() if new else set()
        for name in new:
            module, package = sys.modules.get(name), name.partition(".")[0]
            names = fields.own_dictionary(module) if isinstance(module, ModuleType) else {}
            self._is_near = package in near
            if ownership.installed_package(str(names.get("__file__"))) and package not in _KNOWN \
                    and (self._is_near or not self._is_late) and not ownership.is_own_module(module) \
                    and not any(id(each) in self._ignored for each in (module, sys.modules.get(package))):
                with contextlib.suppress(Exception):  # No odd object may end the search of other modules.
                    self._search(name, names, 1)

    def _search(self, name: str, table: Any, depth: int) -> None:
        pairs = enumerate(table) if type(table) is list else table.items()
        dull = _CODE if self._is_near and depth == 1 else _DULL
        for key, value in [pair for pair in pairs if type(pair[1]) not in dull]:
            kind = type(value)
            if id(value) in self._seen or not is_name(key) or str(key).startswith("__"):
                continue
            if kind in SCALARS:
                self._watch(name, table, key)
            elif id(value) in self._ignored:
                continue
            elif issubclass(kind, type):
                if self._is_near and vars(value).get("__module__") == name:
                    self._search(f"{name}.{key}", vars(value), depth + 1)
            elif not self._is_known(value):
                self._search_object(name, table, key, depth)

    def _search_object(self, name: str, table: Any, key: Any, depth: int) -> None:
        value = table[key]
        if _is_state(type(value)) and not self._is_late:
            self._seen.add(id(value))
            self.found[f"{name}.{key}"] = value
            self._watch(name, table, key)
            return
        if type(value) in (*_TABLES, collections.deque, insides.CACHE) and self._is_near:
            self.containers.append(value)
        if self._is_near and (mark := _look_into(value)) is not None:
            self._watch(name, table, key, mark)
        if depth < _DEEPEST and (inner := _contents(value)):
            self._seen.add(id(value))
            self._search(f"{name}.{key}", inner, depth + 1)

    def _watch(self, name: str, table: Any, key: Any, mark: Any = None) -> None:
        if type(table) is not list:
            self._spots.append(_Spot(f"{name}.{key}", table, key, table[key], mark))

    def list_changed(self) -> Iterator[Tuple[str, Any]]:
        """Yields the name and a value of each watched global that differs."""
        self._search_new_modules()
        for spot in self._spots:
            value = spot.table.get(spot.key, ABSENT)
            if value is not spot.first or spot.mark is not None:
                try:
                    if _has_changed(spot, value) and not _OF_PROCESS.search(spot.name.partition(".")[2]):
                        yield spot.name, value if spot.first is None else spot.first
                except (RuntimeError, IndexError):  # A thread of the library changes it right now.
                    continue
