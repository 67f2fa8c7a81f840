"""Checks on a few items that the parts of a batch give what the whole gives. Ranks need no check."""
import math
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Sequence, TypeVar

import torch

from .._torch import torch_private
from .._torch.followers import Followers
from .._torch.model import Model
from .._values import seeds
from ..task import Task

ITEMS, GROUPS = 4, 2  # So many items are computed at once, so many times.
ADVICE = "`onward run --ranks N' cuts no batch (doc/users/reference/trainers.md)"
_SAMPLES = 4096  # of each gradient
Result = TypeVar("Result")
Run = Callable[[], Any]  # calls backward() for the whole, or for one part with its weight


class _Outcome(NamedTuple):
    gradient: torch.Tensor
    buffers: Dict[str, torch.Tensor]  # the mean change of each


class Difference(NamedTuple):
    """Between the parts and the whole."""

    share: float
    subject: str

    @property
    def is_measured(self) -> bool:
        """False: the parts have failed, perhaps only since they are so small."""
        return math.isfinite(self.share)

    def __str__(self) -> str:
        return (f"the parts of a batch do not give {self.subject} of the whole: on a few items they are "
                f"{self.share:.0%} off. {ADVICE}")


def _sample(parameter: torch.Tensor) -> torch.Tensor:
    stride = parameter.numel() // _SAMPLES | 1
    if parameter.grad is None:
        return torch.zeros(-(-parameter.numel() // stride), dtype=torch.float64)
    return parameter.grad.detach().to_dense().reshape(-1)[::stride].real.cpu().double() * math.sqrt(stride)


def _distance(one: torch.Tensor, other: torch.Tensor) -> float:
    return float(((one - other).norm() / other.norm().clamp(min=1e-7)).nan_to_num(0, posinf=0))  # for fp16


def attempt(task: Task, generators: List[Any], choose: Callable[[], Result], usual: Result) -> Result:
    """Calls choose() on one worker, and leaves those and the kept generators as the other workers have them.

    The check must not end a training, as by its need for memory, or by a collator that wants full batches.
    """
    generators = [*generators, *filter(seeds.is_generator, task.step_loop.kept.objects())]
    states = seeds.snapshot(generators)
    try:
        return choose()
    except Exception as error:
        task.runtime.warn(f"the parts of a batch could not be compared with the whole: {error!r}")
        return usual
    finally:
        seeds.restore(states, generators)


class Trial:
    """Runs within Session.once(), which restores the generators and the modules' modes."""

    def __init__(self, model: Model, is_rounded: bool) -> None:
        self._model, self._followers = model, Followers()
        is_rounded |= any(each.element_size() < 4 for each in model.parameters)
        self._tolerance = 0.1 if is_rounded else 0.01
        self._wholes: List[_Outcome] = []

    def _measure(self, runs: Sequence[Run], seed: int = 0) -> _Outcome:
        """Leaves the gradients, the buffers and the frozen weights as they were."""
        trained = [each for each in self._model.parameters if each.requires_grad]
        held = [each.grad for each in trained]
        changes: Dict[str, Any] = {}
        buffers = [(f"{name} {number}", place, name, each, each.clone())
                   for number, place in enumerate(map(torch_private.own_buffers, self._model.modules))
                   for name, each in place.items() if each is not None]
        try:
            for each in trained:
                each.grad = None
            for run in runs:
                seeds.plant(seed)
                self._followers.begin(self._model, True)
                try:
                    run()
                finally:
                    self._followers.end_part()
                    self._followers.begin_part()
                    for key, place, name, tensor, old in buffers:
                        now, place[name] = place[name], tensor
                        if now is not None and now.shape == old.shape and not torch.equal(now, old):
                            changes[key] = changes.get(key, 0) + (now.double() - old.double()) / len(runs)
                        tensor.data = tensor.data.copy_(old) if tensor.shape == old.shape else old.clone()
            return _Outcome(torch.cat(list(map(_sample, trained))), changes)
        finally:
            for each, gradient in zip(trained, held):
                each.grad = gradient

    def begin(self, wholes: Sequence[Run]) -> bool:
        """Computes each group of items at once. False: that is random, so nothing can be said."""
        for is_thorough in False, True:  # Some modules drop values by a function, if they are in training.
            for each in self._model.modules:
                if is_thorough or any("Dropout" in kind.__name__ or "BatchNorm" in kind.__name__
                                      for kind in type(each).__mro__):
                    each.training = False
            self._wholes = [self._measure([each]) for each in wholes]
            again = self._measure(wholes[:1], seed=1)
            if _distance(again.gradient, self._wholes[0].gradient) < self._tolerance / 10:
                return True
        return False

    def compare(self, groups: Callable[[], Sequence[Sequence[Run]]]) -> Optional[Difference]:
        """groups() gives the parts of each group. Parts that fail are infinitely far off."""
        try:
            outcomes = list(zip(map(self._measure, groups()), self._wholes))
        except Exception:
            return Difference(math.inf, "the gradient")
        found = [Difference(_distance(parts.gradient, whole.gradient), "the gradient")
                 for parts, whole in outcomes]
        found += [Difference(_distance(parts.buffers.get(key, 0 * change), change),
                             f"the buffer `{key.split()[0]}'")
                  for parts, whole in outcomes for key, change in whole.buffers.items()]
        return max(found) if max(found).share > self._tolerance else None
