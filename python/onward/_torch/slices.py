"""The canonical sum of tensors on a process group: the tree and the exchange of doc/developers/sum.md."""
from typing import Any, List, NamedTuple, Optional, Sequence

import torch

from .connection import Connection


class Node(NamedTuple):
    """The sum of the parts from `first` to before `end`."""

    first: int
    end: int
    values: Any  # a tensor, or None where only the shape of the tree matters


def fold(nodes: Sequence[Node], parts: int) -> List[Node]:
    """Adds neighbours as far as the tree allows. Each sum takes the place of its left summand."""
    stack: List[Node] = []
    for right in nodes:
        while stack:
            left = stack[-1]
            double = 2 * (left.end - left.first)
            if left.first % double or right.end != min(left.first + double, parts):
                break
            if left.values is not None:
                left.values.add_(right.values)
            right = stack.pop()._replace(end=right.end)
        stack.append(right)
    return stack


class Exchange:
    """Sums buckets of the workers' nodes. `shares` has the parts of each rank."""

    def __init__(self, connection: Connection, shares: List[range]) -> None:
        self._connection, self.shares, self._parts = connection, shares, sum(map(len, shares))
        self._nodes = [fold([Node(part, part + 1, None) for part in share], self._parts) for share in shares]
        self._received: Optional[torch.Tensor] = None

    def _make_room(self, length: int, like: torch.Tensor) -> torch.Tensor:
        if self._received is None or len(self._received) < length or self._received.dtype != like.dtype:
            self._received = like.new_empty(length)
        return self._received[:length]

    def add_up(self, own: Sequence[Node]) -> None:
        """A job of the connection. The total arrives in the first node, whose length the workers divide."""
        connection, own = self._connection, fold(own, self._parts)
        total = own[0].values
        length = len(total) // connection.size
        room = self._make_room(length * sum(map(len, self._nodes)), total)
        works, found = [], []
        for turn in range(max(map(len, self._nodes))):  # A worker sends one node in each, or none.
            nodes = [each[turn] for each in self._nodes if turn < len(each)]
            received, room = room[:length * len(nodes)], room[length * len(nodes):]
            works.append(connection.all_to_all(received, own[turn].values if turn < len(own) else total[:0],
                                               [length * (turn < len(each)) for each in self._nodes]))
            found += [node._replace(values=piece) for node, piece in zip(nodes, received.split(length))]
        for work in works:
            connection.wait(work)
        root, = fold(sorted(found, key=lambda node: node.first), self._parts)
        # The next bucket is received into the same room while this slice is still being sent.
        own_slice = total[connection.rank * length:][:length].copy_(root.values)
        connection.all_gather(total, own_slice)
