"""A process group of gloo, whose calls another thread can end. Tensors of a GPU pass through the host."""
import collections
import contextlib
import datetime
import os
from typing import Any, Counter, List

import torch
import torch.distributed as dist

from .nccl import Messages
from .store import Store

_TIMEOUT = datetime.timedelta(hours=2)  # longer than any part; the launcher finds a worker that hangs
_UNUSED_TAG = 1 << 30


def abort(group: Any) -> None:
    """gloo has no call for this. But a wait that times out closes all sockets, and fails all other calls."""
    nothing = torch.empty(1, device="cpu")
    for network in range(1 + os.environ.get("GLOO_SOCKET_IFNAME", "").count(",")):  # The tag chooses it.
        for peer in set(range(group.size())) - {group.rank()}:  # A closed socket refuses the call at once.
            with contextlib.suppress(RuntimeError):
                group.recv([nothing], peer, _UNUSED_TAG + network).wait(datetime.timedelta(milliseconds=1))


def _room_on_host(tensor: torch.Tensor) -> torch.Tensor:
    return torch.empty_like(tensor, device="cpu") if tensor.is_cuda else tensor


class Gloo:
    """Has the methods of nccl.Nccl. Each call returns when it has ended."""

    def __init__(self, rank: int, size: int) -> None:
        self._rank, self._size = rank, size
        self._group: Any = None
        self._works: List[Any] = []  # After an error they may still use their tensors, until abort().

    def connect(self, store: Store) -> None:
        """Returns when all workers have connected."""
        self._group = dist.ProcessGroupGloo(store, self._rank, self._size, _TIMEOUT)

    def exchange(self, sent: Messages, received: Messages) -> None:
        """See Connection.exchange()."""
        rooms = [(peer, _room_on_host(tensor)) for peer, tensor in received]
        for call, messages in (self._group.recv, rooms), (self._group.send, sent):
            tags: Counter[int] = collections.Counter()
            for peer, tensor in messages:
                tags[peer] += 1
                self._works.append(call([tensor.cpu()], peer, tags[peer]))
        for work in self._works:
            work.wait()
        self._works = []
        for (_, tensor), (_, room) in zip(received, rooms):
            if room is not tensor:
                tensor.copy_(room)

    def all_gather(self, whole: torch.Tensor, own: torch.Tensor) -> None:
        """See Connection.all_gather()."""
        room = _room_on_host(whole)
        self._group.allgather([list(room.chunk(self._size))], [own.cpu()]).wait()
        whole.copy_(room)

    def all_reduce(self, values: torch.Tensor) -> None:
        """See Connection.all_reduce()."""
        room = values.cpu()
        self._group.allreduce([room]).wait()
        values.copy_(room)

    def check(self) -> None:
        """The calls have raised their errors already."""

    def abort(self) -> None:
        """Ends the running call, and closes all sockets."""
        group = self._group
        if group is not None:
            abort(group)

    def await_end(self, timeout_s: float) -> None:
        """After abort(): frees the group."""
        self._works, self._group = [], None
