"""Finds what the work of task.once() changes on its worker, so that all other workers can do the same.

The search covers only what the work can reach: its closure, and the globals that the code on its way names.
A handle that the work makes, such as an open file, stays on its worker.
"""
import functools
import io
import operator
import pickle
import sys
import types
from typing import Any, Callable, Dict, FrozenSet, List, Set, Tuple

from .._values import seeds
from .._variables import fields, protocol, watch
from .._variables.fields import ABSENT
from .._variables.functions import global_names
from .._variables.ownership import is_own_file, own_modules
from .._variables.rules import Kind
from .._variables.sight import TrainerSight, undisturbed
from .._variables.watch import CONTENTS, Path, Watch
from .results import ToOwnGpu

_WORK = "<work>"  # begins the paths that do not begin with the name of a module
_MOST_ITEMS = 1 << 14  # The items of a longer container are a dataset's, and are not looked into.
_SET, _REMOVE, _APPEND = range(3)
Change = Tuple[Path, Any, int, Any]  # the holder, its key, what to do there, and the value


@functools.lru_cache(maxsize=1024)
def _names_in(owner: Any) -> FrozenSet[str]:
    """The names that some code uses, or the methods of one of the user's classes."""
    if type(owner) is types.CodeType:
        return frozenset(global_names(owner) if is_own_file(owner.co_filename)
                         or owner.co_filename.startswith("<") else ())
    methods = [getattr(each, name, each) for base in owner.__mro__ if fields.is_own_class(base)
               for each in vars(base).values() for name in ("fget", "__func__", "__wrapped__")]
    return frozenset().union(*(_names_in(each.__code__) for each in methods
                               if type(each) is types.FunctionType))


class _Reach(TrainerSight):
    """Sees only those globals whose names occur in the code that it has met."""

    def __init__(self) -> None:
        super().__init__()
        self.ignored = set(map(id, seeds.global_generators()))
        self.names: Set[str] = set()

    def kind(self, value: Any, is_new: bool = False) -> Kind:
        return Kind.OBJECT if type(value) is types.BuiltinFunctionType else super().kind(value, is_new)

    def fields(self, value: Any) -> Dict[str, Any]:
        named, kind = super().fields(value), type(value)
        if kind is types.ModuleType:
            return {name: each for name, each in named.items() if name in self.names}
        self.names |= _names_in(value.__code__ if kind is types.FunctionType else
                                value if issubclass(kind, type) else kind)
        return named


def _find(work: Callable[[], Any], path: Path) -> Any:
    return watch.get(work if path[0] == _WORK else sys.modules.get(path[0], ABSENT), path[1:])


class _Writer(ToOwnGpu):
    """An object that all workers have is named by its path."""

    def __init__(self, file: io.BytesIO, found: Watch) -> None:
        super().__init__(file, pickle.HIGHEST_PROTOCOL)
        self._notes = found.notes

    def persistent_id(self, value: Any) -> Any:
        if not protocol.is_safe(type(value)):
            raise TypeError("the client of a tracker would connect as it is unpickled")
        is_known = id(value) in self._notes and type(value) is not tuple and not isinstance(value, type)
        return list(self._notes[id(value)][0]) if is_known else None


class _Reader(pickle.Unpickler):
    def __init__(self, content: bytes, work: Callable[[], Any]) -> None:
        super().__init__(io.BytesIO(content))
        self._work = work

    def persistent_load(self, path: Any) -> Any:
        value = _find(self._work, path)
        return None if value is ABSENT else value


class Recording:
    """Begins before the work runs. `left_out` are objects that each worker has in another form."""

    def __init__(self, work: Callable[[], Any], left_out: List[Any]) -> None:
        self._sight, count = _Reach(), -1
        self._sight.ignored.update(map(id, left_out))
        roots = {(_WORK,): work, **{(name,): each for name, each in own_modules().items()}}
        self._sight.fields(work)
        with undisturbed():
            while count < len(self._sight.names):  # A name may lead to further code.
                count = len(self._sight.names)
                self._watch = Watch(roots, self._sight, True, can_undo_large=False, most_items=_MOST_ITEMS)

    def _dump(self, changes: List[Change]) -> bytes:
        file = io.BytesIO()
        _Writer(file, self._watch).dump(changes)
        return file.getvalue()

    def _can_send(self, change: Change) -> bool:
        try:
            return bool(self._dump([change]))
        except Exception:  # The value holds a handle.
            return False

    def _is_handle(self, value: Any) -> bool:
        return value is not ABSENT and self._sight.kind(value, True) in (Kind.ALONE, Kind.ITERATOR)

    def _list_changes(self) -> List[Change]:
        changes: List[Change] = []
        for path, note in self._watch.changed():
            found = list(note.differences())
            if self._sight.is_setup(note.value, any(self._is_handle(new) for _, _, new in found)):
                continue
            for key, old, new in found:
                if key == CONTENTS and type(note.value) is list and len(new) > len(old) \
                        and all(map(operator.is_, old, new)):
                    changes.append((path, key, _APPEND, new[len(old):]))
                elif not self._is_handle(new):
                    changes.append((path, key, _REMOVE, None) if new is ABSENT else (path, key, _SET, new))
        return changes

    def end(self) -> bytes:
        """Returns the changes for apply(), or no bytes if there are none."""
        with undisturbed():
            changes = self._list_changes()
            try:
                return self._dump(changes) if changes else b""
            except Exception:
                return self._dump(list(filter(self._can_send, changes)))


def apply(work: Callable[[], Any], content: bytes) -> None:
    """Changes this worker's objects as the work has changed another's."""
    with undisturbed():
        changes: List[Change] = _Reader(content, work).load()
        holders = [_find(work, path) for path, *_ in changes]
        for holder, (_, key, how, value) in zip(holders, changes):
            if holder is ABSENT or holder is None:  # It is part of a handle that only that worker has.
                continue
            if how == _APPEND:
                holder.extend(value)
            else:
                watch.put(holder, key, ABSENT if how == _REMOVE else value)
