"""Collective calls for shards, which go on while a partner serves the shard of a lost worker.

The calls are made inside a round (process_group.py). After a loss they do nothing until the next attempt,
since an exception would leave FSDP2 in the middle of a pass.
"""
import zlib
from typing import Any, Callable, List, Optional, Sequence

import torch

from .._runtime.member import Member
from .._sums.process_group import Meetings
from .._torch.connection import Connection
from .transfer import Transfer


class Collectives:
    """`holders` has the living ranks for each shard, as Cut.living_holders() gives them."""

    def __init__(self, member: Member, meetings: Meetings) -> None:
        self._member, self.meetings = member, meetings
        self.is_broken = False
        self.holders: List[List[int]] = []
        self.served: List[List[int]] = []  # by each rank
        self._order: Optional[List[int]] = None  # of the shards by their servers, unless it is theirs
        self.background: Optional[Transfer] = None  # makes one call behind each other call

    def set_holders(self, holders: List[List[int]]) -> None:
        """Is called after each meeting and each new cut."""
        self.holders, self.served = holders, [[] for _ in self.meetings.seats]
        for shard, ranks in enumerate(holders):
            self.served[ranks[0]].append(shard)
        is_intact = self.served == [[shard] for shard in range(len(holders))]
        self._order = None if is_intact else [shard for shards in self.served for shard in shards]

    @property
    def is_intact(self) -> bool:
        """Whether each rank serves the shard of its number, and no other."""
        return self._order is None

    # ---- rounds ----------------------------------------------------------------------------------
    def begin_attempt(self) -> bool:
        """False: the workers have to meet first."""
        # A worker that is left alone needs no connection, but has to learn that it serves all shards.
        is_ready = self.meetings.is_ready() and len(self.meetings.seats) == self._member.runtime.role.size
        self.is_broken, self.background = not is_ready, None
        return not self.is_broken

    def in_round(self, work: Callable[[], Optional[Sequence[float]]], length: int = 0) -> List[float]:
        """Repeats `work` until it has ended on all workers. Returns the sum of the numbers that it gave."""
        def attempt() -> List[float]:
            return [0, *(work() or ())] if self.begin_attempt() else [1]

        while True:
            is_unmet, *sums = self._member.runtime.sum_over_workers(length + 1, attempt)
            if not is_unmet:
                return sums
            self.meetings.meet()

    # ---- calls -----------------------------------------------------------------------------------
    def _call(self, what: str, job: Callable[[Optional[Connection], List[int]], Any],
              numbers: Sequence[int] = (0, 0), tensors: Sequence[torch.Tensor] = ()) -> None:
        """Runs job(connection, the largest `numbers` of all workers), and waits for it.

        Workers in different calls would wait for ever, or abort in gloo. So they compare `what` first.
        """
        connection, agreed = self.meetings.connection, []
        if self.is_broken or not connection:
            if not self.is_broken:
                job(None, list(numbers))
            return

        def checked() -> None:
            assert connection
            own = torch.tensor([zlib.crc32(what.encode()), *numbers], device=connection.device)
            told = own.new_empty(connection.size * len(own))
            connection.wait(connection.all_gather(told, own))
            names, *columns = told.view(connection.size, -1).T.tolist()
            agreed.append(len(set(names)) == 1)
            if agreed[0]:
                job(connection, list(map(max, columns)))

        connection.submit(checked, tensors)
        self.is_broken = not self.meetings.wait()
        if not self.is_broken and not agreed[0]:
            raise RuntimeError(f"this worker came for {what}, and another for something else; with sharded "
                               "state, expected the same modules, gradients and operations on all workers "
                               "and in all parts")
        if self.background:
            self.submit(self.background, 1)

    def meet_at(self, what: str) -> None:
        """Makes sure that all workers are at the same point."""
        self._call(what, lambda _connection, _numbers: None)

    def begin(self, transfer: Transfer, what: str) -> None:
        """Agrees on the calls of a transfer, which submit() then makes."""
        self._call(what, lambda _connection, most: transfer.plan(*most), transfer.extent())

    def submit(self, transfer: Transfer, most_calls: int) -> None:
        """Lets the connection's thread make the next calls of a transfer."""
        connection = self.meetings.connection
        for _ in range(0 if self.is_broken else min(most_calls, transfer.calls)):
            transfer.calls -= 1
            if connection:
                connection.submit(lambda: transfer.call(connection))
            else:
                transfer.call(None)

    def end(self, transfer: Transfer) -> None:
        """Makes the remaining calls of a transfer, and waits for all."""
        self.submit(transfer, transfer.calls)
        if not self.is_broken and self.meetings.connection:
            self.is_broken = not self.meetings.wait()

    def move(self, transfer: Transfer, what: str) -> None:
        """begin() and end() in one."""
        def job(connection: Optional[Connection], most: List[int]) -> None:
            transfer.plan(*most)
            for _ in range(transfer.calls):
                transfer.call(connection)

        self._call(what, job, transfer.extent())

    def all_gather(self, whole: torch.Tensor, piece_of: Callable[[int], torch.Tensor], what: str) -> None:
        """Fills each row of `whole` with piece_of(shard) from the shard's server. All have bytes."""
        rank, what = self.meetings.rank, f"{what} of {whole.numel()} bytes"
        pieces = [] if self.is_broken else list(map(piece_of, self.served[rank]))
        if self.is_intact and self.meetings.connection and pieces:
            self._call(what, lambda group, _: group and group.all_gather(whole.view(-1), pieces[0]),
                       tensors=[whole, *pieces])
        elif pieces:
            transfer = Transfer(len(self.served))
            for other, shards in enumerate(self.served):
                for each in pieces:
                    transfer.send(other, each)
                for shard in shards:
                    transfer.receive(other, whole[shard])
            self.move(transfer, what)

    def scatter(self, rows: torch.Tensor, what: str) -> torch.Tensor:
        """Sends row i to the server of shard i. Returns the rows that each rank sent to this one."""
        connection, length = self.meetings.connection, rows.shape[1]
        rows = rows if self._order is None else rows[self._order]
        count = len(self.served[self.meetings.rank])
        arrived: Any = rows.new_empty((len(self.served), count, length)) if connection else rows[None]
        self._call(f"{what} of {length} numbers", lambda connection, _: connection and connection.all_to_all(
            arrived.view(-1), rows.view(-1), [count * length] * connection.size,
            [len(shards) * length for shards in self.served]), tensors=[arrived, rows])
        return arrived
