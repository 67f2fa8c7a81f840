"""Loads a capture into the objects of this process. Objects of the baseline are changed in place.

For a script a restore may import modules, make functions and call __setstate__. For a trainer it does not.
"""
import importlib.util
import itertools
import os
import sys
from typing import Any, Dict, List, Tuple

import torch

from . import arrays, fields, figures, memory, names, protocol, rules, settings
from .baseline import Entry, has_members
from .fields import ABSENT, is_a, is_name, items_of
from .making import Maker, Mismatch, resolve
from .rules import Kind

__all__ = ["Mismatch", "Restore"]


def _import(name: str, path: str) -> Any:
    """The script may have loaded the module by its path. A module that it has generated may be gone."""
    module = names.look_up(f"{name}:", True)
    spec = None if module or not os.path.exists(path) else importlib.util.spec_from_file_location(name, path)
    if spec and spec.loader:
        module = sys.modules[name] = importlib.util.module_from_spec(spec)
        spec.loader.exec_module(module)
    return module


class Restore(Maker):
    """`blob` returns the bytes of a blob as a tensor."""
    takes_edits = True  # A small constant keeps the value that this process has given it.

    def load_memories(self, is_strict: bool = True) -> None:
        """Unless `is_strict`, this process may lack a variable, as one that only the main process makes."""
        constants = set(self._tree.get("small_constants", ()))
        for path, blob in self._tree["memories"]:
            entry, value = self._entries[path], self.base(path)
            if path in constants:
                first = self._baseline.first_memory(entry) if entry and value is not ABSENT else None
                if first is not None:
                    saved = self._blob(blob)
                    self.load_memory(path, first if self.takes_edits or len(saved) != len(first) else saved)
            elif is_strict and entry is None and self._blob(blob).numel() > 0:
                raise Mismatch(f"{self.name(path)} was a tensor or array in the first start, and is none now")
            elif value is not ABSENT:
                self.load_memory(path, self._blob(blob))

    def load_memory(self, path: int, data: Any) -> None:
        value = self.base(path)
        is_tensor = is_a(value, torch.Tensor) and memory.has_storage(value)
        if is_tensor and 0 in (value.untyped_storage().nbytes(), data.numel()):  # FSDP frees storages so.
            value.untyped_storage().resize_(data.numel())
        size = value.untyped_storage().nbytes() if is_tensor else getattr(value, "nbytes", None)
        if size != data.numel():
            raise Mismatch(f"{self.name(path)} has {size} bytes, and had {data.numel()} in the first start")
        if is_tensor:
            memory.storage_bytes(value.untyped_storage()).copy_(data)
            self._baseline.checksums[value.untyped_storage()._cdata] = None
        elif size:
            arrays.plain(value)[...] = data.numpy().view(value.dtype).reshape(value.shape)

    def edited_constants(self) -> List[Tuple[int, Any, Any]]:
        """Returns the path, the saved bytes and the present ones of each small constant that differs."""
        constants = set(self._tree.get("small_constants", ()) if self.takes_edits else ())
        found = [(path, self._blob(blob), self._baseline.first_memory(self._entries[path]))
                 for path, blob in self._tree["memories"]
                 if path in constants and self._entries[path] and self.base(path) is not ABSENT]
        return [(path, saved, own) for path, saved, own in found
                if own is not None and len(own) == len(saved) and not torch.equal(own.cpu(), saved)]

    def other_constants(self) -> List[Tuple[int, str, Any]]:
        """Returns the path, the wanted checksum and the present one of each unchanged memory that differs."""
        found = []
        for path, checksum in self._tree["constants"]:
            entry, value = self._entries[path], self.base(path)
            if entry and entry.kind is Kind.ARRAY and "records" not in self._tree:
                continue  # An earlier release has summed the array's bytes in another order.
            if entry and value is not ABSENT and entry.mark:
                own = self._baseline.checksums.get(entry.mark[0]) if entry.kind is Kind.TENSOR else entry.mark
                if own != checksum:
                    found.append((path, checksum, own))
        return found

    def load_objects(self, scopes: Dict[str, Dict[str, Any]], goes_back: bool = False) -> None:
        """Changes the dictionaries of `scopes`, too. A second call loads the same again.

        With `goes_back`, a light capture also resets the light objects that it has found unchanged.
        """
        self._made.clear()
        self._claimed.clear()
        vars(self).pop("_retained", None)  # The iterators may have gone on.
        self.unmade.clear()  # The first call may have lacked an iterator that is there now.
        tree, baseline = self._tree, self._baseline
        goes_back |= self._is_complete and tree.get("lacks_young_model", False)  # A full copy has come first.
        if "settings" in tree:  # Imports need the path.
            settings.write(baseline.settings, self.value(tree["settings"]))
        modules = [(_import(name, path), *nodes) for name, (path, *nodes) in tree.get("modules", {}).items()]
        changes = {id(self._entries[path]): found for path, found in tree["changes"]}
        # Such a source has come to its place along with its loop, which would not see a new object.
        in_place = {key for key, each in protocol.sources_of(self.of_loops).items()
                    if rules.kind_of(type(each)) is Kind.ITERATOR}
        for path, found in tree["changes"]:
            if "parts" in found and self.base(path) is not ABSENT and id(self.base(path)) not in in_place:
                self._load_hidden(self._entries[path], found["parts"])
        occupied = set(map(id, baseline.occupied()))
        left_out = {id(self.base(path)) for path in tree.get("left_out", ())}
        has_all = not tree["is_light"] or tree.get("has_models")
        for table in baseline.tables if has_all else ():
            if not baseline.is_ignored(table.owner, left_out):
                table.undo()  # The repeated steps may have changed other records than the first start's.
        for path, *parts in tree.get("records", ()):
            self._load_record(path, *parts)
        for entry in baseline.entries:
            if id(entry) not in occupied and id(entry) not in changes:
                continue
            found, value = changes.get(id(entry), {}), entry.get()
            is_covered = found or has_all or goes_back and not entry.is_heavy or entry.is_stale
            if value is not ABSENT and is_covered and not entry.error \
                    and not baseline.is_ignored(entry, left_out):
                self._load_entry(entry, value, found)
        for name, nodes in tree["scopes"].items():
            if name in scopes:
                scopes[name].update(self._field_values(scopes[name], nodes, baseline.roots.get(name)))
        for module, variables, classes in modules:
            for holder, nodes in [(module, variables), *((getattr(module, name, None), nodes)
                                                         for name, nodes in classes.items())]:
                for name, each in self._field_values(dict(vars(holder)), nodes, None).items() \
                        if holder else ():
                    fields.write(holder, name, each)
        if "process" in tree:
            self._field_values({}, tree["process"], None)  # Making a logger also enters it.
            first = baseline.roots.get(settings.SCOPE)
            settings.reset_loggers({*tree["process"], *(first and first.fields.keys or ())},
                                   baseline.late_packages())
        if "figures" in tree:
            figures.write(self.value(tree["figures"]))
            figures.link_transforms(itertools.chain(self._made.values(), map(Entry.get, baseline.entries)))
        while self._unfinished:
            self._unfinished.pop(0)()

    def _load_record(self, path: int, size: int, name: Any, items: Any, nodes: Dict[str, Any]) -> None:
        parent, _, (number, _) = self._tree["paths"][path]
        record = self._find_records(parent, size)[number]
        if items is not None:
            self._load_items(record, record, items, None)
            return
        object.__setattr__(record, "__class__", self._class(name, record) or type(record))
        self._load_fields(record, fields.read(record), nodes, None)

    def _load_hidden(self, entry: Any, node: List[Any]) -> None:
        """The object stays itself if its __setstate__ can change it. Otherwise its holders get a new one."""
        old, new = entry.get(), self.value(node)
        if new is ABSENT:
            return
        if not protocol.assimilate(old, new, self._baseline.find):
            self._baseline.replace(entry, new)
        self._made[node[1]] = entry.get()

    def _load_entry(self, entry: Entry, value: Any, found: Dict[str, Any]) -> None:
        before, entry.is_stale = entry.items, False
        if entry.kind is Kind.CALLS and "state" in found:
            row = rules.calls_row(type(value))
            row.put(value, self.value(found["state"], row.parts(value)))
        if entry.kind not in (Kind.OBJECT, Kind.TENSOR) and not (
                self._is_complete and (entry.kind is Kind.ARRAY or "fields" in found)):
            return
        kind = self._class(found["class"], value) if "class" in found else None
        if kind:
            object.__setattr__(value, "__class__", kind)
        if found.get("view") and entry.kind is Kind.TENSOR:
            new = self._view(found["view"], value)
            if new is not ABSENT and memory.geometry(new) != memory.geometry(value):
                value.data = new
        if "numbers" in found and (numbers := self.value(found["numbers"])) is not ABSENT:
            value.copy_(numbers)
        if entry.kind is Kind.ARRAY:
            if found.get("items", ["keep"])[0] != "keep":
                arrays.put_objects(value, self._item_values(arrays.objects_in(value), found["items"]))
        elif "items" in found:
            self._load_items(value, value, found["items"], before)
        elif entry.kind is Kind.OBJECT and before and not before.has_values(items_of(value)):
            held = [resolve(each, ABSENT) for each in before.held]  # The repeated steps have changed it.
            if not any(each is ABSENT for each in held):
                fields.fill(value, held, before.keys if fields.is_map(value) else None)
        elif is_a(value, set) and not has_members(entry, value) and all(map(is_name, entry.mark)):
            fields.fill(value, list(entry.mark))
        if type(value) not in rules.CONTAINERS:
            named = self._baseline.sight.fields(value)
            if "fields" in found or not entry.fields.has_values(named.values()):
                self._load_fields(value, named, found.get("fields", {}), entry)
