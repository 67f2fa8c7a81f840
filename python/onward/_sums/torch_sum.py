"""The gradients of PyTorch's parameters, and the changes of buffers, as one vector for each part.

The vector has the gradients, the changes, and then flags that tell which of them exist. Parameters outside
of any optimizer and large buffers hardly ever need room in it. They get room once a flag shows that they do.
"""
import array
import itertools
import math
import operator
from typing import Any, Dict, List, Optional, Sequence, Tuple

import torch

from .._runtime import runtime
from .._runtime.runtime import Vector
from .._torch import torch_private
from .._torch.model import Model
from .._values.tensor_pieces import pieces
from .runs import Run, are_dense, find_runs
from .summand import Fill, Summand

_SMALL = 1 << 16  # elements of a buffer that is cheap to compare and to sum in each part
_CAREFUL_SPLITS = 4  # so many calls at the beginning make the costly checks
_MOST_VECTORS = 64
RUN_NUMBERS = 1 << 16  # at most in a run on the host, so that its buffer stays in the cache


def list_gradients(parameters: Sequence[torch.Tensor]) -> List[Any]:
    """The .grad of each."""
    return list(map(operator.attrgetter("grad"), parameters))


def _real(tensor: torch.Tensor) -> torch.Tensor:
    return torch.view_as_real(tensor) if tensor.is_complex() else tensor


def write(room: torch.Tensor, value: Optional[torch.Tensor], factor: float) -> None:
    """Puts value * factor into its room in a vector, or zeros for None."""
    if value is None:
        room.zero_()
    elif value.dtype == room.dtype and value.layout == room.layout and value.device == room.device:
        torch.mul(value, factor, out=room)
    else:
        room.copy_(_real(value.to_dense())).mul_(factor)


def accumulate(room: torch.Tensor, value: Optional[torch.Tensor], factor: float, most_numbers: int) -> None:
    """Adds what write() would put there, in bounded pieces. A fused multiply-add would give other bits."""
    if value is None:
        room.add_(0)  # makes -0 a 0
    elif factor == 1 and (value.layout, value.dtype, value.device) == (room.layout, room.dtype, room.device):
        room.add_(value)
    else:
        for target, source in zip(pieces(room, most_numbers), pieces(_real(value.to_dense()), most_numbers)):
            write(product := torch.empty_like(target), source, factor)
            target.add_(product)


def measure(gradient: torch.Tensor) -> torch.Tensor:
    """A sum of the bits, which neither order nor padding changes, and the norm. This makes no large copy."""
    values = _real(torch_private.values_of(gradient) if gradient.is_sparse else gradient).detach()
    kind = {1: torch.int8, 2: torch.int16, 4: torch.int32, 8: torch.int64}[values.element_size()]
    return torch.stack([(values.view(kind).sum(dtype=kind).long() % (2 ** 31 - 1)).double(),
                        torch.linalg.vector_norm(values).double()])


class _Buffer:
    """A buffer of a module, such as BatchNorm's running mean. Each part begins with the same value."""

    def __init__(self, place: Dict[str, Any], name: str) -> None:
        self._place, self._name = place, name
        self.tensor: torch.Tensor = place[name]
        self._old, self._version = self.tensor, -1
        self._compares = False

    def begin(self, compares: bool) -> None:
        """Keeps the value. Unless `compares`, only PyTorch's count of changes shows a new one."""
        tensor, self._compares = self._place[self._name], compares
        if compares or tensor is not self.tensor or torch_private.version(tensor) != self._version:
            self.tensor, self._old = tensor, tensor.detach().clone()
            self._version = torch_private.version(tensor)

    def take_change(self) -> Tuple[Optional[torch.Tensor], Any]:
        """Undoes what a part did to the buffer. Returns the change or None, and whether there is any.

        The second result may be a tensor on a GPU, so that the host need not wait for the comparison.
        """
        now, self._place[self._name] = self._place[self._name], self.tensor
        if now is self.tensor and not self._compares and torch_private.version(now) == self._version:
            return None, False
        if now is None or now.shape != self._old.shape:
            raise RuntimeError(f"split: a part changed the shape of the buffer {self._name}; expected that "
                               "outside of task.split()")
        is_lazy = now.is_cuda and now.numel() <= _SMALL and self.tensor.is_contiguous()
        has_changed = (now != self._old).any() if is_lazy else not torch.equal(now, self._old)
        if has_changed is False:
            return None, False
        new, old = _real(now).double(), _real(self._old).double()
        change = (new - old).masked_fill_(new == old, 0)  # An infinity that stays gives 0, not NaN.
        self.tensor.copy_(self._old)
        self._version = torch_private.version(self.tensor)
        return change, has_changed

    def add(self, change: torch.Tensor) -> None:
        """Adds the mean change of all parts."""
        new = _real(self._old).double() + change.to(self._old.device, non_blocking=self._old.is_cuda)
        _real(self.tensor).copy_(new if _real(self.tensor).is_floating_point() else new.round())


class _Probe:
    """Finds zero_grad() inside split(), which would clear the gradient of a part and not the batch's."""

    def __init__(self, parameter: torch.Tensor) -> None:
        self._parameter = parameter
        self._ones = parameter.grad = torch.ones_like(parameter)
        self._hook: Any = parameter.register_hook(lambda _gradient: self.end())  # type: ignore

    def end(self) -> None:
        """Takes the gradient of ones away, before backward() adds to it."""
        if self._hook is None:
            return
        self._hook.remove()
        is_cleared = self._parameter.grad is not self._ones or not self._ones.any()
        self._hook = self._parameter.grad = None
        if is_cleared:
            raise RuntimeError("zero_grad() was called inside task.split(); expected it before or after that "
                               "loop, where optimizer.step() is")


class TorchSum(Summand):
    """Lives from step to step, for the copies of buffers and the views of the library's vectors."""

    _MORE_FLAGS = 0  # numbers of a subclass, behind the flags
    is_piecewise = True

    def __init__(self) -> None:
        self._model = Model([])
        self._summed: List[int] = []  # have room although they hardly ever need it; see _lay_out()
        self._known: Dict[Tuple[int, str], _Buffer] = {}
        self._buffers: List[_Buffer] = []
        self._shapes: List[Optional[torch.Size]] = []  # of each parameter and buffer; None: it has no room
        self._runs: List[Run] = []
        self._roomless: List[int] = []
        self._laid_out: Any = None  # what decides the shapes
        self._views: Dict[int, Tuple[torch.Tensor, List[Any]]] = {}  # by the id of a vector
        self._held: List[Optional[torch.Tensor]] = []  # the gradients from before split()
        self._probes: List[_Probe] = []
        self._versions: List[int] = []  # of the weights before split()
        self._splits, self._is_clear, self._has_held = 0, False, False
        self._dtype = torch.float32

    def of(self, model: Model, summed: List[int]) -> "TorchSum":
        """Prepares a call of split(). `summed` is a part of the state, and may grow."""
        self._model, self._summed = model, summed
        places = [(place, name) for place in torch_private.buffer_tables(model.modules)
                  for name, buffer in place.items() if buffer is not None]
        self._known = {(id(place), name): self._known.get((id(place), name)) or _Buffer(place, name)
                       for place, name in places}
        self._buffers = list(self._known.values())
        self._splits += 1
        for i, buffer in enumerate(self._buffers):
            buffer.begin(buffer.tensor.numel() <= _SMALL or ~i in summed or self._splits <= _CAREFUL_SPLITS)
        found = model, summed[:], [_real(each.tensor).shape for each in self._buffers]
        if found != self._laid_out:
            self._lay_out()
            self._laid_out = found
        return self

    def _lay_out(self) -> None:
        """In `_summed`, parameter i has the number i, and buffer i has ~i."""
        optimized, summed = set(map(id, self._model.optimized)), set(self._summed)
        tensors = [each if each.requires_grad and (id(each) in optimized or i in summed) else None
                   for i, each in enumerate(self._model.parameters)]
        is_double = any(each is not None and _real(each).dtype == torch.float64 for each in tensors)
        tensors += [each.tensor if each.tensor.numel() <= _SMALL or ~i in summed else None
                    for i, each in enumerate(self._buffers)]
        shapes = [None if each is None else _real(each).shape for each in tensors]
        dtype = torch.float64 if is_double else torch.float32
        self._shapes, self._dtype, self.kind = shapes, dtype, runtime.DOUBLE if is_double else runtime.FLOAT
        self._flag_count = len(shapes) + len(self._model.parameters)
        self._roomless = [i for i, each in enumerate(shapes) if each is None]
        self._make_rooms()

    def _make_rooms(self) -> None:
        shapes: List[Any] = self._shapes
        order = [i for i, each in enumerate(shapes) if each is not None]
        self.length = sum(shapes[i].numel() for i in order) + self._flag_count + self._MORE_FLAGS
        self._runs, self._views = find_runs(order, shapes, self._model.parameters,
                                            torch.empty(0, dtype=self._dtype, device="cpu"), RUN_NUMBERS), {}

    def _find(self, vector: Vector) -> Tuple[torch.Tensor, List[Any]]:
        """Returns a vector without its flags, and the room of each run in it."""
        if id(vector) not in self._views:
            if len(self._views) == _MOST_VECTORS:
                self._views.clear()
            # The tensor keeps the vector alive, so no other object gets its id.
            whole = torch.frombuffer(vector, dtype=self._dtype)[:self.length - self._flag_count
                                                                - self._MORE_FLAGS]
            rooms = whole.split([each.shape.numel() for each in self._runs] + [0])
            self._views[id(vector)] = whole, [room.view(each.shape) for room, each in zip(rooms, self._runs)]
        return self._views[id(vector)]

    def _numbers(self, vector: Vector) -> Vector:
        return vector[:self.length]

    def _flags(self, vector: Vector) -> Any:
        """One for each dense gradient, one for each changed buffer, and one for each sparse gradient."""
        return self._numbers(vector)[self.length - self._MORE_FLAGS - self._flag_count:][:self._flag_count]

    def weights(self, is_first: bool) -> Any:
        return [*(each if is_first or each.requires_grad else next(pieces(each, _SMALL))
                  for each in self._model.parameters), *(each.tensor for each in self._buffers)]

    def begin(self) -> None:
        self._held = list_gradients(self._model.parameters)
        self._is_clear = all(map(operator.is_, self._held, itertools.repeat(None)))
        self._has_held = not self._is_clear
        self._clear()
        if self._splits <= _CAREFUL_SPLITS:
            self._versions = self._model.count_changes()

    def _clear(self) -> None:
        for parameter in () if self._is_clear else self._model.parameters:
            parameter.grad = None
        self._is_clear = True

    def begin_part(self, weight: float) -> None:
        self._clear()
        self._is_clear = False
        if self._splits <= _CAREFUL_SPLITS:
            held = {id(each) for each, gradient in zip(self._model.parameters, self._held)
                    if gradient is not None and each.requires_grad}
            groups = [each.param_groups[0]["params"] for each in self._model.optimizers]
            firsts = [next((each for each in group if id(each) in held), None)
                      for group in groups or [self._model.parameters]]
            self._probes = [_Probe(each) for each in {id(each): each for each in firsts}.values()
                            if each is not None]

    def _end_probes(self) -> None:
        while self._probes:
            self._probes.pop().end()

    def _measures(self) -> List[torch.Tensor]:
        return [measure(each.grad) for each in self._model.parameters if each.grad is not None]

    def fingerprint(self) -> Tuple[int, float]:
        self._end_probes()
        measures = self._measures() or [torch.zeros(2)]
        bits, norm = torch.stack([each.to(measures[0].device) for each in measures]).sum(0).tolist()
        return (int(bits), norm) if math.isfinite(norm) else (0, 0)

    @torch.no_grad()  # type: ignore[misc]
    def end_part(self, weight: float, items: int) -> Fill:
        self._end_probes()
        if self._splits <= _CAREFUL_SPLITS and self._versions != self._model.count_changes():
            raise RuntimeError("split: a part changed the weights; expected optimizer.step() after that loop")
        parameters = self._model.parameters
        changes = [each.take_change() for each in self._buffers]
        values = list_gradients(parameters)
        if are_dense(values):
            dense, sparse = [1.0] * len(values), [0.0] * len(values)
        else:
            dense = [each is not None and not each.is_sparse for each in values]
            sparse = [each is not None and each.is_sparse for each in values]
        flags = [*dense, *(self.fetch(has_changed) for _, has_changed in changes), *sparse]
        values += [change for change, _ in changes]
        if not weight:
            values, flags = [None] * len(values), [0] * len(flags)
        fill_rest = self._write(values, [weight] * len(parameters) + [items] * len(self._buffers))

        def fill(vector: Vector) -> bool:
            self._flags(vector)[:] = array.array(vector.format, flags)
            # A GradScaler tries out overflows on purpose, and leaves out those steps itself.
            return fill_rest(vector) or bool(self._model.scalers)
        return fill

    def undo_part(self) -> bool:
        """Takes the place of end_part(), as after an exception. Returns whether a buffer had changed."""
        self._is_clear = False
        self._clear()
        with torch.no_grad():
            return any([each.take_change()[1] for each in self._buffers])

    def _write(self, values: List[Any], factors: List[float]) -> Fill:
        """Takes the gradients of a part, and the changes of the buffers."""
        def fill(vector: Vector) -> bool:
            whole, rooms = self._find(vector)
            with torch.no_grad():  # As a decorator, it would inspect this function anew for each part.
                for room, run in zip(rooms, self._runs):
                    write(room, run.join(run.pick(values)), factors[run.numbers[0]])
            return math.isfinite(whole.sum())
        return fill

    def widen(self, total: Vector) -> bool:
        flags, count = self._flags(total), len(self._model.parameters)
        lacking = [i if i < count else ~(i - count) for i in self._roomless
                   if flags[i] or i < count and flags[len(self._shapes) + i]]
        if set(lacking) <= set(self._summed):  # Such a parameter was frozen inside the part.
            return False
        self._summed += lacking
        self._lay_out()
        return True

    @torch.no_grad()  # type: ignore[misc]
    def end(self, total: Vector, weight: float, items: int) -> None:
        rooms, flags, parameters = self._find(total)[1], self._flags(total).tolist(), self._model.parameters
        for i in self._roomless:
            if i < len(parameters):
                parameters[i].grad = self._held[i]
        for room, run in zip(rooms, self._runs):
            first = run.numbers[0]
            if first >= len(parameters):
                if flags[first]:
                    self._buffers[first - len(parameters)].add(room.double() / items)
            elif not run.views:
                self._give(first, room, weight, flags)
            else:
                torch.div(room, weight, out=run.flat)
                gradients = list_gradients(some := run.pick(parameters))
                if not self._has_held and all(run.pick(flags)) and _can_take(gradients, some):
                    torch_private.copy_each(gradients, run.views)
                    continue
                for i, view in zip(run.numbers, run.views):
                    self._give(i, view, 1, flags)
        self._held = []

    def _give(self, i: int, total: torch.Tensor, weight: float, flags: List[float]) -> None:
        """Gives one parameter its gradient."""
        parameter, held, is_dense = self._model.parameters[i], self._held[i], flags[i]
        if not is_dense and not flags[len(self._shapes) + i]:
            parameter.grad = held
            return
        gradient = _divided(total, weight, parameter)
        gradient = gradient if is_dense else gradient.to_sparse(1)
        if held is not None:
            gradient = gradient + held if held.is_sparse else held.add_(gradient)
        parameter.grad = gradient

    def drop(self) -> None:
        self._held, self._is_clear = [], False
        self._clear()


def _can_take(gradients: Sequence[Any], parameters: Sequence[torch.Tensor]) -> bool:
    """Whether the memory of the last part's gradients suits the total."""
    return are_dense(gradients) and not any(map(operator.attrgetter("requires_grad"), gradients)) \
        and list(map(torch.Tensor.stride, gradients)) == list(map(torch.Tensor.stride, parameters))


def _divided(total: torch.Tensor, weight: float, parameter: torch.Tensor) -> torch.Tensor:
    """Returns total / weight with the strides of the parameter, in the memory of the last part's gradient."""
    gradient = parameter.grad
    if gradient is None or not _can_take([gradient], [parameter]):
        gradient = torch.empty_like(parameter)
    if gradient.dtype == total.dtype and gradient.device == total.device:
        return torch.div(total, weight, out=gradient)
    _real(gradient).copy_(total / weight, non_blocking=gradient.is_cuda)
    return gradient
