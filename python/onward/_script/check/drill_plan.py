"""Watches the plain run of a drill, and chooses how long the runs are and where the faults strike.

Scripts make most of their late objects at an epoch's end or in an evaluation. So the copy comes behind both,
and as late as it can with another epoch's end still ahead.
"""
import time
from typing import Any, Dict, List, Optional

import torch

from .. import place

# A script that ends within _SHORT_S is run to its end. None is watched for much longer than _LONG_S.
_SHORT_S, _LONG_S = 20.0, 180.0
_USUAL_STEPS, _LEAST_STEPS = 24, 10
_ROOM = 7  # The kill, the stop and the witness steps follow the copy.


class Survey:
    def __init__(self, collector: Any) -> None:
        self._step, self._begin_s = 0, 0.0
        self._epoch_ends: List[int] = []
        self._evaluated: Optional[int] = None  # the step after the first evaluation
        self._passes = 0  # of modules in this step, without gradients or in eval mode
        self._usual_passes: Optional[int] = None  # A frozen teacher makes such passes in every step.
        self._dataset: Optional[int] = None  # the ID of the one that is trained on
        collector.note_loader = self._note_loader
        torch.nn.modules.module.register_module_forward_pre_hook(self._note_pass)

    def _note_pass(self, module: Any, _arguments: Any) -> None:
        if place.is_on() and not (module.training and torch.is_grad_enabled()):
            self._passes += 1

    def _note_loader(self, iterator: Any) -> None:
        dataset, trains = id(getattr(iterator, "_dataset", None)), torch.is_grad_enabled()
        if self._step == 0 and trains:
            self._dataset = dataset
        elif (dataset, getattr(iterator, "_num_yielded", 0)) == (self._dataset, 1) and trains:
            self.end_epoch()

    def end_epoch(self) -> None:
        if self._step not in self._epoch_ends[-1:]:
            self._epoch_ends.append(self._step)

    def end_step(self, step: int) -> None:
        passes, self._passes, self._step = self._passes, 0, step
        if step == 1:  # The passes of step 1 include those of the setup.
            self._begin_s = time.monotonic()
            return
        if self._usual_passes is not None and passes != self._usual_passes and self._evaluated is None:
            self._evaluated = step
        self._usual_passes = passes

    def has_seen_enough(self) -> bool:
        passed_s = time.monotonic() - self._begin_s
        if passed_s > _LONG_S:
            return self._step >= _LEAST_STEPS
        if passed_s < _SHORT_S or self._step < _USUAL_STEPS or not self._epoch_ends or not self._evaluated:
            return False
        return self._epoch_ends[-1] > max(self._epoch_ends[0], self._evaluated) + _ROOM

    def plan(self) -> Dict[str, Any]:
        steps = self._step
        firsts = {"epoch": self._epoch_ends[0] if self._epoch_ends else None, "evaluation": self._evaluated}
        reached = {name: step for name, step in firsts.items() if step is not None and step < steps - _ROOM}
        behind = max(reached.values(), default=0)
        ends = [each for each in self._epoch_ends if behind + 1 < each < steps]
        if reached and ends:
            before = max([behind, *ends[-2:-1]])
            copy = max(behind + 1, min((before + ends[-1]) // 2, ends[-1] - _ROOM))
        else:
            copy = max(behind + 1, steps * 3 // 4)
        copy = max(2, min(copy, steps - _ROOM))
        return {"steps": steps, "copy": copy, "stop": copy + (2 if steps - copy >= _ROOM else 1),
                "has_epoch": "epoch" in reached, "has_evaluation": "evaluation" in reached,
                "has_later_epoch": bool(self._epoch_ends) and self._epoch_ends[-1] >= copy}
