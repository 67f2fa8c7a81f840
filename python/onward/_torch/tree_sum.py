"""Carries out a sum_plan.Plan on a connection, one bucket at a time."""
import functools
from typing import List, Sequence

import torch

from .connection import Connection
from .sum_plan import UNIT, Level, Node, Plan, fold


def add_from_anywhere(scratch: torch.Tensor, left: torch.Tensor, right: torch.Tensor) -> torch.Tensor:
    """right += left, where `left` may wait on the host. Swapped summands give the same bits."""
    if left.device == right.device:
        return right.add_(left)
    for source, target in zip(left.split(len(scratch)), right.split(len(scratch))):
        target.add_(scratch[:len(source)].copy_(source, non_blocking=True))
    return right


def _piece(values: torch.Tensor, first: int, wanted: range) -> torch.Tensor:
    return values[wanted.start - first:wanted.stop - first]


class TreeSum:
    """Sums buckets of the workers' nodes, with the same bits for any workers."""

    def __init__(self, connection: Connection, plan: Plan) -> None:
        self._connection, self._plan = connection, plan
        self._levels = functools.lru_cache(maxsize=8)(functools.partial(plan.levels, connection.rank))

    def bucket_length(self, room: int) -> int:
        """The numbers in a bucket whose exchange needs about `room` numbers. All workers find the same."""
        return max(1, int(room / self._plan.rows) // UNIT) * UNIT

    def scratch_length(self, room: int) -> int:
        """`room`, and what the rounding of the slices adds to it."""
        rows = sum(len(nodes) for level in self._levels(0) for nodes, _ in level.sources)
        return room + UNIT * (rows + int(self._plan.rows) + 1)

    def add_up(self, own: Sequence[Node], scratch: torch.Tensor) -> None:
        """A job of the connection. The total arrives in the last node. The others may lie on the host."""
        total, parts = own[-1].values, self._plan.parts
        held = [each.values for each in fold(own, parts, functools.partial(add_from_anywhere, scratch))]
        for i, values in enumerate(held):
            if values.device != total.device:
                held[i], scratch = scratch[:len(total)].copy_(values, non_blocking=True), scratch[len(total):]
        levels = self._levels(len(total))
        for level in levels:
            nodes = [node for some, _ in level.sources for node in some]
            rows = scratch[:len(nodes) * len(level.new)].view(len(nodes), len(level.new))
            scratch = scratch[rows.numel():]
            nodes = [node._replace(values=row) for node, row in zip(nodes, rows)]
            self._scatter(level, held, [each.values for each in nodes])
            held = [each.values for each in fold(nodes, parts, torch.Tensor.add_)]
        _piece(total, 0, levels[-1].new).copy_(held[0])
        for level in reversed(levels):
            self._gather(level, total)

    def _scatter(self, level: Level, held: List[torch.Tensor], rows: List[torch.Tensor]) -> None:
        rank, free = self._connection.rank, iter(rows)
        sent = [(peer, _piece(values, level.old.start, piece)) for values in held for peer,
                piece in level.targets]
        received = [(peer, _piece(row, level.new.start, piece)) for nodes, overlaps in level.sources
                    for _, row in zip(nodes, free) for peer, piece in overlaps]
        for source, target in zip(*([each for peer, each in some if peer == rank]
                                    for some in (sent, received))):
            target.copy_(source)
        self._connection.exchange(*([each for each in some if each[0] != rank] for some in (sent, received)))

    def _gather(self, level: Level, total: torch.Tensor) -> None:
        sources = [each for _, overlaps in level.sources for each in overlaps]
        self._connection.exchange(*([(peer, _piece(total, 0, piece)) for peer, piece in some
                                     if peer != self._connection.rank] for some in (sources, level.targets)))


class BackendSum(TreeSum):
    """The backend's own all-reduce, for Task(exact=False). Each worker has a single node."""

    def bucket_length(self, room: int) -> int:
        return room

    def scratch_length(self, room: int) -> int:
        return 0

    def add_up(self, own: Sequence[Node], scratch: torch.Tensor) -> None:
        self._connection.all_reduce(own[0].values)
