"""The state of a Trainer beside its model and optimizer, and the way of a newcomer into its loop."""
import dataclasses
import os
from typing import Any, Dict, Iterator, List, Optional

import transformers
from transformers.trainer import TRAINER_STATE_NAME

from .._values import cutting
from ..trainers import attributes
from ..trainers.session import Session
from .batches import StepData
from .callbacks import is_reporter

_COUNTERS = ("_total_loss_scalar", "_globalstep_last_logged", "_initial_global_step", "current_flos",
             "_initial_num_input_tokens_seen")
_OF_PROCESS = ("is_world_process_zero", "is_local_process_zero")


@dataclasses.dataclass
class Place:
    """Where the Trainer's loop is. The loop has these numbers in local variables."""

    epoch: int = -1
    step: int = 0  # in the epoch
    skipped: int = 0  # steps of the epoch that a checkpoint of the user's had done
    steps_per_epoch: int = 1
    running_loss: float = 0.0  # since the last line of the log


class Progress:
    """Feeds the Trainer's loop from task.steps(), and is kept for newcomers and checkpoints."""

    def __init__(self, trainer: Any, session: Session) -> None:
        self._trainer, self._session = trainer, session
        self.place = Place()
        self.carried_loss = 0.0  # the running loss, which a newcomer has yet to give to its loop
        self._data: Optional[StepData] = None
        self._steps: Any = None
        self._epoch_iterator: Any = None
        session.task.keep(trainer=self)
        self._epochs: Iterator[int] = session.begin_training("train()")
        next(self._epochs, None)

    def _callbacks(self) -> List[Any]:
        return [each for each in self._trainer.callback_handler.callbacks if not is_reporter(each)]

    def state_dict(self) -> Dict[str, Any]:
        trainer = self._trainer
        return {"place": dataclasses.asdict(self.place), "control": attributes.dump(trainer.control),
                "state": {name: value for name, value in vars(trainer.state).items()
                          if name not in _OF_PROCESS},
                "counters": {name: getattr(trainer, name) for name in _COUNTERS if hasattr(trainer, name)},
                "callbacks": [attributes.dump(each) for each in self._callbacks()]}

    def load_state_dict(self, state: Dict[str, Any]) -> None:
        trainer = self._trainer
        self.place = Place(**state["place"])
        self.carried_loss = self.place.running_loss
        vars(trainer.control).update(state["control"])
        vars(trainer.state).update(state["state"])
        vars(trainer).update(state["counters"])
        for callback, each in zip(self._callbacks(), state["callbacks"]):
            attributes.load(callback, each)

    def write_entry(self, folder: str) -> None:
        """Writes a checkpoint without weights, from which the Trainer resumes at the others' step."""
        place, known = self.place, {each.name for each in dataclasses.fields(transformers.TrainerState)}
        state = transformers.TrainerState(**{name: value for name, value in vars(self._trainer.state).items()
                                             if name in known})
        state.global_step = place.epoch * place.steps_per_epoch + place.step
        state.save_to_json(os.path.join(folder, TRAINER_STATE_NAME))

    def _begin_epoch(self) -> None:
        trainer, place, task = self._trainer, self.place, self._session.task
        self.close()
        if self._data is None:
            self._data = StepData(trainer.callback_handler.train_dataloader,
                                  trainer.args.gradient_accumulation_steps)
            task.keep(model=trainer.model, scheduler=trainer.lr_scheduler,
                      optimizer=getattr(trainer.optimizer, "optimizer", trainer.optimizer),
                      **({"scaler": trainer.accelerator.scaler} if trainer.accelerator.scaler else {}))
            if not self._session.is_arriving:
                place.epoch, done = divmod(trainer.state.global_step, place.steps_per_epoch)
                place.step = place.skipped = 0 if trainer.args.ignore_data_skip else done
        else:
            place.epoch, place.step, place.skipped = place.epoch + 1, 0, 0
            next(self._epochs, None)
        task.keep(helpers=attributes.find_helpers(self._callbacks(), trainer.model))
        self._steps = task.steps(self._data.after(place.skipped))

    def next_step(self, epoch_iterator: Any) -> List[Any]:
        """The micro-batches of the next step, or none. The Trainer makes a new iterator for each epoch."""
        if epoch_iterator is not self._epoch_iterator:
            self._epoch_iterator = epoch_iterator
            self._begin_epoch()
        batch: Any = next(self._steps, [])
        self._session.follow_lineup()
        self.place.step += 1
        return list(batch.whole if isinstance(batch, cutting.Batch) else batch)

    def close(self) -> None:
        """Ends the loop over the steps of an epoch."""
        if self._steps is not None:
            self._steps.close()
