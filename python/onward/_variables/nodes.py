"""Turns values into the nodes of a copy. doc/developers/variables.md has their forms.

An object is *young* if the baseline lacks it. A young object is described so that a restore can make it. If
that is not possible, the copy names it.
"""
import collections
import functools
import inspect
import sys
import types
from types import FunctionType, GeneratorType, MemberDescriptorType, MethodType, ModuleType
from typing import Any, Callable, Collection, Dict, List, NamedTuple, Optional, Tuple

import torch

from .._torch import torch_private
from . import arrays, fields, functions, insides, memory, names, origins, protocol, rules, sharing
from .baseline import FIELD, ITEM, KEYED, LONG, PLACE, RECORD, Baseline, Contents, Entry, is_heavy
from .concurrency import QUEUES, complaint_row, is_at_work
from .fields import ABSENT, is_a, is_flat, is_name, items_of, keys_of
from .harmless import Young, harmless_row
from .names import name_class
from .ownership import is_own_module
from .rules import SCALARS, Kind
from .shells import shell_row
from .tables import Table

KEEP = ["keep"]
CHANGES = "changes, and onward cannot copy a {kind}"
_LATE = "has a {kind} that was made after the first step, and onward cannot make one"
# Such an object has no state. The restore finds out whether the new start has made its own.
_UNMADE = "has a {kind} that was made after the first step, and a restore needs the script to make it again"
_INNER = "inner"  # a step into an object that the baseline has no path for
_LIGHT_BYTES, _DATA_BYTES, _BLOB_BYTES, _DEEPEST = 8 << 20, 1 << 29, 1024, 1000
_BY_PARTS = (MethodType, types.BuiltinFunctionType, types.MethodWrapperType, functools.partial,
             staticmethod, classmethod, memoryview, property, *insides.VIEWS)
_STREAMS = ("stdout", "stderr", "stdin", "__stdout__", "__stderr__")
_OF_EACH_CLASS = ("__dict__", "__weakref__", "__module__", "__slots__", "_abc_impl", "__abstractmethods__",
                  "__slotnames__", "__annotations__", "__annotate_func__", "__annotations_cache__")


class Omission(NamedTuple):
    kind: str
    why: str  # goes on after the name of the variable
    scope: str
    variable: str  # at the root of that name
    lines: str  # that assign the variable, or nothing
    job: Any  # the object, if it is a young one that is still at work
    has_state: bool


class Nodes:
    """Capture says what the arguments mean."""
    has_data = False  # A light copy also holds long containers, and much more memory of the host.
    dead: Collection[Tuple[str, str]] = ()  # the scopes and names of variables that the copy leaves out
    has_models = False  # A light copy also holds the models, but for the weights of the baseline.

    def __init__(self, baseline: Baseline, describe_iterator: Callable[[Any], Any], is_light: bool,
                 frames: Optional[Dict[str, Any]] = None, left_out: Collection[int] = ()) -> None:
        self.frames = frames or {}  # of the running functions, by the names of their scopes
        self.blobs: List[Any] = []  # tensors of bytes, which share the program's memory unless is_light
        self.uncopyable: Dict[str, Omission] = {}  # by the name of the variable
        self.storages: Dict[int, Any] = {}  # the node of each storage that was seen
        self.is_untimely = False  # A restore would not be exact, and one step later it is.
        self.replayed: Callable[[bool], List[Any]] = lambda _: []  # the iterators that a restore advances
        self.lacks_young_model = False  # This light copy leaves out a young model or optimizer.
        self._baseline, self._sight, self._describe_iterator = baseline, baseline.sight, describe_iterator
        self._is_light, self._light_bytes, self._left_out = is_light, 0, left_out
        self._is_complete = baseline.sight.is_complete
        self._paths: List[Any] = []
        self._path_numbers: Dict[int, int] = {}
        self._seen: Dict[int, Tuple[Any, Any]] = {}  # the node of each young object, which must stay alive
        self._records: Dict[int, Entry] = {}  # the entries of the records that were met, by the records' ids
        self._objects: List[Any] = []
        self._iterators: List[Any] = []
        self._young_memories: Dict[Tuple[int, int], Any] = {}  # arrays and tensors, by address and size
        self._sources: Dict[bool, Dict[int, Any]] = {}  # of replayed(), by its argument
        self._gaps = 0  # how often something was named, or was too heavy
        self._by_protocol: Dict[int, type] = {}  # the classes whose fields have led to a gap
        # The present value is reached from this entry, or else from this scope, by the steps of the trail.
        self._anchor: Optional[Entry] = None
        self._scope = ""
        self._trail: List[Tuple[str, Any]] = []

    def path(self, entry: Entry) -> int:
        number = self._path_numbers.get(id(entry))
        if number is None:
            how, key = entry.step
            self._paths.append([self.path(entry.parent) if entry.parent else None, how,
                                self.path(key) if how == KEYED else key])
            number = self._path_numbers[id(entry)] = len(self._paths) - 1
        return number

    def _record(self, table: Table, number: int) -> Entry:
        address = id(table.records[number])
        if address not in self._records:
            self._records[address] = table.owner.child(RECORD, table.name(number))
        return self._records[address]

    def _find_record(self, address: int) -> Optional[Entry]:
        found = self._baseline.index and self._baseline.index.find(address)
        return self._record(*found) if found else None

    def _fits(self, size: int, device: Any = None) -> bool:
        if not self._is_light:
            return True
        fits = self._light_bytes + size <= (_DATA_BYTES if self.has_data else _LIGHT_BYTES) \
            and (device is None or device.type == "cpu")
        self._light_bytes += size if fits else 0
        self._gaps += not fits
        return fits

    def _has_room_for(self, heavy: Any) -> bool:
        """Whether a light copy takes a young module or weight."""
        if is_a(heavy, torch.Tensor):
            return self.has_models and heavy.is_cpu and memory.has_storage(heavy) \
                and self._light_bytes + heavy.untyped_storage().nbytes() <= _LIGHT_BYTES
        return self.has_models and is_a(heavy, torch.nn.Module)

    def _blob(self, data: Any) -> int:
        self.blobs.append(data.clone() if self._is_light else data)
        return len(self.blobs) - 1

    # ---- what a copy lacks

    def _root(self) -> Tuple[str, str]:
        """Returns the scope and the variable that lead to the present value."""
        steps, entry = self._trail[:1], self._anchor
        while entry and entry.parent:
            steps, entry = [entry.step], entry.parent
        return entry.step[1] if entry else self._scope, str(steps[0][1]) if steps else ""

    def _stores(self) -> Tuple[str, str, List[origins.Store]]:
        """Returns the variable that leads to the present value, its file, and the lines that assign it."""
        scope, variable = self._root()
        code = self.frames[scope].f_code if scope in self.frames else None
        path = code.co_filename if code else getattr(sys.modules.get(scope), "__file__", None)
        return variable, path or "", origins.stores(path, code.co_firstlineno if code else 0).get(
            variable, []) if path else []

    def _name(self, value: Any, why: str = CHANGES, name: str = "") -> Any:
        if memory.is_overwritten(value):
            return KEEP
        self._gaps += 1
        if self._is_light:
            return KEEP
        field = self._trail[0][1] if self._trail and self._trail[0][0] == FIELD else ""
        name = name or ".".join(part for part in (self._anchor.name() if self._anchor else "", field) if part)
        kind = name_class(value if is_a(value, type) else type(value)).replace(":", ".")
        variable, path, stores = self._stores() if self._is_complete else ("", "", [])
        lines = sorted({each.line for each in stores})[-3:]
        self.uncopyable[name or "a variable"] = Omission(
            kind, why.replace("{kind}", kind), self._root()[0], variable,
            f"{path}:{', '.join(map(str, lines))}"
            if lines else "", value if not self._baseline.find(value) and is_at_work(value) else None,
            why != _UNMADE)
        return ["keep", name_class(type(value))] if self._is_complete else KEEP

    def _has_precedent(self, value: Any) -> bool:
        """Whether the baseline has an object of that class at the present spot, as a new process will."""
        entry = self._anchor
        for how, key in self._trail:
            if entry and (how == _INNER or entry.kind is Kind.ALONE):
                return True
            entry = entry and entry.child(how, key)
        return bool(entry and self._trail and name_class(entry.type) == name_class(type(value)))

    def _is_made_again(self) -> bool:
        """Whether the present variable is a young one that a new start assigns before it needs it."""
        anchor = self._anchor
        if anchor and anchor.parent and anchor.type is not ModuleType or not (anchor or self._scope):
            return False
        variable, _, stores = self._stores()
        return not (anchor and variable in (anchor.fields.keys or ())) \
            and not any(each.is_occasional for each in stores)

    def _keep(self, value: Any) -> Any:
        """Is for an object without state that counts, which a restore cannot make."""
        if id(value) in origins.made_outside_loops:
            return ["keep", name_class(type(value))]  # A restore warns if it finds none at this spot.
        return KEEP if self._has_precedent(value) or self._is_made_again() else self._name(value, _UNMADE)

    def _is_source(self, value: Any) -> bool:
        """Whether an iterator comes to its place along with one that takes its items. A later iterator does
        not take those again that an earlier one has taken from the same generator."""
        entry = self._baseline.find(value)
        has_later = not (entry and type(value) is GeneratorType and protocol.had_begun(entry.mark))
        if has_later not in self._sources:
            self._sources[has_later] = protocol.sources_of(self.replayed(has_later))
        return id(value) in self._sources[has_later]

    def _by_place(self, value: Any) -> Any:
        """Is for an iterator that no restore advances by itself. A generator that has begun cannot be loaded
        in place, so it stays with the iterator that takes its items."""
        if type(value) is GeneratorType and inspect.getgeneratorstate(value) == inspect.GEN_SUSPENDED \
                and self._is_source(value):
            return KEEP
        return self._by_parts(value, lambda _: KEEP if self._is_source(value) else self._name(value))

    def _complain(self, value: Any) -> Any:
        complaint = complaint_row(type(value)) if self._is_complete else None
        why = complaint and complaint(value, not self._baseline.find(value))
        return why and self._name(value, why)

    def _mark(self) -> Tuple[int, ...]:
        return (self._gaps, self._light_bytes, len(self.blobs), len(self._objects), len(self._iterators),
                len(self._seen), len(self.storages), len(self.uncopyable), len(self._young_memories))

    def _take_back(self, mark: Tuple[int, ...]) -> None:
        self._gaps, self._light_bytes = mark[:2]
        del self.blobs[mark[2]:], self._objects[mark[3]:], self._iterators[mark[4]:]
        tables: Any = (self._seen, self.storages, self.uncopyable, self._young_memories)
        for table, size in zip(tables, mark[5:]):
            while len(table) > size:
                table.popitem()

    # ---- fields and items

    def _at(self, how: str, key: Any, value: Any) -> Any:
        if type(value) in SCALARS:
            return self.node(value)
        self._trail.append((how, key))
        try:
            is_dead = self.dead and len(self._trail) == 1 and not (self._anchor and self._anchor.parent) \
                and self._root() in self.dead
            return KEEP if is_dead else self.node(value)
        finally:
            self._trail.pop()

    def _inner(self, value: Any) -> Any:
        return self._at(_INNER, None, value)

    def _fields(self, named: Dict[str, Any], entry: Optional[Entry]) -> Dict[str, Any]:
        """Returns the nodes of the fields that differ from the entry's. A removed field has the node []."""
        before = {name: index for index, name in enumerate(entry.fields.keys or ())} if entry else {}
        found: Dict[str, Any] = {name: [] for name in before if name not in named}
        for name, value in list(named.items()):
            if type(name) is str \
                    and not (entry and name in before and entry.fields.holds(before[name], value)):
                found[name] = self._at(FIELD, name, value)
        return found

    def _list(self, items: Any) -> List[Any]:
        return [self._at(PLACE, index, each) for index, each in enumerate(list(items))]

    def _items(self, value: Any, before: Optional[Contents]) -> Any:
        items = items_of(value)
        if items is None and not is_a(value, (set, frozenset)):
            return None
        is_map = fields.is_map(value)
        if before and not is_map and self._sight.has_constant_items and len(before.held) > LONG:
            return self._slots(items, before)
        if items is not None and not is_map and is_flat(items):
            return ["flat", list(items), getattr(value, "maxlen", None) if type(value) is not list else None]
        is_of_model = self.has_models and self._anchor and self._anchor.is_heavy  # Its parts have to agree.
        is_long = len(value if items is None else items) > LONG
        if self._is_light and is_long and not (self.has_data or is_of_model):
            self._gaps += 1
            return KEEP
        if items is None:
            return ["set", [self._inner(each) for each in list(value)]]
        if not is_map:
            limit, tables = value.maxlen if is_a(value, collections.deque) else None, self._baseline.index
            if is_long and tables and (found := tables.number(items)):
                return ["records", [self.path(found[0].owner),
                                    len(found[0].records), self._blob(found[1].view(torch.uint8))], limit]
            return ["list", self._list(items), limit]
        old_keys = before.keys or [] if before else []
        places = {
            key if is_name(key) or type(key) is int else id(key): index for index, key in enumerate(old_keys)
        }
        pairs = []
        for place, (key, each) in enumerate(list(zip(keys_of(value), items))):
            index = places.get(key if is_name(key) or type(key) is int else id(key))
            pair = [self._inner(key) if index is None or is_name(key) else ["place", index]]
            if before is None or index is None or not before.holds(index, each):
                pair.append(self._at(ITEM, key, each) if is_name(key) else self._at(PLACE, place, each))
            pairs.append(pair)
        return ["map", pairs]

    def _slots(self, items: Any, before: Contents) -> Any:
        """An item that has only moved is named by its old place."""
        places = dict(zip(before.ids or (), range(len(before.held))))
        return ["slots", len(items), [
            [index, ["place", places[id(each)]] if id(each) in places else self.node(each)]
            for index, each in enumerate(items) if index >= len(before.held)
            or not before.holds(index, each)]]

    # ---- values

    def node(self, value: Any) -> Any:
        kind = type(value)
        if kind in SCALARS:
            entry = self._baseline.by_id.get(value) or self._find_record(value) if kind is int else None
            return ["id", self.path(entry)] if entry else value
        entry = self._baseline.find(value) or self._find_record(id(value))
        if entry:
            return ["base", self.path(entry)]
        if id(value) in self._seen:
            return self._seen[id(value)][0]
        if id(value) in self._left_out or id(value) in self._sight.ignored:
            return KEEP
        mark = self._mark()
        try:
            if len(self._trail) > _DEEPEST:
                raise RecursionError(f"it nests more than {_DEEPEST} deep")
            return self._young(value, kind)
        except Exception as error:  # No object may end the copy of all others.
            self._take_back(mark)
            return self._name(value, f"{CHANGES} ({type(error).__name__}: {str(error)[:100]})")

    def _new(self, value: Any, describe: Callable[[Any], Any]) -> Any:
        number = len(self._objects)
        self._seen[id(value)] = ["new", number], value
        self._objects.append(None)
        self._objects[number] = describe(value)
        return ["new", number]

    def _young(self, value: Any, kind: type) -> Any:
        if kind is list or kind is dict:  # Most young objects are these.
            return self._new(value, lambda _: ["object", name_class(kind), self._items(value, None), {}])
        how = self._sight.kind(value, True)
        if kind is bytes and len(value) > _BLOB_BYTES and self._is_complete:
            return ["bytes", self._blob(memory.bytes_as_tensor(value))] if self._fits(len(value)) else KEEP
        if how is Kind.VALUE:
            name = self._class(kind) if issubclass(kind, rules.MADE_BY_SCRIPTS) else name_class(kind)
            return ["value", name, self.node(rules.value_row(kind).split(value))]
        if kind is tuple:
            return ["tuple", list(value) if is_flat(value) else self._list(value)]
        if self._is_light and is_heavy(value) and not self._has_room_for(value):
            self._gaps, self.lacks_young_model = self._gaps + 1, True
            return KEEP
        if how is Kind.ARRAY:
            return self._array(value)
        if how is Kind.TENSOR:
            is_sparse = self._is_complete and value.layout is not torch.strided
            return self._by_parts(value) if is_sparse else self._new(value, self._describe_tensor)
        if not self._is_complete:
            return self._data(value, how)
        if issubclass(kind, type):
            return self._young_class(value)
        if how is Kind.ITERATOR or issubclass(kind, QUEUES):
            found = self._iterator(value, None)
            if found is not KEEP:
                return found
        if how is Kind.CALLS:
            return self._young_calls(value)
        is_own_cache = kind is insides.CACHE and how is Kind.OBJECT  # An import would give an empty one.
        is_code = callable(value) and not is_own_cache or issubclass(kind, ModuleType)
        name = self._own_name(value) if is_code else None
        if name:
            return ["global", name]
        if how is Kind.ALONE:
            return self._harmless(value)
        if kind is FunctionType:
            return self._keep(value) if torch_private.is_compiled(value) else \
                self._new(value, self._describe_function)
        if how is Kind.ITERATOR:
            return self._by_place(value)
        if how is not Kind.OBJECT or issubclass(kind, _BY_PARTS) or id(kind) in self._by_protocol:
            return self._by_parts(value)
        return self._complain(value) or self._by_fields(value)

    def _data(self, value: Any, how: Kind) -> Any:
        """A trainer's new worker makes nothing but data."""
        if type(value) is MethodType:
            return ["method", self.node(value.__self__), getattr(value, "__name__", "")]
        if how is Kind.OPAQUE:
            self._name(value)
        if how in (Kind.ALONE, Kind.OPAQUE, Kind.ITERATOR):
            return ["class", name_class(value)] if is_a(value, type) else KEEP
        return self._new(value, self._describe_calls if how is Kind.CALLS else self._describe_object)

    def _iterator(self, value: Any, entry: Optional[Entry]) -> Any:
        place = None if is_a(value, rules.SEQUENCE_ITERATORS) else self._describe_iterator(value)
        if place is None:
            return KEEP
        number = len(self._iterators)
        self._iterators.append(None)
        if not entry:
            self._seen[id(value)] = ["iterator", number], value
        origin = place.pop("origin")
        self._iterators[number] = {"path": entry and self.path(entry), "place": self._inner(place)}
        self._iterators[number]["origin"] = self._inner(origin)
        return ["iterator", number]

    def _young_calls(self, value: Any) -> Any:
        stream = next((name for name in _STREAMS if vars(sys).get(name) is value), None)
        if stream:
            return ["global", f"sys:{stream}"]
        if (not rules.calls_row(type(value)).make or is_at_work(value)) \
                and not (self._has_precedent(value) or self._is_made_again()):
            return self._complain(value) or self._name(value, _LATE)
        return self._complain(value) or self._new(value, self._describe_calls)

    def _describe_calls(self, value: Any) -> List[Any]:
        return ["calls", self._class(type(value)), self._inner(rules.calls_row(type(value)).get(value))]

    def _harmless(self, value: Any) -> Any:
        row = harmless_row(type(value))
        young = row.young if row else Young.KEPT
        if young is Young.KEPT or young is Young.KEPT_OR_COPIED and self._has_precedent(value):
            return self._keep(value)
        if young is Young.COPIED:
            return self._by_parts(value, self._keep)
        # The protocol of a tracker's client could connect, or start a run, so only known ways are taken.
        found = self._by_parts(value, self._keep) if protocol.is_safe(type(value)) else self._keep(value)
        if found[0] == "new":
            found = ["spare", name_class(type(value)), found]
            self._seen[id(value)] = found, value
        return found

    def _by_parts(self, value: Any, otherwise: Optional[Callable[[Any], Any]] = None) -> Any:
        """Half of an object is of no use to its __setstate__, so any gap is one of the whole object."""
        mark = self._mark()
        try:
            found = self._new(value, self._describe_parts)
            if self._gaps == mark[0]:
                return found
        except Exception:  # The object has no protocol.
            pass
        self._take_back(mark)
        name = None if self._is_light else names.global_name(value)
        return ["global", name] if name else (otherwise or self._name)(value)

    def _describe_parts(self, value: Any) -> List[Any]:
        return ["parts", [self._inner(each) for each in protocol.split(value)]]

    def _by_fields(self, value: Any) -> Any:
        """Fields come first, since a class's protocol may leave out something, such as hooks."""
        kind, mark = type(value), self._mark()
        if kind in rules.CONTAINERS:
            return self._new(value, self._describe_object)
        # An object without contents may be a library's sentinel, which counts by its identity.
        is_bare = not issubclass(kind, rules.CONTAINERS) and not fields.read(value) \
            and not (fields.is_own_class(kind) or fields.is_map(value))
        name = names.global_name(value) if is_bare else None
        if name:
            return ["global", name]
        has_protocol = protocol.has_own_protocol(kind)
        # The fields of an object with a finalizer may only be the numbers of what it owns.
        is_owner = hasattr(kind, "__del__") and not has_protocol or kind is torch_private.SCRIPT_MODULE \
            or rules.inherits(kind, "SharedMemory")
        if is_owner and not (self._has_precedent(value) or self._is_made_again()):
            return self._name(value, _LATE)
        found = self._new(value, self._describe_object)
        if self._gaps == mark[0] or self._is_light or not has_protocol or shell_row(kind) \
                or issubclass(kind, torch.nn.Module):
            return found
        self._take_back(mark)
        found = self._by_parts(value, lambda _: None)
        if found:
            self._by_protocol[id(kind)] = kind
        return found or self._new(value, self._describe_object)

    def _describe_object(self, value: Any) -> List[Any]:
        named = self._sight.young_fields(value)
        if is_a(value, collections.defaultdict):
            named = {**named, "default_factory": value.default_factory}
        found = ["object", self._class(type(value)), self._items(value, None), self._fields(named, None)]
        shell = shell_row(type(value)) if self._is_complete else None
        if shell and is_a(value, torch.nn.parallel.DistributedDataParallel):
            self.is_untimely |= torch_private.is_about_to_rebuild(value)
            if torch_private.hides_comm_hook(value):
                self._name(value, "has a hook for communication, which this old PyTorch does not show")
        return [*found, self._inner(shell.seed(value))] if shell else found

    # ---- classes and functions

    def _is_imported(self, name: str) -> bool:
        """Whether an import gives a new process a module's globals. A script may add to its own."""
        module = sys.modules.get(name)
        return not (is_own_module(module) and (name == "__main__" or self._baseline.find(module)))

    def _own_name(self, value: Any) -> Optional[str]:
        if is_a(value, ModuleType):
            return f"{value.__name__}:" if sys.modules.get(value.__name__) is value else None
        name = names.own_name(value) if is_a(value, rules.NAMED) else None
        return name if name and self._is_imported(name.partition(":")[0]) else None

    def _class(self, kind: type) -> Any:
        """Returns the name of a class that a new process has, or else a node."""
        if self._baseline.has_class(kind) or self._own_name(kind):
            return name_class(kind)
        return self._inner(kind)

    def _young_class(self, kind: Any) -> Any:
        name = self._own_name(kind)
        if name:
            return ["global", name]
        if self._baseline.has_class(kind):
            return ["class", name_class(kind)]
        if type(kind).__new__ not in rules.PLAIN_METACLASSES:
            return ["class", name_class(kind)] if self._keep(kind) is KEEP else KEEP
        return self._new(kind, self._describe_class)

    def _describe_class(self, kind: Any) -> List[Any]:
        named = {name: each for name, each in vars(kind).items()
                 if name not in _OF_EACH_CLASS and type(each) is not MemberDescriptorType}
        head = type(kind), kind.__name__, kind.__bases__, vars(kind).get("__slots__")
        return ["type", name_class(kind), self._inner(head), self._fields(named, None)]

    @functools.cached_property
    def _old_cells(self) -> Dict[int, Tuple[Entry, int]]:
        return {id(cell): (entry, index) for entry in self._baseline.entries if entry.type is FunctionType
                for index, cell in enumerate(getattr(entry.get(), "__closure__", None) or ())}

    def _cell(self, name: str, cell: Any) -> Any:
        if id(cell) in self._seen:
            return self._seen[id(cell)][0]
        scope = functions.find_frame(cell, name, self.frames)
        if scope:
            self._seen[id(cell)] = ["frame", scope, name], cell
            return ["frame", scope, name]
        if id(cell) in self._old_cells:
            entry, index = self._old_cells[id(cell)]
            if fields.CELL + name in (entry.fields.keys or ()):
                return ["closure", self.path(entry), index]
        held = functions.contents(cell)
        return self._new(cell, lambda _: ["cell", [] if held is ABSENT else self._inner(held)])

    def _describe_function(self, function: Any) -> List[Any]:
        code, home = function.__code__, function.__globals__.get("__name__")
        module = sys.modules.get(home) if type(home) is str else None
        if getattr(module, "__dict__", None) is not function.__globals__:  # exec() has made the function.
            module, used = None, functions.global_names(code)
            home = self._inner({name: each for name, each in function.__globals__.items() if name in used})
        cells = [self._cell(name, cell) for name, cell in zip(code.co_freevars, function.__closure__ or ())]
        named = {**vars(function), **{name: getattr(function, name) for name in fields.OF_FUNCTIONS}}
        return ["function", home, functions.describe_code(code, module), cells, self._fields(named, None)]

    # ---- tensors and arrays

    @functools.cached_property
    def _old_arrays(self) -> arrays.Spans:
        return arrays.Spans(value for entry in self._baseline.entries
                            if entry.kind is Kind.ARRAY and (value := entry.get()) is not ABSENT)

    def _storage(self, tensor: Any) -> Any:
        storage = tensor.untyped_storage()
        known = self.storages.get(storage._cdata)
        if known:
            return ["base", self.path(known[1])] if known[0] == "base" else known
        size = storage.nbytes()
        storage.data_ptr()  # This raises if the bytes cannot be read, which the snapshot would find too late.
        if self._is_complete and size and memory.may_be_borrowed(storage):
            span = storage.data_ptr(), size
            array = self._old_arrays.find(span[0], sum(span))  # torch.from_numpy() shares the memory.
            array = self._young_memories.setdefault(span, tensor) if array is None else array
            if not isinstance(array, torch.Tensor) and array.flags.writeable:
                return ["of array", self._inner(array), span[0] - arrays.address(array), size]
        if tensor.numel() and not size or not self._fits(size, storage.device):
            return None
        tag = "shared" if self._is_complete and sharing.is_shared_from_here(tensor) else "new"
        return self.storages.setdefault(
            storage._cdata, [tag, str(storage.device), self._blob(memory.storage_bytes(storage))])

    def _view(self, tensor: Any) -> Any:
        if not memory.has_storage(tensor):
            if not (memory.is_wrapper(tensor) or tensor.is_meta or torch.nn.parameter.is_lazy(tensor)):
                self._name(tensor)
            return None
        storage = self._storage(tensor)
        return storage and [storage, self.node(tensor.dtype), tensor.storage_offset(), list(tensor.shape),
                            list(tensor.stride())]

    def _describe_tensor(self, tensor: Any) -> List[Any]:
        view = self._view(tensor)
        found = ["tensor", self._class(type(tensor)), view,
                 self._fields(self._sight.young_fields(tensor), None)]
        if view or not self._is_complete or self._is_light:
            return found
        return [*found, self.node((tensor.dtype, tensor.device, tuple(tensor.shape), tensor.stride()))]

    def _array(self, array: Any) -> Any:
        if not self._is_complete and (array.dtype.hasobject or array.dtype.names):
            return self._name(array)
        owner = self._owner(array) \
            if self._is_complete and array.nbytes and not array.dtype.hasobject else None
        if owner is None and not self._fits(array.nbytes * (1000 if array.dtype.hasobject else 1)):
            return KEEP
        return self._new(array, lambda _: self._describe_array(array, owner))

    def _owner(self, array: Any) -> Any:
        """Returns another array, a tensor or a shared buffer in whose memory the array lies, or None."""
        begin, end = arrays.bounds(array)
        owner = self._old_arrays.find(begin, end)
        if owner is not None:
            return owner
        owner = arrays.owner_of(array)
        if owner is array and arrays.is_dense(array):
            owner = self._young_memories.setdefault((begin, end - begin), array)
        if is_a(owner, torch.Tensor):
            is_known = not self._is_light or owner.untyped_storage().nbytes() <= _BLOB_BYTES
            return owner if is_known or owner.untyped_storage()._cdata in self.storages else None
        if self._sight.kind(owner) is Kind.CALLS and sharing.is_shared(owner):
            return owner
        is_array = rules.kind_of(type(owner)) is Kind.ARRAY
        return owner if is_array and owner is not array and arrays.is_dense(owner) \
            and not (self._is_light and owner.nbytes > _BLOB_BYTES) else None

    def _describe_array(self, array: Any, owner: Any) -> List[Any]:
        plain = arrays.plain(array)
        head = [self.node(arrays.split_type(plain.dtype)), list(plain.shape)]
        if not self._is_complete:
            return ["array", *head, self._blob(memory.array_bytes(plain))]
        if plain.dtype.hasobject:
            data: List[Any] = ["objects", self._list(arrays.objects_in(plain))]
        elif owner is not None:
            begin = owner.untyped_storage().data_ptr() if is_a(owner, torch.Tensor) \
                else arrays.address(arrays.bytes_of(owner))
            data = ["view", self._inner(owner), arrays.address(plain) - begin, list(plain.strides)]
        else:
            is_transposed = plain.flags.f_contiguous and not plain.flags.c_contiguous
            data = ["bytes", self._blob(memory.array_bytes(plain.T if is_transposed else plain)),
                    is_transposed]
        return ["ndarray", self._class(type(array)), *head, data, self._fields(fields.read(array), None),
                bool(plain.flags.writeable)]
