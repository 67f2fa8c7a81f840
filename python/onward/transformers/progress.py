"""The state of a Trainer beside its model and optimizer, and the way of a newcomer into its loop."""
import dataclasses
import os
from typing import Any, Dict, List

import transformers
from transformers.trainer import TRAINER_STATE_NAME

from ..trainers import attributes
from ..trainers.changes import Changes
from ..trainers.session import Session
from ..trainers.variables import TrainerVariables
from . import private
from .callbacks import is_reporter

_OF_PROCESS = ("is_world_process_zero", "is_local_process_zero")
_LIMITS = ("max_steps", "num_train_epochs")
_OF_STATE = frozenset(each.name for each in dataclasses.fields(transformers.TrainerState))


@dataclasses.dataclass
class Place:
    """Where the Trainer's loop is. The loop has these numbers in local variables."""

    epoch: int = -1
    step: int = 0  # in the epoch
    skipped: int = 0  # steps of the epoch that a checkpoint of the user's had done
    steps_per_epoch: int = 1
    planned: Any = None  # the values of _LIMITS that the script has asked for
    running_loss: Any = 0.0  # since the last line of the log; mostly a tensor, which costs no wait for a GPU


class Progress:
    """Feeds the Trainer's loop from task.steps(), and is kept for newcomers and checkpoints."""

    def __init__(self, trainer: Any, session: Session, data: Any, changes: Changes) -> None:
        """data(epoch, skipped) gives the steps of an epoch."""
        self._trainer, self._session, self._data = trainer, session, data
        self.place, self._changes = Place(), changes
        self.carried_loss = 0.0  # the running loss, which a newcomer has yet to give to its loop
        self._steps: Any = None
        self._has_ended = False
        self._epoch_iterator: Any = None
        self._epochs: Any = session.begin_training(self)
        self.is_finished = self._epochs is None  # by the other workers

    def _callbacks(self) -> List[Any]:
        return [each for each in self._trainer.callback_handler.callbacks if not is_reporter(each)]

    def _list_kept(self) -> Dict[str, Any]:
        trainer, scaler = self._trainer, self._trainer.accelerator.scaler
        return {"model": trainer.model, "scheduler": trainer.lr_scheduler,
                "optimizer": getattr(trainer.optimizer, "optimizer", trainer.optimizer),
                **({"scaler": scaler} if scaler else {}),
                "helpers": attributes.find_helpers(self._callbacks(), trainer.model),
                "modules": attributes.find_modules(trainer, trainer.model)}

    def watch_variables(self) -> None:
        """Is called when the Trainer has made all its objects, and before its callbacks begin."""
        trainer, session = self._trainer, self._session
        self._changes.include(trainer.state, _OF_STATE)
        self.place.planned = None if self.is_finished else {
            name: getattr(trainer.state, name) for name in _LIMITS}
        owners = {f"callback {number}": (each, ()) for number, each in enumerate(self._callbacks())}
        variables = session.task.step_loop.variables = TrainerVariables(
            {"trainer": (trainer, private.own_attributes()), **owners}, self._changes, self._list_kept,
            session.warn)
        variables.add_data("training", trainer.train_dataset, trainer.data_collator)
        variables.add_data("evaluation", trainer.eval_dataset)

    def state_dict(self) -> Dict[str, Any]:
        trainer = self._trainer
        return {"place": dict(vars(self.place)), "control": dict(vars(trainer.control)),
                "state": {name: value for name, value in vars(trainer.state).items()
                          if name not in _OF_PROCESS},
                "counters": {name: getattr(trainer, name) for name in private.COUNTERS
                             if hasattr(trainer, name)}}

    def load_state_dict(self, state: Dict[str, Any]) -> None:
        trainer = self._trainer
        planned, self.place = self.place.planned, Place(**state["place"])
        self.carried_loss = float(self.place.running_loss)
        vars(trainer.control).update(state["control"])
        vars(trainer.state).update(state["state"])
        if planned:  # The script may ask for more now. A limit that a callback has set stays.
            vars(trainer.state).update({name: planned[name] for name in _LIMITS if not self.place.planned
                                        or self.place.planned[name] == state["state"][name]})
            self.place.planned = planned
        vars(trainer).update(state["counters"])
        for callback, each in zip(self._callbacks(), state.get("callbacks", ())):  # as of onward 0.4
            attributes.load(callback, each)
        if "attributes" in state:
            self._changes.load_state_dict(state["attributes"])
        self._changes.load(self._changes.state)

    def write_entry(self, folder: str) -> None:
        """Writes a checkpoint without weights, from which the Trainer resumes at the others' step."""
        place = self.place
        state = transformers.TrainerState(**{name: value for name, value in vars(self._trainer.state).items()
                                             if name in _OF_STATE})
        state.global_step = place.epoch * place.steps_per_epoch + min(place.step, place.steps_per_epoch - 1)
        state.save_to_json(os.path.join(folder, TRAINER_STATE_NAME))

    def _begin_epoch(self) -> None:
        trainer, place, task = self._trainer, self.place, self._session.task
        self.close()
        if self._steps is not None:
            place.epoch, place.step, place.skipped = place.epoch + 1, 0, 0
            next(self._epochs, None)
        elif not self._session.is_arriving:
            place.epoch, done = divmod(trainer.state.global_step, place.steps_per_epoch)
            place.step = place.skipped = 0 if trainer.args.ignore_data_skip else done
        task.keep(**self._list_kept())
        self._session.begin_pass()
        self._steps = task.steps(self._data(place.epoch, place.skipped))

    def next_step(self, epoch_iterator: Any) -> Any:
        """The batch of the next step, or None. The Trainer makes a new iterator for each epoch."""
        if epoch_iterator is not self._epoch_iterator:
            self._epoch_iterator = epoch_iterator
            self._begin_epoch()
        state, is_arriving = self._trainer.state, self._session.is_arriving
        batch = next(self._steps, None)
        if is_arriving:  # The state may be that of a complete training.
            is_over = self._trainer.control.should_training_stop = state.global_step >= state.max_steps
            batch = None if is_over else batch
        self._session.follow_lineup()
        self.place.step += 1
        self._session.task.step_loop.rollback.is_last_step |= self._may_be_last_step()
        return batch

    def end_step(self) -> None:
        """Is called when the Trainer has logged, evaluated and saved, after each step and each epoch."""
        state, steps = self._trainer.state, self._session.task.step_loop
        if self._has_ended or not steps.source or not self._trainer.control.should_training_stop:
            return
        self._has_ended = True
        steps.note_ending("a callback has stopped its training" if state.global_step < state.max_steps else
                          "its epochs have only one step" if self.place.steps_per_epoch == 1 else "")

    def _may_be_last_step(self) -> bool:
        state, place = self._trainer.state, self.place
        evaluates = place.step == place.steps_per_epoch or \
            state.eval_steps and (state.global_step + 1) % state.eval_steps == 0
        return bool(state.global_step + 1 == state.max_steps or evaluates and any(
            each.early_stopping_patience_counter + 1 >= each.early_stopping_patience
            for each in self._callbacks() if isinstance(each, transformers.EarlyStoppingCallback)))

    def close(self) -> None:
        """Ends the loop over the steps of an epoch."""
        if self._steps is not None:
            self._steps.close()
