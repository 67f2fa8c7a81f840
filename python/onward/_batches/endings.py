"""Lets optimizer.step() and similar calls of a loop's body do nothing while they would be wrong.

They are wrong before all parts of a step are summed, and after a worker was lost in it.
"""
import contextlib
import functools
from typing import Any, Callable, Dict, Iterator, Optional, Tuple

import torch

# The methods that change optimizers, schedules, gradient scalers and averaged models.
_NAMES = ("step", "update", "unscale_", "update_parameters")
Ending = Tuple[Any, str, Any, Callable[..., Any]]  # an object, a method, its own attribute of that name, ours


class Endings:
    """The methods that change the objects of a loop after backward()."""

    def __init__(self, objects: Dict[str, Any], is_due: Callable[[], bool], takes_closure: bool,
                 note_step: Callable[[Any], None] = lambda _optimizer: None) -> None:
        """Each call first asks `is_due`, and does nothing if the answer is no."""
        self._is_due, self._takes_closure, self._note_step = is_due, takes_closure, note_step
        self.has_stepped = False  # the body has called step() of an optimizer or of a gradient scaler
        self._endings = [ending for each in objects.values() for ending in self._find(each)]

    def _find(self, target: Any) -> Iterator[Ending]:
        for name in _NAMES:
            method = getattr(target, name, None)
            if callable(method) and (name == "update_parameters" or not isinstance(target, torch.nn.Module)):
                yield target, name, vars(target).get(name), self._replace(target, name)
        if hasattr(target, "optimizer") and hasattr(target, "state_dict"):  # a schedule
            dump = target.state_dict
            yield target, "state_dict", vars(target).get("state_dict"), lambda: {
                name: each for name, each in dump().items()
                if not (name in (*_NAMES, "state_dict") and callable(each))}

    def _replace(self, target: Any, name: str) -> Callable[..., Any]:
        method, is_optimizer = getattr(target, name), isinstance(target, torch.optim.Optimizer)
        refuses_closure = is_optimizer and not self._takes_closure
        uses_gradients = name == "step" and (is_optimizer or hasattr(target, "unscale_"))

        @functools.wraps(method)
        def ending(*arguments: Any, **named: Any) -> Optional[Any]:
            if refuses_closure and any(callable(each) for each in (*arguments, *named.values())):
                raise TypeError("optimizer.step(closure) computes gradients of one part alone; expected an "
                                "optimizer that needs no closure, or a model of task.ddp()")
            self.has_stepped |= uses_gradients
            self._note_step(target)
            return method(*arguments, **named) if self._is_due() else None
        return ending

    @contextlib.contextmanager
    def guard(self) -> Iterator[None]:
        """Replaces the methods while the body runs, and no longer: a schedule saves all its attributes."""
        self.has_stepped = False
        for target, name, _, ending in self._endings:
            setattr(target, name, ending)
        try:
            yield
        finally:
            for target, name, own, _ in self._endings:
                if own is None:
                    delattr(target, name)
                else:
                    setattr(target, name, own)
