"""Treats small parameters that are neighbours in a vector as one tensor, so that none costs its own calls.

The gradients of such a *run* pass through one small buffer. Each number gets the same operations as it would
alone, so the bits do not depend on the runs.
"""
import itertools
import operator
from typing import Any, Dict, List, Optional, Sequence

import torch

from .._torch import torch_private

_is_sparse = operator.attrgetter("is_sparse")


def are_dense(values: Sequence[Any]) -> bool:
    """Whether none of them is missing or sparse."""
    return not any(map(operator.is_, values, itertools.repeat(None))) and not any(map(_is_sparse, values))


class Run:
    """`numbers` are those of its tensors, as they lie in the vector. `shape` is that of its room."""

    def __init__(self, numbers: List[int], shapes: List[Any], buffer: torch.Tensor) -> None:
        self.numbers, self.shape, self.views = numbers, shapes[numbers[0]], []
        self.pick: Any = lambda values: (values[numbers[0]],)  # from a list for all tensors
        if numbers[1:]:
            self.pick = operator.itemgetter(*numbers)
            sizes = [shapes[i].numel() for i in numbers]
            self.shape, self.flat = torch.Size([sum(sizes)]), buffer[:sum(sizes)]
            self.views = [piece.view(shapes[i]) for i, piece in zip(numbers, self.flat.split(sizes))]

    def join(self, values: Sequence[Any]) -> Optional[torch.Tensor]:
        """One value for the room, from that of each tensor. It lasts until any run is used again."""
        if not self.views:
            return values[0]
        if are_dense(values):
            torch_private.copy_each(self.views, values)
            return self.flat
        for view, value in zip(self.views, values):
            view.zero_() if value is None else view.copy_(value.to_dense())
        return self.flat


def find_runs(order: List[int], shapes: List[Any], parameters: List[torch.Tensor], like: torch.Tensor,
              most_numbers: int) -> List[Run]:
    """The runs of a vector that is `like` in type and device. Numbers behind the parameters are buffers."""
    groups: List[List[int]] = []
    sizes: Dict[int, int] = {}  # of the groups that may grow, by their place
    for i in order:
        size, last = shapes[i].numel(), len(groups) - 1
        can_join = i < len(parameters) and parameters[i].device == like.device and size <= most_numbers \
            and not parameters[i].is_complex()
        if can_join and sizes.get(last, most_numbers + 1) + size <= most_numbers:
            groups[last].append(i)
            sizes[last] += size
        else:
            groups.append([i])
            sizes.update({last + 1: size} if can_join else {})
    with torch.inference_mode(False):
        buffer = like.new_empty(max((size for at, size in sizes.items() if groups[at][1:]), default=0))
    return [Run(each, shapes, buffer) for each in groups]
