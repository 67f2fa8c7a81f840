"""Finds what a piece of code has changed in place, and undoes it.

A baseline serves another process, and is taken once. A watch serves this process, and is renewed often.
A *path* leads from a root to a value, by the names of fields and the keys of items.
"""
import collections
import copy
import gc
import itertools
import operator
import sys
from types import FunctionType, MethodType
from typing import Any, Callable, Container, Deque, Dict, Iterator, List, Mapping, Optional, Tuple

import torch

from .._values.copies import are_equal
from . import fields, memory
from .baseline import LONG
from .fields import ABSENT, is_flat, is_name, items_of, keys_of
from .rules import CONTAINERS, SCALARS, Kind, calls_row, kind_of
from .sight import Sight

Path = Tuple[Any, ...]
Roots = Mapping[Any, Any]  # by their paths
CONTENTS = "[...]"  # the last key of a path to what an object holds, which changes in place
COPIED_BYTES = 64 << 20  # by one watch. A change of other memory is found, and cannot be undone.
_CHEAP_BYTES = 1 << 18  # Such memory is always copied, and compared on a CPU.
_WATCHED = (Kind.OBJECT, Kind.TENSOR, Kind.ARRAY, Kind.CALLS)


def _are_identical(values: Any, old: Any) -> bool:
    return len(values) == len(old) and all(map(operator.is_, values, old))


def is_same(one: Any, other: Any) -> bool:
    is_value = type(one) is type(other) and kind_of(type(one)) is Kind.VALUE
    return one is other or is_value and bool(one == other)


def get(holder: Any, path: Path) -> Any:
    """Returns ABSENT if the path leads nowhere."""
    for key in path:
        if holder is ABSENT or key == CONTENTS:
            break
        if isinstance(holder, dict):
            holder = dict.get(holder, key, ABSENT)
        elif isinstance(holder, (list, tuple, collections.deque)) and type(key) is int:
            holder = holder[key] if key < len(holder) else ABSENT
        else:
            holder = type(holder) if key == "__class__" else fields.read(holder).get(key, ABSENT)
    return holder


def contents_of(value: Any) -> Any:
    """A shallow copy of what an object holds, for fill()."""
    kind = kind_of(type(value))
    if kind is Kind.CALLS:
        return calls_row(type(value)).get(value)
    if kind is Kind.TENSOR:
        return value.detach().clone()
    return value.copy() if kind is Kind.ARRAY else dict(value) if isinstance(value, dict) else list(value)


def fill(value: Any, contents: Any) -> None:
    kind = kind_of(type(value))
    if kind is Kind.CALLS:
        calls_row(type(value)).put(value, contents)
    elif kind is Kind.TENSOR and value.shape != contents.shape:
        value.data = contents.to(value.device, copy=True)
    elif kind is Kind.TENSOR:
        with torch.inference_mode(value.is_inference()):
            value.detach().copy_(contents)  # Unlike .data, this counts as a change.
    elif kind is Kind.ARRAY:
        value[...] = contents
    elif isinstance(value, dict):
        fields.fill(value, list(contents.values()), list(contents))
    else:
        fields.fill(value, contents)


def put(holder: Any, key: Any, value: Any) -> None:
    """ABSENT removes a field or an item."""
    if key == CONTENTS:
        fill(holder, value)
    elif isinstance(holder, dict):
        base = fields.base_of_map(type(holder))
        base.pop(holder, key, None) if value is ABSENT else base.__setitem__(holder, key, value)
    elif isinstance(holder, (list, collections.deque)):
        holder[key] = value
    else:
        fields.write(holder, key, value)


class Note:
    """What one object holds. `slots` are its fields, or the items of a dictionary."""

    def __init__(self, value: Any, sight: Sight) -> None:
        self.value, self._sight = value, sight
        self.children: List[Tuple[Any, Any]] = []  # each with its key
        self.slots: Optional[Dict[Any, Any]] = None
        self.renew()

    def _values(self) -> Any:
        items = items_of(self.value)
        return fields.read(self.value).values() if items is None else items

    def renew(self) -> None:
        value = self.value
        self._held = set(value) if isinstance(value, (set, frozenset)) else list(self._values())
        if isinstance(value, dict):
            self.slots = dict(zip(keys_of(value), self._held))
        elif not isinstance(value, CONTAINERS):
            self.slots = dict(self._sight.fields(value))
        pairs = self.slots.items() if self.slots is not None else enumerate(items_of(value) or ())
        self.children = [] if is_flat(self._held) and "__class__" not in (self.slots or ()) else [
            (key, each) for key, each in pairs if type(each) not in SCALARS and is_name(key)]

    def has_changed(self) -> bool:
        if type(self._held) is set:
            return bool(self.value != self._held)
        return not _are_identical(self._values(), self._held) or isinstance(self.value, dict) \
            and not _are_identical(keys_of(self.value), list(self.slots or ()))

    def differences(self) -> Iterator[Tuple[Any, Any, Any]]:
        """Yields the key, the old and the new value of each slot, or else CONTENTS."""
        value, old = self.value, self.slots
        if old is not None and not isinstance(value, dict):
            new = dict(self._sight.fields(value))
        elif old is not None and all(map(is_name, value)) and list(value)[:len(old)] == list(old):
            new = dict(value)
        else:
            yield CONTENTS, self._held if old is None else old, contents_of(value)
            return
        for key in (*new, *(old.keys() - new.keys())):
            if not is_same(old.get(key, ABSENT), new.get(key, ABSENT)):
                yield key, old.get(key, ABSENT), new.get(key, ABSENT)

    def can_undo(self) -> bool:
        return True

    def undo(self) -> None:
        for key, old, _ in list(self.differences()):
            put(self.value, key, old)
        self.renew()


class _MemoryNote(Note):
    """Of a tensor or an array. Without a copy, a tensor has its count of changes, and an array a checksum."""

    def __init__(self, value: Any, sight: Sight, copies: bool) -> None:
        self._copies, self._is_tensor = copies, isinstance(value, torch.Tensor)
        self._is_cheap = size_of(value) <= _CHEAP_BYTES
        super().__init__(value, sight)

    def _mark(self) -> Any:
        if self._is_tensor:
            return memory.count_changes(self.value), self.value.shape
        return None if self._copies else memory.checksum(memory.array_bytes(self.value))

    def renew(self) -> None:
        self._marked = self._mark()
        self._copy: Any = None
        if self._copies and self._is_tensor:
            self._copy = self.value.detach().to(self.value.device if self._is_cheap else "cpu", copy=True)
        elif self._copies:
            self._copy = self.value.copy()

    def has_changed(self) -> bool:
        """A change through .data leaves the count as it is, but a comparison would wait for a GPU."""
        value, mark = self.value, self._mark()
        trusts_count = self._is_tensor and not value.is_inference() and (value.is_cuda or not self._is_cheap)
        if not self._copies or trusts_count and mark == self._marked:
            return bool(mark != self._marked)
        if not self._is_tensor:
            return bool(value.tobytes() != self._copy.tobytes())
        if not memory.have_same_bits(value, self._copy):
            return True
        self._marked = mark
        return False

    def differences(self) -> Iterator[Tuple[Any, Any, Any]]:
        yield CONTENTS, self._copy, contents_of(self.value)

    def can_undo(self) -> bool:
        return self._copies

    def undo(self) -> None:
        fill(self.value, self._copy)
        self._marked = self._mark()


class _CallsNote(Note):
    """Of a random generator, and the like."""

    def renew(self) -> None:
        self._state = contents_of(self.value)

    def has_changed(self) -> bool:
        return not are_equal(self._state, contents_of(self.value))

    def differences(self) -> Iterator[Tuple[Any, Any, Any]]:
        yield CONTENTS, self._state, contents_of(self.value)


def size_of(value: Any) -> int:
    return int(value.numel() * value.element_size() if isinstance(value, torch.Tensor) else value.nbytes)


class Watch:
    """Notes all that `roots` reach. Notes of an `earlier` watch are used again where they still hold.

    A watch that is not `thorough` is cheap enough for each step. It leaves out modules that are no roots,
    large arrays, and what lies within long containers or at the `closed` paths. A thorough one leaves out
    only what lies within containers of over `most_items`. Unless `can_undo_large`, a watch copies only small
    memory of the host.
    """

    def __init__(self, roots: Roots, sight: Sight, thorough: bool,
                 earlier: Optional["Watch"] = None, closed: Container[Path] = (),
                 can_undo_large: bool = True, most_items: int = sys.maxsize) -> None:
        self.notes: Dict[int, Tuple[Path, Note]] = {}  # by the id of the object
        self.rest: Optional[Rest] = None  # changed() also reports the changes of this Rest.
        self._sight, self._room_bytes, self._can_undo_large = sight, COPIED_BYTES, can_undo_large
        known, root_ids = earlier.notes if earlier else {}, set(map(id, roots.values()))
        queue: Deque[Tuple[Path, Any]] = collections.deque(roots.items())
        while queue:
            path, value = queue.popleft()
            if id(value) in self.notes or value is ABSENT:
                continue
            kind = sight.kind(value)
            if kind not in _WATCHED or not thorough and id(value) not in root_ids and (
                    isinstance(value, torch.nn.Module) or kind is Kind.ARRAY and value.nbytes > _CHEAP_BYTES):
                continue
            note = self._note(value, kind, known.get(id(value)))
            if note is None:
                continue
            self.notes[id(value)] = path, note
            is_short = len(note.children) <= (most_items if thorough else LONG)
            if note.children and (thorough or path not in closed) \
                    and (is_short or not isinstance(value, CONTAINERS)):
                queue.extend(((*path, key), each) for key, each in note.children)

    def _note(self, value: Any, kind: Kind, known: Optional[Tuple[Path, Note]]) -> Optional[Note]:
        copies = False
        if kind in (Kind.TENSOR, Kind.ARRAY):
            if not (memory.has_storage(value) if kind is Kind.TENSOR else memory.is_watched(value)):
                return None
            size = size_of(value)
            copies = size <= max(self._room_bytes, _CHEAP_BYTES) if self._can_undo_large else \
                size <= _CHEAP_BYTES and not getattr(value, "is_cuda", False)
            self._room_bytes -= size * copies
        if known and known[1].can_undo() >= copies and not known[1].has_changed():
            return known[1]
        if kind in (Kind.TENSOR, Kind.ARRAY):
            return _MemoryNote(value, self._sight, copies)
        return (_CallsNote if kind is Kind.CALLS else Note)(value, self._sight)

    def changed(self) -> List[Tuple[Path, Note]]:
        """A holder comes before what it holds."""
        own = [each for each in self.notes.values() if each[1].has_changed()]
        others = self.rest.changed(self) if self.rest else []
        return sorted(own + others, key=lambda each: len(each[0])) if others else own

    def find(self, value: Any) -> Optional[Note]:
        found = self.notes.get(id(value)) or self.rest and self.rest.find(value)
        return found[1] if found else None

    def rewind(self) -> List[Note]:
        """Undoes all that can be undone. undo() of the results does it again."""
        changed = [note for _, note in self.changed() if note.can_undo()]
        later = [copy.copy(note) for note in changed]
        for note in later:
            note.renew()
        for note in changed:
            note.undo()
        return later


class _Glance:
    """Tells quickly whether any of many objects may have changed: one call lists all that they refer to."""

    def __init__(self, values: List[Any]) -> None:
        self._tensors = [each for each in values if isinstance(each, torch.Tensor)]
        self._maps = [each for each in values if isinstance(each, dict)]
        self._holders = [each for each in values if not isinstance(each, torch.Tensor)]
        for each in list(self._holders):
            if isinstance(each, type):
                self._holders += [one for one in gc.get_referents(each) if type(one) is dict]
            elif not isinstance(each, CONTAINERS):
                self._holders.append(fields.own_dictionary(each))
            self._holders += type(each) is FunctionType and each.__closure__ or ()
        self._held, self._counts = self._look()

    def _look(self) -> Tuple[List[Any], List[int]]:
        held = gc.get_referents(*self._holders)
        held += itertools.chain.from_iterable(map(dict.keys, self._maps))
        return held, list(map(memory.count_changes, self._tensors))

    def differs(self) -> bool:
        held, counts = self._look()
        return counts != self._counts or not _are_identical(held, self._held)


class Rest:
    """The notes of a thorough watch that a cheap one lacks.

    Most of their objects never change, and get only a glance. *Bulk* is too large even for that: long
    containers with all within them, and large arrays. Only changed_bulk() compares it.
    """

    def __init__(self, thorough: Watch, cheap: Watch) -> None:
        self._bulk: List[Tuple[Path, Path, Note]] = []  # The first path is that of the outermost bulk.
        self._notes: Dict[int, Tuple[Path, Note]] = {}
        tops: Dict[Path, Path] = {}
        for key, (path, note) in thorough.notes.items():  # A holder comes before what it holds.
            if path[:-1] in tops or _is_bulk(note.value):
                tops[path] = tops.get(path[:-1], path)
            if key not in cheap.notes and path in tops:
                self._bulk.append((tops[path], path, note))
            elif key not in cheap.notes:
                self._notes[key] = path, note
        self._quiet = {key: _Glance([note.value]) for key, (_, note) in self._notes.items()
                       if type(note) is Note or isinstance(note.value, torch.Tensor)}
        self._sort()

    def _sort(self) -> None:
        """An object that has once looked different is busy: from then on its note is asked."""
        self._quiet = {key: each for key, each in self._quiet.items() if not each.differs()}
        self._busy = {key: each for key, each in self._notes.items() if key not in self._quiet}
        self._glance = _Glance([self._notes[key][1].value for key in self._quiet])

    def find(self, value: Any) -> Optional[Tuple[Path, Note]]:
        return self._notes.get(id(value))

    def changed(self, watch: Watch) -> List[Tuple[Path, Note]]:
        """Leaves out the bulk, and what `watch` has."""
        if self._glance.differs():
            self._sort()
        return [each for key, each in self._busy.items() if key not in watch.notes and each[1].has_changed()]

    def renew(self, watch: Watch) -> Iterator[Path]:
        """Accepts all changes. Yields the paths that may lead to objects without a note."""
        for path, note in self.changed(watch):
            if _is_bulk(note.value):  # It has grown between the parts, as a cache or a log does.
                del self._busy[id(note.value)], self._notes[id(note.value)]
                continue
            for key, _, new in note.differences() if type(note) is Note else ():
                if type(new) not in SCALARS and not _is_bulk(new):
                    yield path if key == CONTENTS else (*path, key)
            note.renew()

    def changed_bulk(self, watch: Watch) -> Dict[Path, Path]:
        """Gives the outermost bulk for the path of each changed object. Tells each object once."""
        found = {path: top for top, path, note in self._bulk
                 if id(note.value) not in watch.notes and note.has_changed()}
        self._bulk = [each for each in self._bulk if each[1] not in found]
        return found


def _is_bulk(value: Any) -> bool:
    if isinstance(value, CONTAINERS):
        return len(value) > LONG
    return kind_of(type(value)) is Kind.ARRAY and value.nbytes > _CHEAP_BYTES


def private_copy(value: Any, sight: Sight, replace: Callable[[Any], Any]) -> Any:
    """An object as another process would have it. Memory, handles and functions get only replace()."""
    copies: Dict[int, Any] = {}

    def copy_of(value: Any) -> Any:
        kind = sight.kind(value, True)
        if id(value) in copies:
            return copies[id(value)]
        if kind is Kind.CALLS:
            return copies.setdefault(id(value), copy.deepcopy(value))
        if kind is not Kind.OBJECT or isinstance(value, (tuple, frozenset)):
            return copies.setdefault(id(value), replace(value))
        if type(value) is MethodType:
            return MethodType(value.__func__, copy_of(value.__self__))
        try:
            result = copies[id(value)] = copy.copy(value)
        except TypeError:
            return value
        children = Note(result, sight).children if result is not value else []
        for key, each in children if len(children) <= LONG else ():
            put(result, key, copy_of(each))
        return result

    return copy_of(value)
