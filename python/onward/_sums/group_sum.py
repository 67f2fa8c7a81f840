"""The gradients of task.split(), summed on a process group. They stay on the device of the parameters.

The library sums only the flags and the notes, and does so last; see process_group.py. A worker's last part
sends its gradients in buckets while backward() computes the others. The vector therefore has the parameters
in reverse, the order in which backward() mostly reaches them, and then the buffers.
"""
import functools
import math
from typing import Any, Dict, List, NamedTuple, Tuple

import torch

from .._runtime import runtime
from .._runtime.runtime import Vector
from .._torch import torch_private
from .._torch.slices import Node, fold
from .process_group import Meetings
from .torch_sum import TorchSum, write

BUCKET_BYTES = {"cpu": 4 << 20, "cuda": 25 << 20}
_UNMET, _CHANGED = -2, -1  # the places of two more flags


class _Vector(NamedTuple):
    whole: torch.Tensor  # All workers get an equal slice of it, so it may end in zeros.
    rooms: List[Any]


class _Early(NamedTuple):
    """A gradient as it was when backward() had made it."""

    gradient: torch.Tensor
    version: int
    checksum: torch.Tensor  # shows a change through .data, which the version does not


class GroupSum(TorchSum):
    """Has the vectors of this worker's nodes. The first one ends as the total."""

    _MORE_FLAGS = 2
    is_piecewise = False

    def __init__(self, meetings: Meetings, parts: int) -> None:
        super().__init__()
        self._meetings, self._parts = meetings, parts
        self._vectors: List[_Vector] = []
        self._fits: Any = None  # what the vectors were made for
        self._order: List[int] = []  # the parameters and buffers that have room, as they lie in a vector
        self._ends: List[int] = []  # of their rooms
        self._stack: List[Node] = []
        self._share = range(0)
        self._is_eager = hasattr(torch.Tensor, "register_post_accumulate_grad_hook")
        # These are of the running part:
        self._part, self._weight = 0, 0.0
        self._hooks: List[Any] = []
        self._early: Dict[int, _Early] = {}
        self._written = self._sent = 0  # rooms in their order, and numbers

    def _lay_out(self) -> None:
        super()._lay_out()
        self.length = self._flag_count + self._MORE_FLAGS

    def _fit(self) -> None:
        connection = self._meetings.connection
        fits = self._shapes, self._dtype, self._meetings.device, connection
        if fits == self._fits:  # A closed connection may still write into the vectors that it had.
            return
        count = len(self._model.parameters)
        self._fits, self._vectors, self._order, self._ends = fits, [], [], []
        for i in (*reversed(range(count)), *range(count, len(self._shapes))):
            if (shape := self._shapes[i]) is not None:
                self._order.append(i)
                self._ends.append(shape.numel() + (self._ends[-1] if self._ends else 0))

    def _vector(self, depth: int) -> _Vector:
        while len(self._vectors) <= depth:
            length = self._round_up(self._ends[-1] if self._ends else 0)
            whole = torch.zeros(length, dtype=self._dtype, device=self._meetings.device)
            rooms: List[Any] = [None] * len(self._shapes)
            for i, begin, end in zip(self._order, [0, *self._ends], self._ends):
                rooms[i] = whole[begin:end].view(self._shapes[i])
            self._vectors.append(_Vector(whole, rooms))
        return self._vectors[depth]

    def _round_up(self, length: int) -> int:
        size = self._meetings.connection.size if self._meetings.connection else 1
        return -(-length // size) * size

    def _find(self, vector: Vector) -> Tuple[torch.Tensor, List[Any]]:
        """The vector of the running part, or afterwards the total."""
        return self._vector(len(self._stack))

    # ---- an attempt ------------------------------------------------------------------------------
    def begin_share(self, share: range) -> bool:
        self._share, self._part, self._stack = share, share.start, []
        is_ready = self._meetings.is_ready()
        self._fit()
        return is_ready

    def write_absence(self, vector: Vector) -> None:
        self._numbers(vector)[_UNMET] = 1

    def end_share(self) -> None:
        self._stack = []
        if self._meetings.connection and not self._meetings.wait():
            self._fit()

    def widen(self, total: Vector) -> bool:
        numbers = self._numbers(total)
        if numbers[_UNMET]:
            self._meetings.meet()
            return True
        if numbers[_CHANGED]:  # as by a second backward(), or by clipping each part
            self._is_eager = False
            return True
        return super().widen(total)

    # ---- a part ----------------------------------------------------------------------------------
    def _is_sending(self) -> bool:
        return self._meetings.connection is not None and self._part == self._share[-1]

    def _bucket(self) -> int:
        return self._round_up(BUCKET_BYTES[self._meetings.device.type] // runtime.WIDTHS[self.kind])

    def begin_part(self, weight: float) -> None:
        super().begin_part(weight)
        self._weight, self._early, self._written, self._sent = weight, {}, 0, 0
        parameters, device = self._model.parameters, self._meetings.device
        if weight and self._is_eager and self._is_sending() and len(self._find(0)[0]) > self._bucket() \
                and all(each.device == device for each in parameters):
            self._hooks = [parameters[i].register_post_accumulate_grad_hook(  # type: ignore[attr-defined]
                functools.partial(self._take_early, i))
                for i in self._order if i < len(parameters) and parameters[i].requires_grad]

    @torch.no_grad()  # type: ignore[misc]
    def _take_early(self, i: int, parameter: torch.Tensor) -> None:
        gradient = parameter.grad
        if i in self._early or gradient is None:
            return
        write(self._find(0)[1][i], gradient, self._weight)
        self._early[i] = _Early(gradient, torch_private.version(gradient), self._checksum(gradient))
        while self._written < len(self._order) and self._order[self._written] in self._early:
            self._written += 1
        if self._written:
            self._send(self._ends[self._written - 1] // self._bucket() * self._bucket())

    def _checksum(self, gradient: torch.Tensor) -> torch.Tensor:
        values = torch_private.values_of(gradient) if gradient.is_sparse else gradient
        return (torch.view_as_real(values) if values.is_complex() else values).sum(dtype=self._dtype)

    def _send(self, end: int) -> None:
        """Hands the buckets before `end` to the connection, whose thread also adds this worker's nodes."""
        connection, exchange = self._meetings.connection, self._meetings.exchange
        assert connection and exchange
        nodes = [*self._stack, Node(self._part, self._part + 1, self._find(0)[0])]
        for begin in range(self._sent, end, self._bucket()):
            pieces = [each._replace(values=each.values[begin:begin + self._bucket()]) for each in nodes]
            connection.submit(functools.partial(exchange.add_up, pieces), [each.values for each in nodes])
        self._sent = max(self._sent, end)

    def _has_changed(self, values: List[Any]) -> bool:
        """Whether a gradient is no longer the one that was written."""
        if any(values[i] is not each.gradient or torch_private.version(values[i]) != each.version
               for i, each in self._early.items()):
            return True
        old = torch.stack([each.checksum for each in self._early.values()])
        new = torch.stack([self._checksum(each.gradient) for each in self._early.values()])
        return not torch.isclose(old, new, rtol=0, atol=0, equal_nan=True).all()

    def _write(self, vector: Vector, values: List[Any], factors: List[float]) -> bool:
        while self._hooks:
            self._hooks.pop().remove()
        whole, rooms = self._find(vector)
        for i in self._order:
            if i not in self._early:
                write(rooms[i], values[i], factors[i])
        # The connection may be adding to what was sent, so only the rest of the vector can be read.
        checksums = [] if self._model.scalers else [whole[self._sent:].sum(),
                                                    *(each.checksum for each in self._early.values())]
        if self._is_sending():
            self._send(len(whole))
        else:
            self._stack = fold([*self._stack, Node(self._part, self._part + 1, whole)], self._parts)
        numbers = self._numbers(vector)
        numbers[_UNMET], numbers[_CHANGED] = 0, bool(self._early) and self._has_changed(values)
        self._part, self._early = self._part + 1, {}
        return not checksums or math.isfinite(torch.stack(checksums).sum())
