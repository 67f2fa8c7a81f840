"""A note of all objects that the variables reach at one moment, and of what each of them holds.

Each object gets a path from a root. Another process that runs the same program finds its own object at that
path. Objects are held weakly where Python allows it, so the baseline does not change when they die.
"""
import collections
import contextlib
import ctypes
import functools
import hashlib
import operator
import pickle
import sys
import types
import weakref
from typing import Any, Container, Deque, Dict, List, Optional, Set, Tuple

import torch

from . import arrays, compiled, libraries, memory, names, ownership, protocol, settings, sharing
from .fields import ABSENT, is_flat, is_map, is_name, items_of, keys_of
from .ownership import own_modules
from .rules import SCALARS, Kind, goes_by_protocol, kind_of
from .sight import Sight
from .tables import Index, Table

SMALL_BYTES = 4096  # Smaller memory is always copied, since a check would cost as much.
LONG = 256  # The items of a longer container are data, and decide nothing about a loop.
_PLAIN = (dict, collections.OrderedDict, list, set)
_FROZEN = (tuple, types.MethodType, types.BuiltinFunctionType, types.MethodWrapperType, functools.partial)
FIELD, ITEM, PLACE = "field", "item", "place"
KEYED = "keyed"  # The step's key is the entry of a tensor.
RECORD = "record"  # The step's key is the name of a record in the container's table.


def is_heavy(value: Any) -> bool:
    return issubclass(type(value), (torch.nn.Module, torch.nn.Parameter, torch.optim.Optimizer))


def _is_occupied(container: Any) -> bool:
    return bool(container or getattr(container, "__dict__", None))


def describe_opaque(value: Any) -> bytes:
    """Returns bytes that change if the object does, as far as that can be seen from outside."""
    kind = type(value)
    if hasattr(kind, "shape"):  # Pickling a table would take too long.
        return repr(value.shape).encode()
    try:
        return value.digest() if "hash" in kind.__module__ else hashlib.blake2b(pickle.dumps(value)).digest()
    except Exception:
        return ctypes.string_at(id(value) + object.__basicsize__, kind.__basicsize__ - object.__basicsize__)


class Contents:
    """The items or the fields of an object. `held` has an Entry for each object, and a value as it is."""
    __slots__ = ("keys", "ids", "held")

    def __init__(self, keys: Optional[List[Any]], ids: Optional[List[int]], held: List[Any]) -> None:
        self.keys, self.ids, self.held = keys, ids, held  # Flat values need no ids.

    def has_values(self, values: Any) -> bool:
        if len(values) != len(self.held):
            return False
        if self.ids is not None:
            return self.ids == list(map(id, values))
        try:
            return bool(self.held == (values if type(values) is list else list(values)))
        except Exception:  # An array has come in, which compares by elements.
            return False

    def has_keys(self, keys: Any) -> bool:
        return self.keys is None or all(map(operator.is_, self.keys, keys)) \
            or all(a is b or is_name(a) and is_name(b) and a == b for a, b in zip(self.keys, keys))

    def holds(self, index: int, value: Any) -> bool:
        held = self.held[index]
        return held.get() is value if type(held) is Entry else \
            held is value or type(held) is type(value) and type(held) in SCALARS and held == value


class _Records(Contents):
    """The items of a container with a table. `held` has the records themselves."""
    __slots__ = ("table",)

    def __init__(self, keys: Optional[List[Any]], held: List[Any], table: Table) -> None:
        super().__init__(keys, None, held)
        self.table = table

    def has_values(self, values: Any) -> bool:
        return len(values) == len(self.held) and all(map(operator.is_, self.held, values))


_EMPTY = Contents([], [], [])


class Entry:
    __slots__ = ("parent", "step", "kind", "is_heavy", "was_empty", "identity", "weak", "strong", "items",
                 "fields", "mark", "type", "error", "is_stale", "version")

    def __init__(self, parent: Optional["Entry"], step: Tuple[str, Any], value: Any, kind: Kind) -> None:
        self.parent, self.step, self.kind = parent, step, kind
        self.type = type(value)
        self.version: Optional[int] = None  # counts the changes of a tensor that has no plain memory
        self.is_heavy = self.was_empty = False
        self.is_stale = False  # A restore has replaced an object that this one holds.
        self.error: Optional[Exception] = None  # why the walk could not look into the object
        self.items: Optional[Contents] = None
        self.fields = _EMPTY
        self.mark: Any = None  # a tensor's geometry, a set's members, or a description of the content
        self.hold(value)

    def hold(self, value: Any) -> None:
        self.identity = id(value)
        self.weak = weakref.ref(value) if type(value).__weakrefoffset__ else None
        self.strong = ABSENT if self.weak else value

    def get(self) -> Any:
        """Returns the object, or ABSENT if it has died."""
        value = self.weak() if self.weak else self.strong
        return ABSENT if value is None else value

    def name(self) -> str:
        how, key = self.step
        if not self.parent or not self.parent.parent:
            return "" if not self.parent else str(key)
        if how == RECORD:
            return f"{self.parent.name()}[...]"
        key = key.name() if how == KEYED else key
        return self.parent.name() + (f".{key}" if how == FIELD else f"[{key!r}]")

    @property
    def table(self) -> Optional[Table]:
        return self.items.table if type(self.items) is _Records else None

    def child(self, how: str, key: Any) -> Any:
        if how == RECORD:  # A record has an entry only for as long as somebody needs one.
            record = self.table.find(key) if self.table else ABSENT
            return None if record is ABSENT else Entry(self, (how, key), record, Kind.OBJECT)
        contents = self.fields if how == FIELD else self.items
        try:
            found = contents and contents.held[key if how == PLACE else (contents.keys or []).index(key)]
        except (ValueError, IndexError, TypeError):
            return None
        return found if type(found) is Entry else None


class Baseline:
    """`scopes` are the variables of the running functions, by a name that another process would give too.

    With `has_modules` the globals of the user's own modules are roots, too. With `has_tables` the records of
    long containers get no entries (tables.py), and only with `can_undo` a restore can load those.
    """

    def __init__(self, scopes: Dict[str, Dict[str, Any]], sight: Sight, has_modules: bool = True,
                 has_tables: bool = False, can_undo: bool = False) -> None:
        self.has_tables, self._can_undo = has_tables, can_undo
        self.tables: List[Table] = []
        self.entries: List[Entry] = []
        self.by_id: Dict[int, Entry] = {}
        self.checksums: Dict[int, Optional[str]] = {}  # of storages; None once one has changed
        self.roots: Dict[str, Entry] = {}
        self.small_memories: Dict[int, Any] = {}  # the first bytes of storages and arrays, until they change
        self.shared_libraries: List[Entry] = []  # of ctypes
        self.sight = sight
        has_process = has_modules and sight.is_complete
        # nanobind reports its classes as leaks if somebody holds them as the process ends.
        self.classes = weakref.WeakValueDictionary(names.all_classes() if has_process else {})
        self.settings = settings.read() if has_process else {}
        self._packages = set(sys.modules)
        if has_process:
            ownership.adopt_project()
            compiled.watch_draws()
        self._queues: List[Deque[Entry]] = [collections.deque() for _ in range(3)]  # light, heavy, keyed
        for name, variables in scopes.items():
            self._add_scope(name, variables)
        for name, module in own_modules(is_fresh=True).items() if has_modules else ():
            if id(module) not in self.by_id:
                self.roots[name] = self._add(None, (FIELD, name), module)
        if has_process:
            self._add_scope(settings.SCOPE, settings.objects())
        self._walk()
        self.libraries = libraries.Libraries(self.find, sight.ignored) if has_process else None
        if self.libraries and self.libraries.found:
            self._add_scope(libraries.SCOPE, self.libraries.found)
            self._walk()
        self.index = Index(self.tables) if self.tables else None

    def has_class(self, kind: type) -> bool:
        """Whether another process has the class at its baseline. A baseline of a few objects assumes so."""
        return not self.classes or id(kind) in self.classes

    @functools.cached_property
    def _shared(self) -> List[Entry]:
        return [each for each in self.entries if not each.is_heavy and each.kind is not Kind.ALONE
                and sharing.is_shared(each.get())][:LONG]

    def list_shared(self) -> List[Any]:
        return [value for each in self._shared if (value := each.get()) is not ABSENT]

    def late_packages(self) -> Set[str]:
        """Returns the libraries that were imported since."""
        return sys.modules.keys() - self._packages - own_modules().keys()

    def _add_scope(self, name: str, variables: Dict[str, Any]) -> None:
        root = self.roots[name] = Entry(None, (FIELD, name), None, Kind.OBJECT)
        root.fields = self._note(root, FIELD, list(variables), variables.values())

    def _walk(self) -> None:
        while any(self._queues):  # An object that a model merely refers to must not count as heavy.
            entry = next(filter(None, self._queues)).popleft()
            try:
                self._visit(entry)
            except Exception as error:  # A copy names the object.
                entry.error, entry.items, entry.fields = error.with_traceback(None), None, _EMPTY
        for entry in self.entries if self.sight.is_complete else ():
            if entry.kind in (Kind.OPAQUE, Kind.ITERATOR) and entry.mark is None \
                    and entry.get() is not ABSENT:
                with contextlib.suppress(Exception):
                    entry.mark = protocol.fingerprint(entry.get(), self.find)

    def extend(self, name: str, variables: Dict[str, Any]) -> None:
        """Adds a scope, in place of an older one of that name. A light capture will see what it reaches."""
        gone = {id(self.roots.get(name))}
        for entry in self.entries:  # A parent comes before its children.
            gone.update([id(entry)] if entry.parent and id(entry.parent) in gone else ())
        self.entries = [entry for entry in self.entries if id(entry) not in gone]
        self.by_id = {entry.identity: entry for entry in self.entries}
        self._add_scope(name, variables)
        self._walk()
        reached = [self.roots[name]]
        seen = set(map(id, reached))
        for entry in reached:
            entry.is_heavy = False
            items = entry.items.held if entry.items and len(entry.items.held) <= LONG else ()
            for each in (*entry.fields.held, *items):
                if type(each) is Entry and id(each) not in seen and not is_heavy(each.get()):
                    seen.add(id(each))
                    reached.append(each)

    def _add(
        self, parent: Optional[Entry], step: Tuple[str, Any], value: Any, in_data: bool = False
    ) -> Entry:
        entry = self.by_id[id(value)] = Entry(parent, step, value, self.sight.kind(value))
        entry.is_heavy = in_data or bool(parent and parent.is_heavy) or is_heavy(value)
        self.entries.append(entry)
        # A table that is filled from a set of tensors has another order in each process. So its keys get
        # their paths first, and its items are named by those.
        is_keyed = self.sight.is_complete and issubclass(type(value), dict) \
            and issubclass(type(next(iter(keys_of(value)), None)), torch.Tensor)
        self._queues[2 if is_keyed else entry.is_heavy].append(entry)
        return entry

    def _note(self, entry: Entry, how: str, keys: Optional[List[Any]], values: Any) -> Contents:
        held = list(values)
        if not held:
            return _EMPTY
        if how != FIELD and is_flat(held):
            return Contents(keys, None, held)
        in_data = how != FIELD and len(held) > LONG
        if in_data and self.has_tables and (table := Table(entry, self._can_undo)).fill(held):
            self.tables.append(table)
            return _Records(keys, held, table)
        ids = list(map(id, held))
        if in_data and self.sight.has_constant_items:
            return Contents(keys, ids, held)
        for index, value in enumerate(held):
            kind = type(value)
            if kind in SCALARS or kind_of(kind) is Kind.VALUE or kind is tuple and is_flat(value):
                continue
            step = (how, keys[index]) if keys and is_name(keys[index]) else (PLACE, index)
            if keys and self.sight.is_complete and issubclass(type(keys[index]), torch.Tensor):
                step = (KEYED, self.find(keys[index])) if self.find(keys[index]) else step
            held[index] = self.find(value) or self._add(entry, step, value, in_data)
        return Contents(keys, ids, held)

    def _visit(self, entry: Entry) -> None:
        value = entry.get()
        if value is ABSENT:
            return
        if type(value) in _PLAIN and entry.kind is Kind.OBJECT and not _is_occupied(value):
            entry.was_empty = True
            entry.items, entry.mark = (None, set()) if type(value) is set else (_EMPTY, None)
            return
        is_complete, items = self.sight.is_complete, None
        if entry.kind is Kind.OBJECT:
            items = items_of(value)
        elif entry.kind is Kind.TENSOR:
            self._visit_tensor(entry, value)
        elif entry.kind is Kind.ARRAY:
            items = self._visit_array(entry, value)
        elif entry.kind is Kind.OPAQUE and not is_complete:
            entry.mark = describe_opaque(value)
        elif entry.kind is Kind.OPAQUE and not goes_by_protocol(type(value)):
            items = protocol.referents(value)
        else:
            if is_complete and issubclass(type(value), ctypes.CDLL):
                entry.mark = compiled.fingerprint(value)
                self.shared_libraries.append(entry)
            return
        if entry.kind in (Kind.ARRAY, Kind.OPAQUE) and not is_complete:
            return
        named = self.sight.fields(value)
        entry.fields = self._note(entry, FIELD, list(named), named.values())
        if items is not None:
            has_keys = entry.kind is Kind.OBJECT and is_map(value)
            entry.items = self._note(entry, ITEM, list(keys_of(value)) if has_keys else None, items)
        elif issubclass(type(value), set):
            entry.mark = set(map(id, value)) if not is_flat(value) else set(value)

    def _visit_tensor(self, entry: Entry, tensor: Any) -> None:
        entry.mark = memory.geometry(tensor)
        if entry.mark and entry.mark[0] not in self.checksums:
            data = memory.storage_bytes(tensor.untyped_storage())
            self.checksums[entry.mark[0]] = memory.checksum(data) if data.numel() > SMALL_BYTES else None
            if data.numel() <= SMALL_BYTES and self.settings and not is_heavy(tensor):
                self.small_memories[entry.mark[0]] = data.clone()
        elif self.sight.is_complete and (tensor.layout is not torch.strided or tensor.is_quantized):
            entry.version = memory.count_changes(tensor)

    def _visit_array(self, entry: Entry, array: Any) -> Any:
        """Returns the objects in the array."""
        if not memory.is_watched(array):
            return arrays.objects_in(array) if array.dtype.hasobject and self.sight.is_complete else None
        if array.nbytes > SMALL_BYTES:
            entry.mark = memory.checksum_of_array(array)
        elif self.settings:
            self.small_memories[id(array)] = memory.array_bytes(array).clone()
        return None

    def first_memory(self, entry: Entry) -> Any:
        """Returns the bytes that a small tensor or array had in this baseline, or None."""
        is_same = entry.kind is Kind.TENSOR and entry.mark and memory.geometry(entry.get()) == entry.mark
        return self.small_memories.get(entry.mark[0] if is_same else entry.identity)

    def replace(self, entry: Entry, new: Any) -> None:
        """Lets an entry stand for another object. A holder that cannot change is replaced in its turn."""
        old = entry.get()
        self.by_id.pop(entry.identity, None)
        entry.hold(new)
        entry.strong, self.by_id[id(new)] = new, entry
        for holder in (*self.entries, *self.roots.values()):
            for contents in (holder.items, holder.fields):
                places = [index for index, each in enumerate(contents.held) if each is entry] \
                    if contents and contents.ids and id(old) in contents.ids else []
                for index in places:
                    contents.ids[index], holder.is_stale = id(new), True  # type: ignore
                value = holder.get()
                if places and (issubclass(type(value), _FROZEN) or holder.kind is Kind.OPAQUE):
                    with contextlib.suppress(Exception):
                        self.replace(holder, protocol.rebuilt(value, old, new))

    def find(self, value: Any) -> Optional[Entry]:
        entry = self.by_id.get(id(value))
        return entry if entry and entry.get() is value else None

    def has(self, value: Any) -> bool:
        """Whether the object has an entry, or is a record."""
        return bool(self.find(value) or self.index and self.index.find(id(value)))

    def is_ignored(self, entry: Optional[Entry], left_out: Container[int] = ()) -> bool:
        """The sight may have left out an object since the baseline was taken."""
        ignored = self.sight.ignored
        while entry and not ((entry.identity in ignored or entry.identity in left_out)
                             and entry.get() is not ABSENT):
            entry = entry.parent
        return entry is not None

    def occupied(self) -> List[Entry]:
        """Leaves out the containers that were and are empty. Each torch.nn.Module has a dozen of them."""
        return [each for each in self.entries if not each.was_empty  # _is_occupied(), without two calls
                or (value := each.weak() if each.weak else each.strong) or value is None
                or type(value) is collections.OrderedDict and value.__dict__]

    def forget_dead(self) -> None:
        """Lets go of lists and dictionaries that only the baseline holds, and of the ids of dead objects."""
        dead = set()
        for entry in self.entries:  # A parent comes before its children.
            if entry.weak:
                entry.strong = ABSENT  # After replace() it has lived until its holders got it.
            if entry.weak() is None if entry.weak else sys.getrefcount(entry.strong) <= 2:
                entry.strong = ABSENT
                dead.add(entry.identity)
        for table in self.tables:
            if table.owner.get() is ABSENT and table.owner.items:
                table.owner.items.keys, table.owner.items.held = None, []
                table.drop_if_unused()
        if not dead:
            return
        self.entries = [entry for entry in self.entries if entry.identity not in dead]
        self.by_id = {entry.identity: entry for entry in self.entries}
        for entry in (*self.entries, *self.roots.values()):
            for contents in (entry.items, entry.fields):
                if contents and contents.ids and not dead.isdisjoint(contents.ids):
                    contents.ids = [0 if each in dead else each for each in contents.ids]


def has_members(entry: Entry, members: Any) -> bool:
    return len(members) == len(entry.mark) and entry.mark == (
        members if is_flat(members) else set(map(id, members))
    )
