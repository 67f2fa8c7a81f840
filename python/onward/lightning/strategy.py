"""OnwardStrategy. The loops are Lightning's, with training_step() and validation_step() shared out."""
import contextlib
import functools
import os
import signal
import sys
from typing import Any, Callable, Dict, Iterator, List, Mapping, Optional, Set

import lightning.pytorch as pl
import torch
from lightning.pytorch.plugins import TorchCheckpointIO
from lightning.pytorch.plugins.environments import LightningEnvironment
from lightning.pytorch.strategies import SingleDeviceStrategy
from lightning.pytorch.utilities import rank_zero_only
from lightning.pytorch.utilities.model_helpers import is_overridden
from lightning.pytorch.utilities.signature_utils import is_param_in_hook_signature

from .._steps.parts import Weight
from .._values import cutting
from ..trainers import sharding
from ..trainers.attributes import find_helpers, replaced
from ..trainers.gathering import once_whole
from ..trainers.lookahead import Lookahead
from ..trainers.session import Session
from . import fsdp, metrics, refusals, writing
from .effects import Effects, Record, merge
from .fetching import Fetcher, Unread
from .manual import Gradients, ManualStep, add_gradients, take_gradients
from .progress import Progress

_MOST_TRAINING_METRICS = 4  # The other names are left for the validation.
_TRANSFER_HOOKS = ("on_before_batch_transfer", "transfer_batch_to_device", "on_after_batch_transfer")


class OnwardStrategy(SingleDeviceStrategy):
    """The batch of the training loader is the batch of all workers.

    `parts` is the number of parts that it is cut into. `weight` says what the loss is a mean over, as for
    Task.split(). `settings` are the other settings of onward.Task, and the arguments of FSDPStrategy.
    """

    strategy_name = "onward"

    def __init__(self, parts: Optional[int] = None, weight: Weight = "items", **settings: Any) -> None:
        super().__init__()
        self.cluster_environment = LightningEnvironment()  # not the ranks of Slurm or mpirun
        self.parallel_devices: List[torch.device] = []  # The Trainer fills it in.
        self._fsdp_options = fsdp.take_options(settings)
        self._has_empty_module = False
        self._held: Dict[str, Gradients] = {}  # Sharded gradients outlive task.split() only if they are kept.
        self._parts, self._weight, self._settings = parts, weight, settings
        self._session: Session = None  # type: ignore[assignment]
        self._installed = contextlib.ExitStack()
        self._metrics: Dict[str, Any] = {}
        self._gradients: Gradients = []  # from training_step() to backward()
        self._manual: Optional[ManualStep] = None
        self._said: Set[str] = set()
        self._shares_validation = True

    @property
    def _trainer(self) -> pl.Trainer:
        return self.lightning_module.trainer

    @property
    def _shards(self) -> Optional[fsdp.Shards]:
        return fsdp.Shards.of(self.lightning_module)

    @property
    def _is_sharding(self) -> bool:
        """Whether the module is sharded, or will be in setup()."""
        return bool(self._shards or self._fsdp_options and self._trainer.state.fn == "fit"
                    or fsdp.has_units(self.lightning_module))

    def _run(self, step: Callable[..., Any], *arguments: Any) -> Any:
        return self._shards.run(step, *arguments) if self._shards else step(*arguments)

    # ---- the beginning and the end ---------------------------------------------------------------
    def tensor_init_context(self, empty_init: Optional[bool] = None) -> Any:
        if not self._fsdp_options:
            self._has_empty_module |= bool(empty_init)
            return super().tensor_init_context(empty_init)
        stack = contextlib.ExitStack()
        stack.enter_context(torch.device("meta" if empty_init else "cpu"))
        stack.enter_context(self.precision_plugin.tensor_init_context())
        return stack

    def setup_environment(self) -> None:
        trainer = self._trainer
        refusals.check_trainer(trainer, self.parallel_devices)
        if isinstance(self.accelerator, pl.accelerators.CUDAAccelerator):
            self._root_device = self.parallel_devices[0]
        super().setup_environment()
        if is_overridden("configure_model", self.lightning_module):
            self.lightning_module._device_mesh = fsdp.make_mesh(self.root_device)
        self._on_sigterm = signal.getsignal(signal.SIGTERM)
        writing.prepare(trainer)
        connector = trainer._data_connector
        self._installed.enter_context(replaced(
            connector, prepare_data=functools.partial(writing.prepare_data_in_turn, connector.prepare_data)))

    def setup(self, trainer: pl.Trainer) -> None:
        is_fit = trainer.state.fn == "fit"
        if self._is_sharding:
            self._set_up_shards(is_fit)
        else:
            self.lightning_module._device_mesh = None
            super().setup(trainer)
            self._open_session(is_fit)
        if is_fit:
            refusals.check_optimizers(trainer)
        self._metrics = metrics.find(self.lightning_module)
        self._writing = writing.Writing(trainer, self._session)
        self._installed.enter_context(self._writing.installed())
        if is_fit and self._session.is_arriving:  # The task is ahead of the user's own checkpoint.
            trainer._checkpoint_connector._loaded_checkpoint = {}
            self._installed.enter_context(replaced(trainer, num_sanity_val_steps=0))

    def _open_session(self, is_fit: bool) -> None:
        if self._session is None or is_fit and self._session.has_trained:
            items = getattr(self._trainer.fit_loop._data_source.instance, "batch_size", None)
            self._session = Session.open(self._parts, items if type(items) is int else None, self._settings)

    def _set_up_shards(self, is_fit: bool) -> None:
        """Takes the place of the inherited setup(), which would move and convert the sharded parameters."""
        trainer, module, shards = self._trainer, self.lightning_module, self._shards
        refusals.check_sharded(module, is_fit, bool(shards and shards.session.has_trained),
                               self._has_empty_module)
        self.accelerator.setup(trainer)
        if not shards:
            self._open_session(is_fit)
            self.precision_plugin.convert_module(module)
            shards = fsdp.Shards(module, self._session, self.root_device)
        self._session = shards.session
        shards.prepare(self._fsdp_options, is_fit)
        checkpoint = trainer._checkpoint_connector._loaded_checkpoint
        if checkpoint and not (is_fit and self._session.is_arriving):
            super().load_model_state_dict(checkpoint, module.strict_loading)
        for loop in trainer.validate_loop, trainer.test_loop, trainer.predict_loop:
            loop.inference_mode = False  # as under FSDPStrategy; another thread fills the gathered weights
        # The summary would run the model, also on a newcomer that has no rows yet.
        self._installed.enter_context(replaced(module, _example_input_array=None))
        if is_fit:
            self.setup_optimizers(trainer)
        self.setup_precision_plugin()

    def barrier(self, name: Optional[str] = None) -> None:
        """Lightning names the points of its start in these calls."""
        if name == "pre_setup":
            rank_zero_only.rank = 0 if self.is_global_zero else 1
        elif name == "run-stage":
            if signal.getsignal(signal.SIGTERM) is not self._on_sigterm:
                # Lightning's handler would end this program as if the training were complete.
                signal.signal(signal.SIGTERM, self._on_sigterm or signal.SIG_DFL)
            self._session.announce_work()
            if self._trainer.state.fn == "fit":
                self._begin_fit()

    def _begin_fit(self) -> None:
        session, loop = self._session, self._trainer.fit_loop.epoch_loop
        progress = Progress(self._trainer, self._writing)
        epochs = session.begin_training("fit()")
        session.task.keep(trainer=progress)
        next(epochs, None)
        if session.is_arriving:
            progress.rewind_epoch()
        run = functools.partial(self._run_epoch, loop.run, epochs)
        self._installed.enter_context(replaced(loop, run=run))

    def teardown(self) -> None:
        with self._installed as stack:
            if self._session and self._session.has_shards:  # Shards stay on their device.
                stack.enter_context(replaced(self, _optimizers=[]))
            if self.lightning_module is not None and self._shards:
                stack.enter_context(replaced(self.lightning_module, cpu=lambda: None))
            super().teardown()

    # ---- the data --------------------------------------------------------------------------------
    def process_dataloader(self, dataloader: Any) -> Any:
        if self._trainer.training:
            return Unread(dataloader)
        return dataloader if self._trainer.predicting else Lookahead(dataloader)

    def _run_epoch(self, run: Callable[[Any], None], epochs: Iterator[int], own_fetcher: Any) -> None:
        trainer, module, task = self._trainer, self.lightning_module, self._session.task
        scaler = getattr(self.precision_plugin, "scaler", None)
        task.keep(model=self._shards.model if self._shards else module, optimizers=list(self.optimizers),
                  **({"scaler": scaler} if scaler else {}), **({"held": self._held} if self._shards else {}),
                  schedulers=[each.scheduler for each in self.lr_scheduler_configs],
                  helpers=find_helpers([module, *trainer.callbacks], module))
        is_lazy = module.automatic_optimization and not any(
            is_overridden(hook, owner) for hook in _TRANSFER_HOOKS for owner in (module, trainer.datamodule))
        fetcher = Fetcher(own_fetcher, trainer.fit_loop.epoch_loop.batch_progress, task.steps, is_lazy,
                          self._begin_step)
        with contextlib.closing(fetcher):
            run(fetcher)
        trainer.should_stop |= next(epochs, None) is None

    def _begin_step(self) -> None:
        self._session.follow_lineup()
        self._writing.follow_with_bar()

    def _transfer(self, batch: Any, loader_index: int) -> Any:
        batch = self.precision_plugin.convert_input(batch)
        batch = self.lightning_module._on_before_batch_transfer(batch, dataloader_idx=loader_index)
        return self.batch_to_device(batch, dataloader_idx=loader_index)

    # ---- training --------------------------------------------------------------------------------
    def training_step(self, batch: Any, *rest: Any) -> Any:
        module, task, inherited = self.lightning_module, self._session.task, super().training_step
        effects, items = Effects(module, self._metrics), cutting.count_items(batch) or 0
        self._session.tell_batch(items)
        if isinstance(batch, cutting.Batch):
            self._trainer._results.batch_size = items  # Lightning would load the whole batch to count it.
        leading = None
        if module.automatic_optimization:
            self._share_step(effects, batch, lambda piece: self._run(inherited, piece, *rest))
        else:
            self._manual = ManualStep(module, task, effects, self._weight, batch,
                                      lambda piece: inherited(piece, *rest))
            leading, self._manual = self._manual.lead(), None
        self._session.follow_lineup()
        return self._replay_step(effects, leading)

    def _share_step(self, effects: Effects, batch: Any, run: Callable[[Any], Any]) -> None:
        """Lightning clears the gradients behind training_step(), so they wait for backward()."""
        module, task, trainer = self.lightning_module, self._session.task, self._trainer
        parameters = self._list_parameters()
        self._held["gradients"] = take_gradients(parameters)
        if self._shards and trainer.fit_loop.epoch_loop.batch_idx % trainer.accumulate_grad_batches == 0 \
                and not is_overridden("optimizer_zero_grad", module):
            self._held["gradients"] = []  # They would get mirrors, only to be cleared.
        # Further outputs may be large, and only a hook of the user's reads them.
        is_read = any(not type(each).on_train_batch_end.__module__.startswith("lightning.")
                      for each in (module, *trainer.callbacks))
        for piece in task.split(batch, self._weight):
            with effects.recording() as record:
                output = run(self._transfer(piece, 0) if isinstance(batch, cutting.Batch) else piece)
            loss = output.get("loss") if isinstance(output, Mapping) else output
            record["output"] = output if is_read or loss is None else loss
            if isinstance(loss, torch.Tensor):
                self._compute_gradient(loss / trainer.accumulate_grad_batches)
            else:
                task.skip()
            task.collect(record)
        self._gradients = take_gradients(parameters)
        add_gradients(parameters, self._held.pop("gradients"))

    def _list_parameters(self) -> List[torch.Tensor]:
        if self._shards:
            self._session.task.step_loop.sharded.reshard()
        optimized = (each for optimizer in self.optimizers for group in optimizer.param_groups
                     for each in group["params"])
        return list({id(each): each for each in (*self.lightning_module.parameters(), *optimized)}.values())

    def _compute_gradient(self, loss: torch.Tensor, *arguments: Any, **options: Any) -> None:
        """backward() without the hooks around it, which run once for the batch."""
        scaler = getattr(self.precision_plugin, "scaler", None)
        self.precision_plugin.backward(scaler.scale(loss) if scaler else loss, self.lightning_module, None,
                                       *arguments, **options)

    def _replay_step(self, effects: Effects, leading: Optional[Record]) -> Any:
        task = self._session.task
        records, shares = task.collected, task.step_parts.weights
        refusals.check_metric(effects.find_obstacle(records))
        for path in {path for record in records for path in record["changed"]}:
            self._say(f"training_step() changes self.{path[0]}. Each part begins with the old value, and "
                      "the last part's value stays")
        outputs = [each["output"] for each in records]
        output = None if task.skipped or not outputs else merge(outputs, shares)
        losses = [each.get("loss") if isinstance(each, Mapping) else each for each in outputs]
        loss = output.get("loss") if isinstance(output, Mapping) else output
        if self._weight == "sum" and loss is not None:
            loss = sum(losses)
            output = {**output, "loss": loss} if isinstance(output, Mapping) else loss

        def known(name: str, values: List[Any]) -> Any:
            if loss is not None and len(values) == len(losses) and values == losses:
                return loss
            if leading and all(each == values[0] for each in values):  # such as the norm of the gradient
                return next((each["value"] for each in leading["logs"] if each["name"] == name), None)
            return None

        effects.replay(records, shares, known)
        self._session.show({**self._trainer._results.metrics(on_step=True)["log"],
                            **({} if loss is None else {"loss": loss})}, _MOST_TRAINING_METRICS)
        return output

    def _say(self, text: str) -> None:
        if text not in self._said and self._session.is_writer:
            self._session.task.runtime.warn(text)
        self._said.add(text)

    def backward(self, closure_loss: torch.Tensor, optimizer: Any, *arguments: Any, **options: Any) -> Any:
        manual, module = self._manual, self.lightning_module
        if manual and manual.is_rehearsal:
            manual.rehearse_backward(lambda: self._compute_gradient(closure_loss, *arguments, **options))
            return closure_loss.detach()
        closure_loss = self.precision_plugin.pre_backward(closure_loss, module)
        if manual:
            manual.share_backward()
        elif module.automatic_optimization:
            add_gradients(self._list_parameters(), self._gradients)
            self._gradients = []
        else:  # A hook calls manual_backward(), on every worker alike.
            self.precision_plugin.backward(closure_loss, module, optimizer, *arguments, **options)
        return self.precision_plugin.post_backward(closure_loss, module)

    def optimizer_step(self, optimizer: Any, closure: Callable[[], Any], *arguments: Any,
                       **options: Any) -> Any:
        manual = self._manual
        result = closure() if manual and manual.is_rehearsal \
            else super().optimizer_step(optimizer, closure, *arguments, **options)
        if manual:
            manual.after_step()
        return result

    # ---- validation ------------------------------------------------------------------------------
    def on_validation_start(self) -> None:
        self._session.announce_work()

    def on_validation_end(self) -> None:
        if not self._trainer.sanity_checking:
            self._session.show({name: value for name, value in self._trainer.callback_metrics.items()
                                if name in self._trainer._results.metrics(on_step=False)["log"]})

    def validation_step(self, *arguments: Any) -> Any:
        return self._evaluate(functools.partial(self._run, super().validation_step),
                              self.lightning_module.validation_step, *arguments)

    def test_step(self, *arguments: Any) -> Any:
        return self._evaluate(functools.partial(self._run, super().test_step),
                              self.lightning_module.test_step, *arguments)

    def predict_step(self, *arguments: Any) -> Any:
        return self._run(super().predict_step, *arguments)

    def _evaluate(self, run: Callable[..., Any], hook: Callable[..., Any], batch: Any, *rest: Any) -> Any:
        trainer, number = self._trainer, self._trainer._results.dataloader_idx or 0
        loop = trainer.fit_loop.epoch_loop.val_loop if trainer.state.fn == "fit" else trainer._evaluation_loop
        if trainer.sanity_checking or not self._shares_validation or not loop._is_sequential:
            return run(batch, *rest)
        effects = Effects(self.lightning_module, self._metrics)
        has_index = is_param_in_hook_signature(hook, "batch_idx", min_args=2)

        def work(ahead: int, raw: Any) -> Record:
            with effects.recording() as record:
                record["output"] = run(self._transfer(raw, number) if ahead else batch,
                                       *((rest[0] + ahead, *rest[1:]) if has_index else rest))
            return record

        record = loop._combined_loader.flattened[number].take(self._session, work)
        obstacle = effects.find_obstacle([record]) or next((path[0] for path in record["changed"]), None)
        if obstacle:
            self._say(f"every worker validates all batches, since that changes self.{obstacle}")
            self._shares_validation = False
            return run(batch, *rest)
        effects.replay([record], [1])
        return record["output"]

    # ---- files -----------------------------------------------------------------------------------
    @property
    def is_global_zero(self) -> bool:
        """Until the workers have met, nothing can be sent to them. So each does the work of setup()."""
        return self._session is None or self._session.is_writer

    def broadcast(self, obj: Any, src: int = 0) -> Any:
        """Lightning's own paths are equal already, and a program may ask for `log_dir' on one worker."""
        is_of_lightning = sys._getframe(1).f_globals["__name__"].startswith("lightning.")
        if self._session is None or is_of_lightning and not isinstance(obj, bool):
            return obj
        return self._session.decide(lambda: obj)

    def save_checkpoint(self, checkpoint: Dict[str, Any], filepath: Any, storage_options: Any = None) -> None:
        write = functools.partial(super().save_checkpoint, filepath=filepath, storage_options=storage_options)
        if not self._session.has_shards:
            self._session.once(lambda: write(checkpoint))
        elif type(self.checkpoint_io) is TorchCheckpointIO and storage_options is None:
            once_whole(self._session, checkpoint, lambda whole: fsdp.write_checkpoint(whole, filepath))
        else:
            once_whole(self._session, checkpoint, write)

    def load_checkpoint(self, path: Any, *arguments: Any, **options: Any) -> Any:
        if (self._is_sharding or self._settings.get("shard_optimizer")) and os.path.isfile(path) \
                and type(self.checkpoint_io) is TorchCheckpointIO:
            return fsdp.map_checkpoint(path, options.get("weights_only", False))
        return super().load_checkpoint(path, *arguments, **options)

    def load_model_state_dict(self, checkpoint: Mapping[str, Any], strict: bool = True) -> None:
        """A sharded module waits until it is cut, so that each worker reads only its rows."""
        if not self._is_sharding:
            super().load_model_state_dict(checkpoint, strict)

    def load_optimizer_state_dict(self, checkpoint: Mapping[str, Any]) -> None:
        task = self._session.task
        if not self._session.has_shards:
            return super().load_optimizer_state_dict(checkpoint)  # type: ignore[no-any-return]
        if not self._shards:
            sharding.cut(task, self.lightning_module)
        for optimizer, state in zip(self.optimizers, checkpoint["optimizer_states"]):
            with sharding.load_in_shards(task, optimizer):
                optimizer.load_state_dict(state)

    def remove_checkpoint(self, filepath: Any) -> None:
        self._session.once(functools.partial(super().remove_checkpoint, filepath))
