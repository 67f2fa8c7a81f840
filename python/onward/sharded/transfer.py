"""Moves lists of tensors between any workers, in calls of a bounded size."""
import collections
from typing import Deque, Dict, List, Optional

import torch

from .._torch.connection import Connection

CALL_BYTES = 16 << 20
_Queue = Deque[torch.Tensor]


def as_bytes(tensor: torch.Tensor) -> torch.Tensor:
    """The memory of a contiguous tensor."""
    flat = tensor.detach().view(-1)
    return flat.view(torch.uint8) if len(flat) else flat.new_empty(0, dtype=torch.uint8)


def _take(queue: _Queue, most_bytes: int) -> List[torch.Tensor]:
    taken = []
    while queue and most_bytes:
        taken.append(queue[0][:most_bytes])
        queue[0] = queue[0][most_bytes:]
        most_bytes -= len(taken[-1])
        if not len(queue[0]):
            queue.popleft()
    return taken


class Transfer:
    """A sender and a receiver name the same numbers of bytes in the same order. A worker may be both."""

    def __init__(self, workers: int) -> None:
        self._sent: List[_Queue] = [collections.deque() for _ in range(workers)]
        self._received: List[_Queue] = [collections.deque() for _ in range(workers)]
        self.calls = self._bytes_per_peer = 0  # `calls` counts those that are yet to be submitted
        self._stages: Dict[str, torch.Tensor] = {}

    def send(self, rank: int, tensor: torch.Tensor) -> None:
        """The tensor must not change until the transfer has ended."""
        if tensor.numel():
            self._sent[rank].append(as_bytes(tensor))

    def receive(self, rank: int, tensor: torch.Tensor) -> None:
        """After a failure the tensor may still be written, and must be dropped."""
        if tensor.numel():
            self._received[rank].append(as_bytes(tensor))

    def extent(self) -> List[int]:
        """The most bytes for one peer, and the most peers in one direction."""
        return [max(sum(map(len, queue)) for queue in self._sent),
                max(sum(map(bool, queues)) for queues in (self._sent, self._received))]

    def plan(self, most_bytes: int, most_peers: int) -> None:
        """Takes the largest extent() of all workers, so that all make the same calls."""
        self._bytes_per_peer = max(1, CALL_BYTES // max(1, most_peers))
        self.calls = -(-most_bytes // self._bytes_per_peer)

    def _stage(self, direction: str, size_bytes: int, device: torch.device) -> torch.Tensor:
        """Room for the bytes of one call. New memory for each call would cost its page faults each time."""
        if direction not in self._stages or len(self._stages[direction]) < size_bytes:
            self._stages[direction] = torch.empty(size_bytes, dtype=torch.uint8, device=device)
        return self._stages[direction][:size_bytes]

    def call(self, connection: Optional[Connection]) -> None:
        """A job of the connection. A worker that is alone has none."""
        sent = [_take(queue, self._bytes_per_peer) for queue in self._sent]
        rooms = [_take(queue, self._bytes_per_peer) for queue in self._received]
        device = connection.device if connection else torch.device("cpu")
        pieces = [each.to(device) for some in sent for each in some]
        arrived = pieces[0] if len(pieces) == 1 else self._stage("out", sum(map(len, pieces)), device)
        if len(pieces) > 1:
            torch.cat(pieces, out=arrived)
        targets = [each for some in rooms for each in some]
        if connection:
            counts, outgoing = [sum(map(len, some)) for some in rooms], arrived
            is_direct = len(targets) == 1 and targets[0].device == device
            arrived = targets.pop() if is_direct else self._stage("in", sum(counts), device)
            connection.all_to_all(arrived, outgoing, counts, [sum(map(len, some)) for some in sent])
            connection.drain()
        for target, piece in zip(targets, arrived.split(list(map(len, targets))) if targets else ()):
            target.copy_(piece)
        if not any(self._sent) and not any(self._received):
            self._stages.clear()
