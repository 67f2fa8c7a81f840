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

    def exchange(self, connection: "Connection", lacks: List[bool], wait: Callable[[], bool]) -> None:
        import torch
        from .._torch.transfer import Transfer
        giver = lacks.index(False)
        peers = [rank for rank, each in enumerate(lacks) if each] if connection.rank == giver else []

        def move(tensors: List[Any]) -> bool:
            transfer = Transfer(1)
            for each in tensors:
                for peer in peers:
                    transfer.send(peer, each.contiguous())
                if self.lacks:
                    transfer.receive(giver, each)
            transfer.submit(connection)
            return wait()

        sent: List[Any] = []
        if peers:
            rest = packing.pack(self._state(), lambda size: memoryview(bytearray(size)),
                                set_apart(connection.device, sent))
            sent.insert(0, torch.frombuffer(rest, dtype=torch.uint8))
        count = torch.tensor(len(sent), device="cpu")
        if not move([count]):
            return
        sizes = torch.tensor([each.numel() * each.element_size() for each in sent] or [0] * int(count),
                             device="cpu")
        if not move([sizes]):
            return
        tensors = sent or [torch.empty(each, dtype=torch.uint8, device="cpu") for each in sizes.tolist()]
        if move(tensors) and self.lacks:
            self._own, self._received = None, tensors
            self._load(tensors[0].numpy().data)
            self.lacks, self._received = False, []
