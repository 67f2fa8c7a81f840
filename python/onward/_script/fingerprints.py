"""Notes the batch, learning rate and loss of each step, and compares a new start with the steps before it."""
import collections
import math
import os
import struct
import zlib
from collections.abc import Mapping
from typing import Any, Deque, Iterator, List, NamedTuple, Optional, Tuple

import torch

from .._variables.memory import as_buffer

_RECORD = struct.Struct("<qddIIqq")
_RING_STEPS = 1 << 17
_SAMPLE = 256
# Kernels that add in a varying order change the last bits, and the steps then drift apart.
_SAME_KERNELS, _OTHER_KERNELS, _DRIFTING_STEPS = 1e-6, 2e-2, 5


class Fingerprint(NamedTuple):
    step: int
    rate: float  # NaN: unknown, as the loss may be
    loss: float
    batch: int  # a checksum of some numbers of each batch
    indices: int  # the same for the indices that the sampler has drawn
    output_bytes: int
    error_bytes: int


def _tensors(value: Any, depth: int = 0) -> Iterator[Any]:
    if isinstance(value, torch.Tensor):
        yield value
    elif isinstance(value, (Mapping, list, tuple)) and depth < 3:
        for each in list(value.values() if isinstance(value, Mapping) else value)[:4]:
            yield from _tensors(each, depth + 1)


def _differ(one: float, other: float, tolerance: float) -> bool:
    return not (one == other or math.isnan(one) and math.isnan(other)
                or abs(one - other) <= tolerance * max(abs(one), abs(other), 1e-3))


class Journal:
    """A ring of records in the run directory, which outlives the host. One rank writes it."""

    def __init__(self, path: str) -> None:
        self._descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o666)

    def read(self, step: int) -> Optional[Fingerprint]:
        data = os.pread(self._descriptor, _RECORD.size, step % _RING_STEPS * _RECORD.size)
        found = Fingerprint(*_RECORD.unpack(data)) if len(data) == _RECORD.size else None
        return found if found and found.step == step else None

    def write(self, fingerprint: Fingerprint) -> None:
        try:
            os.pwrite(
                self._descriptor, _RECORD.pack(*fingerprint), fingerprint.step % _RING_STEPS * _RECORD.size
            )
        except OSError:  # A full disk only leaves fewer steps to compare.
            pass


class Collector:
    """Gathers the running step's fingerprint. A loss on a GPU is read later, so that no step waits."""

    def __init__(self) -> None:
        self.has_gpu = False
        self._batch = self._indices = 0
        self._loss: Any = None
        self._on_the_way: Deque[Tuple[Fingerprint, Any, Any]] = collections.deque()

    def note_batch(self, batch: Any, _iterator: Any) -> None:
        for tensor in _tensors(batch):
            if (
                type(tensor) is torch.Tensor
                and tensor.device.type == "cpu"
                and tensor.layout is torch.strided
                and not tensor.is_nested
                and tensor.is_contiguous()
            ):
                flat = tensor.detach().view(-1)
                sample = flat[::len(flat) // _SAMPLE + 1].contiguous()
                self._batch = zlib.crc32(as_buffer(sample.view(torch.uint8)), self._batch)

    def note_indices(self, indices: Any) -> None:
        some = indices[:8] if type(indices) is list else [indices]
        self._indices = zlib.crc32(repr([each for each in some if type(each) is int]).encode(), self._indices)

    def note_loss(self, tensors: Any) -> None:
        loss = tensors[0] if isinstance(tensors, (list, tuple)) and tensors else tensors
        loss = getattr(loss, "_local_tensor", loss)
        if type(loss) is torch.Tensor and loss.numel() == 1 and loss.is_floating_point() and not loss.is_meta:
            self._loss = loss.detach()

    def end_step(self, step: int, rate: Any, sizes: List[int], waits: bool) -> List[Fingerprint]:
        """Returns the fingerprints that are complete now. With `waits` this step's is among them."""
        loss, event, self._loss = self._loss, None, None
        if loss is not None and loss.is_cuda:
            self.has_gpu = True
            event = torch.cuda.current_stream(loss.device)
            loss, event = loss.to("cpu", non_blocking=True), event.record_event()
        rate = float(rate) if isinstance(rate, (int, float)) or getattr(rate, "is_cpu", False) else math.nan
        self._on_the_way.append(
            (Fingerprint(step, rate, math.nan, self._batch, self._indices, *sizes), loss, event)
        )
        self._batch = self._indices = 0
        complete = []
        while self._on_the_way and (
            waits or self._on_the_way[0][2] is None or self._on_the_way[0][2].query()
        ):
            fingerprint, loss, event = self._on_the_way.popleft()
            if event:
                event.synchronize()
            complete.append(fingerprint if loss is None else fingerprint._replace(loss=loss.item()))
        return complete

    def forget(self) -> None:
        self._batch, self._indices, self._loss = 0, 0, None


class Judge:
    """Compares repeated steps with their fingerprints. `remarks` collects what the user should hear once."""

    def __init__(self) -> None:
        self.remarks: List[str] = []
        self._drifted_steps: Optional[int] = None
        self._has_other_batches = False

    def compare(
        self, old: Fingerprint, new: Fingerprint, has_gpu: bool, has_random_workers: bool
    ) -> Optional[str]:
        """Returns what differs, or None."""
        if self._drifted_steps is not None:
            self._drifted_steps += 1
        is_exact = not self._has_other_batches and self._drifted_steps is None
        if not is_exact and (self._drifted_steps or 0) > _DRIFTING_STEPS:
            return None
        if old.indices != new.indices:
            return "its sampler draws other indices"
        if _differ(old.rate, new.rate, _SAME_KERNELS if is_exact else _OTHER_KERNELS):
            return f"its learning rate is {new.rate:.9g}, and was {old.rate:.9g}"
        if old.batch != new.batch and not self._has_other_batches and not has_random_workers:
            return "it has another batch"
        if old.batch != new.batch or self._has_other_batches or has_random_workers and is_exact \
                and _differ(old.loss, new.loss, _SAME_KERNELS) and not old.batch:
            self._allow_other_batches()
            return None
        may_drift = has_gpu or self._drifted_steps is not None or new.step == 1
        if _differ(old.loss, new.loss, _OTHER_KERNELS if may_drift else _SAME_KERNELS):
            return f"its loss is {new.loss:.9g}, and was {old.loss:.9g}"
        if _differ(old.loss, new.loss, 0) and self._drifted_steps is None:
            self._drifted_steps = 0
            self.remarks.append(
                "the repeated steps agree up to rounding, and not to the bit: some kernels vary"
            )
        return None

    def give_up(self) -> None:
        self._drifted_steps = _DRIFTING_STEPS

    def arrive(self) -> None:
        """A drift of the first step says nothing about how far the restored steps have drifted."""
        self._drifted_steps = self._drifted_steps and 0

    def _allow_other_batches(self) -> None:
        if not self._has_other_batches:
            self.remarks.append(
                "the loading processes draw random numbers, so the rest of this epoch has the same "
                "samples with other augmentations. The losses of those steps are not compared"
            )
        self._has_other_batches, self._drifted_steps = True, self._drifted_steps or 0
