"""Describes what has changed since the baseline, as JSON and a list of blobs. nodes.py describes the values.

A *light* capture leaves out models, optimizers and large data. It suffices to steer a loop, and is cheap.
"""
import functools
import itertools
import pathlib
from types import BuiltinFunctionType, CellType, FunctionType, MethodType
from typing import Any, Callable, Collection, Dict, List, Optional, Tuple

import torch

from . import arrays, compiled, fields, figures, memory, origins, protocol, rules, settings
from .baseline import FIELD, SMALL_BYTES, Baseline, Entry, describe_opaque, has_members
from .concurrency import QUEUES
from .fields import ABSENT, is_a, items_of, keys_of
from .nodes import CHANGES, KEEP, Nodes
from .ownership import is_own_file, own_modules
from .rules import Kind
from .sight import package_of

_HIDDEN = "may change, and onward can neither see into a {kind} nor copy it"
_OF_LIBRARY = "changes in the globals of a library, where onward does not put a {kind} back"
_DRAWS = "draws from a generator in compiled code, which onward cannot copy"
_PARTS_OF_CALLS = (list, tuple, dict, pathlib.PurePath, functools.partial, BuiltinFunctionType, CellType,
                   FunctionType, MethodType)


def _list_names(entry: Entry) -> List[str]:
    """Returns the name of the variable or field that holds an object, and that of its library's wrapper."""
    found = []
    for each in (entry, entry.parent):
        if each and package_of(each.type) == package_of(entry.type):
            while each.parent and each.step[0] != FIELD:
                each = each.parent
            found.append(each.step[1])
    return found


class Capture(Nodes):
    """`describe_iterator` returns the place of an iterator as plain data, or None if it is unknown.

    `left_out` has the ids of objects that this capture ignores. A restore leaves them as it finds them.
    """

    def __init__(self, baseline: Baseline, describe_iterator: Callable[[Any], Any], is_light: bool,
                 frames: Optional[Dict[str, Any]] = None, left_out: Collection[int] = ()) -> None:
        super().__init__(baseline, describe_iterator, is_light, frames, left_out)
        self.constants: Dict[int, Tuple[Entry, Any, str]] = {}  # what is unchanged: bytes and checksum
        self.blind: List[Entry] = []  # the objects that may have changed behind a pointer
        self._occupied: List[Entry] = []
        self._small_constants: List[int] = []

    def run(self, scopes: Dict[str, Dict[str, Any]], extra: Any) -> Dict[str, Any]:
        """`extra` is any value that is to be restored along with the variables."""
        baseline = self._baseline
        baseline.forget_dead()
        self._occupied = baseline.occupied()
        has_heavy = self.has_models or not self._is_light
        entries = [each for each in self._occupied
                   if each.kind is not Kind.ALONE and (has_heavy or not each.is_heavy)]
        if self._sight.ignored or self._left_out:
            entries = [each for each in entries if not baseline.is_ignored(each, self._left_out)]
        memories = [found for each in entries
                    if each.kind in (Kind.TENSOR, Kind.ARRAY) and not (self._is_light and each.is_heavy)
                    if (found := self._guarded(self._memory, each))]
        changes = [[self.path(each), changed] for each in entries
                   if (changed := self._guarded(self._changes, each))]
        records = [found for table in baseline.tables
                   if has_heavy and not baseline.is_ignored(table.owner, self._left_out)
                   for number in table.list_changed()
                   if (found := self._guarded(self._describe_record, self._record(table, number)))]
        tree = {"records": records, "has_tables": baseline.has_tables, "memories": memories,
                "changes": changes, "small_constants": self._small_constants,
                "scopes": {name: self._variables(name, values) for name, values in scopes.items()},
                **(self._describe_process() if baseline.settings else {})}
        self._anchor, self._scope = None, ""
        return {
            **tree,
            "extra": self.node(extra),
            "constants": [[self.path(entry), checksum] for entry, _, checksum in self.constants.values()],
            "iterators": self._iterators,
            "left_out": [self.path(baseline.by_id[each])
                         for each in self._left_out if each in baseline.by_id],
            "paths": self._paths,
            "objects": self._objects,
            "is_light": self._is_light,
            "has_models": self.has_models,
            "lacks_young_model": self.lacks_young_model,
        }

    def describe_calls(self, calls: List[Any]) -> List[Any]:
        """Returns the nodes of the calls that need no object beyond those that run() has met."""
        found = []
        for call in list(calls):
            mark, known = self._mark(), len(self._seen)
            node = self._inner(call)
            if self._gaps == mark[0] and all(is_a(value, _PARTS_OF_CALLS) for _, value
                                             in itertools.islice(self._seen.values(), known, None)):
                found.append(node)
            else:
                self._take_back(mark)
        return found

    def objects(self) -> List[Any]:
        """Returns the objects that the capture has met, each with its entry of the baseline or None."""
        return [*((entry.get(), entry) for entry in self._occupied if entry.kind is Kind.OBJECT),
                *((value, None) for _, value in self._seen.values())]

    def _variables(self, scope: str, values: Dict[str, Any]) -> Dict[str, Any]:
        self._anchor, self._scope = self._baseline.roots.get(scope), scope
        return self._fields(values, self._anchor)

    def _describe_process(self) -> Dict[str, Any]:
        """A library that was imported late sets up its loggers again, when a new process imports it."""
        baseline = self._baseline
        self._anchor, self._scope = None, ""
        found = {"settings": self.node(settings.changes(baseline.settings)), "modules": {},
                 "process": self._variables(settings.SCOPE, settings.objects(baseline.late_packages()))}
        self._anchor, self._scope = None, ""
        if not self._is_light:
            self._name_libraries()
            found["figures"] = self._describe_figures()
        for name, module in own_modules().items() if not self._is_light else ():
            if not baseline.find(module) and module.__name__ == name \
                    and id(module) not in self._sight.ignored:
                named = fields.read(module)
                classes = {key: each for key, each in named.items()
                           if is_a(each, type) and each.__module__ == name and fields.is_own_class(each)}
                found["modules"][name] = [module.__file__, self._variables(name, named), {
                    key: self._fields(fields.data_of_class(each), None) for key, each in classes.items()}]
        return found

    def _name_libraries(self) -> None:
        baseline = self._baseline
        for name, value in baseline.libraries.list_changed() if baseline.libraries else ():
            self._name(value, _OF_LIBRARY, name)
        compiled.watch_draws()
        for name in compiled.list_draws():
            self._name(None, _DRAWS, name)
        for self._anchor in baseline.shared_libraries:
            library = self._anchor.get()
            if library is not ABSENT and not baseline.is_ignored(self._anchor):
                mark = compiled.fingerprint(library)
                if mark is None or mark != self._anchor.mark:
                    self._name(library, _DRAWS if mark is None else CHANGES)
        self._anchor = None

    def _describe_figures(self) -> Any:
        managers = figures.read()
        if len(managers) > figures.MOST:
            self._name(managers, f"has over {figures.MOST} open figures, and onward copies only the newest",
                       figures.MODULE)
        return self._at(FIELD, figures.MODULE, managers[-figures.MOST:])

    def name_blind(self, frames: List[Any], sizes: Dict[str, int], older_sizes: Dict[str, int]) -> None:
        """Names the blind objects for whose change there is evidence.

        `frames` are those of the running loops. `sizes` has the files that compiled code keeps open.
        """
        called = {name for each in frames if each and is_own_file(each.f_code.co_filename)
                  for name in origins.receivers(each.f_code.co_filename, each.f_lineno)}
        writers = [each for each in self.blind if any(name.startswith("write") for name in dir(each.type))]
        paths = [path for path, size in sizes.items() if writers or size != older_sizes.get(path, size)]
        suspects = [each for each in self.blind if not called.isdisjoint(_list_names(each))]
        why = f"may hold a part of {paths[0]}, which stays open, and onward cannot see into a {{kind}}" \
            if paths else _HIDDEN
        for self._anchor in suspects + ((writers or self.blind)[:1] if paths else []):
            self._name(self._anchor.get(), why)

    def _guarded(self, describe: Callable[[Entry, Any], Any], entry: Entry) -> Any:
        value, self._anchor = entry.get(), entry
        try:
            return None if value is ABSENT else describe(entry, value)
        except Exception as error:  # No object may end the copy of all others.
            self._name(value, f"{_HIDDEN} ({type(error).__name__}: {str(error)[:100]})")
            return None

    def _describe_record(self, entry: Entry, record: Any) -> List[Any]:
        assert entry.parent and entry.parent.table
        return [self.path(entry), len(entry.parent.table.records), *self._describe_object(record)[1:]]

    def _memory(self, entry: Entry, value: Any) -> Optional[List[int]]:
        """Returns the path and the blob of a baseline's memory that may have changed."""
        if entry.kind is Kind.ARRAY:
            if not memory.is_watched(value) or not self._fits(value.nbytes):
                return None
            if entry.mark and memory.checksum_of_array(value) == entry.mark:
                self.constants[id(value)] = entry, None, entry.mark
                return None
            key, data, before = id(value), memory.array_bytes(value), None
        else:
            if not entry.mark or entry.mark[0] in self.storages \
                    or memory.geometry(value) != entry.mark:
                return None
            key, storage = entry.mark[0], value.untyped_storage()
            self.storages[key] = ["base", entry]
            if not self._fits(storage.nbytes(), storage.device):
                return None
            data, before = memory.storage_bytes(storage), self._baseline.checksums[key]
        if before and data.numel() > SMALL_BYTES and memory.checksum(data) == before:
            self.constants[key] = entry, data, before
            return None
        first = self._baseline.small_memories.get(key)  # None once it has changed
        if first is not None and torch.equal(first, data):
            self._small_constants.append(self.path(entry))  # The blob is only for an export of the model.
        elif first is not None:
            del self._baseline.small_memories[key]
        blob = self._blob(data)
        if entry.kind is Kind.ARRAY:
            entry.mark = None
        else:
            self._baseline.checksums[key] = None
            self.storages[key].append(blob)
        return [self.path(entry), blob]

    def _changes(self, entry: Entry, value: Any) -> Dict[str, Any]:
        kind, found = entry.kind, {}
        if entry.error:
            raise entry.error.with_traceback(None)
        if kind is Kind.CALLS:
            is_stream = self._iterator(value, entry) is not KEEP and is_a(value, QUEUES)
            if not is_stream and not self._complain(value):
                found["state"] = self._inner(rules.calls_row(type(value)).get(value))
        elif kind is Kind.ITERATOR:
            if self._iterator(value, entry) is KEEP and self._is_complete:
                self._compare_hidden(entry, value, found)
        elif kind is Kind.OPAQUE and not self._is_complete:
            if not self._is_light and describe_opaque(value) != entry.mark:
                self._name(value)
        elif kind is Kind.OPAQUE:
            if not self._is_light:
                self._compare_hidden(entry, value, found)
            if not found and not rules.goes_by_protocol(type(value)):
                self._compare_fields(entry, value, found)
        elif kind is not Kind.ARRAY or self._is_complete:
            self._compare(entry, value, found)
        return found

    def _compare_hidden(self, entry: Entry, value: Any, found: Dict[str, Any]) -> None:
        if entry.mark is None:
            self._name(value, _HIDDEN)
        elif protocol.fingerprint(value, self._baseline.find) != entry.mark:
            node = self._by_place(value)
            found.update({"parts": node} if node[0] == "new" else {})
        elif entry.kind is Kind.OPAQUE and protocol.is_blind(value, entry.mark):
            self.blind.append(entry)

    def _compare(self, entry: Entry, value: Any, found: Dict[str, Any]) -> None:
        contents = entry.items
        if entry.kind is Kind.ARRAY:
            if contents and not contents.has_values(items := arrays.objects_in(value)):
                found["items"] = self._items(items, None)
        elif contents:
            items = items_of(value)
            if not (contents.has_values(items) and (not contents.keys or contents.has_keys(keys_of(value)))):
                found["items"] = self._items(value, contents)
        elif entry.kind is Kind.TENSOR:
            if entry.version is not None:
                if memory.count_changes(value) != entry.version:
                    found["numbers"] = self._inner(value.detach())
            elif not self._has_seen_geometry(entry) and memory.geometry(value) != entry.mark:
                found["view"] = self._view(value)
        elif entry.mark is not None and not has_members(entry, value):
            found["items"] = self._items(value, None)
        if type(value) not in rules.CONTAINERS:
            self._compare_fields(entry, value, found)

    def _has_seen_geometry(self, entry: Entry) -> bool:
        """Whether _memory() has found this tensor where it was."""
        node = entry.mark and self.storages.get(entry.mark[0])
        return node[1] is entry if node else False

    def _compare_fields(self, entry: Entry, value: Any, found: Dict[str, Any]) -> None:
        if type(value) is not entry.type and self._is_complete:
            found["class"] = self._class(type(value))
        named = self._sight.fields(value)
        if (named or entry.fields.held) and not (entry.fields.has_values(named.values())
                                                 and entry.fields.keys == list(named)):
            changed = self._fields(named, entry)
            if changed and not self._sight.is_setup(value, KEEP in changed.values()):
                found["fields"] = changed
