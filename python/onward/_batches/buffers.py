"""Averages the buffers of models, such as BatchNorm's running means, over all parts of a step.

Each part begins with the same values. After the last part, each buffer changes by the mean of what the
parts changed. So all workers have the same bits, whatever parts they computed.
"""
from typing import Any, Callable, Dict, List, Tuple

import torch

from .._runtime.member import Member
from .._torch import torch_private

_SMALL = 1 << 16

Place = Tuple[Dict[str, Any], str]  # a dictionary and a name, since a model may replace the tensor


def find_places(objects: Dict[str, Any]) -> List[Place]:
    """Returns where the models among `objects` keep their buffers."""
    models = [each for each in objects.values() if isinstance(each, torch.nn.Module)]
    modules = {id(module): module for model in models for module in model.modules()}.values()
    return [(place, name) for place in map(torch_private.own_buffers, modules)
            for name, buffer in place.items() if buffer is not None]


def is_small(place: Place) -> bool:
    """Whether a buffer is cheap to sum in each step. The others hardly ever change."""
    buffer = place[0][place[1]]
    return buffer.numel() <= _SMALL and not buffer.is_complex()


def _change(old: torch.Tensor, new: torch.Tensor) -> torch.Tensor:
    """Returns new - old in doubles. An infinity that stayed as it was gives 0, not NaN."""
    return (new.double() - old.double()).masked_fill_(new == old, 0)


class SmallBuffers:
    """Treats many small buffers as one vector of doubles, because each call of torch takes microseconds."""

    def __init__(self, places: List[Place]) -> None:
        self._places = places
        self._lay_out([])

    def _lay_out(self, shapes: List[torch.Size]) -> None:
        sizes = [shape.numel() for shape in shapes]
        self._shapes = shapes
        self._values = torch.empty(sum(sizes), dtype=torch.float64, device="cpu")
        self._old = torch.empty_like(self._values)
        self._views = [part.view(shape) for part, shape in zip(self._values.split(sizes), shapes)]
        counts = torch.tensor(sizes, dtype=torch.int64, device="cpu")
        self._owners = torch.arange(len(sizes), device="cpu").repeat_interleave(counts)

    def _read(self) -> None:
        for view, (buffers, name) in zip(self._views, self._places):
            view.copy_(buffers[name].detach())

    def begin_step(self) -> None:
        """Keeps the values that the step begins with."""
        shapes = [buffers[name].shape for buffers, name in self._places]
        if shapes != self._shapes:
            self._lay_out(shapes)
        self._read()
        self._old.copy_(self._values)

    def changes(self) -> torch.Tensor:
        """Returns for each buffer how many elements changed, and then the change of each element."""
        self._read()
        change = _change(self._old, self._values)
        counts = change.new_zeros(len(self._places)).index_add_(0, self._owners, (change != 0).double())
        return torch.cat([counts, change])

    def add(self, means: torch.Tensor) -> None:
        """Takes the mean of changes() of all workers. Buffers that no worker changed are not written."""
        count = len(self._places)
        torch.add(self._old, means[count:], out=self._values)
        for changed, view, (buffers, name) in zip(means[:count].tolist(), self._views, self._places):
            if changed:
                buffers[name].detach().copy_(view)


class Buffers:
    """The buffers of some models."""

    def __init__(self, task: Member, places: List[Place]) -> None:
        self._places = places
        self._task = task
        self._seen: List[Tuple[torch.Tensor, int]] = [(torch.empty(0), -1)] * len(self._places)
        self._old = [torch.empty(0)] * len(self._places)
        self._moved: List[int] = []
        self._learned: Dict[int, Dict[int, torch.Tensor]] = {}  # the changes by each part

    def __len__(self) -> int:
        return len(self._places)

    def _get(self, i: int) -> torch.Tensor:
        place, name = self._places[i]
        buffer: torch.Tensor = place[name]
        return buffer

    def _has_moved(self, i: int) -> bool:
        buffer, (tensor, version) = self._get(i), self._seen[i]
        if buffer is not tensor or torch_private.version(buffer) != version:
            return True
        # BatchNorm changes its running means without a new version number. A large buffer is mostly a
        # constant, such as a mask, and comparing it in each step would cost time.
        return buffer.numel() <= _SMALL and not torch.equal(buffer, self._old[i])

    def _note(self, i: int) -> None:
        self._seen[i] = (self._get(i), torch_private.version(self._get(i)))

    def begin_step(self) -> None:
        """Keeps the values that each part of this step begins with."""
        self._learned = {}
        for i in range(len(self)):
            if self._has_moved(i):
                self._old[i] = self._get(i).detach().clone()
                self._note(i)

    def moved(self) -> List[float]:
        """For each buffer 1 if it changed since the part began, else 0."""
        self._moved = [i for i in range(len(self)) if self._has_moved(i)]
        return [float(i in self._moved) for i in range(len(self))]

    def take(self, part: int) -> None:
        """Notes by how much the part changed the buffers, and undoes the changes."""
        self._learned[part] = {i: _change(self._old[i], self._get(i)) for i in self._moved}
        self._restore(self._moved)

    def _restore(self, indexes: List[int]) -> None:
        with torch.no_grad():
            for i in indexes:
                self._get(i).copy_(self._old[i])
                self._note(i)

    def mean(self, length: int, values_of: Callable[[int], torch.Tensor]) -> torch.Tensor:
        """Returns the mean of the doubles of all workers' parts. It has no meaning if a worker was lost."""
        total = torch.zeros(length, dtype=torch.float64, device="cpu")
        self._task.runtime.sum_tensors(values_of, total)
        return total / self._task.parts

    def average(self, indexes: List[int]) -> None:
        """After the last part: adds the mean of the changes of all parts to the given buffers."""
        def learned_by(part: int) -> torch.Tensor:
            learned = self._learned.get(part, {})
            return torch.cat([learned[i].reshape(-1).cpu() if i in learned else
                              torch.zeros(self._old[i].numel(), dtype=torch.float64, device="cpu")
                              for i in indexes])

        if not indexes:
            return
        means = self.mean(sum(self._old[i].numel() for i in indexes), learned_by)
        if not self._task.lost:
            self.add(indexes, means)

    def difference(self, indexes: List[int]) -> torch.Tensor:
        """By how much these buffers changed since the step began, one after the other."""
        return torch.cat([_change(self._old[i], self._get(i)).reshape(-1).cpu() for i in indexes])

    def add(self, indexes: List[int], learned: torch.Tensor) -> None:
        """Sets these buffers to their values before the step plus `learned`, their mean changes."""
        for i, mean in zip(indexes, learned.split([self._old[i].numel() for i in indexes])):
            old = self._old[i]
            self._old[i] = (old.double() + mean.view(old.shape).to(old.device)).to(old.dtype)
        self._moved = indexes
        self._restore(indexes)

    def end_part(self) -> None:
        """Undoes what the body of the loop changed after backward(), as by computing the loss once more."""
        self._restore([i for i in self._moved if self._has_moved(i)])
