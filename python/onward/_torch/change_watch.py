"""Tells without a copy whether a model is still as it was when the step began."""
from typing import Any, Iterable, List, Optional

import torch

from .._values import digests
from .._values.tensor_pieces import pieces
from . import torch_private
from .model import Model

_SAMPLE_NUMBERS = 64


def _versions(tensors: Iterable[Optional[torch.Tensor]]) -> List[Any]:
    return [None if each is None else (id(each), torch_private.version(each)) for each in tensors]


class ChangeWatch:
    """Also watches the tensors among `others`. With `reads_values` it finds changes through .data, too."""

    def __init__(self, model: Model, others: List[Any], reads_values: bool) -> None:
        self._model, self._modes = model, model.modes()
        self._tensors = [*model.parameters, *(each for each in others if isinstance(each, torch.Tensor))]
        self._of_tensors, self._of_buffers = _versions(self._tensors), self._buffer_versions()
        self._of_gradients = _versions(each.grad for each in model.parameters)
        self._sample = self._take_sample() if reads_values else None
        self._gradients: Optional[List[Any]] = None
        self._is_intact = True

    def _buffer_versions(self) -> List[Any]:
        return _versions(each for module in self._model.modules
                         for each in torch_private.own_buffers(module).values())

    def _take_sample(self) -> digests.Digest:
        return digests.digest([next(pieces(each.detach(), _SAMPLE_NUMBERS), None)
                               for each in self._model.parameters if not torch.nn.parameter.is_lazy(each)])

    def enter_split(self) -> bool:
        """Returns False if the program changes its model before the parts. Only the first call looks."""
        if self._gradients is None:
            self._gradients = [each.grad for each in self._model.parameters]
            self._is_intact = self._of_buffers == self._buffer_versions() and (
                self._sample is None or self._sample == self._take_sample())
        return self._is_intact

    def restore(self) -> bool:
        """Puts the modes and gradients back. A program that has cleared its gradients will do so again."""
        if not self.enter_split() or self._of_tensors != _versions(self._tensors):
            return False
        self._model.set_modes(self._modes)
        for parameter, gradient, old in zip(self._model.parameters, self._gradients or (),
                                            self._of_gradients):
            if gradient is not None and _versions([gradient]) != [old] and gradient.to_dense().any():
                return False
            parameter.grad = gradient
        return True
