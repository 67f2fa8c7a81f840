"""Turns the nodes of a copy into values. nodes.py is the other way.

A young object is loaded into the one that this process has at the same spot, so that handles of C++ stay
attached, unless another holder retains that one. Otherwise it is made without calling its class, or by its
protocol for pickling.
"""
import builtins
import collections
import contextlib
import functools
import types
from types import CellType, FunctionType, MethodType, ModuleType
from typing import Any, Callable, Dict, List, Optional, Set, Tuple

import torch

from .._torch import torch_private
from . import arrays, choices, fields, functions, memory, names, protocol, retained, rules, sharing
from .baseline import KEYED, PLACE, Baseline, Contents, Entry
from .fields import ABSENT, is_a, is_name, items_of, keys_of
from .names import name_class
from .rules import Kind, kind_of
from .shells import shell_row

_BASES: Any = \
    (collections.OrderedDict, collections.defaultdict, *rules.CONTAINERS, types.SimpleNamespace, object)
_FACTORIES = (list, dict, set, int, float, str, tuple)


class Mismatch(Exception):
    """This process lacks something that the capture takes for granted."""


def resolve(held: Any, otherwise: Any) -> Any:
    value = held.get() if type(held) is Entry else held
    return otherwise if value is ABSENT else value


class Maker:
    """Restore says what the arguments mean."""

    def __init__(self, baseline: Baseline, tree: Dict[str, Any], blob: Callable[[int], Any],
                 frames: Optional[Dict[str, Any]] = None) -> None:
        self.frames = frames or {}  # of the running functions, by the names of their scopes
        self.iterators: Dict[int, Any] = {}  # The caller finds these, and brings them to their places.
        self.replayed: Callable[[], List[Any]] = list  # the iterators that the caller has advanced
        self.of_loops: List[Any] = []  # those of them from which the running loops take their items
        self.unmade: Set[str] = set()  # the classes of objects that this process lacks, and cannot make
        self._baseline, self._tree, self._blob = baseline, tree, blob
        self._is_complete = baseline.sight.is_complete
        self._entries: List[Optional[Entry]] = []
        places: Dict[int, Dict[int, int]] = {}  # of the keys of each table, by their ids
        for parent, how, key in tree["paths"]:
            above = None if parent is None else self._entries[parent]
            if how == KEYED:
                if parent not in places:
                    keys = above and above.items and above.items.keys
                    places[parent] = {id(each): index for index, each in enumerate(keys or ())}
                how, key = PLACE, places[parent].get(id(self.base(key)))
            self._entries.append(baseline.roots.get(key)
                                 if parent is None else above and above.child(how, key))
        self._made: Dict[int, Any] = {}
        self._storages: Dict[int, Any] = {}
        self._claimed: Set[int] = set()
        self._unfinished: List[Callable[[], Any]] = []  # to call once all variables are loaded

    def entry(self, path: Optional[int]) -> Optional[Entry]:
        return None if path is None else self._entries[path]

    def base(self, path: Optional[int]) -> Any:
        entry = self.entry(path)
        return entry.get() if entry else ABSENT

    def name(self, path: int) -> str:
        parent, _, key = self._tree["paths"][path]
        return str(key) if parent is None or self._tree["paths"][parent][0] is None else \
            f"{self.name(parent)}.{key}"

    def _find_records(self, path: int, count: int) -> List[Any]:
        """Records are known only by their numbers, so a table of another size has other data."""
        entry = self.entry(path)
        records = entry.table.records if entry and entry.table else []
        if len(records) != count:
            raise Mismatch(f"{self.name(path)} has {len(records)} records, and had {count} in the first "
                           "start")
        return records

    def _lack(self, name: str, live: Any) -> Any:
        if name_class(type(live)) != name:
            self.unmade.add(name.replace(":", "."))
        return live

    @functools.cached_property
    def _retained(self) -> Dict[int, Any]:
        if not self._is_complete:
            return {}
        caches = self._baseline.libraries.containers if self._baseline.libraries else []
        return retained.find([*self.replayed(), *choices.ignored.values(), *caches], self.frames.values(),
                             self._baseline)

    def _claim(self, live: Any, kind: Any) -> bool:
        """Whether an object of this process can stand for a young object of the capture."""
        if type(live) is not kind or id(live) in self._claimed or self._baseline.has(live) \
                or id(live) in self._retained:
            return False
        self._claimed.add(id(live))
        return True

    # ---- fields and items

    def _field_values(self, named: Dict[str, Any], nodes: Dict[str, Any],
                      entry: Optional[Entry]) -> Dict[str, Any]:
        wanted = {}
        if entry:
            for name, held in zip(entry.fields.keys or (), entry.fields.held):
                wanted[name] = resolve(held, named.get(name, ABSENT))
        for name, node in nodes.items():
            wanted[name] = ABSENT if node == [] else self.value(node, named.get(name, ABSENT))
        return {name: value for name, value in wanted.items() if value is not ABSENT}

    def _load_fields(self, value: Any, named: Dict[str, Any], nodes: Dict[str, Any], entry: Optional[Entry],
                     is_made: bool = False) -> None:
        """`named` has the fields that a node may keep. A made object gets None for what the copy lacks."""
        offered = dict(named)
        if memory.is_wrapper(value) and nodes.get("grad") is not None and offered.get("grad") is None:
            with contextlib.suppress(RuntimeError, TypeError):
                offered["grad"] = torch.zeros_like(value)
        wanted = self._field_values(offered, nodes, entry)
        sight = self._baseline.sight
        present = dict(sight.fields(value) if entry else sight.young_fields(value))
        wanted.update({name: each for name, each in present.items() if nodes.get(name) in (None, [])
                       and sight.is_handle(each) and not self._baseline.find(each)})
        for name in nodes if is_made else ():
            wanted.setdefault(name, None)
        for name in present.keys() - wanted.keys():
            is_removed = nodes.get(name) == [] and self._is_complete
            if is_removed or not self._tree["is_light"] and not is_a(value, (type, ModuleType)):
                fields.write(value, name, ABSENT)
        for name, each in wanted.items():
            if name == "default_factory" and is_a(value, collections.defaultdict):
                value.default_factory = each
            elif present.get(name, ABSENT) is not each:
                fields.write(value, name, each)

    def _item_values(self, donor: Any, node: Any) -> List[Any]:
        if node[0] == "flat":
            return list(node[1])
        if node[0] == "records":
            path, count, blob = node[1]
            data = self._blob(blob)
            return list(map(self._find_records(path, count).__getitem__,
                            memory.as_buffer(data).cast("B").cast("i")))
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
            self._load_map(container, donor if fields.is_map(donor) else {}, node[1], before)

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
            values.append(self.value(nodes[0], here) if nodes else resolve(old.get(key, ABSENT), here))
        fields.fill(container, values, keys)

    # ---- tensors and arrays

    def _storage(self, node: List[Any], live: Any) -> Any:
        if node[0] == "base":
            base = self.base(node[1])
            return base.untyped_storage() if isinstance(base, torch.Tensor) else None
        if node[0] == "of array":
            array = self.value(node[1])
            return None if array is ABSENT else \
                torch.from_numpy(arrays.bytes_of(array)[node[2]:node[2] + node[3]]).untyped_storage()
        tag, device, blob = node
        if blob not in self._storages:
            data = self._blob(blob)
            own = live.untyped_storage() if is_a(live, torch.Tensor) and memory.has_storage(live) else None
            if own is None or own.nbytes() != data.numel() or str(own.device) != device \
                    or own._cdata in self._baseline.checksums or own._cdata in self._claimed \
                    or own._cdata in self._retained \
                    or not (own.is_shared() if tag == "shared" else memory.owns_its_bytes(own)):
                new = torch.empty(data.numel(), dtype=torch.uint8, device=device)
                own = (new.share_memory_() if tag == "shared" else new).untyped_storage()
            self._claimed.add(own._cdata)
            memory.storage_bytes(own).copy_(data)
            self._storages[blob] = own
        return self._storages[blob]

    def _view(self, view: List[Any], live: Any) -> Any:
        storage = self._storage(view[0], live)
        if storage is None:
            return ABSENT
        return torch.empty(0, dtype=self.value(view[1]), device=storage.device).set_(storage, *view[2:])

    def _tensor(self, live: Any, number: int, name: Any, view: Any, nodes: Dict[str, Any],
                outline: Any = None) -> Any:
        """`outline` is the type, device, shape and strides of a tensor without memory."""
        sight, kind = self._baseline.sight, self._class(name, live)
        named = sight.young_fields(live) if is_a(live, torch.Tensor) else {}
        new = ABSENT if view is None else self._view(view, live)
        outline = self.value(outline)
        if new is ABSENT and memory.is_wrapper(live) and type(live) is kind \
                and (not outline or (live.dtype, tuple(live.shape)) == (outline[0], outline[2])):
            tensor = live if self._claim(live, kind) else ABSENT if outline else live.detach().clone()
            named = named if tensor is ABSENT else sight.young_fields(tensor)
        elif new is ABSENT:
            tensor = ABSENT
        elif is_a(live, torch.Tensor) and live.is_leaf and memory.geometry(live) == memory.geometry(new) \
                and self._claim(live, kind):
            tensor = live
        else:
            is_subclass = kind and kind is not torch.Tensor and issubclass(kind, torch.Tensor)
            tensor = torch_private.as_subclass(kind, new) if is_subclass else new
        if tensor is ABSENT and outline and kind:
            tensor = torch_private.make_without_memory(kind, *outline)
        if tensor is ABSENT or tensor is None:
            return self._made.setdefault(number, live)
        self._made[number] = tensor
        self._load_fields(tensor, named, nodes, None)
        return tensor

    def _array(self, _live: Any, number: int, dtype: Any, shape: List[int], blob: int) -> Any:
        array = arrays.empty(self.value(dtype), shape)
        memory.array_bytes(array).copy_(self._blob(blob))
        return self._made.setdefault(number, array)

    def _ndarray(self, live: Any, number: int, name: Any, dtype: Any, shape: List[int], data: List[Any],
                 nodes: Dict[str, Any], is_writable: bool) -> Any:
        if data[0] == "view":
            owner = self.value(data[1], arrays.owner_of(live) if sharing.is_shared(live) else ABSENT)
            if owner is ABSENT:
                return self._made.setdefault(number, live)
            whole = memory.storage_bytes(owner.untyped_storage()).numpy() if is_a(owner, torch.Tensor) \
                else arrays.bytes_of(owner)
            plain = arrays.view(whole, self.value(dtype), shape, *data[2:])
        else:
            plain = arrays.empty(self.value(dtype), shape, data[0] == "bytes" and data[2])
        if data[0] == "bytes":
            memory.array_bytes(plain.T if data[2] else plain).copy_(self._blob(data[1]))
        array = self._made[number] = arrays.as_class(plain, self._class(name, live))
        if data[0] == "objects":
            arrays.put_objects(plain, self._item_values(None, data))
        for field, each in self._field_values({}, nodes, None).items():
            fields.write(array, field, each)
        if not is_writable:
            array.flags.writeable = False
        return array

    # ---- other objects

    def _make(self, kind: Any, seed: Any) -> Any:
        """A trainer's worker makes no object with a finalizer, which could act on made-up fields."""
        if kind is None or self._baseline.sight.kind_of(kind) is not Kind.OBJECT \
                or hasattr(kind, "__del__") and not self._is_complete:
            return ABSENT
        shell = shell_row(kind)
        if shell and shell.make and seed is not ABSENT:
            return shell.make(kind, seed)
        try:
            return next(each for each in _BASES if issubclass(kind, each)).__new__(kind)
        except TypeError:  # A class of C needs its own constructor.
            return ABSENT

    def _object(self, live: Any, number: int, name: Any, items: Any, nodes: Dict[str, Any],
                seed: Any = ABSENT) -> Any:
        kind = self._class(name, live)
        donor = live if type(live) is kind else None
        if kind and issubclass(kind, (tuple, frozenset)) and items[0] != "keep":
            base: Any = tuple if issubclass(kind, tuple) else frozenset
            try:
                return self._made.setdefault(number, base.__new__(kind, self._item_values(donor, items)))
            except TypeError:  # a named tuple of C, as the result of torch.max
                return self._made.setdefault(number, kind(self._item_values(donor, items)))
        shell, seed = shell_row(kind) if kind and seed is not ABSENT else None, self.value(seed)
        is_claimed = not (shell and shell.is_named) and self._claim(live, kind)
        value = live if is_claimed else ABSENT if items == ["keep"] else self._make(kind, seed)
        self._made[number] = live if value is ABSENT else value
        if value is ABSENT:
            return live if items == ["keep"] or type(name) is not str else self._lack(name, live)
        if is_a(value, collections.deque) and not is_claimed:
            collections.deque.__init__(value, maxlen=items[2])
        self._load_items(value, donor, items, None)
        named = {} if donor is None else dict(self._baseline.sight.young_fields(donor))
        if is_a(donor, collections.defaultdict):
            named["default_factory"] = donor.default_factory
        self._load_fields(value, named, nodes, None, not is_claimed)
        if shell and shell.finish:
            self._unfinished.append(functools.partial(shell.finish, value, seed, not is_claimed))
        return value

    def _calls(self, live: Any, number: int, name: Any, node: Any) -> Any:
        kind = self._class(name, live)
        row = kind and rules.calls_row(kind)
        is_claimed = self._claim(live, kind) and not getattr(live, "closed", False)
        if is_claimed:
            self._made[number] = live
        state = self.value(node, row.parts(live) if is_claimed and row else ABSENT)
        if is_claimed and row and not row.fits(live, state):
            is_claimed = False
            del self._made[number]
        if row and row.make and not is_claimed and number not in self._made:
            try:
                live = row.make(kind, state)
            except (LookupError, OSError):
                return self._made.setdefault(number, live)
        live = self._made.setdefault(number, live)
        if row and is_a(live, kind):
            row.put(live, state)
        return live

    def _parts(self, live: Any, number: int, nodes: List[Any]) -> Any:
        """The parts of the live object lend what the copy has kept, such as a handle."""
        lent: Any = [ABSENT] * len(nodes)
        if rules.lends_parts(type(live)):
            with contextlib.suppress(Exception):
                lent = protocol.split(live)
        make, arguments = map(self.value, nodes[:2], lent)
        if number in self._made:  # The arguments have led back to the object.
            return self._made[number]
        try:
            made = self._made[number] = make(*arguments)
            rest = [self.value(node, each) for node, each in zip(nodes[2:], lent[2:])]
            protocol.fill(made, protocol.Parts(make, arguments, *rest))
            # A running loop holds its iterator, so that one has to stay in its variable.
            if kind_of(type(live)) is Kind.ITERATOR and self._claim(live, type(made)) \
                    and protocol.assimilate(live, made, self._baseline.find):
                self._made[number] = live
        except Mismatch:
            raise
        except Exception as error:
            self.unmade.add(f"result of {getattr(make, '__qualname__', make)}() ({error!r})")
            self._made[number] = live
        return self._made[number]

    # ---- classes and functions

    @functools.cached_property
    def _old_classes(self) -> Dict[str, List[type]]:
        found: Dict[str, List[type]] = {}
        for kind in self._baseline.classes.values():
            found.setdefault(kind.__qualname__, []).append(kind)
        return found

    def _class(self, name: Any, live: Any = ABSENT) -> Any:
        """Returns None for a class that this process lacks."""
        if type(name) is not str:
            kind = self.value(name, type(live))
            return None if kind is type(ABSENT) else kind
        if name_class(type(live)) == name:
            return type(live)
        return names.find_class(name, self._is_complete) or next(
            (each for each in self._old_classes.get(name.partition(":")[2], ())
             if name_class(each) == name), None)

    def _type(self, live: Any, number: int, name: str, head: Any, nodes: Dict[str, Any]) -> Any:
        kind = next((each for each in (live, names.look_up(name)) if is_a(each, type)
                     and name_class(each) == name and not self._baseline.has_class(each)
                     and self._claim(each, type(each))), None)
        if kind is None:
            meta, short_name, bases, slots = self.value(head)
            module, _, path = name.partition(":")
            kind = meta(short_name, bases, {"__module__": module, "__qualname__": path,
                                            **({} if slots is None else {"__slots__": slots})})
        kind = self._made.setdefault(number, kind)
        for field, each in self._field_values(dict(vars(kind)), nodes, None).items():
            fields.write(kind, field, each)
        return kind

    @functools.cached_property
    def _frame_cells(self) -> Dict[Tuple[str, str], Any]:
        return functions.cells_of(self.frames)

    def _cell(self, node: List[Any], live: Any, unfilled: List[Any]) -> Any:
        """A young cell is filled later, since it may hold its own function."""
        if node[0] == "frame":
            return self._frame_cells.get((node[1], node[2])) or CellType()
        if node[0] == "closure":
            cells = getattr(self.base(node[1]), "__closure__", None) or ()
            return cells[node[2]] if node[2] < len(cells) else CellType()
        if node[1] not in self._made:
            self._made[node[1]] = live if self._claim(live, CellType) else CellType()
            unfilled.append((self._made[node[1]], self._tree["objects"][node[1]][1]))
        return self._made[node[1]]

    def _function(self, live: Any, number: int, home: Any, description: List[Any], cell_nodes: List[Any],
                  nodes: Dict[str, Any]) -> Any:
        module = names.look_up(f"{home}:", True) if type(home) is str else None
        code = functions.find_code(description, module)
        if code is None or len(code.co_freevars) != len(cell_nodes):
            raise Mismatch(f"the saved state has the function {nodes['__qualname__']}, and this start does "
                           "not; expected the code that the task began with")
        is_alike = type(live) is FunctionType and live.__code__ == code
        is_claimed = is_alike and self._claim(live, FunctionType)
        old = list(live.__closure__ or ()) if is_alike else [ABSENT] * len(cell_nodes)
        unfilled: List[Any] = []
        cells = [self._cell(node, cell if is_claimed else ABSENT, unfilled)
                 for node, cell in zip(cell_nodes, old)]
        is_claimed = is_claimed and list(map(id, cells)) == list(map(id, old))
        scope = vars(module) if module else {"__builtins__": builtins}
        function = self._made[number] = live if is_claimed else \
            FunctionType(code, scope, None, None, tuple(cells))
        if not module:
            function.__globals__.update(self.value(home))
        lent = {id(cell): functions.contents(each) for cell, each in zip(cells, old) if each is not ABSENT}
        for cell, node in unfilled:
            held = ABSENT if node == [] else self.value(node, lent.get(id(cell), ABSENT))
            if held is not ABSENT:
                cell.cell_contents = held
        for name, each in self._field_values(dict(vars(live)) if is_alike else {}, nodes, None).items():
            setattr(function, name, each)
        return function

    # ---- nodes

    def value(self, node: Any, live: Any = ABSENT) -> Any:
        """Returns what a spot is to hold, given what it holds now. The result is ABSENT for nothing."""
        if type(node) is not list:
            return node
        tag = node[0]
        if tag == "new":
            if node[1] in self._made:
                return self._made[node[1]]
            form, *parts = self._tree["objects"][node[1]]
            return _MAKERS[form](self, live, node[1], *parts)
        if tag == "tuple":
            return tuple(self._item_values(live if type(live) is tuple else None, ["list", node[1]]))
        if tag == "spare":
            is_there = name_class(type(live)) == node[1] and node[2][1] not in self._made
            return self._made.setdefault(node[2][1], live) if is_there else self.value(node[2])
        if tag == "keep":
            return self._lack(node[1], live) if len(node) > 1 else live
        found = self._look_up(node, live)
        return live if found is ABSENT else found

    def _look_up(self, node: List[Any], live: Any) -> Any:
        tag = node[0]
        if tag in ("base", "id"):
            found = self.base(node[1])
            return id(found) if tag == "id" and found is not ABSENT else found
        if tag == "iterator":
            return self.iterators.get(node[1], ABSENT)
        if tag == "bytes":
            return bytes(memory.as_buffer(self._blob(node[1])))
        if tag == "global":
            found = names.look_up(node[1], True)
            return self._lack(node[1], ABSENT) if found is None else found
        if tag == "method":
            owner = self.value(node[1], getattr(live, "__self__", ABSENT))
            function = getattr(type(owner), node[2], None)
            is_kept = type(live) is MethodType and live.__self__ is owner and live.__name__ == node[2]
            return MethodType(function, owner) if not is_kept and type(function) is FunctionType \
                else ABSENT
        if tag == "class":
            kind = live if is_a(live, type) and name_class(live) == node[1] else self._class(node[1])
            return kind if kind and (self._is_complete or kind in _FACTORIES or fields.is_own_class(kind)) \
                else ABSENT
        kind = self._class(node[1], live)
        if not kind and str(node[1]).startswith("numpy"):
            kind = names.look_up("numpy:dtype")
        row = kind and rules.value_row(kind)
        return row.join(kind, self.value(node[2])) if row else ABSENT


_MAKERS: Dict[str, Any] = {
    "object": Maker._object, "tensor": Maker._tensor, "calls": Maker._calls, "array": Maker._array,
    "ndarray": Maker._ndarray, "parts": Maker._parts, "type": Maker._type, "function": Maker._function}
