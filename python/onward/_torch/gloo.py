"""A process group of gloo, whose calls another thread can end. Tensors of a GPU pass through the host."""
import collections
import contextlib
import datetime
import os
import queue
import threading
from typing import Any, Counter, List, Optional, Tuple

import torch
import torch.distributed as dist

from .nccl import Messages
from .store import Store

_TIMEOUT = datetime.timedelta(hours=2)  # longer than any part; the launcher finds a worker that hangs
_GATHER_TAG, _UNUSED_TAG = 0, 1 << 30
_STOP_S = 0.25


def abort(group: Any) -> None:
    """gloo has no call for this. But a wait that times out closes all sockets. See Waiter."""
    nothing = torch.empty(1, device="cpu")
    for network in range(1 + os.environ.get("GLOO_SOCKET_IFNAME", "").count(",")):  # The tag chooses it.
        for peer in set(range(group.size())) - {group.rank()}:  # A closed socket refuses the call at once.
            with contextlib.suppress(RuntimeError):
                group.recv([nothing], peer, _UNUSED_TAG + network).wait(datetime.timedelta(milliseconds=1))


class Waiter:
    """A thread that waits for gloo's calls, so that its caller can give them up.

    gloo does not fail a message that is partly transferred when its socket closes. Whoever waits for that
    message sleeps until the group's timeout, and so does the group's destructor.
    """

    def __init__(self) -> None:
        self.errors: "queue.SimpleQueue[Optional[str]]" = queue.SimpleQueue()  # one for each submit()
        self._calls: "queue.SimpleQueue[Optional[Tuple[Any, List[Any]]]]" = queue.SimpleQueue()
        self._thread = threading.Thread(target=self._run, name="onward-gloo", daemon=True)
        self._thread.start()

    def submit(self, group: Any, works: List[Any]) -> None:
        """The thread keeps the group alive until these calls have ended, or one has failed."""
        self._calls.put((group, works))

    def stop(self) -> None:
        """After abort(): leaves the thread behind if it is stuck."""
        self._calls.put(None)
        self._thread.join(_STOP_S)

    def _run(self) -> None:
        while call := self._calls.get():
            error = _first_error(call[1])
            del call
            self.errors.put(error)


def _first_error(works: List[Any]) -> Optional[str]:
    try:
        for work in works:
            work.wait()
    except RuntimeError as error:
        return str(error)
    return None


def _room_on_host(tensor: torch.Tensor) -> torch.Tensor:
    return torch.empty_like(tensor, device="cpu") if tensor.is_cuda else tensor


class Gloo:
    """Has the methods of nccl.Nccl. Each call returns when it has ended."""

    def __init__(self, rank: int, size: int) -> None:
        self._rank, self._size = rank, size
        self._group: Any = None
        self._waiter = Waiter()
        self._works: List[Any] = []  # After an error they may still use their tensors, until abort().
        self._aliases: List[torch.Tensor] = []  # what the works have of the caller's tensors
        self._room: Optional[torch.Tensor] = None  # for all_reduce(), since new memory is slow to touch

    def connect(self, store: Store) -> None:
        """Returns when all workers have connected."""
        self._group = dist.ProcessGroupGloo(store, self._rank, self._size, _TIMEOUT)

    def _await_works(self) -> None:
        self._waiter.submit(self._group, self._works)
        if (error := self._waiter.errors.get()) is not None:
            raise RuntimeError(error)
        self._works, self._aliases = [], []

    def exchange(self, sent: Messages, received: Messages, first_tag: int = _GATHER_TAG + 1) -> None:
        """See Connection.exchange()."""
        rooms = [(peer, _room_on_host(tensor)) for peer, tensor in received]
        for call, messages in (self._group.recv, rooms), (self._group.send, sent):
            counts: Counter[int] = collections.Counter()
            for peer, tensor in messages:
                self._aliases.append(torch.empty(0, dtype=tensor.dtype, device="cpu").set_(tensor.cpu()))
                self._works.append(call(self._aliases[-1:], peer, first_tag + counts[peer]))
                counts[peer] += 1
        self._await_works()
        for (_, tensor), (_, room) in zip(received, rooms):
            if room is not tensor:
                tensor.copy_(room)

    # gloo's collectives run in its own threads, which may still write after abort(). So they never get the
    # caller's tensors.
    def all_gather(self, whole: torch.Tensor, own: torch.Tensor) -> None:
        """See Connection.all_gather()."""
        slices, on_host = list(enumerate(whole.chunk(self._size))), own.cpu()
        slices.pop(self._rank)[1].copy_(own)
        self.exchange([(peer, on_host) for peer, _ in slices], slices, _GATHER_TAG)

    def all_reduce(self, values: torch.Tensor) -> None:
        """See Connection.all_reduce()."""
        if self._room is None or self._room.dtype != values.dtype:
            self._room = values.new_empty(0, device="cpu")
        room = self._room.resize_(values.shape).copy_(values)
        self._works.append(self._group.allreduce([room]))
        self._await_works()
        values.copy_(room)

    def check(self) -> None:
        """The calls have raised their errors already."""

    def abort(self) -> None:
        """Ends the running call, and closes all sockets."""
        group = self._group
        if group is not None:
            abort(group)
        self._waiter.errors.put("the group was aborted")

    def await_end(self, timeout_s: float) -> None:
        """After abort(): frees the group, and the memory that a stuck call would keep."""
        self._waiter.stop()
        for alias in self._aliases:
            alias.set_()
        self._works, self._aliases, self._room, self._group = [], [], None, None
