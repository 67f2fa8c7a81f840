"""Gathers the fingerprint of a step: indices, batch, learning rate and loss, and on demand the weights."""
import collections
import importlib
import math
import weakref
import zlib
from collections.abc import Mapping
from typing import Any, Callable, Deque, Dict, Iterator, List, NamedTuple, Tuple

import torch

from ..._torch import torch_private
from ..._variables import memory
from ..._variables.memory import as_buffer
from ..._variables.sight import undisturbed
from .. import guard, place

_SAMPLE = 256


class Fingerprint(NamedTuple):
    """Manifests and journals store the fields in this order. An earlier release has the first seven."""
    step: int
    rate: float  # NaN: unknown, as the loss may be
    loss: float
    batch: int  # a checksum of some numbers of each batch
    indices: int  # the same for the indices that the sampler has drawn
    output_bytes: int
    error_bytes: int
    weights: int = 0  # a checksum of the weights and the optimizers' state; 0: unknown
    history: int = 0  # see journal.py
    start: int = 0  # in which the user has seen the step's output
    is_witness: bool = False  # Nobody has seen it.


def _tensors(value: Any, depth: int = 0) -> Iterator[Any]:
    if isinstance(value, torch.Tensor):
        yield value
    elif isinstance(value, (Mapping, list, tuple)) and depth < 3:
        for each in list(value.values() if isinstance(value, Mapping) else value)[:4]:
            yield from _tensors(each, depth + 1)


def _leaves(loss: Any) -> Iterator[Any]:
    nodes, seen = [getattr(loss, "grad_fn", None)], set()
    while nodes:
        node = nodes.pop()
        if node is not None and node not in seen:
            seen.add(node)
            nodes.extend(each for each, _ in node.next_functions)
            if isinstance(getattr(node, "variable", None), torch.Tensor):
                yield node.variable


def _updated_by(optimizer: Any) -> Iterator[Any]:
    for group in optimizer.param_groups:
        for weight in group["params"]:
            state = optimizer.state.get(weight, {})
            yield from (weight, *(state[name] for name in sorted(state, key=str)))


def _add_to_sum(total: int, tensor: Any) -> int:
    tensor = getattr(tensor, "_local_tensor", tensor)
    if type(tensor) not in (torch.Tensor, torch.nn.Parameter) or not memory.has_storage(tensor) \
            or not tensor.numel() or not tensor.untyped_storage().nbytes():
        return total
    data = tensor.detach().reshape(-1).contiguous().view(torch.uint8)
    return zlib.crc32(memory.checksum(data.clone() if data.storage_offset() % 4 else data).encode(), total)


class Collector:
    """Gathers the running step's fingerprint. A loss on a GPU is read later, so that no step waits."""

    def __init__(self) -> None:
        self.has_gpu = False
        self.is_attentive = True  # The weights of the running step may be asked for.
        self.has_optimizers: Callable[[], bool] = lambda: False
        self.note_loader: Any = None  # The drill wants to see the iterator of each batch.
        self._batch = self._indices = 0
        self._loss: Any = None
        self._optimizers: Dict[int, Any] = {}  # weakly, those that have made an update in this step
        self._leaves: Dict[int, Any] = {}  # weakly, the tensors with gradients, for a step without optimizers
        self._on_the_way: Deque[Tuple[Fingerprint, Any, Any]] = collections.deque()
        importlib.import_module("torch.optim.optimizer").register_optimizer_step_pre_hook(self._note_update)

    def _note_update(self, optimizer: Any, *_: Any) -> None:
        if place.is_on() and self.is_attentive:
            with guard.CHECK:
                self._optimizers[id(optimizer)] = weakref.ref(optimizer)

    def note_batch(self, batch: Any, iterator: Any) -> None:
        if self.note_loader:
            self.note_loader(iterator)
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
        if self.is_attentive and not self.has_optimizers():
            self._leaves.update((id(each), weakref.ref(each)) for each in _leaves(loss))
        loss = getattr(loss, "_local_tensor", loss)
        if type(loss) is torch.Tensor and loss.numel() == 1 and loss.is_floating_point() and not loss.is_meta:
            self._loss = torch_private.copy_mean(loss)  # The next run of a CUDA graph overwrites its output.

    def sum_weights(self) -> int:
        """Sums what the running step has updated. Adam's first update hides noise in the gradients, but its
        state shows that noise."""
        total = 0
        try:
            with undisturbed():
                for each in (weak() for weak in (self._optimizers or self._leaves).values()):
                    for tensor in _updated_by(each) if hasattr(each, "param_groups") else (each,):
                        total = _add_to_sum(total, tensor)
        except Exception:  # An optimizer of an unknown build only leaves less to compare.
            return 0
        return total

    def end_step(self, step: int, rate: Any, sizes: List[int]) -> None:
        loss, event = self._loss, None
        if loss is not None and loss.is_cuda:
            self.has_gpu = True
            event = torch.cuda.current_stream(loss.device)
            loss, event = loss.to("cpu", non_blocking=True), event.record_event()
        rate = float(rate) if isinstance(rate, (int, float)) or getattr(rate, "is_cpu", False) else math.nan
        self._on_the_way.append(
            (Fingerprint(step, rate, math.nan, self._batch, self._indices, sizes[0], sizes[1]), loss, event)
        )

    def take(self, waits: bool) -> List[Fingerprint]:
        """Returns the fingerprints that are complete now. With `waits` the newest step's is among them."""
        complete = []
        while self._on_the_way and (
            waits or self._on_the_way[0][2] is None or self._on_the_way[0][2].query()
        ):
            fingerprint, loss, event = self._on_the_way.popleft()
            if event:
                event.synchronize()
            complete.append(fingerprint if loss is None else fingerprint._replace(loss=loss.item()))
        return complete

    def begin_step(self) -> None:
        self._batch, self._indices, self._loss, self._optimizers, self._leaves = 0, 0, None, {}, {}
