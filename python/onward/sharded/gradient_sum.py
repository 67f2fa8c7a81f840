"""The gradients of task.split() when some state is sharded.

With FSDP2 the workers take the parts in turns: in each, worker i has the part after that of worker i - 1.
The server of a shard gets its rows of every part's gradient, and adds them in the tree of sum.md. With
neighbouring parts on each worker, the unfinished sums would take the memory of a whole gradient.
"""
import copy
import math
from typing import Any, Dict, Iterator, List, Optional, Tuple

import torch

from .._runtime.runtime import Vector
from .._sums.deferred_sum import DeferredSum
from .._sums.group_sum import GroupSum
from .._sums.summand import Fill
from .._sums.torch_sum import measure, write
from .._torch.model import Model
from .._torch.sum_plan import Node, fold
from .._torch.transfer import Transfer
from .fsdp import Unit
from .mirroring import Mirroring, Verifier
from .shards import Cell, Shards
from .tensor import ShardedTensor


class OptimizerShardSum(GroupSum):
    """The sum for a model that each worker has whole. The optimizer's mirrors travel first."""

    def __init__(self, state: Shards, verifier: Verifier) -> None:
        super().__init__(state.member, state.collectives.meetings)
        self._state, self._verifier = state, verifier

    def begin(self) -> None:
        self._mirroring = Mirroring(self._state)
        super().begin()

    def begin_share(self, share: range) -> bool:
        collectives = self._state.collectives
        if collectives.begin_attempt():
            self._mirroring.begin_attempt()
        if not collectives.is_broken:
            self._mirroring.transfer.submit(self._meetings.connection)
        return not collectives.is_broken and super().begin_share(share)

    def end(self, total: Vector, weight: float, items: int) -> None:
        super().end(total, weight, items)
        self._verifier.check_mirrors(self._mirroring)
        self._mirroring.commit()

    def drop(self) -> None:
        self._mirroring.commit()
        super().drop()


class _Tree:
    """The sum of one call of reduce-scatter, over all parts."""

    def __init__(self, unit: Unit) -> None:
        self.unit = unit
        self.nodes: List[Node] = []  # have one row for each shard that this worker serves
        self.parameters: List[ShardedTensor] = []
        self.totals: Dict[int, torch.Tensor] = {}  # by shard


class ShardSum(DeferredSum):
    """The sum for a model under FSDP2. The library's vectors have its buffers and its other parameters."""

    def __init__(self, state: Shards, verifier: Verifier, units: List[Unit]) -> None:
        super().__init__(state.member, state.collectives.meetings)
        self._state, self._collectives, self._verifier = state, state.collectives, verifier
        self._units = units
        self._sharded: List[ShardedTensor] = []
        self._held_shards: List[Optional[torch.Tensor]] = []  # the gradients from before split()
        self._trees: List[_Tree] = []
        self._unsharded: Dict[int, torch.Tensor] = {}  # the values of each part that the library expects here
        # These are of the running turn:
        self._turn: List[Optional[int]] = []  # the part of each rank
        self._calls, self._weight = 0, 0.0
        self._checksums: List[Any] = []
        self._measured: List[torch.Tensor] = []

    def of(self, model: Model, summed: List[int]) -> "ShardSum":
        self._sharded = [each for each in model.parameters if isinstance(each, ShardedTensor)]
        rest = copy.copy(model)
        rest.parameters, rest.optimized = ([each for each in some if not isinstance(each, ShardedTensor)]
                                           for some in (model.parameters, model.optimized))
        super().of(rest, summed)
        return self

    def begin(self) -> None:
        self._mirroring = Mirroring(self._state)
        self._held_shards = [each.grad for each in self._sharded]
        super().begin()

    # ---- an attempt ------------------------------------------------------------------------------
    def begin_share(self, share: range) -> bool:
        self._trees, self._unsharded, self._fills, self._turn = [], {}, [], []
        if not self._collectives.begin_attempt():
            return False
        self._mirroring.begin_attempt()
        self._collectives.background = self._mirroring.transfer.jobs(self._meetings.connection)
        return True

    def deal(self, share: range) -> Iterator[Tuple[Optional[int], bool]]:
        """A worker without a part runs the body all the same, since the others need its shard."""
        meetings = self._collectives.meetings
        size = len(meetings.seats)
        for first in range(0, self._parts, size):
            self._turn = [each if each < self._parts else None for each in range(first, first + size)]
            if not self._collectives.is_broken:
                yield self._turn[meetings.rank], True

    def end_share(self) -> None:
        """Sends each shard's total to its partners, which need it to repeat the journal."""
        collectives, rank = self._collectives, self._collectives.meetings.rank
        if collectives.is_broken or self._parts - 1 not in self._turn:
            return collectives.wait()
        transfer = Transfer(self._state.cut.host_failures)
        for tree in self._trees:
            tree.totals = dict(zip(collectives.served[rank], tree.nodes.pop().values))
            like = next(iter(tree.totals.values()))
            for shard, (server, *others) in enumerate(collectives.holders):
                for other in others if server == rank else ():
                    transfer.send(other, tree.totals[shard])
                if rank in others:
                    tree.totals[shard] = _room_on_host(like)
                    transfer.receive(server, tree.totals[shard])
        collectives.move(transfer, "the mirrors of the gradients")
        collectives.wait()
        if not collectives.is_broken:
            self._add_parts(self._unsharded)

    # ---- a part ----------------------------------------------------------------------------------
    def begin_part(self, weight: float) -> None:
        super().begin_part(weight)
        for parameter in self._sharded:
            parameter.grad = None
        for unit in self._units:
            unit.module.set_requires_gradient_sync(True, recurse=False)
        self._calls, self._weight, self._checksums, self._measured = 0, weight, [], []
        self._state.running_sum = self

    def _note_parameters(self) -> None:
        """FSDP2 gives a gradient to each parameter of its last call. That tells what lay in the vector."""
        if not self._calls:
            return
        tree = self._trees[self._calls - 1]
        found = [each for each in tree.unit.parameters if each.grad is not None]
        if tree.parameters and list(map(id, found)) != list(map(id, tree.parameters)):
            raise _different_parts(tree.unit)
        tree.parameters = found
        for parameter in found:
            parameter.grad = None

    def reduce(self, unit: Unit, gradients: torch.Tensor) -> None:
        """Takes the place of a reduce-scatter. `gradients` has the padded rows of one shard after another."""
        if self._collectives.is_broken:
            return
        self._note_parameters()
        first = min(each for each in self._turn if each is not None)
        if first == 0:
            self._trees.append(_Tree(unit))
        if self._calls == len(self._trees) or self._trees[self._calls].unit is not unit:
            raise _different_parts(unit)
        tree, self._calls = self._trees[self._calls], self._calls + 1
        gradients = gradients if gradients.element_size() >= 4 else gradients.float()
        gradients = gradients.mul_(self._weight) if self._weight else gradients.zero_()
        self._checksums.append(self.fetch(gradients.sum()))
        if self.is_audited:
            self._measured.append(measure(gradients))
        arrived = self._collectives.scatter(gradients.view(self._state.cut.size, -1),
                                            f"the gradients of {unit.name}")
        if self._collectives.is_broken:
            return
        if tree.nodes and tree.nodes[0].values.shape != arrived.shape[1:]:
            raise _different_parts(unit)
        leaves = [Node(part, part + 1, rows) for part, rows in zip(self._turn, arrived) if part is not None]
        nodes = fold([*tree.nodes, *sorted(leaves, key=lambda each: each.first)], self._parts,
                     torch.Tensor.add_)
        # A view would keep the rows of all ranks alive.
        tree.nodes = [each._replace(values=each.values.clone()) if each.first >= first else each
                      for each in nodes]

    def _measures(self) -> List[torch.Tensor]:
        return self._measured + super()._measures()

    def end_part(self, weight: float, items: int) -> Fill:
        self._state.running_sum = None
        self._state.reshard()
        if not self._collectives.is_broken:
            self._note_parameters()
            if self._calls < len(self._trees):
                raise _different_parts(self._trees[self._calls].unit)
        return super().end_part(weight, items)

    def _write(self, values: List[Any], factors: List[float]) -> Fill:
        part, checksums = self._turn[self._meetings.rank], self._checksums
        sizes = [0 if each is None else each.numel() for each in self._shapes]
        own = torch.empty(sum(sizes), dtype=self._dtype, device=self._meetings.device)
        for room, shape, value, factor in zip(own.split(sizes or [0]), self._shapes, values, factors):
            if shape is not None:
                write(room.view(shape), value, factor)
        checksums.append(self.fetch(own.sum()))
        self._send_unsharded(part, own)
        return lambda _vector: all(map(math.isfinite, checksums))

    def _send_unsharded(self, part: Optional[int], own: torch.Tensor) -> None:
        """The library expects the values of each part from the worker whose share has the part."""
        transfer = Transfer(len(self._meetings.seats))
        for rank, seat in enumerate(self._meetings.seats):
            if part is not None and seat.first <= part < seat.first + seat.parts:
                transfer.send(rank, own)
        for rank, each in enumerate(self._turn):
            if each is not None and each in self._member.own_parts:
                self._unsharded[each] = _room_on_host(own)
                transfer.receive(rank, self._unsharded[each])
        self._collectives.move(transfer, "the end of a part")

    # ---- the total -------------------------------------------------------------------------------
    def _gradients(self, tree: _Tree) -> Iterator[Tuple[ShardedTensor, ShardedTensor]]:
        state, at = self._state, 0
        for parameter in tree.parameters:
            count, columns = len(parameter), parameter.shape[1:].numel()
            most = state.cut.most_rows(count)
            rows = {shard: total[at:at + most * columns].view(most, *parameter.shape[1:])
                    [:len(state.cut.rows(count, shard))] for shard, total in tree.totals.items()}
            own = rows.pop(state.shard)
            cell = Cell(state, parameter.shape, own.dtype, own.device, own)
            cell.mirrors.rows = {shard: each.cpu() for shard, each in rows.items()}
            at += most * columns
            yield parameter, ShardedTensor(cell)

    @torch.no_grad()  # type: ignore[misc]
    def end(self, total: Vector, weight: float, items: int) -> None:
        super().end(total, weight, items)
        self._verifier.check_mirrors(self._mirroring)
        self._mirroring.commit()
        sums: Dict[int, Any] = {}
        for tree in self._trees:  # A unit has several if backward() reaches it more than once.
            for parameter, more in self._gradients(tree):
                sums[id(parameter)] = sums[id(parameter)].add_(more) if id(parameter) in sums else more
        for parameter, held in zip(self._sharded, self._held_shards):
            gradient = sums.get(id(parameter))
            if gradient is not None:
                gradient = gradient.div_(weight).to(parameter.dtype)
                held = gradient if held is None else held.add_(gradient)
            parameter.grad = held
        self._trees, self._held_shards = [], []

    def drop(self) -> None:
        super().drop()
        self._mirroring.commit()
        self._trees, self._held_shards = [], []


def _room_on_host(like: torch.Tensor) -> torch.Tensor:
    return torch.empty(like.shape, dtype=like.dtype, device="cpu", pin_memory=like.is_cuda)


def _different_parts(unit: Unit) -> RuntimeError:
    return RuntimeError(f"split: the parts gave gradients to different parameters of {unit.name}; expected "
                        "the same in each part, or set_reduce_scatter_unused_params(True)")
