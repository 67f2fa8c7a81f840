"""Notes the records of a long container by checksums, where the baseline would need an entry for each.

A *record* is a list, tuple, dictionary or simple object that holds only values and other records. A *table*
has all records that one container reaches. Another process that has made the same data numbers them alike.
"""
import array
import bisect
import itertools
import marshal
import operator
import sys
from typing import Any, Iterable, Iterator, List, NamedTuple, Optional, Sequence, Tuple

import torch

from . import fields, memory
from .rows import cached
from .rules import CONTAINERS, SCALARS, Kind, kind_of, slot_descriptors
from .shells import shell_row

_BLOCK = 32  # records under one checksum; a copy holds all of them if one has changed
_DEEPEST = 8
_LEAVES = frozenset((*SCALARS, bytes))
_WITHOUT_REFERENCES = 2  # The bytes of marshal's later versions depend on the counts of references.
_chain = itertools.chain.from_iterable


@cached
def _is_record(kind: type) -> bool:
    if issubclass(kind, CONTAINERS):
        return kind is dict or kind is list or issubclass(kind, tuple) and not kind.__dictoffset__
    return kind_of(kind) is Kind.OBJECT and bool(fields.has_only_dictionary(kind) or slot_descriptors(kind)) \
        and not (shell_row(kind) or issubclass(kind, torch.optim.Optimizer)) \
        and not any(name in vars(each) for each in kind.__mro__ for name in ("__del__", "__call__"))


class _Inside(NamedTuple):
    """What some records of one class hold, one after the other."""
    lengths: List[int]
    keys: List[Any]
    values: List[Any]


def _read(records: Sequence[Any], kind: type) -> _Inside:
    if issubclass(kind, (list, tuple)):
        base: Any = list if kind is list else tuple
        return _Inside(list(map(base.__len__, records)), [], list(_chain(map(base.__iter__, records))))
    named = records if kind is dict else list(map(fields.read, records))
    return _Inside(list(map(len, named)), list(_chain(named)), list(_chain(map(dict.values, named))))


def _checksum(records: List[Any], kind: type, is_flat: bool) -> int:
    """With `is_flat`, the records held only scalars at the baseline. The table keeps all other objects that
    they held alive, so those count by their addresses."""
    try:
        if is_flat and (kind is dict or kind is list):
            return hash(marshal.dumps(records, _WITHOUT_REFERENCES))
        lengths, *parts = _read(records, kind)
        parts = parts if is_flat else [[each if type(each) in _LEAVES else (id(each),) for each in part]
                                       for part in parts]
        return hash(marshal.dumps((lengths, parts, list(map(id, map(type, records)))), _WITHOUT_REFERENCES))
    except ValueError:  # Another kind of object has come in.
        return 0


def _addresses(objects: Iterable[Any]) -> Any:
    found = array.array("q", map(id, objects))
    return torch.frombuffer(found, dtype=torch.int64) if found else torch.empty(0, dtype=torch.int64)


def _without_twins(objects: List[Any]) -> List[Any]:
    """The dictionary would take much memory, so it is made only where it is needed."""
    ordered = _addresses(objects).sort().values
    return list({id(each): each for each in objects}.values()) if (ordered[1:] == ordered[:-1]).any() \
        else objects


class _Run(NamedTuple):
    """Records of one class that have consecutive numbers."""
    first: int
    end: int
    kind: type
    checksums: Any  # of its blocks
    is_flat: bytearray  # for each block
    insides: List[_Inside]  # of its blocks, if the table can take changes back


class Table:
    """`owner` is the container's entry. With `can_undo`, the table also holds what its records have held."""

    def __init__(self, owner: Any, can_undo: bool) -> None:
        self.owner, self._can_undo = owner, can_undo
        self.records: List[Any] = []
        self._runs: List[_Run] = []
        self._values: List[Any] = []  # the immutable objects within the records, except for scalars
        self._outer_count = 0  # of the records that the container holds itself

    def fill(self, items: List[Any]) -> bool:
        """Returns False if the items reach anything but records and values."""
        for depth in range(_DEEPEST):
            inner: List[Any] = []
            # Each start meets the classes in the same order.
            for kind in {id(each): each for each, _ in itertools.groupby(map(type, items))}.values():
                if kind in _LEAVES:
                    continue
                if kind_of(kind) is not Kind.VALUE and not _is_record(kind):
                    return False
                chosen = list(itertools.compress(items, map(operator.is_, map(type, items),
                                                            itertools.repeat(kind))))
                if _is_record(kind):
                    self._add_run(_without_twins(chosen), kind, inner)
                else:
                    self._values += chosen
            self._outer_count = self._outer_count if depth else len(self.records)
            if not (items := inner):
                return bool(self.records)
        return False

    def _add_run(self, records: List[Any], kind: type, inner: List[Any]) -> None:
        count = len(self.records)
        run = _Run(count, count + len(records), kind, array.array("q"), bytearray(), [])
        self.records += records
        for first in range(0, len(records), _BLOCK):
            block = records[first:first + _BLOCK]
            inside = _read(block, kind)
            is_flat = _LEAVES.issuperset(map(type, itertools.chain(inside.keys, inside.values)))
            inner += () if is_flat else [each for each in inside.keys + inside.values
                                         if type(each) not in _LEAVES]
            if not issubclass(kind, tuple):
                run.is_flat.append(is_flat)
                run.checksums.append(_checksum(block, kind, is_flat))
                run.insides.extend([inside] if self._can_undo else ())
        self._runs.append(run)

    def _find_changed(self) -> Iterator[Tuple[_Run, int, range]]:
        for run in self._runs:
            for index, checksum in enumerate(run.checksums):
                first = run.first + index * _BLOCK
                end = min(first + _BLOCK, run.end)
                if _checksum(self.records[first:end], run.kind, run.is_flat[index] == 1) != checksum:
                    yield run, index, range(first, end)

    def name(self, number: int) -> List[int]:
        """The container's own records keep their numbers if an edit adds data. The others need the size."""
        return [number, 0 if number < self._outer_count else len(self.records)]

    def find(self, name: List[int]) -> Any:
        number, size = name
        is_there = size == len(self.records) if size else number < self._outer_count
        return self.records[number] if is_there else fields.ABSENT

    def list_changed(self) -> List[int]:
        """Returns the numbers of the records that may have changed."""
        return [number for _, _, numbers in self._find_changed() for number in numbers]

    def undo(self) -> None:
        """Gives each record what it held at the baseline."""
        for run, index, numbers in self._find_changed():
            lengths, keys, values = run.insides[index]
            for number, end, length in zip(numbers, itertools.accumulate(lengths), lengths):
                record, part = self.records[number], slice(end - length, end)
                if run.kind is list or run.kind is dict:
                    fields.fill(record, values[part], keys[part] if run.kind is dict else None)
                    continue
                object.__setattr__(record, "__class__", run.kind)
                for name, each in {**dict.fromkeys(fields.read(record), fields.ABSENT),
                                   **dict(zip(keys[part], values[part]))}.items():
                    fields.write(record, name, each)

    def end_undoing(self) -> None:
        for run in self._runs:
            run.insides.clear()

    def list_scalars(self) -> Iterator[List[Any]]:
        """Yields all scalars in the records, piece by piece."""
        for run in self._runs:
            for first in range(run.first, run.end, _BLOCK):
                inside = _read(self.records[first:min(first + _BLOCK, run.end)], run.kind)
                yield [each for each in inside.keys + inside.values if fields.is_name(each)]

    def drop_if_unused(self) -> None:
        """Call this once the container is gone. The script may have moved its records to another one."""
        outer = itertools.islice(self.records, self._outer_count)
        if max(map(sys.getrefcount, outer), default=0) <= 2:
            self.records, self._runs, self._values, self._outer_count = [], [], [], 0


class Index:
    """Finds the records of all tables by their addresses, in 12 bytes for each."""

    def __init__(self, tables: List[Table]) -> None:
        self._tables = tables
        self._firsts = [0, *itertools.accumulate(len(each.records) for each in tables)]
        self._addresses, order = _addresses(_chain(each.records for each in tables)).sort(stable=True)
        self._order = order.int()
        self._address_list, self._order_list = (
            memory.as_buffer(each.view(torch.uint8)).cast("B").cast(form)
            for each, form in ((self._addresses, "q"), (self._order, "i")))

    def find(self, address: int) -> Optional[Tuple[Table, int]]:
        """Returns the first table that has a record at this address, and the record's number there."""
        place = bisect.bisect_left(self._address_list, address)
        while place < len(self._address_list) and self._address_list[place] == address:
            index = bisect.bisect_right(self._firsts, self._order_list[place]) - 1
            if self._tables[index].records:
                return self._tables[index], self._order_list[place] - self._firsts[index]
            place += 1
        return None

    def number(self, items: Sequence[Any]) -> Optional[Tuple[Table, Any]]:
        """Returns a table that has all of the items, and a tensor of their numbers. A shuffle leads here."""
        found = self.find(id(items[0]))
        if not found:
            return None
        wanted, index = _addresses(items), self._tables.index(found[0])
        places = torch.searchsorted(self._addresses, wanted).clamp_(max=len(self._addresses) - 1)
        numbers = self._order[places] - self._firsts[index]
        is_whole = torch.equal(self._addresses[places], wanted) and 0 <= numbers.min() \
            and numbers.max() < len(found[0].records)
        return (found[0], numbers) if is_whole else None
