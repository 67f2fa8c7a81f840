"""Moves the bytes of tensors into a snapshot. A GPU needs no memory for that, and no step waits.

The weights and the optimizer's state change only in an update. A second stream copies them beside the next
step, and the update waits for it. Sums on the device prove that nothing else has written meanwhile. All other
tensors are copied in the order of the script's own stream. A snapshot on a disk is written in pieces.
"""
import contextlib
import ctypes
import hashlib
import os
import time
from typing import Any, Callable, Dict, Iterator, List, Sequence, Set, Tuple

import torch

from .._variables import memory
from . import member, snapshot
from .background import Background, using_gpu
from .snapshot import FIRST_DATA, Mapping, Target

_LARGE_BYTES = 1 << 16
_PIECE_BYTES = 1 << 24


def to_host(data: Any) -> Any:
    """Returns a copy of a tensor of bytes. A GPU fills pinned memory several times as fast."""
    return torch.empty(data.numel(), dtype=torch.uint8, pin_memory=data.is_cuda).copy_(data)


def _digest(data: Any) -> bytes:
    summed = to_host(memory.sums(data))
    return hashlib.blake2b(memory.as_buffer(summed), digest_size=16).digest()


def _pin(mapping: Mapping, device: Any) -> None:
    """Memory that cannot be pinned only makes the copies wait."""
    if not mapping.may_pin:
        return
    mapping.may_pin, address, runtime = False, ctypes.addressof(mapping.memory), torch.cuda.cudart()
    with torch.cuda.device(device):  # Another device would get a context, which takes its memory.
        if int(runtime.cudaHostRegister(address, len(mapping.memory), 1)) == 0:  # 1: for all devices
            mapping.unpin = lambda: _unpin(address, device)
            return
        # The error stays pending. PyTorch offers no call that clears it, but each kernel's check does.
        with contextlib.suppress(RuntimeError):
            torch.ones(1, device=device).add_(1)


def _unpin(address: int, device: Any) -> None:
    with torch.cuda.device(device):
        torch.cuda.cudart().cudaHostUnregister(address)


def write_pieces(descriptor: int, placed: List[Tuple[int, Any]], most_dirty_bytes: int,
                 before_piece: Callable[[], None] = lambda: None) -> None:
    """Pages that wait for the disk count against the control group, so the file is synced as it grows."""
    dirty_bytes = 0
    for offset, data in placed:
        for begin in range(0, data.numel(), _PIECE_BYTES):
            before_piece()
            piece = data[begin:begin + _PIECE_BYTES]
            piece = piece.contiguous() if piece.device.type == "cpu" else to_host(piece)
            snapshot.write_all(descriptor, memory.as_buffer(piece).cast("B"), offset + begin)
            dirty_bytes += piece.numel()
            if dirty_bytes >= most_dirty_bytes:
                os.fdatasync(descriptor)
                dirty_bytes = 0


class Transfer:
    """`start` is the Start of this rank."""

    def __init__(self, start: Any) -> None:
        self.has_bytes = False  # The newest snapshot has more than its table.
        self.pinned_bytes = 0  # of its file
        self.once_ns = 0  # It has spent so long on work that later snapshots into its file are spared.
        self.waited_ns = 0  # A GPU has stood still for so long, which the host's clock does not show.
        self._start, self._snapshot = start, start.snapshot
        self.background = Background()  # All jobs end before the next snapshot begins.
        self._start.member.take_file = self._prepare
        self._device: Any = None  # a GPU that has had a part of the state
        self._may_overlap = True
        self._sides: Dict[Any, Any] = {}  # the second stream of each device
        self._spans: List[Tuple[Any, Any]] = []  # the events around the copies on the script's streams
        self._watched: List[Tuple[Any, Any]] = []  # the bytes on the second streams, and their sums

    def _prepare(self, descriptor: int) -> None:
        def map_and_pin() -> None:
            try:
                mapping = self._snapshot.map_ahead(descriptor)
            finally:
                os.close(descriptor)
            if self._device:
                with using_gpu(self._device):
                    _pin(mapping, self._device)

        self.background.begin(map_and_pin, lambda: self._start.member.send(member.PREPARES))

    def _await_blobs(self) -> List[Tuple[Any, int, int]]:
        if not self._snapshot.restored:
            self._snapshot.open(*self._start.member.await_state())
        return self._snapshot.restored

    def restored(self) -> List[Any]:
        return [self.blob(index) for index in range(len(self._await_blobs()) - FIRST_DATA)]

    def blob(self, index: int) -> Any:
        """Shows a blob of the restored snapshot."""
        mapped, offset, size = self._await_blobs()[FIRST_DATA + index]
        return torch.frombuffer(mapped, dtype=torch.uint8, offset=offset, count=size) if size else \
            torch.empty(0, dtype=torch.uint8, device="cpu")

    def begin(self, target: Target, texts: Sequence[bytes], blobs: Sequence[Any], updated: Set[int]) -> bool:
        """`texts` are the blobs before FIRST_DATA. `updated` has the addresses that only an update writes.

        Returns whether finish() can wait.
        """
        head, offsets, size = self._snapshot.lay_out(
            target, [*map(len, texts), *(each.numel() for each in blobs)], self._start.ranks > 1,
            lambda index: _digest(blobs[index - FIRST_DATA]))
        placed = [(target.offset + offset, data) for offset, data in zip(offsets[FIRST_DATA:], blobs)
                  if offset and data.numel()]
        devices = {data.device for _, data in placed if data.is_cuda}
        self._device = next((each.device for each in blobs if each.is_cuda), None)
        begin_ns, mapping = time.monotonic_ns(), self._snapshot.reserve(target, size)
        if mapping and devices:
            _pin(mapping, next(iter(devices)))
        self.has_bytes, self.once_ns, self.waited_ns = bool(offsets[0]), time.monotonic_ns() - begin_ns, 0
        self.pinned_bytes = len(mapping.memory) if mapping and mapping.unpin else 0
        for offset, text in [(0, head), *(zip(offsets, texts) if self.has_bytes else ())]:
            snapshot.write_all(target.descriptor, memoryview(text), target.offset + offset)
        if not mapping:
            write_pieces(target.descriptor, placed, target.dirty_bytes)
            return False
        address, whole = ctypes.addressof(mapping.memory), torch.frombuffer(mapping.memory, dtype=torch.uint8)
        for offset, data in placed:
            if data.is_cuda:
                continue
            if data.is_cpu and data.is_contiguous() and (data.numel() < _PIECE_BYTES // 16
                                                         or torch.get_num_threads() == 1):
                ctypes.memmove(address + offset, data.data_ptr(), data.numel())  # faster than copy_
            else:
                whole[offset:offset + data.numel()].copy_(data)
        for device in devices:
            self._download(device, [(whole[offset:offset + data.numel()], data) for offset, data in placed
                                    if data.device == device], updated if mapping.unpin else set())
        return bool(devices)

    def _find_side(self, device: Any) -> Any:
        if device not in self._sides:
            self._sides[device] = torch.cuda.Stream(device)
        return self._sides[device]

    def read_beside_steps(self, data: Any, checksum: str) -> Iterator[memoryview]:
        """For a job. Raises an exception if the script changes or frees the bytes meanwhile."""
        summed = memory.Sums()
        for piece in data.split(_PIECE_BYTES):
            self.background.check_wanted()
            on_host = torch.empty(piece.numel(), dtype=torch.uint8, device="cpu")
            if piece.is_cpu:
                with open("/proc/self/mem", "rb", buffering=0) as file:
                    os.preadv(file.fileno(), [memory.as_buffer(on_host)], piece.data_ptr())
            else:
                with using_gpu(piece.device), torch.cuda.stream(self._find_side(piece.device)):
                    on_host.copy_(piece)
            for each in memory.split(on_host):
                summed.add(each)
            yield memory.as_buffer(on_host)
        if summed.checksum() != checksum:
            raise ValueError("the bytes have changed")

    def _download(self, device: Any, pairs: List[Tuple[Any, Any]], updated: Set[int]) -> None:
        stream, beside = torch.cuda.current_stream(device), []
        first = stream.record_event(torch.cuda.Event(enable_timing=True))
        for place, data in pairs:
            if self._may_overlap and data.numel() >= _LARGE_BYTES and data.data_ptr() in updated:
                beside.append((place, data))
                self._watched.append((data, memory.sums(data)))
            else:
                place.copy_(data, non_blocking=True)
        self._spans.append((first, stream.record_event(torch.cuda.Event(enable_timing=True))))
        if beside:
            side = self._find_side(device)
            side.wait_stream(stream)
            with torch.cuda.device(device), torch.cuda.stream(side):
                for place, data in beside:
                    place.copy_(data, non_blocking=True)

    def finish(self) -> bool:
        """Returns False if the snapshot is spoilt. Later ones then do without the second stream."""
        spans, watched, self._spans, self._watched = self._spans, self._watched, [], []
        for first, last in spans:
            last.synchronize()
            self.waited_ns = max(self.waited_ns, int(first.elapsed_time(last) * 1e6))
        devices, is_whole = {data.device for data, _ in watched}, True
        for device in devices:  # The GPU has work of the script until here.
            torch.cuda.current_stream(device).synchronize()
        begin_ns = time.monotonic_ns()
        for device in devices:
            self._sides[device].synchronize()
            changes = [(memory.sums(data) != sums).any() for data, sums in watched if data.device == device]
            is_whole &= not torch.stack(changes).any().item()
        self.waited_ns += time.monotonic_ns() - begin_ns
        self._may_overlap &= is_whole
        return is_whole
