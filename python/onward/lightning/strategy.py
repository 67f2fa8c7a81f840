"""OnwardStrategy. The loops are Lightning's, with training_step() and validation_step() shared out."""
import contextlib
import functools
import os
import signal
import sys
from typing import Any, Callable, Dict, Iterator, List, Mapping, Optional, Tuple

import torch

from .._ranks import distributed
from .._ranks.world import Rank, choose_size, world
from ..trainers import process, sharding
from ..trainers.attributes import find_helpers, replaced
from ..trainers.gathering import once_whole
from ..trainers.session import Session, choose_ranks
from ..trainers.variables import TrainerVariables
from . import fsdp, hooks, private, rank_loaders, refusals, writing
from .fetching import Fetcher, Unread
from .private import fabric, is_of_lightning, is_overridden, pl, rank_zero_only
from .progress import Progress
from .steps import SharedSteps

TorchCheckpointIO = pl.plugins.TorchCheckpointIO


def _is_at_limit(trainer: pl.Trainer) -> bool:
    """Whether the running epoch is the last by max_epochs or max_steps."""
    return bool(trainer.current_epoch + 1 == trainer.max_epochs
                or 0 <= trainer.max_steps <= trainer.global_step)


def _is_called_by_lightning() -> bool:
    return is_of_lightning(sys._getframe(2).f_globals["__name__"])


class OnwardStrategy(pl.strategies.SingleDeviceStrategy):
    """Takes the place of DDPStrategy or FSDPStrategy.

    Args:
        ranks: Trains as DDPStrategy on so many devices would, on any number of workers. The default is that
            of `onward run --ranks`, or 1 for a program that runs alone.
        settings: The other settings of onward.Task, and the arguments of FSDPStrategy.

    Raises:
        ValueError: An argument asks for something that onward does not support, or a launched program has
            no ranks.
    """

    strategy_name = "onward"

    def __init__(self, *, ranks: Optional[int] = None, **settings: Any) -> None:
        super().__init__()
        self.arguments = {"ranks": ranks, **settings}
        self.ranks = self.world_size = world.size = choose_ranks(ranks, settings)
        self.has_told_ranks, self.told_nodes = bool(choose_size(ranks)), 1
        distributed.install()
        self.cluster_environment = fabric.plugins.environments.LightningEnvironment()  # no ranks of Slurm
        self.parallel_devices: List[torch.device] = []  # The Trainer fills it in.
        self._fsdp_options = fsdp.take_options(settings)
        self._has_empty_module = False
        self._settings = settings
        self._session: Session = None  # type: ignore[assignment]
        self._installed = contextlib.ExitStack()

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
        private.check(trainer)
        world.size = self.ranks
        refusals.check_trainer(trainer)
        if isinstance(self.accelerator, pl.accelerators.CUDAAccelerator):
            self._root_device = self.parallel_devices[0]
        super().setup_environment()
        if is_overridden("configure_model", self.lightning_module):
            self.lightning_module._device_mesh = fsdp.make_mesh(self.root_device)
        writing.prepare(trainer)
        self._sharding = rank_loaders.Sharding(trainer, self._installed)
        connector = trainer._data_connector
        self._installed.enter_context(replaced(connector, prepare_data=functools.partial(
            writing.prepare_data, trainer, connector.prepare_data)))

    def setup(self, trainer: pl.Trainer) -> None:
        is_fit = trainer.state.fn == "fit"
        if self._is_sharding:
            self._set_up_shards(is_fit)
        else:
            self.lightning_module._device_mesh = None
            super().setup(trainer)
            self._open_session(is_fit)
        self._on_sigterm = signal.getsignal(signal.SIGTERM)  # the task's handler, or the program's own
        if is_fit:
            refusals.check_optimizers(trainer)
        self._installed.enter_context(self._session.in_trainer())
        self._steps = SharedSteps(trainer, self._session)
        self._loaders: Dict[str, Tuple[int, List[Any]]] = {}  # by stage, with the epoch of their making
        hooks.Hooks(trainer, self._steps.effects, self._steps.transfer, self._session, self._installed)
        self._writing = writing.Writing(trainer, self._session)
        self._installed.enter_context(self._writing.installed())
        if is_fit and self._session.is_arriving:  # The task is ahead of the user's own checkpoint.
            trainer._checkpoint_connector._loaded_checkpoint = {}
            self._installed.enter_context(replaced(trainer, num_sanity_val_steps=0))

    def _open_session(self, is_fit: bool) -> None:
        if self._session is None or is_fit and self._session.trainings:
            self._session = Session.open(self.ranks, self._settings)
            if self.root_device.type == "cpu":
                self._session.task.step_loop.prepare_join([self.lightning_module])
        if is_fit:
            self._session.close_training(keeps_shards=False)

    def _set_up_shards(self, is_fit: bool) -> None:
        """Takes the place of the inherited setup(), which would move and convert the sharded parameters."""
        trainer, module, shards = self._trainer, self.lightning_module, self._shards
        refusals.check_sharded(module, is_fit, self._has_empty_module)
        self.accelerator.setup(trainer)
        if not shards:
            self._open_session(is_fit)
            self.precision_plugin.convert_module(module)
            shards = fsdp.Shards(module, self._session, self.root_device)
        self._session = shards.session
        if is_fit:
            self._session.close_training(keeps_shards=True)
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
        if not _is_called_by_lightning():
            torch.distributed.barrier()
        elif name == "pre_setup":
            rank_zero_only.rank = 0 if self.is_global_zero else 1
        elif name == "run-stage":
            if signal.getsignal(signal.SIGTERM) is not self._on_sigterm:
                # Lightning's handler would end this program as if the training were complete.
                signal.signal(signal.SIGTERM, self._on_sigterm or signal.SIG_DFL)
            self._session.announce_work()
            if self._trainer.state.fn == "fit":
                self._begin_fit()

    def _begin_fit(self) -> None:
        session, loop, module = self._session, self._trainer.fit_loop, self.lightning_module
        progress, run = Progress(self._trainer, self._writing, self._steps), loop.run
        session.task.step_loop.variables = TrainerVariables(
            progress.list_owners(), self._steps.effects.changes, self._list_kept, session.warn)
        epochs = session.begin_training(progress)

        def fit() -> None:
            if epochs is None:
                progress.load_state_dict(session.load_result(module, progress.state_dict()))
                return
            if session.is_arriving:
                progress.rewind_epoch()
            inner = loop.epoch_loop
            with replaced(inner, run=functools.partial(self._run_epoch, inner.run, epochs)):
                run()
            session.end_training(module, progress.state_dict)

        self._installed.enter_context(replaced(loop, run=fit))

    def teardown(self) -> None:
        with self._installed as stack:
            if self._session and self._session.has_shards:  # Shards stay on their device.
                stack.enter_context(replaced(self, _optimizers=[]))
            if self.lightning_module is not None and self._shards:
                stack.enter_context(replaced(self.lightning_module, cpu=lambda: None))
            super().teardown()
        if process.directory():
            rank_zero_only.rank = Rank()

    # ---- the data --------------------------------------------------------------------------------
    def process_dataloader(self, dataloader: Any) -> Any:
        if self._trainer.predicting:
            return dataloader
        self._note_loader(dataloader)
        dataloader = self._sharding.wrap(dataloader, lambda: self._session.own_ranks())
        return Unread(dataloader) if self._trainer.training else dataloader

    def _note_loader(self, loader: Any) -> None:
        """Lightning takes the loaders of a stage one after the other, whenever it asks for new ones."""
        trainer, variables = self._trainer, self._session.task.step_loop.variables
        stage = "training" if trainer.training else "evaluation"
        epoch, loaders = self._loaders.get(stage, (-1, []))
        loaders = [*(loaders if epoch == trainer.current_epoch else ()), getattr(loader, "loader", loader)]
        self._loaders[stage] = trainer.current_epoch, loaders
        self._steps.effects.changes.data = [getattr(each, "dataset", each)
                                            for _, some in self._loaders.values() for each in some]
        if variables and trainer.state.fn == "fit":
            variables.add_data(f"{stage} {len(loaders)}", loaders[-1])

    def batch_to_device(self, batch: Any, *arguments: Any, **options: Any) -> Any:
        return batch if hooks.is_unloaded(batch) else super().batch_to_device(batch, *arguments, **options)

    def _list_kept(self) -> Dict[str, Any]:
        module, scaler = self.lightning_module, getattr(self.precision_plugin, "scaler", None)
        return {"model": self._shards.model if self._shards else module, "optimizers": list(self.optimizers),
                **({"scaler": scaler} if scaler else {}),
                **({"held": self._steps.held} if self._shards else {}),
                "schedulers": [each.scheduler for each in self.lr_scheduler_configs],
                "helpers": find_helpers([module, *self._trainer.callbacks], module)}

    def _run_epoch(self, run: Callable[[Any], None], epochs: Iterator[int], own_fetcher: Any) -> None:
        trainer, task = self._trainer, self._session.task
        task.keep(**self._list_kept())
        self._session.begin_pass()
        fetcher = Fetcher(own_fetcher, trainer.fit_loop.epoch_loop.batch_progress, task, self._begin_step)
        with contextlib.closing(fetcher):
            run(fetcher)
            if self._session.is_arriving:  # A complete training goes on behind the end of this epoch.
                next(fetcher, None)
            elif task.step_loop.source and _is_at_limit(trainer):
                task.step_loop.note_ending()
        trainer.should_stop |= next(epochs, None) is None

    def _begin_step(self, batch: Any) -> Any:
        self._session.follow_lineup()
        self._writing.follow_with_bar()
        return rank_loaders.as_one(batch)

    # ---- training --------------------------------------------------------------------------------
    def training_step(self, batch: Any, *rest: Any) -> Any:
        inherited = super().training_step
        return self._steps.train(batch, lambda piece, ahead: self._run(
            inherited, piece, *(batch_idx + ahead for batch_idx in rest)))

    def backward(self, closure_loss: torch.Tensor, optimizer: Any, *arguments: Any, **options: Any) -> Any:
        manual, module = self._steps.manual, self.lightning_module
        if manual and manual.is_rehearsal:
            manual.rehearse_backward(
                lambda: self._steps.compute_gradient(closure_loss, *arguments, **options))
            return closure_loss.detach()
        closure_loss = self.precision_plugin.pre_backward(closure_loss, module)
        if manual:
            manual.share_backward()
        elif module.automatic_optimization:
            self._steps.add_gradients()
        else:  # A hook calls manual_backward(), on every worker alike.
            self.precision_plugin.backward(closure_loss, module, optimizer, *arguments, **options)
        return self.precision_plugin.post_backward(closure_loss, module)

    def optimizer_step(self, optimizer: Any, closure: Callable[[], Any], *arguments: Any,
                       **options: Any) -> Any:
        manual = self._steps.manual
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
        return self._steps.evaluate(functools.partial(self._run, super().validation_step), "validation",
                                    *arguments)

    def test_step(self, *arguments: Any) -> Any:
        return self._steps.evaluate(functools.partial(self._run, super().test_step), "test", *arguments)

    def predict_step(self, *arguments: Any) -> Any:
        return self._run(super().predict_step, *arguments)

    # ---- ranks -----------------------------------------------------------------------------------
    global_rank = local_rank = property(lambda _self: world.rank(), lambda *_: None)

    @property
    def is_global_zero(self) -> bool:
        return world.rank() == 0

    def broadcast(self, obj: Any, src: int = 0) -> Any:
        """Lightning's own paths are equal already, and a program may ask for `log_dir' on one worker."""
        if _is_called_by_lightning():
            return self._session.decide(lambda: obj) if self._session and isinstance(obj, bool) else obj
        objects = [obj]
        torch.distributed.broadcast_object_list(objects, src)
        return objects[0]

    def all_gather(self, tensor: torch.Tensor, group: Any = None, sync_grads: bool = False) -> torch.Tensor:
        return distributed.GatherWithGradient.apply(tensor if sync_grads else tensor.detach())

    def reduce(self, tensor: Any, group: Any = None, reduce_op: Any = "mean") -> Any:
        if not isinstance(tensor, torch.Tensor):
            return tensor
        if reduce_op is None or isinstance(reduce_op, str):
            name = (reduce_op or "sum").upper()
            reduce_op = getattr(torch.distributed.ReduceOp, "AVG" if name == "MEAN" else name)
        torch.distributed.all_reduce(tensor, reduce_op)
        return tensor

    # ---- files -----------------------------------------------------------------------------------
    def save_checkpoint(self, checkpoint: Dict[str, Any], filepath: Any, storage_options: Any = None) -> None:
        write = functools.partial(super().save_checkpoint, filepath=filepath, storage_options=storage_options)
        if not self._session.has_shards:
            self._session.write(lambda: write(checkpoint))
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
        task.step_loop.note_rates(list(self.optimizers))
        if not self._session.has_shards:
            return super().load_optimizer_state_dict(checkpoint)  # type: ignore[no-any-return]
        if not self._shards:
            sharding.cut(task, self.lightning_module)
        for optimizer, state in zip(self.optimizers, checkpoint["optimizer_states"]):
            with sharding.load_in_shards(task, optimizer):
                optimizer.load_state_dict(state)

    def remove_checkpoint(self, filepath: Any) -> None:
        self._session.once(functools.partial(super().remove_checkpoint, filepath))
