"""Shares out training_step(), validation_step() and test_step()."""
import math
from typing import Any, Callable, Dict, List, Mapping, Optional

import torch

from .._ranks.world import world
from ..trainers.session import Session
from . import fsdp, rank_loaders, refusals
from .effects import Effects, Record
from .manual import Gradients, ManualStep, add_gradients, take_gradients
from .private import is_of_lightning, is_overridden, pl
from .shared_batches import SharedBatches

_MOST_TRAINING_METRICS = 4  # The other names are left for the validation.


def _may_be_last_step(trainer: pl.Trainer) -> bool:
    is_impatient = any(each.wait_count + 1 >= each.patience for each in trainer.early_stopping_callbacks)
    validates = (trainer.fit_loop.epoch_loop.batch_idx + 1) % (trainer.val_check_batch or math.inf) == 0
    return bool(trainer.global_step + 1 == trainer.max_steps or is_impatient and validates
                or trainer.is_last_batch
                and (is_impatient or trainer.current_epoch + 1 == trainer.max_epochs))


def _loss_in(output: Any) -> Any:
    return output.get("loss") if isinstance(output, Mapping) else output


class SharedSteps:
    """During one fit(), validate() or test()."""

    def __init__(self, trainer: pl.Trainer, session: Session) -> None:
        self._trainer, self._module, self._session = trainer, trainer.lightning_module, session
        self._task, self.effects = session.task, Effects(self._module, session)
        self._is_sharded = bool(fsdp.Shards.of(self._module))
        self.held: Dict[str, Gradients] = {}  # Sharded gradients outlive task.split() only if they are kept.
        self._gradients: Gradients = []  # from training_step() to backward()
        self._shared = SharedBatches(trainer, session, self.effects)
        self.manual: Optional[ManualStep] = None
        self._shares_validation = True

    def state_dict(self) -> Dict[str, Any]:
        return {"shares_validation": self._shares_validation}

    def load_state_dict(self, state: Dict[str, Any]) -> None:
        self._shares_validation = state["shares_validation"]
        if state.get("changes"):
            self.effects.changes.load_state_dict(state["changes"])

    def transfer(self, batch: Any, loader_index: int = 0) -> Any:
        """What Lightning's loops do to a batch before the step."""
        batch = self._trainer.precision_plugin.convert_input(batch)
        batch = self._module._on_before_batch_transfer(batch, dataloader_idx=loader_index)
        return self._trainer.strategy.batch_to_device(batch, dataloader_idx=loader_index)

    # ---- training --------------------------------------------------------------------------------
    def train(self, batch: Any, run: Callable[[Any, int], Any]) -> Any:
        """run(piece, ahead) is the inherited training_step(), for the batch so far behind the running one."""
        session = self._session
        session.begin_ranks("Lightning's Trainer", batch, self._trainer.accumulate_grad_batches > 1)
        self.effects.changes.begin("training")

        def run_part(piece: Any, ahead: int = 0) -> Any:
            return run(self.transfer(piece), ahead)

        self._task.step_loop.start.enter_split()
        self._task.step_loop.rollback.is_last_step |= _may_be_last_step(self._trainer)
        if self._module.automatic_optimization:
            self._share(batch, run_part)
        else:
            self.manual = ManualStep(self._module, self._task, self.effects, batch, run_part)
            self.manual.lead()
            self.manual = None
        session.replace_lost_writer(self._task.collected)
        return self._replay()

    def _share(self, batch: Any, run: Callable[[Any, int], Any]) -> None:
        """Lightning clears the gradients behind training_step(), so they wait for backward()."""
        module, task, trainer = self._module, self._task, self._trainer
        parameters = self._list_parameters()
        self.held["gradients"] = take_gradients(parameters)
        is_first = trainer.fit_loop.epoch_loop.batch_idx % trainer.accumulate_grad_batches == 0
        if self._is_sharded and is_first and not is_overridden("optimizer_zero_grad", module):
            self.held["gradients"] = []  # They would get mirrors, only to be cleared.
        # Further outputs may be large, and only a hook of the user's reads them.
        is_read = any(not is_of_lightning(type(each).on_train_batch_end.__module__)
                      for each in (module, *trainer.callbacks))

        def work(piece: Any, ahead: int) -> Record:
            with self.effects.recording(piece) as record:
                output = run(piece, ahead)
            loss = _loss_in(output)
            record["output"] = output if is_read and not world.played or loss is None else loss
            if isinstance(loss, torch.Tensor):
                self.compute_gradient(loss / trainer.accumulate_grad_batches)
            return record

        prepare = self._shared.begin_batch(batch, work)
        for piece in task.step_parts.split(batch, "items", prepare=prepare):
            record = self._shared.take_record(world.played or 0, piece) or work(piece, 0)
            if not isinstance(_loss_in(record["output"]), torch.Tensor):
                task.skip()
            task.collect(self._session.sign(record))
        self._shared.end()
        self._gradients = take_gradients(parameters)
        add_gradients(parameters, self.held.pop("gradients"))

    def _list_parameters(self) -> List[torch.Tensor]:
        if self._is_sharded:
            self._task.step_loop.sharded.reshard()
        optimized = (each for optimizer in self._trainer.optimizers for group in optimizer.param_groups
                     for each in group["params"])
        return list({id(each): each for each in (*self._module.parameters(), *optimized)}.values())

    def compute_gradient(self, loss: torch.Tensor, *arguments: Any, **options: Any) -> None:
        """backward() without the hooks around it, which run once for the batch."""
        plugin = self._trainer.precision_plugin
        scaler = getattr(plugin, "scaler", None)
        plugin.backward(scaler.scale(loss) if scaler else loss, self._module, None, *arguments, **options)

    def add_gradients(self) -> None:
        """Takes the place of backward()."""
        add_gradients(self._list_parameters(), self._gradients)
        self._gradients = []

    def _replay(self) -> Any:
        """Returns the output of rank 0."""
        records = self._task.collected
        refusals.check_metric(self.effects.find_obstacle(records))
        output = None if self._task.skipped else records[0]["output"]
        loss = _loss_in(output)
        self.effects.replay(records)
        self._session.show({**self._trainer._results.metrics(on_step=True)["log"],
                            **({} if loss is None else {"loss": loss})}, _MOST_TRAINING_METRICS)
        return output

    # ---- validation ------------------------------------------------------------------------------
    def evaluate(self, run: Callable[..., Any], stage: str, batch: Any, *rest: Any) -> Any:
        """run(batch, *rest) is the inherited step of the stage "validation" or "test"."""
        effects, number, loop = self.effects, self._trainer._results.dataloader_idx, self._evaluation_loop()
        effects.changes.begin("evaluation")
        batch = rank_loaders.as_one(batch)
        places = (loop.batch_progress.current.processed if not rest else rest[0],
                  *(() if number is None else (number,)))

        def work(rank: int) -> Record:
            piece = self.transfer(batch.load(rank), number or 0)
            with effects.recording(piece, records_metrics=self._shares_validation) as record:
                output = run(piece, *rest)
                getattr(self._module, f"on_{stage}_batch_end")(output, piece, *places)
            return {**record, "output": None if rank else output}

        def refuse(call: str, _value: Any) -> List[Any]:
            refusals.refuse({f"{call} beside a metric whose states cannot be added": True}, "one of them")
            return []

        records = self._session.map_ranks(work) if self._shares_validation else []
        if obstacle := effects.find_obstacle(records):
            self._session.warn(f"every worker validates all batches, since that changes self.{obstacle}")
            self._shares_validation = False
        if not self._shares_validation:
            records = [world.playing(rank, refuse)(work)(rank) for rank in range(world.size)]
        effects.replay(records)
        return records[0]["output"]

    def _evaluation_loop(self) -> Any:
        trainer = self._trainer
        return trainer.fit_loop.epoch_loop.val_loop if trainer.state.fn == "fit" else trainer._evaluation_loop
