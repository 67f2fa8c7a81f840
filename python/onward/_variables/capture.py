"""Describes what has changed since the baseline, as JSON and a list of blobs.

A value becomes a *node*: a scalar of JSON, or a list that begins with a tag.

    ["keep"]                                  the loading process keeps what it has there
    ["base", PATH]  ["id", PATH]              an object of the baseline, or its id()
    ["value", CLASS, NODE]  ["tuple", NODES]  ["class", NAME]  ["method", NODE, NAME]  ["iterator", N]
    ["new", N]                                an object younger than the baseline, in one of these forms:

    ["object", CLASS, ITEMS, FIELDS]          ITEMS: None, or ["flat" | "list" | "set" | "map", ...]
    ["tensor", CLASS, VIEW, FIELDS]           VIEW: None, or [STORAGE, type, offset, shape, strides]
    ["array", TYPE, SHAPE, BLOB]  ["calls", CLASS, NODE]

A *light* capture leaves out models, optimizers and large data. It suffices to steer a loop, and is cheap.
"""
import collections
from types import MethodType
from typing import Any, Callable, Collection, Dict, List, Optional, Tuple

from . import fields, memory, rules
from .baseline import LONG, SMALL_BYTES, Baseline, Contents, Entry, describe_opaque, has_members, is_heavy
from .fields import ABSENT, is_flat, is_name, items_of, keys_of
from .rules import SCALARS, Kind, name_class

KEEP = ["keep"]
_LIGHT_BYTES = 8 << 20


class Capture:
    """`describe_iterator` returns the place of an iterator as plain data, or None if it is unknown.

    `left_out` has the ids of objects that this capture ignores. A restore leaves them as it finds them.
    """

    def __init__(self, baseline: Baseline, describe_iterator: Callable[[Any], Any], is_light: bool,
                 frames: Optional[Dict[str, Any]] = None, left_out: Collection[int] = ()) -> None:
        self.frames = frames or {}  # of the running functions, by the names of their scopes
        self.blobs: List[Any] = []  # tensors of bytes, which share the program's memory unless is_light
        self.uncopyable: Dict[str, str] = {}  # the class of each variable
        self.constants: Dict[int, Tuple[Entry, Any, str]] = {}  # unchanged storages, with bytes and checksum
        self.storages: Dict[int, Any] = {}  # the node of each storage that was seen
        self._baseline, self._sight, self._describe_iterator = baseline, baseline.sight, describe_iterator
        self._is_light, self._light_bytes, self._left_out = is_light, 0, left_out
        self._occupied: List[Entry] = []
        self._paths: List[Any] = []
        self._path_numbers: Dict[int, int] = {}
        self._seen: Dict[int, Tuple[Any, Any]] = {}  # the node of each new object, which must stay alive
        self._objects: List[Any] = []
        self._iterators: List[Any] = []
        self._where: Tuple[Optional[Entry], Any] = (None, "")

    def run(self, scopes: Dict[str, Dict[str, Any]], extra: Any) -> Dict[str, Any]:
        """`extra` is any value that is to be restored along with the variables."""
        baseline = self._baseline
        baseline.forget_dead()
        self._occupied = baseline.occupied()
        entries = [each for each in self._occupied
                   if each.kind is not Kind.ALONE and not (self._is_light and each.is_heavy)]
        if self._sight.ignored or self._left_out:
            entries = [each for each in entries if not baseline.is_ignored(each, self._left_out)]
        memories = [found for each in entries if each.kind in (Kind.TENSOR, Kind.ARRAY)
                    if (found := self._memory(each))]
        changes = [[self.path(each), changed] for each in entries if (changed := self._changes(each))]
        variables = {name: self._fields(values, baseline.roots.get(name)) for name, values in scopes.items()}
        constants = [[self.path(entry), checksum] for entry, _, checksum in self.constants.values()]
        return {
            "memories": memories,
            "changes": changes,
            "scopes": variables,
            "extra": self.node(extra),
            "constants": constants,
            "iterators": self._iterators,
            "left_out": [self.path(baseline.by_id[each]) for each in self._left_out if each in baseline.by_id],
            "paths": self._paths,
            "objects": self._objects,
            "is_light": self._is_light,
        }

    def objects(self) -> List[Any]:
        """Returns the objects that the capture has met, each with its entry of the baseline or None."""
        return [*((entry.get(), entry) for entry in self._occupied if entry.kind is Kind.OBJECT),
                *((value, None) for _, value in self._seen.values())]

    def path(self, entry: Entry) -> int:
        number = self._path_numbers.get(id(entry))
        if number is None:
            self._paths.append([self.path(entry.parent) if entry.parent else None, *entry.step])
            number = self._path_numbers[id(entry)] = len(self._paths) - 1
        return number

    def _fits(self, size: int, device: Any = None) -> bool:
        if not self._is_light:
            return True
        fits = self._light_bytes + size <= _LIGHT_BYTES and (device is None or device.type == "cpu")
        self._light_bytes += size if fits else 0
        return fits

    def _blob(self, data: Any) -> int:
        self.blobs.append(data.clone() if self._is_light else data)
        return len(self.blobs) - 1

    def _memory(self, entry: Entry) -> Optional[List[int]]:
        """Returns the path and the blob of a baseline's memory that may have changed."""
        value = entry.get()
        if value is ABSENT:
            return None
        if entry.kind is Kind.ARRAY:
            if not memory.is_watched(value) or not self._fits(value.nbytes):
                return None
            key, data, before = id(value), memory.array_bytes(value), entry.mark
        else:
            if not entry.mark or entry.mark[0] in self.storages or memory.geometry(value) != entry.mark:
                return None
            key, storage = entry.mark[0], value.untyped_storage()
            self.storages[key] = ["base", entry]
            if not self._fits(storage.nbytes(), storage.device):
                return None
            data, before = memory.storage_bytes(storage), self._baseline.checksums[key]
        if before and data.numel() > SMALL_BYTES and memory.checksum(data) == before:
            self.constants[key] = entry, data, before
            return None
        blob = self._blob(data)
        if entry.kind is Kind.ARRAY:
            entry.mark = None
        else:
            self._baseline.checksums[key] = None
            self.storages[key].append(blob)
        return [self.path(entry), blob]

    def _changes(self, entry: Entry) -> Dict[str, Any]:
        value, kind = entry.get(), entry.kind
        found: Dict[str, Any] = {}
        if value is ABSENT or kind is Kind.ARRAY:
            return found
        self._where = entry, ""
        if kind is Kind.OPAQUE:
            if not self._is_light and describe_opaque(value) != entry.mark:
                self._name(value)
        elif kind is Kind.ITERATOR:
            self._iterator(value, entry)
        elif kind is Kind.CALLS:
            found["state"] = self.node(rules.calls_row(type(value)).get(value))
            self._iterator(value, entry)
        else:
            self._compare(entry, value, found)
        return found

    def _compare(self, entry: Entry, value: Any, found: Dict[str, Any]) -> None:
        contents = entry.items
        if contents:
            items = items_of(value)
            if not (contents.has_values(items) and (not contents.keys or contents.has_keys(keys_of(value)))):
                found["items"] = self._items(value, contents)
        elif entry.kind is Kind.TENSOR:
            if memory.geometry(value) != entry.mark:
                found["view"] = self._view(value)
        elif entry.mark is not None and not has_members(entry, value):
            found["items"] = self._items(value, None)
        if type(value) in rules.CONTAINERS:
            return
        named = self._sight.fields(value)
        if (named or entry.fields.held) and not (entry.fields.has_values(named.values())
                                                 and entry.fields.keys == list(named)):
            changed = self._fields(named, entry)
            if changed and not self._sight.is_setup(value, KEEP in changed.values()):
                found["fields"] = changed

    def _fields(self, named: Dict[str, Any], entry: Optional[Entry]) -> Dict[str, Any]:
        """Returns the nodes of the fields that differ from the entry's. A removed field has the node []."""
        before = {name: index for index, name in enumerate(entry.fields.keys or ())} if entry else {}
        found: Dict[str, Any] = {name: [] for name in before if name not in named}
        outer = self._where
        for name, value in list(named.items()):
            if type(name) is str and not (
                entry and name in before and entry.fields.holds(before[name], value)
            ):
                self._where = (entry, name) if entry or not outer[1] else outer
                found[name] = self.node(value)
        self._where = outer
        return found

    def _items(self, value: Any, before: Optional[Contents]) -> Any:
        items = items_of(value)
        if items is None and not isinstance(value, (set, frozenset)):
            return None
        is_map = isinstance(value, dict)
        if before and not is_map and self._sight.has_constant_items and len(before.held) > LONG:
            return self._slots(items, before)
        if items is not None and not is_map and is_flat(items):
            return ["flat", list(items), getattr(value, "maxlen", None) if type(value) is not list else None]
        if self._is_light and len(value) > LONG:
            return KEEP
        if items is None:
            return ["set", [self.node(each) for each in value]]
        if not is_map:
            return ["list", [self.node(each) for each in items],
                    value.maxlen if isinstance(value, collections.deque) else None]
        old_keys = before.keys or [] if before else []
        places = {
            key if is_name(key) or type(key) is int else id(key): index for index, key in enumerate(old_keys)
        }
        pairs = []
        for key, each in list(zip(keys_of(value), items)):
            index = places.get(key if is_name(key) or type(key) is int else id(key))
            is_same = before is not None and index is not None and before.holds(index, each)
            pair = [self.node(key) if index is None or is_name(key) else ["place", index]]
            pairs.append(pair if is_same else [*pair, self.node(each)])
        return ["map", pairs]

    def _slots(self, items: Any, before: Contents) -> Any:
        """An item that has only moved is named by its old place."""
        places = dict(zip(before.ids or (), range(len(before.held))))
        return ["slots", len(items), [
            [index, ["place", places[id(each)]] if id(each) in places else self.node(each)]
            for index, each in enumerate(items) if index >= len(before.held) or not before.holds(index, each)]]

    def _name(self, value: Any) -> None:
        entry, field = self._where
        name = ".".join(part for part in (entry.name() if entry else "", field) if part)
        self.uncopyable[name or "a variable"] = f"{type(value).__module__}.{type(value).__qualname__}"

    def _view(self, tensor: Any) -> Any:
        if not memory.has_storage(tensor):
            if not memory.is_wrapper(tensor) and not tensor.is_meta:
                self._name(tensor)
            return None
        storage = tensor.untyped_storage()
        known = self.storages.get(storage._cdata)
        if known is None:
            if tensor.numel() and not storage.nbytes() or not self._fits(storage.nbytes(), storage.device):
                return None
            known = self.storages[storage._cdata] = [
                "new", str(storage.device), self._blob(memory.storage_bytes(storage))]
        return [["base", self.path(known[1])] if known[0] == "base" else known, self.node(tensor.dtype),
                tensor.storage_offset(), list(tensor.shape), list(tensor.stride())]

    def _iterator(self, value: Any, entry: Optional[Entry]) -> Any:
        place = self._describe_iterator(value)
        if place is None:
            return KEEP
        number = len(self._iterators)
        self._iterators.append(None)
        if not entry:
            self._seen[id(value)] = ["iterator", number], value
        origin = place.pop("origin")
        self._iterators[number] = {"path": entry and self.path(entry), "place": self.node(place)}
        self._iterators[number]["origin"] = self.node(origin)
        return ["iterator", number]

    def node(self, value: Any) -> Any:
        kind = type(value)
        if kind in SCALARS:
            entry = self._baseline.by_id.get(value) if kind is int else None
            return ["id", self.path(entry)] if entry else value
        entry = self._baseline.find(value)
        if entry:
            return ["base", self.path(entry)]
        if id(value) in self._seen:
            return self._seen[id(value)][0]
        if id(value) in self._left_out:
            return KEEP
        how = self._sight.kind(value, True)
        if how is Kind.VALUE:
            return ["value", name_class(kind), self.node(rules.value_row(kind).split(value))]
        if kind is tuple:
            return ["tuple", list(value) if is_flat(value) else [self.node(each) for each in value]]
        if kind is MethodType:
            return ["method", self.node(value.__self__), getattr(value, "__name__", "")]
        if how is Kind.ITERATOR:
            return self._iterator(value, None)
        if how is Kind.OPAQUE and not self._is_light:
            self._name(value)
        if how in (Kind.ALONE, Kind.OPAQUE) or self._is_light and is_heavy(value):
            return ["class", name_class(value)] if issubclass(kind, type) else KEEP
        return self._new_object(value, how)

    def _new_object(self, value: Any, how: Kind) -> Any:
        if how is Kind.ARRAY and not (memory.is_copyable(value) and self._fits(value.nbytes)):
            if not self._is_light:
                self._name(value)
            return KEEP
        number = len(self._objects)
        self._seen[id(value)] = ["new", number], value
        self._objects.append(None)
        self._objects[number] = self._describe(value, how)
        return ["new", number]

    def _describe(self, value: Any, how: Kind) -> List[Any]:
        name = name_class(type(value))
        if how is Kind.ARRAY:
            return ["array", value.dtype.str, list(value.shape), self._blob(memory.array_bytes(value))]
        if how is Kind.CALLS:
            return ["calls", name, self.node(rules.calls_row(type(value)).get(value))]
        named = fields.read(value)
        if how is Kind.TENSOR:
            return ["tensor", name, self._view(value), self._fields(named, None)]
        if isinstance(value, collections.defaultdict):
            named = {**named, "default_factory": value.default_factory}
        return ["object", name, self._items(value, None), self._fields(named, None)]
