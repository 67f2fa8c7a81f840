"""Shares out a training_step() that calls manual_backward() and steps its optimizers itself.

Such a step cannot run once for each part, since it changes the weights on its way. So every worker runs the
*leading* call, on the first part alone, and only that call steps optimizers and schedulers. Each of its
manual_backward() calls is one task.split(): every part *rehearses* the step from its top, on the weights that
the leading call had at each point, and computes only the gradient that is asked for.
"""
import copy
from typing import Any, Callable, Dict, List, Optional

import torch

from .._data.ranks import RankBatch
from .._ranks.world import world
from .._values import seeds
from ..task import Task
from ..trainers.changes import have_equal_values
from .effects import Effects, Record
from .private import pl

Gradients = List[Optional[torch.Tensor]]


def take_gradients(parameters: List[torch.Tensor]) -> Gradients:
    """Returns the gradients, and leaves none."""
    gradients = [each.grad for each in parameters]
    for each in parameters:
        each.grad = None
    return gradients


def add_gradients(parameters: List[torch.Tensor], gradients: Gradients) -> None:
    """Adds as backward() does."""
    for parameter, gradient in zip(parameters, gradients):
        if gradient is not None:
            parameter.grad = gradient if parameter.grad is None else parameter.grad + gradient


def _values(tensors: List[torch.Tensor]) -> List[torch.Tensor]:
    return [each.detach().clone() for each in tensors]


def _set_values(tensors: List[torch.Tensor], values: List[torch.Tensor]) -> None:
    for tensor, value in zip(tensors, values):
        # `data' keeps a weight's count of changes, which split() watches.
        (tensor.data if isinstance(tensor, torch.nn.Parameter) else tensor.detach()).copy_(value)


def _mend_logs(leading: Record, rehearsals: List[Record]) -> None:
    """A rehearsal lacks the summed gradient, so it would log 0 as the norm of that, say.

    Such a value is equal on all ranks, and is taken from the leading call.
    """
    for right, *entries in zip(leading["logs"], *(each["logs"] for each in rehearsals)):
        if all(each["name"] == right["name"] and have_equal_values(each["value"], entries[0]["value"])
               for each in entries):
            for each in entries:
                each["value"] = right["value"]


class _Settings:
    """All that a rehearsal may change, apart from tensors."""

    def __init__(self, module: pl.LightningModule) -> None:
        trainer, self._module = module.trainer, module
        self._flags = [(each, each.requires_grad) for each in module.parameters()]
        self._modes = [(each, each.training) for each in module.modules()]
        self._toggled = dict(module._param_requires_grad_state)
        self._groups = [(group, dict(group)) for each in trainer.optimizers for group in each.param_groups]
        stateful = [trainer.fit_loop.epoch_loop.manual_optimization.optim_step_progress,
                    *(each.scheduler for each in trainer.lr_scheduler_configs)]
        self._states = [(each, copy.deepcopy(each.state_dict())) for each in stateful]

    def restore(self) -> None:
        for parameter, flag in self._flags:
            parameter.requires_grad_(flag)
        for module, mode in self._modes:
            module.training = mode
        self._module._param_requires_grad_state = dict(self._toggled)
        for owner, state in self._states:
            owner.load_state_dict(copy.deepcopy(state))
        for group, settings in self._groups:
            group.update(settings)


class ManualStep:
    """One batch. `run(piece)` calls training_step()."""

    def __init__(self, module: pl.LightningModule, task: Task, effects: Effects, batch: RankBatch,
                 run: Callable[[Any], Any]) -> None:
        self._module, self._task, self._effects, self._batch, self._run = module, task, effects, batch, run
        self._parameters: List[torch.Tensor] = list(module.parameters())
        self._buffers = list(module.buffers())
        self._settings, self._first_buffers = _Settings(module), _values(self._buffers)
        self._last_buffers = self._first_buffers
        self._weights = [_values(self._parameters)]  # at first, and after each step of an optimizer
        self._backwards = 0  # of the leading call
        self.is_rehearsal = False
        # These are of the running rehearsal:
        self._passed: Dict[str, int] = {}
        self._gradients: Gradients = []

    def lead(self) -> None:
        """Runs the step. Afterwards task.collected has the records of the ranks."""
        piece = self._batch.cut(0, world.size)
        with world.playing(0), self._effects.recording(piece) as record:
            self._run(piece)
            if self._backwards == 0:
                self.share_backward()
        _set_values(self._buffers, self._last_buffers)
        _mend_logs(record, self._task.collected)

    def share_backward(self) -> None:
        """Takes the place of the leading call's backward()."""
        settings, held = _Settings(self._module), take_gradients(self._parameters)
        weights, buffers = _values(self._parameters), _values(self._buffers)
        if len(self._weights) > 1:
            self._weights[-1] = weights  # The program may have clipped them since its optimizer stepped.
        _set_values(self._buffers, self._first_buffers)
        self.is_rehearsal = True
        for ranks in self._task.split(range(world.size)):
            self._rehearse(ranks.start)
            settings.restore()
            _set_values(self._parameters, weights)
            take_gradients(self._parameters)
            add_gradients(self._parameters, self._gradients)
        self.is_rehearsal, self._gradients = False, []
        self._backwards += 1
        self._last_buffers = _values(self._buffers)
        _set_values(self._buffers, buffers)
        total = take_gradients(self._parameters)
        add_gradients(self._parameters, held)
        add_gradients(self._parameters, total)

    def _rehearse(self, rank: int) -> None:
        self._settings.restore()
        _set_values(self._parameters, self._weights[0])
        self._passed, self._gradients = {"backward": 0, "step": 0}, []
        # All rehearsals of a part draw the same numbers, as one call would.
        seed = self._task.step_loop.position.seed or 0
        seeds.plant(seeds.mix(seed, self._task.step, -2, rank))
        piece = self._batch.cut(rank, world.size)
        with self._effects.recording(piece) as record:
            record["output"] = self._run(piece)
        self._task.collect(record)

    def rehearse_backward(self, backward: Callable[[], None]) -> None:
        """Takes the place of a rehearsal's backward()."""
        if self._passed["backward"] == self._backwards:
            backward()
            self._gradients = take_gradients(self._parameters)
        self._passed["backward"] += 1

    def after_step(self) -> None:
        """An optimizer has stepped in the leading call, or would have in a rehearsal."""
        if not self.is_rehearsal:
            self._weights.append(_values(self._parameters))
            return
        self._passed["step"] += 1
        if self._passed["step"] < len(self._weights):
            _set_values(self._parameters, self._weights[self._passed["step"]])
