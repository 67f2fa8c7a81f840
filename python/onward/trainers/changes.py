"""Records what a step does to the attributes of a trainer or a module, so that every worker can do it.

The step itself is undone, and so leaves no trace. Only attributes of numbers, texts and tensors count. Any
other object that a step makes is a cache of its worker.
"""
import contextlib
import copy
from typing import Any, Callable, Container, Dict, Iterator, List, Mapping, Tuple

import numpy
import torch

from .._ranks.world import Rank, world
from .._values.copies import are_equal
from . import attributes

Record = Dict[str, Any]  # has "appended" and "changed", each a dict by Path
Path = Tuple[Any, ...]  # an attribute, and keys within it
_SMALL_TENSOR, _SMALL_DICT = 1 << 16, 256  # larger ones are taken for constants
_TRACKED = (type(None), int, float, str, list, tuple, dict, torch.Tensor, numpy.ndarray, numpy.generic)
_MISSING = object()


def _is_small_dict(value: Any) -> bool:
    return type(value) in attributes.DICTS and len(value) <= _SMALL_DICT


def _copy(value: Any, clones: bool = True) -> Any:
    if _is_small_dict(value):
        same_kind = copy.copy(value)
        same_kind.update({key: _copy(each, clones) for key, each in value.items()})
        return same_kind
    if clones and type(value) is torch.Tensor and value.numel() <= _SMALL_TENSOR and not value.requires_grad:
        return value.clone()
    return list(value) if type(value) is list else value


def is_same(one: Any, other: Any) -> bool:
    """Whether two tensors, numbers or texts are equal."""
    return one is other or isinstance(one, (torch.Tensor, int, float, str)) and are_equal(one, other)


def _compare(old: Any, new: Any, path: Path, record: Record) -> None:
    before = [] if old is _MISSING else old
    if type(new) is list and type(before) is list and len(new) >= len(before) \
            and (not before or new[len(before) - 1] is before[-1] and new[0] is before[0]):
        if len(new) > len(before):
            record["appended"][path] = new[len(before):]
    elif _is_small_dict(old) and type(new) is type(old) and new.keys() >= old.keys():
        for key, each in new.items():
            _compare(old.get(key, _MISSING), each, (*path, key), record)
    elif not is_same(old, new) and attributes.is_plain(new):
        record["changed"][path] = new


def _get(root: Any, path: Path) -> Any:
    for key in path:
        root = root.get(key, _MISSING) if isinstance(root, dict) else _MISSING
    return root


def _holder(root: Any, path: Path) -> Any:
    for key in path[:-1]:
        root = root.setdefault(key, {})
    return root


def merge(values: List[Any], shares: List[float]) -> Any:
    """What one process would have in place of the parts' values: the mean of numbers, or all rows."""
    first = values[0]
    if len(values) == 1:
        return first
    if isinstance(first, Mapping):
        return {key: merge([each[key] for each in values], shares) for key in first}
    if isinstance(first, (tuple, list)) and all(len(each) == len(first) for each in values) \
            and all(isinstance(each, (torch.Tensor, float)) for each in first):
        return type(first)(merge(list(column), shares) for column in zip(*values))
    if isinstance(first, list):
        return [item for each in values for item in each]
    if isinstance(first, torch.Tensor) and first.dim() > 0:
        return torch.cat(values) if all(each.shape[1:] == first.shape[1:] for each in values) else values
    if isinstance(first, int) or isinstance(first, torch.Tensor) and not first.is_floating_point():
        return sum(values)  # a count
    if isinstance(first, (float, torch.Tensor)) and not all(is_same(each, first) for each in values):
        return sum(each * (share / sum(shares)) for each, share in zip(values, shares))
    return first


def paths_of(records: List[Record], kind: str) -> List[Path]:
    """All that any of the records has "appended" to, or "changed"."""
    return list(dict.fromkeys(path for each in records for path in each[kind]))


class Changes:
    """The attributes of one object. With ranks, the object has rank 0's values, and this has the others'."""

    def __init__(self, owner: Any, left_out: Container[str],
                 is_cache: Callable[[Any], bool] = lambda _value: False) -> None:
        self._is_cache = is_cache
        self._owner, self._own, self._left_out = owner, vars(owner), left_out
        self._touched: Dict[Path, None] = {}
        self._of_ranks: Dict[Path, List[Any]] = {}  # where the ranks differ

    @property
    def ranks_differ(self) -> bool:
        """Whether any rank has a value of its own."""
        return bool(self._of_ranks)

    def begin(self) -> Dict[str, Any]:
        """Returns the values for recording(). A change between steps, such as a reset, holds for all ranks.

        A reset does not show in a count that is 0 already, so such a count follows the others.
        """
        found: Record = {"appended": {}, "changed": {}}
        for path, values in self._of_ranks.items():
            now = _get(self._own, path)
            _compare(values[0], None if now is _MISSING else now, (path,), found)
        reset = {each[0] for each in found["changed"]}
        for (path, *inner), items in found["appended"].items():
            for each in self._of_ranks[path]:
                if type(target := _get(each, tuple(inner))) is list:
                    target.extend(items)
        self._of_ranks = {path: values for path, values in self._of_ranks.items() if path not in reset
                          and not (reset and _is_nothing(values[0]))}
        return {name: _copy(value) for name, value in self._own.items()
                if name not in self._left_out and isinstance(value, _TRACKED)}

    def _as_rank(self, start: Dict[str, Any], rank: int) -> Dict[str, Any]:
        names = {path[0] for path in self._of_ranks}
        start = {name: rank if isinstance(value, Rank) else _copy(value) if name in names else value
                 for name, value in start.items()}
        for path, values in self._of_ranks.items():
            _holder(start, path)[path[-1]] = values[rank]
        return start

    @contextlib.contextmanager
    def recording(self, start: Dict[str, Any]) -> Iterator[Record]:
        """A part runs within this. The record is complete afterwards."""
        record: Record = {"appended": {}, "changed": {}}
        own, outer = self._own, dict(self._own)
        start = self._as_rank(start, world.played) if world.played else start
        contents = {name: _copy(outer[name], clones=False) for name in start if name in outer}
        for name, value in start.items():  # in place, since a forward hook may hold the same list
            attributes.assign(own, name, _copy(value))
        try:
            yield record
        finally:
            for name in [name for name in own if name not in self._left_out]:
                if own[name] is start.get(name, own[name]) is outer.get(name, _MISSING):
                    continue
                if self._note(start.get(name, _MISSING), name, record):
                    del own[name]
                    if name in outer:
                        own[name] = outer[name]
                        attributes.assign(own, name, contents.get(name, outer[name]))

    def _note(self, old: Any, name: str, record: Record) -> bool:
        """Adds an attribute's change to the record. False: the attribute is a cache."""
        found: Record = {"appended": {}, "changed": {}}
        _compare(old, self._own[name], (name,), found)
        if any(self._is_cache(value) for each in found.values() for value in each.values()):
            return False
        for kind, each in found.items():
            record[kind].update({path: _copy(value, clones=False) for path, value in each.items()})
        return isinstance(self._own[name], (list, dict)) or attributes.is_plain(self._own[name])

    def apply(self, record: Record) -> None:
        """Does what one record says."""
        for path, items in record["appended"].items():
            _holder(self._own, path).setdefault(path[-1], []).extend(items)
        for path, value in record["changed"].items():
            _holder(self._own, path)[path[-1]] = value
        self._touched.update(dict.fromkeys([*record["appended"], *record["changed"]]))

    def apply_after(self, start: Dict[str, Any], record: Record) -> None:
        """As apply(), for a batch that began with `start`, as those before it did."""
        changed = dict(record["changed"])
        for path, value in changed.items():
            old, now = _get(start, path), _get(self._own, path)
            old = getattr(type(self._owner), path[0], None) if old is _MISSING else old
            if type(old) is type(now) is type(value) is int:  # a count
                changed[path] = now + value - old
        self.apply({**record, "changed": changed})

    def apply_ranks(self, records: List[Record]) -> None:
        """Takes the record of each rank."""
        for path in dict.fromkeys(paths_of(records, "appended") + paths_of(records, "changed")):
            entries = [(each["appended"].get(path), each["changed"].get(path)) for each in records]
            root = next((path[:n] for n in range(1, len(path) + 1) if path[:n] in self._of_ranks), None)
            if root is None and all(are_equal(each, entries[0]) for each in entries):
                continue
            if root is None:
                root, old = path, _get(self._own, path)
                old = old if old is not _MISSING else [] if any(each[0] for each in entries) else None
                self._of_ranks = {each: values for each, values in self._of_ranks.items()
                                  if each[:len(path)] != path}
                self._of_ranks[path] = [_copy(old) for _ in records]
            values = dict(enumerate(self._of_ranks[root]))
            for rank, record in enumerate(records):
                inner = (rank, *path[len(root):])
                if path in record["changed"]:
                    _holder(values, inner)[inner[-1]] = _copy(record["changed"][path])
                elif path in record["appended"]:
                    _holder(values, inner).setdefault(inner[-1], []).extend(record["appended"][path])
            self._of_ranks[root] = list(values.values())
        self.apply(records[0])

    def state_dict(self) -> Dict[str, Any]:
        self.begin()
        values = {path: _get(self._own, path) for path in self._touched}
        return {"values": {path: each for path, each in values.items() if attributes.is_plain(each)},
                "ranks": {path: each[1:] for path, each in self._of_ranks.items()
                          if attributes.is_plain(each)}}

    def load_state_dict(self, state: Dict[str, Any]) -> None:
        for path, value in state["values"].items():
            attributes.assign(_holder(self._own, path), path[-1], value)
            self._touched[path] = None
        self._of_ranks = {path: [_copy(state["values"].get(path)), *others]
                          for path, others in state["ranks"].items()}


def _is_nothing(value: Any) -> bool:
    if isinstance(value, torch.Tensor):
        return not value.any()
    return type(value) in (int, float, list) and not value


def merge_parts(records: List[Record], shares: List[float]) -> Record:
    """The record of a batch from those of its parts. Of a changed attribute, the last part's value stays."""
    appended = {}
    for path in paths_of(records, "appended"):
        lists = [each["appended"][path] for each in records if path in each["appended"]]
        weights = [share for each, share in zip(records, shares) if path in each["appended"]]
        is_one_each = all(len(each) == 1 for each in lists)
        appended[path] = [merge([each[0] for each in lists], weights)] if is_one_each else sum(lists, [])
    return {"appended": appended,
            "changed": {path: value for each in records for path, value in each["changed"].items()}}
