"""The loop of a PyTorch program: for batch in task.batches(...)."""
import contextlib
import copy
import os
from typing import Any, Dict, Iterator

import torch

from .._runtime import runtime
from .._runtime.member import Member
from .._torch import torch_private
from .._torch.model import use_one_thread
from .._values import seeds, tree
from . import data
from .buffers import Buffers, find_places
from .endings import Endings
from .gradients import Gradients
from .leftovers import Leftovers
from .misuse import Misuse
from .state import Snapshot, State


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
            for group in optimizer.param_groups if isinstance(optimizer, torch.optim.SparseAdam) else ():
                for parameter in group["params"]:
                    parameter.grad = torch.ones_like(parameter).to_sparse(1)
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

    def __init__(self, task: Member, source: Any, objects: Dict[str, Any]) -> None:
        self._task = task
        # Generators are seeded for each part, so that its random numbers do not depend on earlier parts.
        self._generators = [each for each in objects.values() if seeds.is_generator(each)]
        self.objects = {name: each for name, each in objects.items() if not seeds.is_generator(each)}
        for name, each in self.objects.items():
            if not (hasattr(each, "state_dict") and hasattr(each, "load_state_dict")):
                raise TypeError(f"batches: {name} is a {type(each).__name__}; expected an object with "
                                "state_dict() and load_state_dict(), or a random generator. task.keep() of "
                                "the loop over task.steps() takes plain values, too "
                                "(doc/users/reference/python.md)")
        use_one_thread()
        seeds.plant(task.seed)
        self.source = data.make_source(task, source)
        self.state = State(task, self.objects, _measure(self.objects))
        self.state.save()
        self.leftovers = Leftovers(self.objects)

    def restore(self) -> None:
        """Goes back to the newest complete step."""
        self.leftovers.withdraw()
        self.state.load()
        for each in self.objects.values():
            if hasattr(each, "unscale_"):
                torch_private.reset_scaler(each)

    def plant(self, step: int, part: int) -> None:
        """Seeds all random generators for a part."""
        seeds.plant(seeds.mix(self._task.seed, step, part), self._generators)


def summed(task: Member, source: Any, objects: Dict[str, Any]) -> Iterator[Any]:
    """Yields the parts of this worker, step by step. onward sums the gradients."""
    loop = Loop(task, source, objects)
    misuse = Misuse(task, loop.objects, source)
    buffers = Buffers(task, find_places(objects))
    gradients = Gradients(task, objects, buffers, loop.leftovers, misuse)
    endings = Endings(objects, gradients.is_due, takes_closure=False, note_step=misuse.note_step)
    pieces: Iterator[data.Piece] = iter(())
    gradients.find()  # takes memory now, and not in the first step of a replacement, when others wait
    for step in task:
        parts = list(task.own_parts)
        if task.changed:
            loop.restore()
            pieces = loop.source.pieces(step, [[part] for part in parts])
        misuse.begin_step(step)
        gradients.begin_step()
        buffers.begin_step()
        for part in parts:
            piece = next(pieces)
            gradients.begin_part(part, piece.share, part == parts[-1])
            misuse.begin_part(part == parts[-1])
            loop.plant(step, part)
            task.hold_gradients = gradients.hold
            with endings.guard(), loop.leftovers.watch(lambda: endings.has_stepped):
                yield piece.batch
            gradients.settle()
            buffers.end_part()
            if not task.lost:
                misuse.end_part()
        if not gradients.is_finite:
            with contextlib.suppress(runtime.Error):  # The program may use all names of metrics.
                task.runtime.metric("not_finite", float(tree.has_nan(Snapshot(loop.objects).tensors)))
        if not task.lost:
            loop.state.save()
    if task.changed:
        loop.state.load()  # all steps were complete before this start
