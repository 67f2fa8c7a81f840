"""Refuses a loop that accumulates gradients over several runs of its body.

Gradients are no part of the state. Such a loop would train on some of its batches alone, without a word.
"""
import contextlib
from typing import Any, Callable, Dict, Iterator, Optional

import torch

_REFUSAL = ("batches: gradients are left from the batch before; expected optimizer.step() for each batch. "
            "To accumulate, take a larger batch of more parts (doc/users/reference/python.md)")


class Leftovers:
    """Watches one gradient that no optimizer has used: the program has to clear it before backward()."""

    def __init__(self, objects: Dict[str, Any]) -> None:
        self._optimizers = [each for each in objects.values() if isinstance(each, torch.optim.Optimizer)]
        self._parameter: Optional[torch.nn.Parameter] = None

    @contextlib.contextmanager
    def watch(self, has_stepped: Callable[[], bool]) -> Iterator[None]:
        """Around the body. A gradient of ones shows whether the program clears what the body before left."""
        with contextlib.ExitStack() as stack:
            if self._parameter is not None:
                self._parameter.grad = torch.ones_like(self._parameter)
                stack.callback(self._parameter.register_hook(self._check).remove)
            yield
        self.withdraw()
        if not has_stepped():
            self._parameter = next((
                each for optimizer in self._optimizers for group in optimizer.param_groups
                for each in group["params"] if each.requires_grad and _has_gradient(each)), None)

    def _check(self, _gradient: torch.Tensor) -> None:
        if self._parameter is not None and _has_gradient(self._parameter):
            raise ValueError(_REFUSAL)
        self.withdraw()

    def withdraw(self) -> None:
        """Ends the watch, and takes the gradient of ones away, so that it enters no sum."""
        if self._parameter is not None:
            self._parameter.grad = None
        self._parameter = None


def _has_gradient(parameter: torch.nn.Parameter) -> bool:
    return parameter.grad is not None and not parameter.grad.is_sparse and bool(parameter.grad.any())
