"""The loop of a PyTorch program: for batch in task.batches(...)."""
import copy
import os
from typing import Any, Dict, Iterator

import torch

from . import data, seeds
from .buffers import Buffers, find_places
from .endings import Endings
from .gradients import Gradients
from .leftovers import Leftovers
from .state import Snapshot, State
from .task import Task


def _measure(objects: Dict[str, Any]) -> Snapshot:
    """The state with the tensors that optimizers make in their first step: the library needs room for them.

    A process that replaces a lost one keeps these tensors. The state of the other workers is written into
    them, which is faster than making them while the workers wait.
    """
    is_replacement = "ONWARD_SPAWNED" in os.environ
    optimizers = [each for each in objects.values() if isinstance(each, torch.optim.Optimizer)]
    fresh = [each for each in optimizers if not each.state]
    parameters = [parameter for each in fresh for group in each.param_groups for parameter in group["params"]]
    before = [(parameter.detach().clone(), parameter.grad) for parameter in parameters]
    states = [copy.deepcopy(each.state_dict()) for each in fresh]
    try:
        for parameter in parameters:
            parameter.grad = torch.zeros_like(parameter)
        for optimizer in fresh:
            type(optimizer).step(optimizer)
        return Snapshot(objects)
    finally:
        with torch.no_grad():
            for parameter, (value, gradient) in zip(parameters, before):
                parameter.copy_(value)
                parameter.grad = gradient
        for optimizer, state in zip(fresh, states if not is_replacement else ()):
            optimizer.load_state_dict(state)


class Loop:
    """What both kinds of loops need: the state, and the source of the batches."""

    def __init__(self, task: Task, source: Any, objects: Dict[str, Any]) -> None:
        self._task = task
        # Generators are seeded for each part, so that its random numbers do not depend on earlier parts.
        self._generators = [each for each in objects.values() if seeds.is_generator(each)]
        self.objects = {name: each for name, each in objects.items() if not seeds.is_generator(each)}
        for name, each in self.objects.items():
            if not (hasattr(each, "state_dict") and hasattr(each, "load_state_dict")):
                raise TypeError(f"batches: {name} is a {type(each).__name__}; expected an object with "
                                "state_dict() and load_state_dict(), or a random generator")
        if "OMP_NUM_THREADS" not in os.environ:
            torch.set_num_threads(1)  # else each worker would take all cores
        seeds.plant(task.seed)
        self.source = data.make_source(task, source)
        self.state = State(task, self.objects, _measure(self.objects))
        self.state.save()
        self.leftovers = Leftovers(self.objects)

    def restore(self) -> None:
        """Goes back to the newest complete step."""
        self.leftovers.withdraw()
        self.state.load()

    def plant(self, step: int, part: int) -> None:
        """Seeds all random generators for a part."""
        seeds.plant(seeds.mix(self._task.seed, step, part), self._generators)


def summed(task: Task, source: Any, objects: Dict[str, Any]) -> Iterator[Any]:
    """Yields the parts of this worker, step by step. onward sums the gradients."""
    loop = Loop(task, source, objects)
    buffers = Buffers(task, find_places(objects))
    gradients = Gradients(task, objects, buffers, loop.leftovers)
    endings = Endings(objects, gradients.is_due, takes_closure=False)
    pieces: Iterator[data.Piece] = iter(())
    gradients.find()  # takes memory now, and not in the first step of a replacement, when others wait
    for step in task:
        parts = list(task.own_parts)
        if task.changed:
            loop.restore()
            pieces = loop.source.pieces(step, [[part] for part in parts])
        gradients.begin_step()
        buffers.begin_step()
        for part in parts:
            piece = next(pieces)
            gradients.begin_part(part, piece.share, part == parts[-1])
            loop.plant(step, part)
            task._hold = gradients.hold
            with endings.guard(), loop.leftovers.watch(lambda: endings.has_stepped):
                yield piece.batch
            gradients.settle()
            buffers.end_part()
        if not task.lost:
            loop.state.save()
    if task.changed:
        loop.state.load()  # all steps were complete before this start
