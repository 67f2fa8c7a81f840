"""What a step of a Trainer does beside computing: it changes attributes, and gathers metrics."""
import contextlib
import sys
from typing import Any, Callable, Dict, Iterator, List

import torch

from .._ranks.deferred import Gathered, Tape
from .._ranks.world import world
from .._values.copies import map_leaves
from ..trainers.attributes import replaced
from ..trainers.changes import Changes, Record
from ..trainers.session import Session
from . import private

_LARGE = 1 << 18  # elements
# These gather only for their logs, in every step.
_DEFERRING = ("trl.trainer.sft_trainer", "trl.trainer.dpo_trainer", "trl.trainer.reward_trainer")


def _join(tensors: List[torch.Tensor]) -> torch.Tensor:
    return torch.cat([torch.atleast_1d(each) for each in tensors])


def _is_cache(value: Any) -> bool:
    """Activations that a hook has stored stay on their worker."""
    leaves: List[Any] = []
    map_leaves(value, leaves.append)
    tensors = [each for each in leaves if isinstance(each, torch.Tensor)]
    return _LARGE < sum(each.numel() for each in tensors if each.is_floating_point() and each.requires_grad)


class Effects:
    """Lives as long as its Trainer."""

    def __init__(self, trainer: Any, session: Callable[[], Session]) -> None:
        self._trainer = trainer
        self.changes = Changes(trainer, private.own_attributes(), session, _is_cache)
        self._defers = False
        self.logs: List[Dict[str, float]] = []  # that the running rank has given to log()

    def begin(self, stage: str, defers: bool = True) -> None:
        """Is called before the parts of a step."""
        trainer, self._defers = self._trainer, defers
        self.changes.data = [trainer.train_dataset, trainer.eval_dataset]
        self.changes.begin(stage)

    @contextlib.contextmanager
    def recording(self) -> Iterator[Record]:
        """A part runs within this. The record is complete afterwards."""
        tape, accelerator, self.logs = Tape(), self._trainer.accelerator, []

        def deferring(gather: Callable[..., Any]) -> Callable[..., Any]:
            def method(*arguments: Any, **options: Any) -> Any:
                if options or not self._defers or not isinstance(arguments[0], torch.Tensor) \
                        or sys._getframe(1).f_globals.get("__name__") not in _DEFERRING:
                    return gather(*arguments, **options)
                return tape.gather(arguments[0], lambda own: _join([own] * world.size))
            return method

        state = self._trainer.state
        seen = state.num_input_tokens_seen  # GRPO counts its own.
        with replaced(accelerator, gather=deferring(accelerator.gather),
                      gather_for_metrics=deferring(accelerator.gather_for_metrics)), \
                self.changes.recording() as record:
            yield record
        record.update(tape=tape.dump(), logs=self.logs, tokens_seen=state.num_input_tokens_seen - seen)
        state.num_input_tokens_seen = seen

    def accepts(self, records: List[Record]) -> bool:
        """Puts the gathered metrics into the records. False: the ranks must run again, and defer nothing."""
        gathered = Gathered([each["tape"] for each in records], _join)
        if not gathered.is_valid():
            self._defers = False
            return False
        for each in records:
            del each["tape"]
            each.update({kind: gathered.resolve(each[kind]) for kind in ("appended", "changed", "logs")})
        return True
