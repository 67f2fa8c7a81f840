"""Shares out training_step(), validation_step() and test_step()."""
import math
from typing import Any, Callable, Dict, List, Mapping, Optional

import torch

from .._ranks.world import world
from .._steps.parts import Weight
from .._values import cutting
from ..trainers.changes import merge, paths_of
from ..trainers.session import Session
from ..trainers.trial import ADVICE
from . import fsdp, rank_loaders, refusals, ways
from .effects import Effects, Record
from .manual import Gradients, ManualStep, add_gradients, take_gradients
from .private import is_of_lightning, is_overridden, is_param_in_hook_signature, pl

_MOST_TRAINING_METRICS = 4  # The other names are left for the validation.
_TRANSFER_HOOKS = ("on_before_batch_transfer", "transfer_batch_to_device", "on_after_batch_transfer")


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

    def __init__(self, trainer: pl.Trainer, session: Session, weight: Weight) -> None:
        self._trainer, self._module, self._session = trainer, trainer.lightning_module, session
        self._task, self._weight, self.effects = session.task, weight, Effects(self._module, session)
        self._is_sharded = bool(fsdp.Shards.of(self._module))
        self.held: Dict[str, Gradients] = {}  # Sharded gradients outlive task.split() only if they are kept.
        self._gradients: Gradients = []  # from training_step() to backward()
        self.manual: Optional[ManualStep] = None
        self._shares_validation = True
        self._way = ""  # see ways.py; the first step chooses it
        self._unloaded: Any = None  # the running batch
        owners = self._module, trainer.datamodule
        self._needs_whole = not self._module.automatic_optimization or any(
            is_overridden(hook, each) for hook in _TRANSFER_HOOKS for each in owners)

    def state_dict(self) -> Dict[str, Any]:
        return {"way": self._way, "shares_validation": self._shares_validation}

    def load_state_dict(self, state: Dict[str, Any]) -> None:
        self._way, self._shares_validation = state["way"], state["shares_validation"]
        if state.get("changes"):
            self.effects.changes.load_state_dict(state["changes"])

    def take(self, batch: Any) -> Any:
        """Gets a batch of task.steps(), and returns what Lightning's loop gets."""
        if world.size:
            return rank_loaders.as_one(batch)
        self._unloaded = batch if isinstance(batch, cutting.Batch) else None
        is_lazy = self._way == "items" or not self._needs_whole
        return batch if is_lazy or self._unloaded is None else batch.whole

    def transfer(self, batch: Any, loader_index: int = 0) -> Any:
        """What Lightning's loops do to a batch before the step."""
        batch = self._trainer.precision_plugin.convert_input(batch)
        batch = self._module._on_before_batch_transfer(batch, dataloader_idx=loader_index)
        return self._trainer.strategy.batch_to_device(batch, dataloader_idx=loader_index)

    # ---- training --------------------------------------------------------------------------------
    def _choose_way(self, batch: Any, run: Callable[[Any], Any]) -> str:
        def backward(piece: Any, factor: float) -> None:
            with self.effects.recording(piece):
                (_loss_in(run(piece)) * factor).backward()

        way = "items" if batch is self._unloaded else ways.guess(self._unloaded, batch)
        if not self._is_sharded and self._module.automatic_optimization:
            check = ways.Check(self._session, self._weight, backward, self.transfer,
                               "16" in self._trainer.precision)
            way = check.choose(way, self._unloaded, batch, self._trainer.train_dataloader)
        if way == "whole":
            self._session.warn(f"the batches cannot be cut, so one worker computes each step. {ADVICE}")
        return way

    def train(self, batch: Any, run: Callable[[Any], Any]) -> Any:
        """run(piece) is the inherited training_step()."""
        session = self._session
        if world.size:
            session.begin_ranks("Lightning's Trainer", batch)
        self.effects.changes.begin("training")
        if not world.size:
            self._way = self._way or session.once(lambda: self._choose_way(batch, run))
            if self._way == "items" and self._unloaded is not None and batch is not self._unloaded:
                batch, self._unloaded.is_whole = self._unloaded, False
            items = cutting.count_items(batch) or 1
            if self._way == "whole":
                batch = cutting.Uncut(batch)
            else:
                session.tell_batch(items)
            if batch is self._unloaded:
                self._trainer._results.batch_size = items  # Lightning would load the whole batch to count it.
        is_moved = not isinstance(batch, cutting.Batch) or self._way == "whole"

        def run_part(piece: Any) -> Any:
            return run(piece if is_moved else self.transfer(piece))

        leading = None
        self._task.step_loop.start.enter_split()
        self._task.step_loop.rollback.is_last_step |= _may_be_last_step(self._trainer)
        if self._module.automatic_optimization:
            self._share(batch, run_part)
        else:
            self.manual = ManualStep(self._module, self._task, self.effects, self._weight, batch, run_part)
            leading, self.manual = self.manual.lead(), None
        session.replace_lost_writer()
        return self._replay(leading)

    def _share(self, batch: Any, run: Callable[[Any], Any]) -> None:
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
        for piece in task.split(batch, self._weight):
            with self.effects.recording(piece) as record:
                output = run(piece)
            loss = _loss_in(output)
            record["output"] = output if is_read and not world.played or loss is None else loss
            if isinstance(loss, torch.Tensor):
                self.compute_gradient(loss / trainer.accumulate_grad_batches)
            else:
                task.skip()
            task.collect(record)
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

    def _replay(self, leading: Optional[Record]) -> Any:
        task = self._task
        records, shares = task.collected, task.step_parts.weights
        refusals.check_metric(self.effects.find_obstacle(records))
        outputs = [each["output"] for each in (records[:1] if world.size else records)]
        output = None if task.skipped or not outputs else merge(outputs, shares)
        losses, loss = list(map(_loss_in, outputs)), _loss_in(output)
        if self._weight == "sum" and loss is not None:
            loss = sum(losses)
            output = {**output, "loss": loss} if isinstance(output, Mapping) else loss

        def known(name: str, values: List[Any]) -> Any:
            if loss is not None and len(values) == len(losses) and values == losses:
                return loss
            if leading and all(each == values[0] for each in values):  # such as the norm of the gradient
                return next((each["value"] for each in leading["logs"] if each["name"] == name), None)
            return None

        for path in () if world.size else paths_of(records, "changed"):
            self._session.warn(f"training_step() changes self.{path[0]}. Each part begins with the old "
                               "value, and the last part's value stays")
        self.effects.replay(records, shares, known)
        self._session.show({**self._trainer._results.metrics(on_step=True)["log"],
                            **({} if loss is None else {"loss": loss})}, _MOST_TRAINING_METRICS)
        return output

    # ---- validation ------------------------------------------------------------------------------
    def _stop_sharing(self, obstacle: str) -> None:
        self._session.warn(f"every worker validates all batches, since that changes self.{obstacle}")
        self._shares_validation = False

    def _evaluate_ranks(self, run: Callable[..., Any], stage: str, batch: Any, *rest: Any) -> Any:
        effects, number = self.effects, self._trainer._results.dataloader_idx
        loop = self._evaluation_loop()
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
            self._stop_sharing(obstacle)
        if not self._shares_validation:
            records = [world.playing(rank, refuse)(work)(rank) for rank in range(world.size)]
        effects.replay(records, [1] * world.size)
        return records[0]["output"]

    def _evaluation_loop(self) -> Any:
        trainer = self._trainer
        return trainer.fit_loop.epoch_loop.val_loop if trainer.state.fn == "fit" else trainer._evaluation_loop

    def evaluate(self, run: Callable[..., Any], stage: str, batch: Any, *rest: Any) -> Any:
        """run(batch, *rest) is the inherited step of the stage "validation" or "test"."""
        trainer, effects, loop = self._trainer, self.effects, self._evaluation_loop()
        effects.changes.begin("evaluation")
        if world.size:
            return self._evaluate_ranks(run, stage, rank_loaders.as_one(batch), *rest)
        if trainer.sanity_checking or not self._shares_validation or not loop._is_sequential:
            return run(batch, *rest)
        number, step = trainer._results.dataloader_idx or 0, getattr(self._module, f"{stage}_step")
        has_index = is_param_in_hook_signature(step, "batch_idx", min_args=2)

        def work(ahead: int, raw: Any) -> Record:
            with effects.recording(raw) as record:
                record["output"] = run(self.transfer(raw, number) if ahead else batch,
                                       *((rest[0] + ahead, *rest[1:]) if has_index else rest))
            return record

        record = loop._combined_loader.flattened[number].take(self._session, work)
        obstacle = effects.find_obstacle([record]) or next((path[0] for path in record["changed"]), None)
        if obstacle:
            self._stop_sharing(obstacle)
            return run(batch, *rest)
        effects.replay([record], [1])
        return record["output"]
