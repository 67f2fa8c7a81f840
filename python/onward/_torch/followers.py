"""Weights that no optimizer trains, and that a step may change itself, as a teacher that follows its student.

Each part begins with the old values, so such a weight moves once in a step. A change through `.data` leaves
PyTorch's count of changes as it is, so samples of the values are compared, too.
"""
from typing import List, Optional, Tuple

import torch

from . import torch_private
from .model import Model

_SAMPLES = 1024  # of each tensor
_CHEAP = 1 << 22  # elements of which a copy is kept even beside a smaller trained model
_MOST_IDLE_COPIES = 8  # in a row. Weights that change only between steps are not copied for ever.
_Signs = Tuple[List[int], List[torch.Tensor]]


def _have_same_bits(one: List[torch.Tensor], other: List[torch.Tensor]) -> bool:
    return len(one) == len(other) and all(map(torch.equal, one, other))


class Followers:
    """Lives from step to step."""

    def __init__(self) -> None:
        self._model: Optional[Model] = None
        self._weights: List[torch.Tensor] = []
        self._signs: _Signs = [], []
        self._old: List[torch.Tensor] = []
        self._moved: Optional[List[torch.Tensor]] = None  # the samples that the newest part has left
        self._idle_copies = 0
        self._has_ever_moved = self._takes_samples = self._are_cheap = False

    def _look(self) -> _Signs:
        rows = [each.detach().reshape(-1)[::each.numel() // _SAMPLES | 1].clone()  # reshape() may copy all.
                for each in self._weights if self._takes_samples]
        kinds = dict.fromkeys((each.device, each.dtype) for each in rows)
        return ([number for each in self._weights for number in (id(each), torch_private.version(each))],
                [torch.cat([each for each in rows if (each.device, each.dtype) == kind]).view(torch.uint8)
                 for kind in kinds])

    def _has_changed(self, signs: _Signs) -> bool:
        return signs[0] != self._signs[0] or not _have_same_bits(signs[1], self._signs[1])

    def begin(self, model: Model, is_careful: bool) -> None:
        """Is called before the parts. Weights without a copy are sampled only in a careful step."""
        if model is not self._model:
            trained = {id(each): each for each in model.optimized or model.parameters if each.requires_grad}
            self._weights = [each for each in model.parameters if id(each) not in trained
                             and type(each) is torch.nn.Parameter and each.numel()
                             and not each.is_meta and not each.is_sparse]
            room = _CHEAP + 2 * sum(each.numel() for each in trained.values()) if self._weights else 0
            self._model, self._are_cheap = model, sum(each.numel() for each in self._weights) <= room
        self._moved = None
        if not self._weights:
            return
        copies = self._has_ever_moved or self._idle_copies < _MOST_IDLE_COPIES and self._are_cheap
        self._takes_samples = copies or is_careful
        signs = self._look()
        if not copies:
            self._old = []
        elif self._has_ever_moved or not self._old or self._has_changed(signs):
            self._idle_copies += 1
            self._old = [each.detach().to(each.device if self._has_ever_moved else "cpu", copy=True)
                         for each in self._weights]
        else:
            self._idle_copies = 0
        self._signs = signs

    def begin_part(self) -> None:
        """Undoes the part before."""
        if self._moved is not None:
            for weight, old in zip(self._weights, self._old):
                weight.data.copy_(old)
            self._signs = self._look()

    def undo_part(self) -> bool:
        """As if no part had run. Returns whether one had changed the weights."""
        self.begin_part()
        moved, self._moved = self._moved, None
        return moved is not None

    def end_part(self) -> Optional[str]:
        """Says what is wrong, if the weights will not be those of one process."""
        if not self._weights or not self._has_changed(signs := self._look()):
            return None
        before, self._moved, self._has_ever_moved = self._moved, signs[1], True
        if not self._old and not (signs[1] and _have_same_bits(signs[1], self._signs[1])):
            return "the step changes frozen weights of which onward has no copy, so they move once a part"
        if before is not None and not _have_same_bits(before, signs[1]):
            return "the step changes a frozen weight, and each part leaves another value in it"
        return None
