"""Collective calls for shards, which go on while a partner serves the shard of a lost worker.

The calls are made inside a round (process_group.py). After a loss they do nothing until the next attempt,
since an exception would leave FSDP2 in the middle of a pass.
"""
import functools
import itertools
from typing import Any, Callable, Iterator, List, Optional, Sequence

import torch

from .._runtime.member import Member
from .._sums.process_group import Meetings
from .._torch.connection import Connection, Job
from .._torch.transfer import Transfer


class Collectives:
    """`holders` has the living ranks for each shard, as Cut.living_holders() gives them."""

    def __init__(self, member: Member, meetings: Meetings) -> None:
        self._member, self.meetings = member, meetings
        self.is_broken = False
        self.holders: List[List[int]] = []
        self.served: List[List[int]] = []  # by each rank
        self.is_intact = True  # Each rank serves the shard of its number, and no other.
        self.background: Iterator[Job] = iter(())  # One of these follows each other call.

    def set_holders(self, holders: List[List[int]]) -> None:
        """Is called after each meeting and each new cut."""
        self.holders, self.served = holders, [[] for _ in self.meetings.seats]
        for shard, ranks in enumerate(holders):
            self.served[ranks[0]].append(shard)
        self.is_intact = self.served == [[shard] for shard in range(len(holders))]

    # ---- rounds ----------------------------------------------------------------------------------
    def begin_attempt(self) -> bool:
        """False: the workers have to meet first."""
        # A worker that is left alone needs no connection, but has to learn that it serves all shards.
        is_ready = self.meetings.is_ready() and len(self.meetings.seats) == self._member.runtime.role.size
        self.is_broken, self.background = not is_ready, iter(())
        return not self.is_broken

    def in_round(self, work: Callable[[], Optional[Sequence[float]]], length: int = 0) -> List[float]:
        """Repeats `work` until it has ended on all workers. Returns the sum of the numbers that it gave."""
        def attempt() -> List[float]:
            if not self.begin_attempt():
                return [1]
            numbers = work() or ()
            self.wait()
            return [0, *numbers]

        while True:
            is_unmet, *sums = self._member.runtime.sum_over_workers(length + 1, attempt)
            if not is_unmet:
                return sums
            self.meetings.meet()

    # ---- calls -----------------------------------------------------------------------------------
    def _call(self, what: str, job: Callable[[Connection], Any]) -> None:
        """Later operations on the device see the results of job(connection). The host needs wait()."""
        connection = self.meetings.connection
        if self.is_broken or not connection:
            return
        connection.compare(what)
        self.is_broken = not self.meetings.run(functools.partial(job, connection))
        for each in itertools.islice(self.background, 0 if self.is_broken else 1):
            connection.submit(each)

    def meet_at(self, what: str) -> None:
        """Makes sure that all workers are at the same point."""
        self._call(what, lambda _connection: None)

    def wait(self) -> None:
        """Makes the remaining calls of the background, and waits for all calls."""
        connection = self.meetings.connection
        if self.is_broken:
            return
        for each in self.background:
            assert connection
            connection.submit(each)
        self.is_broken = not self.meetings.wait()

    def move(self, transfer: Transfer, what: str, used: Optional[torch.Tensor] = None) -> None:
        """Makes all calls of a transfer. `used` has received bytes that the program computes with."""
        jobs = [] if self.is_broken else list(transfer.jobs(self.meetings.connection))

        def run_all(connection: Connection) -> None:
            for job in jobs:
                job()
            if used is not None:
                connection.zero_if_aborted(used)

        self._call(what, run_all)

    def all_gather(self, whole: torch.Tensor, piece_of: Callable[[int], torch.Tensor], what: str) -> None:
        """Fills each row of `whole` with piece_of(shard) from the shard's server. All have bytes."""
        rank, what = self.meetings.rank, f"{what} of {whole.numel()} bytes"
        pieces = [] if self.is_broken else list(map(piece_of, self.served[rank]))

        def gather(connection: Connection) -> None:
            connection.all_gather(whole.view(-1), pieces[0])
            connection.zero_if_aborted(whole)

        if self.is_intact and self.meetings.connection and pieces:
            self._call(what, gather)
        elif pieces:
            transfer = Transfer(len(self.served))
            for other, shards in enumerate(self.served):
                for each in pieces:
                    transfer.send(other, each)
                for shard in shards:
                    transfer.receive(other, whole[shard])
            self.move(transfer, what, whole)

    def scatter(self, rows: torch.Tensor, what: str) -> torch.Tensor:
        """Sends row i to the server of shard i. Returns the rows that each rank sent to this one."""
        rank, length = self.meetings.rank, rows.shape[1]
        if not self.meetings.connection:
            return rows[None]
        arrived = rows.new_empty((len(self.served), len(self.served[rank]), length))
        for room, shard in zip(arrived[rank], self.served[rank]):
            room.copy_(rows[shard])
        peers = [peer for peer in range(len(self.served)) if peer != rank and length]
        sent = [(peer, rows[shard]) for peer in peers for shard in self.served[peer]]
        received = [(peer, room) for peer in peers for room in arrived[peer]]
        self._call(f"{what} of {length} numbers", lambda connection: connection.exchange(sent, received))
        return arrived
