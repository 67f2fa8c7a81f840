"""Loads a capture into the objects of this process. capture.py describes the nodes.

Objects of the baseline are changed in place. Another object is loaded into the one that this process has at
the same spot, so that handles of C++ stay attached, or else it is made without calling its class. Nothing is
imported, and no function is taken from a capture.
"""
import collections
import sys
from types import FunctionType, MethodType, ModuleType, SimpleNamespace
from typing import Any, Callable, Dict, List, Optional, Set

import torch

from .._torch import torch_private
from . import fields, memory, rules
from .baseline import Baseline, Contents, Entry, has_members
from .fields import ABSENT, is_name, items_of, keys_of
from .rules import Kind, find_class, kind_of, name_class

_BASES: Any = (collections.OrderedDict, collections.defaultdict, *rules.CONTAINERS, SimpleNamespace, object)
_FACTORIES = (list, dict, set, int, float, str, tuple)


class Mismatch(Exception):
    """This process lacks something that the capture takes for granted."""


def _resolve(held: Any, otherwise: Any) -> Any:
    value = held.get() if type(held) is Entry else held
    return otherwise if value is ABSENT else value


def _make(kind: Any) -> Any:
    """A class with a finalizer could act on made-up fields."""
    if kind is None or kind_of(kind) is not Kind.OBJECT or hasattr(kind, "__del__"):
        return ABSENT
    try:
        return next(each for each in _BASES if issubclass(kind, each)).__new__(kind)
    except TypeError:  # A class of C needs its own constructor.
        return ABSENT


class Restore:
    """`blob` returns the bytes of a blob as a tensor."""

    def __init__(self, baseline: Baseline, tree: Dict[str, Any], blob: Callable[[int], Any],
                 frames: Optional[Dict[str, Any]] = None) -> None:
        self.frames = frames or {}  # of the running functions, by the names of their scopes
        self.iterators: Dict[int, Any] = {}  # The caller finds these, and brings them to their places.
        self.unmade: Set[str] = set()  # the classes of objects that this process lacks, and cannot make
        self._baseline, self._tree, self._blob = baseline, tree, blob
        self._entries: List[Optional[Entry]] = []
        for parent, how, key in tree["paths"]:
            above = None if parent is None else self._entries[parent]
            self._entries.append(
                baseline.roots.get(key) if parent is None else above and above.child(how, key)
            )
        self._made: Dict[int, Any] = {}
        self._storages: Dict[int, Any] = {}
        self._claimed: Set[int] = set()

    def entry(self, path: Optional[int]) -> Optional[Entry]:
        return None if path is None else self._entries[path]

    def base(self, path: Optional[int]) -> Any:
        entry = self.entry(path)
        return entry.get() if entry else ABSENT

    def name(self, path: int) -> str:
        parent, _, key = self._tree["paths"][path]
        return str(key) if parent is None or self._tree["paths"][parent][0] is None else \
            f"{self.name(parent)}.{key}"

    def load_memories(self, is_strict: bool = True) -> None:
        """Unless `is_strict`, this process may lack a variable, as one that only the main process makes."""
        for path, blob in self._tree["memories"]:
            if is_strict and self._entries[path] is None and self._blob(blob).numel() > 0:
                raise Mismatch(f"{self.name(path)} was a tensor or array in the first start, and is none now")
            if self.base(path) is not ABSENT:
                self.load_memory(path, self._blob(blob))

    def load_memory(self, path: int, data: Any) -> None:
        value = self.base(path)
        is_tensor = isinstance(value, torch.Tensor) and memory.has_storage(value)
        if is_tensor and 0 in (value.untyped_storage().nbytes(), data.numel()):  # FSDP frees storages so.
            value.untyped_storage().resize_(data.numel())
        size = value.untyped_storage().nbytes() if is_tensor else getattr(value, "nbytes", None)
        if size != data.numel():
            raise Mismatch(f"{self.name(path)} has {size} bytes, and had {data.numel()} in the first start")
        if is_tensor:
            memory.storage_bytes(value.untyped_storage()).copy_(data)
            self._baseline.checksums[value.untyped_storage()._cdata] = None
        elif size:
            value[...] = data.numpy().view(value.dtype).reshape(value.shape)

    def other_constants(self) -> Dict[int, str]:
        """Returns the path and the wanted checksum of each unchanged memory that is different here."""
        found = {}
        for path, checksum in self._tree["constants"]:
            entry, value = self._entries[path], self.base(path)
            if entry and value is not ABSENT and entry.mark and checksum != (
                    self._baseline.checksums.get(entry.mark[0]) if entry.kind is Kind.TENSOR else entry.mark):
                found[path] = checksum
        return found

    def load_objects(self, scopes: Dict[str, Dict[str, Any]], goes_back: bool = False) -> None:
        """Changes the dictionaries of `scopes`, too. A second call loads the same again.

        With `goes_back`, a light capture also resets the light objects that it has found unchanged.
        """
        self._made.clear()
        self._claimed.clear()
        changes = {id(self._entries[path]): found for path, found in self._tree["changes"]}
        occupied = set(map(id, self._baseline.occupied()))
        left_out = {id(self.base(path)) for path in self._tree.get("left_out", ())}
        for entry in self._baseline.entries:
            if id(entry) not in occupied and id(entry) not in changes:
                continue
            found = changes.get(id(entry))
            value = entry.get()
            is_covered = found or not self._tree["is_light"] or goes_back and not entry.is_heavy
            if value is ABSENT or not is_covered or self._baseline.is_ignored(entry, left_out):
                continue
            if found and "state" in found and entry.kind is Kind.CALLS:
                rules.calls_row(type(value)).put(value, self.value(found["state"]))
            elif entry.kind in (Kind.OBJECT, Kind.TENSOR):
                self._load_entry(entry, value, found or {})
        for name, nodes in self._tree["scopes"].items():
            if name in scopes:
                root = self._baseline.roots.get(name)
                scopes[name].update(self._field_values(scopes[name], nodes, root))

    def _load_entry(self, entry: Entry, value: Any, found: Dict[str, Any]) -> None:
        before = entry.items
        if found.get("view") and entry.kind is Kind.TENSOR:
            self._point(value, found["view"])
        if "items" in found:
            self._load_items(value, value, found["items"], before)
        elif before and not before.has_values(items_of(value)):  # The repeated steps have changed it.
            held = [_resolve(each, ABSENT) for each in before.held]
            if not any(each is ABSENT for each in held):
                fields.fill(value, held, before.keys if isinstance(value, dict) else None)
        elif isinstance(value, set) and not has_members(entry, value) and all(map(is_name, entry.mark)):
            fields.fill(value, list(entry.mark))
        if type(value) not in rules.CONTAINERS:
            named = self._baseline.sight.fields(value)
            if "fields" in found or not entry.fields.has_values(named.values()):
                self._load_fields(value, named, found.get("fields", {}), entry)

    def _field_values(
        self, named: Dict[str, Any], nodes: Dict[str, Any], entry: Optional[Entry]
    ) -> Dict[str, Any]:
        wanted = {}
        if entry:
            for name, held in zip(entry.fields.keys or (), entry.fields.held):
                wanted[name] = _resolve(held, named.get(name, ABSENT))
        for name, node in nodes.items():
            wanted[name] = ABSENT if node == [] else self.value(node, named.get(name, ABSENT))
        return {name: value for name, value in wanted.items() if value is not ABSENT}

    def _load_fields(self, value: Any, named: Dict[str, Any], nodes: Dict[str, Any], entry: Optional[Entry],
                     is_made: bool = False) -> None:
        """`named` has the fields that a node may keep. A made object gets None for a handle that it lacks."""
        offered = dict(named)
        if memory.is_wrapper(value) and nodes.get("grad") is not None and offered.get("grad") is None:
            offered["grad"] = torch.zeros_like(value)
        wanted = self._field_values(offered, nodes, entry)
        sight = self._baseline.sight
        present = dict(sight.fields(value) if entry else fields.read(value))
        wanted.update({name: each for name, each in present.items() if nodes.get(name) in (None, [])
                       and sight.is_handle(each) and not self._baseline.find(each)})
        for name in nodes if is_made else ():
            wanted.setdefault(name, None)
        for name in present.keys() - wanted.keys():
            if not self._tree["is_light"] and not isinstance(value, (type, ModuleType)):
                fields.write(value, name, ABSENT)
        for name, each in wanted.items():
            if name == "default_factory" and isinstance(value, collections.defaultdict):
                value.default_factory = each
            elif present.get(name, ABSENT) is not each:
                fields.write(value, name, each)

    def _item_values(self, donor: Any, node: Any) -> List[Any]:
        if node[0] == "flat":
            return list(node[1])
        present = list(items_of(donor) or ())
        values = [self.value(each, present[index] if index < len(present) else ABSENT)
                  for index, each in enumerate(node[1])]
        return [None if each is ABSENT else each for each in values]

    def _load_items(self, container: Any, donor: Any, node: Any, before: Optional[Contents]) -> None:
        if node is None or node[0] == "keep":
            return
        if node[0] == "set":
            members = [self.value(each) for each in node[1]]
            if not any(each is ABSENT for each in members):
                fields.fill(container, members)
        elif node[0] == "slots":
            old = list(before.held if before else ())
            items = (old + [None] * node[1])[:node[1]]
            for index, each in node[2]:
                items[index] = old[each[1]] if type(each) is list and each[0] == "place" else self.value(each)
            fields.fill(container, items)
        elif node[0] != "map":
            fields.fill(container, self._item_values(donor, node))
        else:
            self._load_map(container, donor if isinstance(donor, dict) else {}, node[1], before)

    def _load_map(self, container: Any, donor: Any, pairs: List[Any], before: Optional[Contents]) -> None:
        present, present_keys = dict(zip(keys_of(donor), items_of(donor))), list(keys_of(donor))
        old = dict(zip(before.keys or (), before.held)) if before else {}
        old_keys, keys, values = list(old), [], []
        for index, (key_node, *nodes) in enumerate(pairs):
            neighbour = present_keys[index] if index < len(present_keys) else ABSENT
            if type(key_node) is list and key_node[0] == "place":
                key = old_keys[key_node[1]] if key_node[1] < len(old_keys) else ABSENT
            elif type(key_node) is int and not is_name(key_node) and not is_name(neighbour) \
                    and len(pairs) == len(present) and key_node not in present:
                key = neighbour  # Both are addresses.
            else:
                key = self.value(key_node, neighbour)
            here = present.get(key, ABSENT)
            keys.append(key)
            values.append(self.value(nodes[0], here) if nodes else _resolve(old.get(key, ABSENT), here))
        fields.fill(container, values, keys)

    def _claim(self, live: Any, name: str) -> bool:
        """Whether an object of this process can stand for a new object of the capture."""
        if live is ABSENT or name_class(type(live)) != name or id(live) in self._claimed \
                or self._baseline.find(live):
            return False
        self._claimed.add(id(live))
        return True

    def _storage(self, node: List[Any], live: Any) -> Any:
        if node[0] == "base":
            base = self.base(node[1])
            return base.untyped_storage() if isinstance(base, torch.Tensor) else None
        _, device, blob = node
        if blob not in self._storages:
            data = self._blob(blob)
            own = (
                live.untyped_storage()
                if isinstance(live, torch.Tensor) and memory.has_storage(live)
                else None
            )
            if (
                own is None
                or own.nbytes() != data.numel()
                or str(own.device) != device
                or not own.resizable()
                or own._cdata in self._baseline.checksums
                or own._cdata in self._claimed
            ):
                own = torch.empty(data.numel(), dtype=torch.uint8, device=device).untyped_storage()
            self._claimed.add(own._cdata)
            memory.storage_bytes(own).copy_(data)
            self._storages[blob] = own
        return self._storages[blob]

    def _view(self, view: List[Any], live: Any) -> Any:
        storage = self._storage(view[0], live)
        if storage is None:
            return ABSENT
        return torch.empty(0, dtype=self.value(view[1]), device=storage.device).set_(storage, *view[2:])

    def _point(self, tensor: Any, view: List[Any]) -> None:
        new = self._view(view, tensor)
        if new is not ABSENT and memory.geometry(new) != memory.geometry(tensor):
            tensor.data = new

    def _tensor(self, live: Any, number: int, name: str, view: Any, nodes: Dict[str, Any]) -> Any:
        named = fields.read(live) if isinstance(live, torch.Tensor) else {}
        new = ABSENT if view is None else self._view(view, live)
        if new is ABSENT:
            if not memory.is_wrapper(live) or name_class(type(live)) != name:
                return self._made.setdefault(number, live)
            tensor = live if self._claim(live, name) else live.detach().clone()
            named = fields.read(tensor)
        elif (
            isinstance(live, torch.Tensor)
            and live.is_leaf
            and memory.geometry(live) == memory.geometry(new)
            and self._claim(live, name)
        ):
            tensor = live
        else:
            kind = find_class(name)
            is_subclass = kind and kind is not torch.Tensor and issubclass(kind, torch.Tensor)
            tensor = torch_private.as_subclass(kind, new) if is_subclass else new
        self._made[number] = tensor
        self._load_fields(tensor, named, nodes, None)
        return tensor

    def _object(self, live: Any, number: int, name: str, items: Any, nodes: Dict[str, Any]) -> Any:
        is_alike = live is not ABSENT and name_class(type(live)) == name
        kind, donor = type(live) if is_alike else find_class(name), live if is_alike else None
        if kind and issubclass(kind, (tuple, frozenset)) and items[0] != "keep":
            base: Any = tuple if issubclass(kind, tuple) else frozenset
            try:
                return self._made.setdefault(number, base.__new__(kind, self._item_values(donor, items)))
            except TypeError:  # a named tuple of C, as the result of torch.max
                return self._made.setdefault(number, kind(self._item_values(donor, items)))
        is_claimed = self._claim(live, name)
        value = live if is_claimed else ABSENT if items == ["keep"] else _make(kind)
        self._made[number] = live if value is ABSENT else value
        if value is ABSENT:
            self.unmade.update([name.replace(":", ".")] if not is_alike and items != ["keep"] else ())
            return live
        if isinstance(value, collections.deque) and not is_claimed:
            collections.deque.__init__(value, maxlen=items[2])
        self._load_items(value, donor, items, None)
        named = dict(fields.read(donor)) if is_alike else {}
        if isinstance(donor, collections.defaultdict):
            named["default_factory"] = donor.default_factory
        self._load_fields(value, named, nodes, None, not is_claimed)
        return value

    def _calls(self, live: Any, number: int, name: str, node: Any) -> Any:
        state, kind = self.value(node), type(live) if name_class(type(live)) == name else find_class(name)
        row = kind and rules.calls_row(kind)
        if row and row.make and not (self._claim(live, name) and not getattr(live, "closed", False)):
            try:
                live = row.make(kind, state)
            except (LookupError, OSError):
                return self._made.setdefault(number, live)
        if row and type(live) is kind:
            row.put(live, state)
        return self._made.setdefault(number, live)

    def _array(self, _live: Any, number: int, dtype: str, shape: List[int], blob: int) -> Any:
        numpy = sys.modules["numpy"]
        return self._made.setdefault(
            number, self._blob(blob).numpy().view(numpy.dtype(dtype)).reshape(shape).copy()
        )

    def value(self, node: Any, live: Any = ABSENT) -> Any:
        """Returns what a spot is to hold, given what it holds now. The result is ABSENT for nothing."""
        if type(node) is not list:
            return node
        tag = node[0]
        if tag == "new":
            if node[1] in self._made:
                return self._made[node[1]]
            form, *parts = self._tree["objects"][node[1]]
            makers: Dict[str, Any] = {"object": self._object, "tensor": self._tensor, "calls": self._calls,
                                      "array": self._array}
            return makers[form](live, node[1], *parts)
        if tag == "tuple":
            values = self._item_values(live if type(live) is tuple else None, ["list", node[1]])
            return tuple(values)
        found = self._look_up(node, live)
        return live if found is ABSENT else found

    def _look_up(self, node: List[Any], live: Any) -> Any:
        tag = node[0]
        if tag in ("base", "id"):
            found = self.base(node[1])
            return id(found) if tag == "id" and found is not ABSENT else found
        if tag == "iterator":
            return self.iterators.get(node[1], ABSENT)
        if tag == "method":
            owner = self.value(node[1], getattr(live, "__self__", ABSENT))
            function = getattr(type(owner), node[2], None)
            is_kept = type(live) is MethodType and live.__self__ is owner and live.__name__ == node[2]
            return MethodType(function, owner) if not is_kept and type(function) is FunctionType \
                else ABSENT
        kind = find_class(node[1]) if tag in ("class", "value") else None
        if tag == "class":
            return kind if kind in _FACTORIES or kind and fields.is_own_class(kind) else ABSENT
        if tag == "value" and not kind and node[1].startswith("numpy"):
            kind = sys.modules["numpy"].dtype
        row = kind and rules.value_row(kind)
        return row.join(kind, self.value(node[2])) if row else ABSENT
