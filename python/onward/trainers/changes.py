"""Records what a step does to a program's variables, so that every worker can do it.

The step itself is undone, and so leaves no trace. Only data count. Any other object that a step makes,
such as a handle or an activation, is a cache of its worker.

Each step watches the trainer or the module, the user's layers, and all that earlier steps have changed.
Steps 1, 2, 3, 5, 9 and so on are *thorough*: they search all else that the script's modules reach. The
other steps watch that as a Rest, but for its bulk. A change of the bulk is found late, and cannot be undone.
"""
import collections
import contextlib
import copy
import operator
import sys
from typing import Any, Callable, Container, Dict, Iterator, List, Optional, Set, Tuple

import torch

from .._ranks.world import FRAMEWORKS, Rank, world
from .._values import copies, seeds
from .._variables import choices, watch
from .._variables.fields import ABSENT
from .._variables.ownership import own_modules
from .._variables.rules import SCALARS
from .._variables.sight import StepSight, package_of
from .._variables.watch import CONTENTS, Note, Path, Rest, Watch
from .session import Session

Record = Dict[str, Any]  # has "appended" and "changed", each a dict by Path
_MODULE = "module "  # begins the path of a global variable
_REMOVED = "\0removed"  # stands for ABSENT in what is sent or stored
_REMEDY = "expected onward.keep() on it before the training, or onward.ignore() if no result depends on it"
_COSTLY_BYTES = 16 << 20  # of a tensor that a layer or a global variable gets in a step


def have_equal_values(one: Any, other: Any) -> bool:
    """Whether two tensors, numbers or texts are equal."""
    return one is other or isinstance(one, (torch.Tensor, int, float, str)) and copies.are_equal(one, other)


def _paths_of(records: List[Record], kind: str) -> List[Path]:
    """All that any of the records has "appended" to, or "changed"."""
    return list(dict.fromkeys(path for each in records for path in each[kind]))


def _name(path: Path) -> str:
    keys = [str(key) for key in path if key not in (CONTENTS, "_modules")]
    return ".".join(keys[1:] if keys[0].startswith(_MODULE) else ["self", *keys])


def _appended(holder: Any, key: Any, old: Any, new: Any) -> Optional[List[Any]]:
    """The items by which a list has grown, or None for another change."""
    old = [] if old is ABSENT else old
    if type(new) is list is type(old) and (key != CONTENTS or type(holder) is list) and len(new) > len(old) \
            and all(map(operator.is_, old, new)):
        return new[len(old):]
    return None


def _tensors_in(value: Any) -> List[torch.Tensor]:
    leaves: List[Any] = []
    copies.map_leaves(value, leaves.append)
    return [each for each in leaves if isinstance(each, torch.Tensor)]


def _put(holder: Any, key: Any, value: Any) -> None:
    """A dictionary has lost its class on the way from another worker, and takes that of the one before it."""
    old = watch.get(holder, (key,))
    if type(value) is dict and key != CONTENTS and type(old) in (collections.defaultdict,
                                                                 collections.OrderedDict):
        value = _refilled(old, value)
    if holder is not ABSENT and holder is not None:  # Only the main process may have made such a variable.
        watch.put(holder, key, ABSENT if type(value) is str and value == _REMOVED else value)


def _refilled(value: Any, contents: Any) -> Any:
    if hasattr(value, "shape"):
        return contents
    result = copy.copy(value) if isinstance(value, (dict, list, set, collections.deque)) \
        else copy.deepcopy(value)
    watch.fill(result, contents)
    return result


def _edited(value: Any, path: Path, edit: Callable[[Any], Any]) -> Any:
    """A copy with edit(old) at the path. It shares all else with `value`, which stays as it is."""
    if not path:
        edited = edit(value)
        return _REMOVED if edited is ABSENT else edited
    inner = _edited(watch.get(value, path[:1]), path[1:], edit)
    if isinstance(value, tuple):
        return tuple.__new__(type(value), (*value[:path[0]], inner, *value[path[0] + 1:]))
    holder = copy.copy(value) if type(value) not in SCALARS else None
    _put(holder, path[0], inner)
    return value if holder is None else holder


def _extended(items: List[Any]) -> Callable[[Any], Any]:
    return lambda old: [*(old if isinstance(old, list) else ()), *items]


def _constant(value: Any) -> Callable[[Any], Any]:
    return lambda _old: value


class _Zero(int):
    """Rank 0's count where other ranks have more. Unlike a plain 0, it shows when the script resets it."""

    def __reduce__(self) -> Tuple[Any, ...]:
        return int, (0,)


class _FloatZero(float):
    def __reduce__(self) -> Tuple[Any, ...]:
        return float, (0.0,)


def _is_empty(value: Any) -> bool:
    if hasattr(value, "shape"):
        return not value.any()
    return type(value) in (list, set, collections.deque) and not value


class Changes:
    """The variables have the values of rank 0, and `state` has those in which the other ranks differ.

    is_cache(value) tells which data in an attribute of the owner stay on their worker.
    """

    def __init__(self, owner: Any, left_out: Container[str], session: Callable[[], Session],
                 is_cache: Callable[[Any], bool] = lambda _value: False) -> None:
        self._owner, self._session, self._is_cache = owner, session, is_cache
        self._sight = StepSight()
        self._sight.owners[id(owner)] = left_out
        self._sight.packages = {package_of(each) for each in type(owner).__mro__} - {*FRAMEWORKS, "builtins"}
        # Whether a value has changed in place, and then the value of each rank from 1 on.
        self._of_ranks: Dict[Path, List[Any]] = {}
        self._changed: Dict[Path, bool] = {}  # the objects that steps change. True: they append to it.
        self._counts: Dict[str, int] = {}
        self.data: List[Any] = []  # The datasets, which a step does not change.
        self._layers: Dict[Path, Any] = {}
        self._stored_ranks: List[Path] = []  # as after `self.rank = dist.get_rank()'
        self._activations: Set[Path] = set()
        self._watch: Optional[Watch] = None
        self._is_thorough = False
        self.has_left_cache = False  # the newest recording
        self.is_followed, self.newest = False, ""  # Meanwhile `newest` names what a step or a hook changes.
        self._rest: Optional[Rest] = None
        self._young: Set[Path] = set()  # to objects that the newest thorough step has not seen
        self._late: Set[Path] = set()  # to the bulk that has changed while nobody looked

    @property
    def ranks_differ(self) -> bool:
        """Whether any rank has a value of its own."""
        return bool(self._of_ranks)

    def include(self, part: Any, left_out: Container[str]) -> None:
        """Also watches the fields that a script adds to this one part of the trainer."""
        self._sight.owners = {id(self._owner): self._sight.owners[id(self._owner)], id(part): left_out}

    def sight_of(self, owners: Dict[int, Container[str]]) -> StepSight:
        """For another watch, which begins at these objects."""
        sight = copy.copy(self._sight)
        sight.owners = owners
        return sight

    def _get(self, path: Path) -> Any:
        if path and str(path[0]).startswith(_MODULE):
            return watch.get(sys.modules.get(path[0][len(_MODULE):], ABSENT), path[1:])
        return watch.get(self._owner, path)

    def _look(self, is_thorough: bool) -> Watch:
        roots: Dict[Path, Any] = {(): self._owner}
        if is_thorough:
            roots.update({(_MODULE + name,): each for name, each in own_modules().items()})
        else:
            paths = (*self._changed, *self._young, *(path[:-1] for path in self._stored_ranks))
            roots.update({**self._layers, **{path: self._get(path) for path in paths}})
        found = Watch(roots, self._sight, is_thorough, self._watch,
                      {path for path, is_appended in self._changed.items() if is_appended})
        found.rest = self._rest
        return found

    # ---- between steps ---------------------------------------------------------------------------
    def _find_own(self, path: Path) -> Optional[Path]:
        """The path of the value of each rank that holds this one."""
        return next((path[:n] for n in range(1, len(path) + 1) if path[:n] in self._of_ranks), None)

    def _take_below(self, path: Path) -> Dict[Path, List[Any]]:
        return {each: self._of_ranks.pop(each) for each in list(self._of_ranks) if each[:len(path)] == path}

    def settle(self) -> None:
        """A change between steps, such as a reset, holds for all ranks.

        A reset does not show in a list or tensor that is empty already, so that follows those beside it.
        """
        if self.is_followed and self._watch:
            self.newest = next((_name((*path, key)) for path, note in self._watch.changed()
                                for key, _, _ in note.differences()), self.newest)
        if not self._of_ranks or not self._watch:
            return
        holders = set()
        for path, note in self._watch.changed():
            for key, old, new in note.differences():
                place = path if key == CONTENTS else (*path, key)
                own, items = self._find_own(place), _appended(note.value, key, old, new)
                if own and items:
                    self._of_ranks[own][1:] = [_edited(each, place[len(own):], _extended(items))
                                               for each in self._of_ranks[own][1:]]
                elif own:
                    del self._of_ranks[own]
                    holders.add(own[:-1])
                elif not items and type(old) not in SCALARS:
                    self._take_below(place)
        for path in list(self._of_ranks) if holders else ():
            if path[:-1] in holders and _is_empty(self._get(path)):
                del self._of_ranks[path]
        self._watch = self._look(False)

    @property
    def state(self) -> List[Any]:
        return [self._of_ranks, self._changed, self._counts]

    def load(self, state: List[Any]) -> None:
        """The variables have been loaded too, so what differs from the notes is no change."""
        self._of_ranks, self._changed, self._counts = state
        self._watch, self._rest, self._layers = None, None, {}
        self._watch = self._look(False) if self._of_ranks else None

    def begin(self, stage: str = "") -> None:
        """Is called before the parts of a step of some stage, or without one before other recordings."""
        self.settle()
        count = self._counts.get(stage, 0)
        self._counts.update({stage: count + 1} if stage else {})
        self._is_thorough = bool(stage and (count & (count - 1) == 0 or not self._layers))
        kept = self._session().task.step_loop.kept.objects()
        self._sight.ignored = set(map(id, (*self.data, *seeds.global_generators(),
                                           *filter(seeds.is_generator, kept))))
        if self._is_thorough:
            self._search()
            return
        self._watch = self._look(False)
        if self._rest and (young := set(self._rest.renew(self._watch)) - self._young):
            self._young |= young
            self._watch = self._look(False)

    def _search(self) -> None:
        self.check_bulk()
        self._sight.forget()
        self._rest, self._young = None, set()
        self._watch = found = self._look(True)
        kept = set(map(id, choices.kept))
        self._layers = {path: note.value for path, note in found.notes.values()
                        if not path or id(note.value) in kept or isinstance(note.value, torch.nn.Module)
                        and package_of(type(note.value)) not in FRAMEWORKS}
        self._stored_ranks = [(*path, key) for path, note in found.notes.values()
                              if not path or not str(path[0]).startswith(_MODULE)
                              for key, each in (note.slots or {}).items() if type(each) is Rank]
        self._rest = Rest(found, self._look(False))

    def check_bulk(self) -> None:
        """A hook may have made such a change, and is right to. Nothing shows that, so the task goes on."""
        found = self._rest.changed_bulk(self._look(False)) if self._rest else {}
        self._late.update(found)
        for name in dict.fromkeys(map(_name, found.values())):
            self.doubt(f"{name} has changed, and is too large to be watched in each step. If a step's own "
                       f"code has changed it, and not a hook, the result is wrong; {_REMEDY}")

    def doubt(self, text: str) -> None:
        """The task goes on, and does not end with status 0."""
        self._session().task.step_parts.doubts.record(text)

    # ---- a part ----------------------------------------------------------------------------------
    def _become(self, rank: int, stack: contextlib.ExitStack) -> bool:
        """Gives the variables the values of a rank, until the stack closes. False: they have them already."""
        own = {path: [False, *[rank] * rank] for path in self._stored_ranks if type(self._get(path)) is Rank}
        for path, values in {**own, **self._of_ranks}.items():
            holder, key, value = self._get(path[:-1]), path[-1], values[rank]
            old = watch.get(holder, (key,))
            if values[0] and type(old) is type(value):  # A hook may hold the same list.
                holder, key, old, value = old, CONTENTS, watch.contents_of(old), watch.contents_of(value)
            stack.callback(_put, holder, key, old)
            _put(holder, key, value)
        return bool(own or self._of_ranks)

    @contextlib.contextmanager
    def recording(self) -> Iterator[Record]:
        """A part runs within this, on the variables that begin() found. Afterwards the record is complete."""
        assert self._watch
        record: Record = {"appended": {}, "changed": {}}
        start = seen = self._watch
        later, caches = start.rewind(), []
        try:
            with contextlib.ExitStack() as stack:
                if world.played and self._become(world.played, stack):
                    seen = self._look(self._is_thorough)
                try:
                    yield record
                finally:
                    caches = self._record(seen, record)
                    self.has_left_cache = bool(caches)
        finally:
            for note in filter(None, map(start.find, caches)):
                note.renew()
            for note in later:
                note.undo()

    def name_change(self, record: Record) -> str:
        """One thing that the newest recording has changed, or an empty text."""
        paths = [*record["changed"], *record["appended"]]
        return _name(paths[0]) if paths else "a cache" * self.has_left_cache

    def _stays(self, path: Path, new: Any) -> bool:
        """Whether the new value is a cache. Layers keep activations, which nobody reads in the next step."""
        if not self._sight.is_data(new):
            return True
        first = self._get(path[:1])
        if path[0] != "_modules" and not isinstance(first, (torch.nn.Module, type(sys))):
            return self._is_cache(new)
        tensors = _tensors_in(new) if path[-1] != CONTENTS or not hasattr(new, "shape") else []
        if any(each.requires_grad for each in tensors):
            self._activations.add(path)
        elif path not in self._activations and sum(map(watch.size_of, tensors)) > _COSTLY_BYTES:
            self._session().warn(f"the step leaves large tensors in {_name(path)}, which all workers get. "
                                 "If no later step reads them, onward.ignore() spares that time")
        return bool(tensors) and path in self._activations

    def _record(self, seen: Watch, record: Record) -> List[Any]:
        """Fills in the record, and undoes the part. Returns the objects that hold new caches."""
        def apart(leaf: Any) -> Any:
            return copies.clone(leaf) if seen.find(leaf) else leaf

        undone: List[Tuple[Note, Any, Any]] = []
        changed, caches, replaced = seen.changed(), [], set()
        for path, note in changed:
            if not note.can_undo():
                raise ValueError(f"the step changes {_name(path)} in place, which is too large to keep for "
                                 f"each rank; expected a buffer, or at most {watch.COPIED_BYTES >> 20} MB")
            if path in self._late:
                raise ValueError(f"the step changes {_name(path)}, and an earlier change of it was neither "
                                 f"undone nor kept for each rank; {_REMEDY}")
            is_replaced = any(path[:n] in replaced for n in range(len(path) + 1))
            for key, old, new in note.differences():
                place, items = path if key == CONTENTS else (*path, key), _appended(note.value, key, old, new)
                if new is not ABSENT and self._stays((*path, key), items or new):
                    caches.append(note.value)
                    continue
                undone.append((note, key, old))
                if items and not is_replaced:
                    record["appended"][place] = copies.map_leaves(items, apart)
                elif not is_replaced:
                    replaced.add(place)
                    sent = _REMOVED if new is ABSENT else copies.map_leaves(new, apart)
                    record["changed"][(*path, key)] = sent
        for note, key, old in undone:
            watch.put(note.value, key, old)
        for _, note in changed:
            note.renew()
        return caches

    # ---- after the parts -------------------------------------------------------------------------
    def _apply(self, record: Record) -> None:
        """Does what one record says."""
        for path, items in record["appended"].items():
            if not isinstance(self._get(path), list):
                _put(self._get(path[:-1]), path[-1], [])
            if isinstance(target := self._get(path), list):
                target.extend(items)
        for path, value in record["changed"].items():
            _put(self._get(path[:-1]), path[-1], value)
        self._note_changed(record)

    def _note_changed(self, record: Record) -> None:
        for path in (*record["changed"], *record["appended"]):
            self._changed.setdefault(path[:-1], False)
        self._changed.update(dict.fromkeys(record["appended"], True))

    def _add_own(self, path: Path, is_in_place: bool) -> None:
        """From now on each rank has a value of its own at this path."""
        value = self._get(path)
        values = [_REMOVED if value is ABSENT else value] * (world.size - 1)
        for inner, others in self._take_below(path).items() if type(value) not in SCALARS else ():
            values = [_edited(each, inner[len(path):], _constant(own))
                      for each, own in zip(values, others[1:])]
        self._of_ranks[path] = [is_in_place, *values]

    def _apply_others(self, kind: str, path: Path, records: List[Record]) -> None:
        entries = [each[kind].get(path, ABSENT) for each in records]
        is_in_place = kind == "appended" or path[-1] == CONTENTS
        place = path[:-1] if path[-1] == CONTENTS else path
        own = self._find_own(place)
        is_equal = all(each is not ABSENT and copies.are_equal(each, entries[0]) for each in entries)
        if is_equal and (own is None or own == place and kind == "changed"):
            if kind == "changed" and (own or type(self._get(place)) not in SCALARS):
                self._take_below(place)
            return
        if own is None:
            self._add_own(own := place, is_in_place)
        values = self._of_ranks[own]
        values[0] &= is_in_place or own != place
        for rank, entry in list(enumerate(entries))[1:]:
            def edit(old: Any) -> Any:
                if kind == "appended":
                    return _extended([] if entry is ABSENT else entry)(old)
                if is_in_place:
                    return _refilled(old, watch.contents_of(old) if entry is ABSENT else entry)
                if type(entry) is dict and isinstance(old, dict):
                    return _refilled(old, entry)
                return old if entry is ABSENT else entry

            values[rank] = _edited(values[rank], place[len(own):], edit)

    def apply_ranks(self, records: List[Record]) -> None:
        """Takes the record of each rank."""
        found = [(kind, path) for kind in ("changed", "appended") for path in _paths_of(records, kind)]
        self.newest = _name(found[0][1]) if found else self.newest
        for kind, path in sorted(found, key=lambda each: len(each[1]) - (each[1][-1] == CONTENTS)):
            self._apply_others(kind, path, records)
        for each in records[1:]:
            self._note_changed(each)
        self._apply(records[0])
        for path in (path for _, path in found if path in self._of_ranks):
            if type(value := self._get(path)) in (int, float) and value == 0:
                _put(self._get(path[:-1]), path[-1], _Zero() if type(value) is int else _FloatZero())
        if self._of_ranks:
            self._watch = self._look(False)

    def load_state_dict(self, state: Dict[str, Any]) -> None:
        """onward 0.4 has kept the changed values here."""
        self._apply({"appended": {}, "changed": state["values"]})
        self._of_ranks.clear()
        self._of_ranks.update({path: [isinstance(self._get(path), (list, dict)), *others]
                               for path, others in state["ranks"].items()})
        self._note_changed({"appended": {}, "changed": state["ranks"]})
        self.load(self.state)
