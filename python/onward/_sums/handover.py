"""Brings the large tensors of the state to a newcomer over the process group.

The library brings only the rest, by which the newcomer finds the step of the others. Until that step's
meeting (process_group.py), stand-ins take the place of the tensors, and the newcomer runs no step.
"""
from typing import TYPE_CHECKING, Any, Callable, Dict, List, Optional

from .._values import packing, tree
from .._values.kept import Kept

if TYPE_CHECKING:
    from .._torch.connection import Connection

_LARGE_BYTES = 4096  # A call of the group costs more than the copy of a smaller tensor.


def set_apart(device: Any, found: List[Any]) -> packing.SetApart:
    """For packing.pack(): puts the large tensors of the kept objects on a device into `found`."""
    def number(path: str, tensor: Any) -> Optional[int]:
        if tensor.device != device or tensor.numel() * tensor.element_size() < _LARGE_BYTES \
                or not path.startswith(("values/", "torch/")):
            return None
        found.append(tensor)
        return len(found) - 1
    return number


class Handover:
    """state() gives this worker's state, and load(content) takes a packed one."""

    def __init__(self, kept: Kept, state: Callable[[], Any], load: Callable[[memoryview], None]) -> None:
        self._kept, self._state, self._load = kept, state, load
        self.lacks = False  # this worker has loaded stand-ins
        self._own: Optional[Dict[str, Any]] = None  # its tensors by their paths, while it loads stand-ins
        self._received: List[Any] = []  # the packed rest, and then the bytes of each tensor

    def fill(self, number: int, path: str, tensor: Any) -> None:
        """For packing.unpack(). A stand-in has the newcomer's own first values, or else zeros."""
        if self._received:
            tensor.copy_(self._received[1 + number].view(tensor.dtype).view(tensor.shape))
            self._received[1 + number] = None
            return
        self.lacks = True
        if self._own is None:
            self._own = {}
            tree.plain(self._kept.dump()[0], self._note_own, "values")
        own = self._own.get(path)
        if isinstance(own, type(tensor)) and (own.shape, own.layout) == (tensor.shape, tensor.layout):
            tensor.copy_(own.detach())
        else:
            tensor.zero_()

    def _note_own(self, path: str, tensor: Any) -> int:
        assert self._own is not None
        self._own[path] = tensor
        return 0

    def begin(self, connection: "Connection", giver: int) -> None:
        """All workers call this. A worker that has the state discards what it receives."""
        import torch
        sent: List[Any] = []
        if connection.rank == giver:
            rest = packing.pack(self._state(), lambda size: memoryview(bytearray(size)),
                                set_apart(connection.device, sent))
            sent.insert(0, torch.frombuffer(rest, dtype=torch.uint8).to(connection.device))
        self._own, self._received = None, []
        received = self._received if self.lacks else None
        connection.submit(lambda: _broadcast(connection, giver, sent, received), sent)

    def end(self, has_ended_well: bool) -> None:
        """Loads what has arrived."""
        if has_ended_well and self.lacks:
            rest = self._received[0].cpu()
            content = bytearray(len(rest))
            _tensor_of(content).copy_(rest)
            self._load(memoryview(content))
            self.lacks = False
        self._received = []


def _tensor_of(content: bytearray) -> Any:
    import torch
    return torch.frombuffer(content, dtype=torch.uint8)


def _broadcast(connection: "Connection", giver: int, sent: List[Any], received: Optional[List[Any]]) -> None:
    import torch

    def share(tensor: Any) -> Any:
        connection.broadcast(tensor, giver)
        connection.drain()
        return tensor

    device, sizes = connection.device, [each.numel() * each.element_size() for each in sent]
    count = int(share(torch.tensor([len(sizes)], device=device)))
    for i, size in enumerate(share(torch.tensor(sizes or [0] * count, device=device)).tolist()):
        tensor = share(sent[i].contiguous().view(-1).view(torch.uint8) if sent else
                       torch.empty(size, dtype=torch.uint8, device=device))
        if received is not None:
            received.append(tensor)
