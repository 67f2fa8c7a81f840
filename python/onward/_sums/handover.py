"""Brings the large tensors of the state to a newcomer over the process group, straight into its own tensors.

The library brings only the rest, by which the newcomer finds the step of the others. Until that step's
meeting (process_group.py) the tensors lack their values, and the newcomer runs no step.
"""
from typing import Callable, List, Protocol, Tuple

import torch

from .._torch.connection import Connection
from .._torch.transfer import Transfer

_SMALL_CALLS = 16  # Bytes of the host pass through the device in calls of this fraction of the usual size.


class State(Protocol):
    """The state of one worker."""

    lacks_tensors: bool

    def give(self, device: torch.device) -> Tuple[memoryview, List[torch.Tensor]]:
        """The packed rest, and the tensors that it lacks."""

    def take(self, rest: memoryview, receive: Callable[[List[torch.Tensor]], bool]) -> None:
        """Loads the state, if receive(rooms) can fill the rooms of its tensors."""


def hand_over(state: State, connection: Connection, lacks: List[bool], wait: Callable[[], bool]) -> None:
    """All workers call this. Each newcomer gets the state from another holder, as far as there are enough."""
    holders = [rank for rank, each in enumerate(lacks) if not each]
    newcomers = [rank for rank, each in enumerate(lacks) if each]
    givers = {rank: holders[i % len(holders)] for i, rank in enumerate(newcomers)}
    takers = [rank for rank in newcomers if givers[rank] == connection.rank]

    def move(tensors: List[torch.Tensor], most_peers: int = 1) -> bool:
        transfer = Transfer(most_peers)
        for flat in (each.as_strided([each.numel()], [1]) for each in tensors):
            for rank in takers:
                transfer.send(rank, flat)
            if not takers:
                transfer.receive(givers[connection.rank], flat)
        transfer.submit(connection)
        return wait()

    if not takers and connection.rank not in givers:
        wait()  # The others need this worker until all have connected.
        return
    rest, tensors = state.give(connection.device) if takers else (memoryview(b""), [])
    size = torch.tensor(len(rest), device="cpu")
    if not move([size]):
        return
    rest = rest or memoryview(bytearray(int(size)))
    if not move([torch.frombuffer(rest, dtype=torch.uint8)], _SMALL_CALLS):
        return
    if takers:
        move(tensors)
    else:
        state.take(rest, move)
