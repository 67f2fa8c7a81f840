"""Moves the bytes of tensors into a snapshot. A GPU needs no memory for that, and no step waits.

The weights and the optimizer's state change only in an update. A second stream copies them beside the next
step, and the update waits for it. Sums on the device prove that nothing else has written meanwhile. All other
tensors are copied in the order of the script's own stream.
"""
from typing import Any, List, Optional, Sequence, Set, Tuple

import torch

from .._variables import memory
from .snapshot import FIRST_DATA, Snapshot

_LARGE_BYTES = 1 << 16


def to_host(data: Any) -> Any:
    """Returns a copy of a tensor of bytes. A GPU fills pinned memory several times as fast."""
    return torch.empty(data.numel(), dtype=torch.uint8, pin_memory=data.is_cuda).copy_(data)


class Transfer:
    def __init__(self, snapshot: Snapshot) -> None:
        self._snapshot = snapshot
        self._mapping: Any = None
        self._whole: Any = None
        self._is_pinned = False
        self._may_overlap = True
        self._side: Any = None
        self._events: List[Any] = []
        self._watched: List[Tuple[Any, Any]] = []  # the bytes on the second stream, and their sums

    def _show_mapping(self) -> Any:
        if self._mapping is not self._snapshot.memory:
            if self._is_pinned:
                torch.cuda.cudart().cudaHostUnregister(self._whole.data_ptr())
            self._mapping, self._is_pinned = self._snapshot.memory, False
            self._whole = torch.frombuffer(self._mapping, dtype=torch.uint8)
        return self._whole

    def blob(self, index: int) -> Any:
        _, offset, size = self._snapshot.table[FIRST_DATA + index]
        return self._show_mapping()[offset:offset + size]

    def _pin(self) -> None:
        """Memory that cannot be pinned only makes the copies wait."""
        whole = self._show_mapping()
        if not self._is_pinned:
            self._is_pinned = (
                int(torch.cuda.cudart().cudaHostRegister(whole.data_ptr(), whole.numel(), 0)) == 0
            )

    def begin(self, blobs: Sequence[Any], updated: Optional[Set[int]]) -> bool:
        """`updated` has the addresses that only an update writes. Returns whether finish() can wait."""
        on_gpu = [index for index, data in enumerate(blobs) if data.is_cuda and data.numel()]
        if on_gpu:
            self._pin()
        beside = {index for index in on_gpu if self._may_overlap and blobs[index].numel() >= _LARGE_BYTES
                  and blobs[index].data_ptr() in (updated or ())
                  and blobs[index].device.index == torch.cuda.current_device()}
        for index, data in enumerate(blobs):
            if index not in beside:
                self.blob(index).copy_(data, non_blocking=data.is_cuda)
        self._watched = [(blobs[index], memory.sums(blobs[index])) for index in sorted(beside)]
        devices = {blobs[index].device for index in on_gpu}
        self._events = [torch.cuda.current_stream(each).record_event() for each in devices]
        if beside:
            self._side = self._side or torch.cuda.Stream()
            self._side.wait_stream(torch.cuda.current_stream())
            with torch.cuda.stream(self._side):
                for index in sorted(beside):
                    self.blob(index).copy_(blobs[index], non_blocking=True)
            self._events.append(self._side.record_event())
        return bool(on_gpu)

    def finish(self) -> bool:
        """Returns False if the snapshot is spoilt. Later ones then do without the second stream."""
        for event in self._events:
            event.synchronize()
        changes = [(memory.sums(data) != sums).any() for data, sums in self._watched]
        self._events, self._watched = [], []
        is_whole = not changes or not torch.stack(changes).any().item()
        self._may_overlap &= is_whole
        return is_whole
