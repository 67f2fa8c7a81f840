"""Averages the buffers of models, such as BatchNorm's running means, over all parts of a step.

Each part begins with the same values. After the last part, each buffer changes by the mean of what the
parts changed. So all workers have the same bits, whatever parts they computed.
"""
from typing import Any, Callable, Dict, List, Tuple

import torch

from . import library
from .task import Task

_SMALL = 1 << 16


class Buffers:
    """The buffers of some models."""

    def __init__(self, task: Task, objects: Dict[str, Any]) -> None:
        models = [each for each in objects.values() if isinstance(each, torch.nn.Module)]
        # The dictionary and the name of each buffer, since a model may replace the tensor.
        self._places: List[Tuple[Dict[str, Any], str]] = []
        for module in {id(module): module for model in models for module in model.modules()}.values():
            buffers = module._buffers
            self._places += [(buffers, name) for name in buffers if buffers[name] is not None]
        self._task = task
        self._seen: List[Tuple[torch.Tensor, int]] = [(torch.empty(0), -1)] * len(self._places)
        self._old = [torch.empty(0)] * len(self._places)
        self._moved: List[int] = []
        self._learned: Dict[int, Dict[int, torch.Tensor]] = {}  # the changes by each part

    def __len__(self) -> int:
        return len(self._places)

    def split(self) -> Tuple[List[int], List[int]]:
        """Small buffers, and the others, which hardly ever change."""
        indexes = range(len(self))
        small = [i for i in indexes if self._get(i).numel() <= _SMALL and not self._get(i).is_complex()]
        return small, [i for i in indexes if i not in small]

    def _get(self, i: int) -> torch.Tensor:
        place, name = self._places[i]
        buffer: torch.Tensor = place[name]
        return buffer

    def _has_moved(self, i: int) -> bool:
        buffer, (tensor, version) = self._get(i), self._seen[i]
        if buffer is not tensor or buffer._version != version:
            return True
        # BatchNorm changes its running means without a new version number. A large buffer is mostly a
        # constant, such as a mask, and comparing it in each step would cost time.
        return buffer.numel() <= _SMALL and not torch.equal(buffer, self._old[i])

    def _note(self, i: int) -> None:
        self._seen[i] = (self._get(i), self._get(i)._version)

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
        self._learned[part] = {i: self._get(i).double() - self._old[i].double() for i in self._moved}
        self._restore(self._moved)

    def _restore(self, indexes: List[int]) -> None:
        with torch.no_grad():
            for i in indexes:
                self._get(i).copy_(self._old[i])
                self._note(i)

    def mean(self, length: int, values_of: Callable[[int], torch.Tensor]) -> torch.Tensor:
        """Returns the mean of the doubles of all workers' parts. It has no meaning if a worker was lost."""
        total = torch.zeros(length, dtype=torch.float64, device="cpu")
        self._task._sum_begin(library.DOUBLE, length)
        for part in self._task.own_parts:
            values = values_of(part)
            self._task._sum_add(part, values.data_ptr())
        self._task._sum_end(total.data_ptr())
        return total / self._task.parts

    def average(self, indexes: List[int]) -> None:
        """After the last part: adds the mean of the changes of all parts to the given buffers."""
        def learned_by(part: int) -> torch.Tensor:
            learned = self._learned.get(part, {})
            return torch.cat([learned[i].reshape(-1).cpu() if i in learned else
                              torch.zeros(self._old[i].numel(), dtype=torch.float64) for i in indexes])

        if not indexes:
            return
        means = self.mean(sum(self._old[i].numel() for i in indexes), learned_by)
        if not self._task.lost:
            self.add(indexes, means, indexes)

    def difference(self, indexes: List[int]) -> torch.Tensor:
        """By how much these buffers changed since the step began, one after the other."""
        return torch.cat([torch.empty(0, dtype=torch.float64), *(
            (self._get(i).double() - self._old[i].double()).reshape(-1).cpu() for i in indexes)])

    def add(self, indexes: List[int], learned: torch.Tensor, moved: List[int]) -> None:
        """Sets the buffers in `moved` to their values before the step plus the mean change.

        `learned` has the mean changes of all `indexes`, one after the other.
        """
        for i, mean in zip(indexes, learned.split([self._old[i].numel() for i in indexes])):
            if i in moved:
                old = self._old[i]
                self._old[i] = (old.double() + mean.view(old.shape).to(old.device)).to(old.dtype)
        self._moved = moved
        self._restore(moved)

    def end_part(self) -> None:
        """Undoes what the body of the loop changed after backward(), as by computing the loss once more."""
        self._restore([i for i in self._moved if self._has_moved(i)])
