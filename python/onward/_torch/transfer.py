"""Moves lists of tensors between any workers, in calls of a bounded size."""
import collections
import functools
from typing import DefaultDict, Deque, Iterator, List, Optional, Sequence, Tuple

import torch

from .connection import Connection, Job
from .nccl import Messages

CALL_BYTES = 16 << 20
_Queues = DefaultDict[int, Deque[torch.Tensor]]  # by the rank of the peer


def as_bytes(tensor: torch.Tensor) -> torch.Tensor:
    """The memory of a contiguous tensor."""
    flat = tensor.detach().view(-1)
    return flat.view(torch.uint8) if len(flat) else flat.new_empty(0, dtype=torch.uint8)


def _take(queues: _Queues, bytes_per_peer: int) -> List[Tuple[int, torch.Tensor]]:
    taken = []
    for peer, queue in queues.items():
        left = bytes_per_peer
        while queue and left:
            first = queue.popleft()
            if len(first) > left:
                queue.appendleft(first[left:])
            taken.append((peer, first[:left]))
            left -= min(left, len(first))
    return taken


class Transfer:
    """A sender and a receiver name tensors of the same sizes in the same order. A worker may be both.

    `most_peers` must be the same on all workers. Both sides then cut the tensors alike, without a message.
    """

    def __init__(self, most_peers: int) -> None:
        self._sent: _Queues = collections.defaultdict(collections.deque)
        self._received: _Queues = collections.defaultdict(collections.deque)
        self._bytes_per_peer = max(1, CALL_BYTES // max(1, most_peers))

    def send(self, rank: int, tensor: torch.Tensor) -> None:
        """The tensor must not change until the transfer has ended."""
        if tensor.numel():
            self._sent[rank].append(as_bytes(tensor))

    def receive(self, rank: int, tensor: torch.Tensor) -> None:
        """After a failure the tensor has any numbers."""
        if tensor.numel():
            self._received[rank].append(as_bytes(tensor))

    def jobs(self, connection: Optional[Connection]) -> Iterator[Job]:
        """Copies what this worker sends to itself, and yields the calls that are left."""
        rank = connection.rank if connection else 0
        for source, target in zip(self._sent.pop(rank, ()), self._received.pop(rank, ())):
            target.copy_(source, non_blocking=True)
        while connection and (any(self._sent.values()) or any(self._received.values())):
            sent, received = (_take(each, self._bytes_per_peer) for each in (self._sent, self._received))
            sizes = [len(each) for _, each in sent + received if _needs_stage(connection, each)]
            yield functools.partial(self.call, connection, sent, received,
                                    connection.stage(sum(sizes)).split(sizes or [0]))

    def submit(self, connection: Optional[Connection]) -> None:
        """Queues all calls that are left."""
        for job in self.jobs(connection):
            assert connection
            connection.submit(job)

    def call(self, connection: Connection, sent: Messages, received: Messages,
             pieces_of_stage: Sequence[torch.Tensor]) -> None:
        """A job of the connection."""
        stages = iter(pieces_of_stage)
        sources = [(peer,
                    next(stages).copy_(each, non_blocking=True) if _needs_stage(connection, each) else each)
                   for peer, each in sent]
        rooms = [(peer, next(stages) if _needs_stage(connection, each) else each) for peer, each in received]
        connection.exchange(sources, rooms)
        for (_, target), (_, room) in zip(received, rooms):
            if room is not target:
                target.copy_(room, non_blocking=True)


def _needs_stage(connection: Connection, tensor: torch.Tensor) -> bool:
    return connection.backend == "nccl" and tensor.device != connection.device
