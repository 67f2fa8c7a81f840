"""Who sends which slice to whom in the canonical sum on a process group (doc/developers/sum.md).

The workers of a host form a group, about eight such groups form the next, and so on. A group holds the
largest nodes of the tree that its parts allow, and each of its workers has one slice of each of those nodes.
"""
import functools
import itertools
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Sequence, Tuple

from .._values import cutting

_SUBGROUPS = 8
UNIT = 4  # Slices begin at multiples of so many numbers, since NCCL copies 16 aligned bytes at once.


class Node(NamedTuple):
    """The sum of the parts from `first` to before `end`."""

    first: int
    end: int
    values: Any  # None where only the shape of the tree matters


def are_siblings(left: Node, end: int, parts: int) -> bool:
    """Whether the tree adds `left` to the node that follows it and ends before part `end`."""
    double = 2 * (left.end - left.first)
    return left.first % double == 0 and end == min(left.first + double, parts)


def fold(nodes: Sequence[Node], parts: int, add: Optional[Callable[[Any, Any], Any]] = None) -> List[Node]:
    """Adds neighbours as far as the tree allows. add(left, right) gives the values of their sum."""
    stack: List[Node] = []
    for right in nodes:
        while stack and are_siblings(stack[-1], right.end, parts):
            left = stack.pop()
            right = Node(left.first, right.end, add(left.values, right.values) if add else None)
        stack.append(right)
    return stack


@functools.lru_cache(maxsize=None)
def most_nodes(parts: int, workers: int) -> int:
    """The most nodes that any worker holds at once, if all have even shares."""
    firsts, most = {cutting.span(parts, rank, workers).start for rank in range(workers)}, 1
    stack: List[Node] = []
    for part in range(parts):
        stack = fold([*(() if part in firsts else stack), Node(part, part + 1, None)], parts)
        most = max(most, len(stack))
    return most


def deal_by_hosts(shares: Sequence[range], hosts: Sequence[int]) -> List[range]:
    """Gives the workers of each host neighbouring parts. Each worker keeps the number of its parts."""
    ranks_of: Dict[int, List[int]] = {}
    for rank in sorted(range(len(shares)), key=lambda rank: shares[rank].start):
        ranks_of.setdefault(hosts[rank], []).append(rank)
    dealt, first = list(shares), 0
    for rank in itertools.chain(*ranks_of.values()):
        dealt[rank] = range(first, first + len(shares[rank]))
        first = dealt[rank].stop
    return dealt


class _Group(NamedTuple):
    ranks: List[int]  # in the order of their slices
    nodes: List[Node]
    subgroups: List["_Group"]

    def slices(self, length: int) -> Dict[int, range]:
        """By rank."""
        units, size = -(-length // UNIT), len(self.ranks)
        bounds = [min(length, units * i // size * UNIT) for i in range(size + 1)]
        return dict(zip(self.ranks, map(range, bounds, bounds[1:])))

    def rows(self) -> float:
        """The most that a worker receives up to this group, in lengths of the vector."""
        if not self.subgroups:
            return len(self.nodes) - 1  # All own nodes but one may have to come from the host.
        return sum(len(each.nodes) for each in self.subgroups) / len(self.ranks) \
            + max(each.rows() for each in self.subgroups)


def _join(subgroups: List[_Group], parts: int) -> _Group:
    """Each worker's new slice lies within its old one if the subgroups have equal sizes."""
    if len(subgroups) == 1:
        return subgroups[0]
    middles = {rank: (i + 0.5) / len(each.ranks) for each in subgroups for i, rank in enumerate(each.ranks)}
    return _Group(sorted(middles, key=middles.__getitem__),
                  fold([node for each in subgroups for node in each.nodes], parts), subgroups)


def _join_all(groups: List[_Group], parts: int) -> _Group:
    """A short rest joins its neighbours, since each worker of a small subgroup would have many peers."""
    while len(groups) > 1:
        starts = range(0, max(1, len(groups) - _SUBGROUPS // 2 + 1), _SUBGROUPS)
        groups = [_join(groups[begin:end], parts) for begin, end in zip(starts, [*starts[1:], len(groups)])]
    return groups[0]


Overlaps = List[Tuple[int, range]]  # ranks, each with a range of the vector


def _overlaps(own: range, slices: Dict[int, range]) -> Overlaps:
    found = ((rank, range(max(own.start, each.start), min(own.stop, each.stop))) for rank,
             each in slices.items())
    return [(rank, common) for rank, common in found if common]


class Level(NamedTuple):
    """One worker's exchange within one group. The total later goes the same ways backwards."""

    old: range  # the worker's slice in its subgroup
    new: range
    targets: Overlaps  # get pieces of the old slice
    sources: List[Tuple[List[Node],
                        Overlaps]]  # the nodes of each subgroup, and who has the new slice of them


class Plan:
    """`shares` has the parts of each rank, as deal_by_hosts() gives them."""

    def __init__(self, shares: Sequence[range], hosts: Sequence[int]) -> None:
        self.parts = parts = sum(map(len, shares))
        workers = [_Group([rank], fold([Node(part, part + 1, None) for part in share], parts), [])
                   for rank, share in sorted(enumerate(shares), key=lambda each: each[1].start)]
        self._root = _join_all([_join_all(list(some), parts) for _, some in
                                itertools.groupby(workers, lambda each: hosts[each.ranks[0]])], parts)
        self.rows = self._root.rows()

    def levels(self, rank: int, length: int) -> List[Level]:
        """For a vector of `length` numbers, from the smallest group upwards."""
        levels, group = [], self._root
        while group.subgroups:
            own = next(each for each in group.subgroups if rank in each.ranks)
            old, slices = own.slices(length)[rank], group.slices(length)
            sources = [(each.nodes, _overlaps(slices[rank], each.slices(length))) for each in group.subgroups]
            levels.append(Level(old, slices[rank], _overlaps(old, slices), sources))
            group = own
        return levels[::-1]
