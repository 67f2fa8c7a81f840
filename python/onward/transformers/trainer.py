"""The subclasses of the Trainer. Their loop is that of transformers, with training_step() shared out."""
import contextlib
import copy
import functools
import inspect
import sys
import tempfile
from typing import Any, Callable, Dict, List, Optional, Tuple

import torch
import transformers

from .._ranks import distributed
from .._ranks.world import world
from .._runtime.member import Setting
from .._torch.gpu_choice import IS_CONTROLLER
from ..trainers import process, sharding
from ..trainers.attributes import replaced
from ..trainers.beginnings import sparing_files
from ..trainers.gathering import once_whole
from ..trainers.session import Session, choose_ranks
from . import fsdp, private
from .callbacks import Events, share_log_directory
from .effects import Effects
from .progress import Progress
from .ranks import Evaluation, RankSteps

_SESSION_OF_SHARDS = "_onward_session"  # an attribute of a model that a training has sharded


def _refuse_unsupported(args: Any) -> None:
    optimizer = str(getattr(args.optim, "value", args.optim))
    found = {"deepspeed": args.deepspeed, **fsdp.find_unsupported(args),
             "parallelism_config": getattr(args, "parallelism_config", None),
             "auto_find_batch_size": args.auto_find_batch_size,
             "enable_jit_checkpoint": getattr(args, "enable_jit_checkpoint", False),
             f"optim={optimizer}": "lomo" in optimizer or "layerwise" in optimizer,  # step within backward()
             f"{args.n_gpu} GPUs in one worker": args.n_gpu > 1,
             "a start by torchrun or accelerate launch": args.world_size != world.size,
             "use_vllm": getattr(args, "use_vllm", False)}
    for name, is_used in found.items():
        if is_used:
            raise ValueError(f"onward's Trainer does not support {name}; expected a Trainer for one device, "
                             "and a start by `onward run --ranks N' (doc/users/reference/trainers.md)")
    generated = getattr(args, "generation_batch_size", None)
    if generated and generated != (args.per_device_train_batch_size * world.size
                                   * getattr(args, "steps_per_generation", 1)):
        raise ValueError(f"{type(args).__name__} was made for another number of ranks; expected `onward run "
                         f"--ranks {world.size}' in place of ranks={world.size}")


def _on_writer(name: str, saves_model: bool = False) -> Callable[..., Any]:
    """A method that one worker runs, or the next if that one is lost."""
    def method(self: "_Shared", *arguments: Any, **options: Any) -> Any:
        inherited = getattr(super(_Shared, self), name)
        return self._write(lambda: inherited(*arguments, **options), [self.model] if saves_model else [])
    return functools.update_wrapper(method, getattr(private.Trainer, name))


def _on_all(name: str) -> Callable[..., Any]:
    """A method that every worker runs."""
    def method(self: "_Shared", *arguments: Any, **options: Any) -> Any:
        with self._session.in_trainer():
            return getattr(super(_Shared, self), name)(*arguments, **options)
    return functools.update_wrapper(method, getattr(private.Trainer, name))


class _Shared(private.Trainer):
    _session: Session

    def __init__(self, *arguments: Any, ranks: Optional[int] = None,
                 onward_settings: Optional[Dict[str, Setting]] = None, **options: Any) -> None:
        args = options.get("args", arguments[1] if len(arguments) > 1 else None)
        private.check()
        _pass_on_rewritten()
        world.size = choose_ranks(ranks, options)
        distributed.install()
        with contextlib.ExitStack() as stack:
            if args is not None:
                _refuse_unsupported(args)
                args.output_dir = process.agree_on_folder("output_dir", args.output_dir)
            is_sharded = args is not None and args.fsdp
            if is_sharded:
                stack.enter_context(replaced(args, fsdp=None, fsdp_plugin_args=None))
            if IS_CONTROLLER or is_sharded:
                stack.enter_context(replaced(self, _move_model_to_device=lambda *_: None))
            if world.is_main() and not process.is_first():  # for the callbacks' on_init_end()
                stack.enter_context(sparing_files())
            super().__init__(*arguments, **options)
        if self.args.fsdp and self.optimizer is not None:
            raise ValueError("fsdp makes new parameters, so it does not support `optimizers'; expected "
                             "optimizer_cls_and_kwargs, or a create_optimizer() of your own")
        self._open_session = functools.partial(Session.open, world.size, onward_settings or {})
        self._use(self._open_session())
        self._effects = Effects(self, lambda: self._session)
        self._unseen = 0  # micro-batches of the step, by training_step()

    def _use(self, session: Session) -> None:
        self._session = session
        session.task.step_loop.prepare_join([self.model])
        self.callback_handler.call_event = Events(self.callback_handler, session,
                                                  lambda: self._progress.watch_variables())

    # ---- training --------------------------------------------------------------------------------
    def train(self, resume_from_checkpoint: Any = None, trial: Any = None, *arguments: Any,
              **options: Any) -> Any:
        if trial is not None:
            raise ValueError("onward's Trainer does not support hyperparameter_search(); expected one "
                             "training in a task, and `onward farm' for many")
        _pass_on_rewritten()
        of_shards = None if self.model_init else vars(self.model).get(_SESSION_OF_SHARDS)
        if of_shards and not self.args.fsdp:
            raise ValueError("an earlier training has sharded the model; expected fsdp in this one, too")
        if of_shards or self._session.trainings:
            self._use(of_shards or self._open_session())
        self._session.close_training(keeps_shards=bool(of_shards))
        share_log_directory(self.args, self.callback_handler.callbacks)
        if self.args.fsdp:
            sharding.find_mesh(self._session.task, self.args.device)
        with self._session.in_trainer(), contextlib.ExitStack() as stack:
            session = self._session
            self._sharing = RankSteps(self, session, self._effects, stack)
            self._progress = Progress(self, session, self._sharing.data, self._effects.changes)
            session.replace_lost_writer()
            if self._progress.is_finished:
                return self._load_finished()
            checkpoint = self._enter_loop(stack) or resume_from_checkpoint
            output = super().train(checkpoint, None, *arguments, **options)
            self._progress.close()
            session.end_training(self.model, lambda: (self._progress.state_dict(), tuple(output or ())))
            return output

    def _enter_loop(self, stack: contextlib.ExitStack) -> Optional[str]:
        """Returns a checkpoint that leads a newcomer to the others' step."""
        stack.callback(self._progress.close)
        shared = functools.partial(self._share_step, self.training_step)
        stack.enter_context(replaced(self, training_step=shared))
        if self.args.fsdp:
            self._shard(stack)
        self._way_in = stack.enter_context(contextlib.ExitStack())
        if not self._session.is_arriving:
            return None
        checkpoint = self._way_in.enter_context(tempfile.TemporaryDirectory())
        self._progress.write_entry(checkpoint)
        stack.enter_context(replaced(self, _load_rng_state=lambda *_: None))
        self._way_in.enter_context(replaced(self, _load_from_checkpoint=lambda *_: None))
        self._way_in.enter_context(replaced(self.args, ignore_data_skip=False, eval_on_start=False))
        return checkpoint

    def _load_finished(self) -> Any:
        self._progress.watch_variables()
        state, output = self._session.load_result(self.model, self._progress.state_dict())
        self._progress.load_state_dict(state)
        return transformers.trainer_utils.TrainOutput(*output) if output else None

    def _shard(self, stack: contextlib.ExitStack) -> None:
        task, make = self._session.task, self.call_model_init
        self.place_model_on_device = False
        if peft := sys.modules.get("peft.utils.save_and_load"):  # It would leave out the rows of the mirrors.
            stack.enter_context(replaced(peft, _reshard_dtensor_values_for_load=lambda _model, state: state))
        if self.model_init:
            stack.enter_context(replaced(
                self, call_model_init=lambda *trial: fsdp.shard(task, make(*trial), self.args)))
        elif _SESSION_OF_SHARDS not in vars(self.model):
            fsdp.shard(task, self.model, self.args)
        stack.callback(lambda: setattr(self.model, _SESSION_OF_SHARDS, self._session))

    def _load_optimizer_and_scheduler(self, checkpoint: Optional[str]) -> None:
        with contextlib.ExitStack() as stack:
            task, optimizer = self._session.task, getattr(self.optimizer, "optimizer", self.optimizer)
            task.step_loop.note_rates([optimizer])
            if self._session.has_shards:
                from torch.utils.serialization import config
                if not self.args.fsdp:
                    sharding.cut(task, self.model)
                stack.enter_context(sharding.load_in_shards(task, optimizer))
                stack.enter_context(config.patch({"load.mmap": True}))
            super()._load_optimizer_and_scheduler(checkpoint)

    def set_initial_training_values(self, *arguments: Any, **options: Any) -> Any:
        with world.playing(0):  # A loader asks for the ranks, for its length.
            values = super().set_initial_training_values(*arguments, **options)
        self._progress.place.steps_per_epoch = values[1]
        return values

    def get_batch_samples(self, epoch_iterator: Any, num_batches: int, device: Any) -> Tuple[List[Any], Any]:
        batch, inherited = self._progress.next_step(epoch_iterator), super().get_batch_samples
        self._way_in.close()
        if batch is None:
            return [], None
        # The ranks' counts are added on the host.
        batches, count = self._sharing.begin(batch, lambda some: inherited(iter(some), num_batches, "cpu"))
        self._unseen = len(batches)
        return batches, count

    def _share_step(self, training_step: Callable[..., torch.Tensor], model: Any, _inputs: Any,
                    num_items_in_batch: Any = None) -> torch.Tensor:
        """All micro-batches of a step form one sum, when the loop has come to the last of them."""
        self._unseen -= 1
        loss = torch.zeros((), device=self.args.device)
        if self._unseen > 0:
            return loss
        model.train()
        total = self._sharing.run(training_step, model)
        self._session.replace_lost_writer(self._session.task.collected)
        for logs in self._session.task.collected[0]["logs"]:
            _Shared.log(self, logs)
        carried, self._progress.carried_loss = self._progress.carried_loss, 0.0
        return loss + carried + torch.tensor(total, dtype=loss.dtype)

    def _maybe_log_save_evaluate(self, tr_loss: torch.Tensor, *arguments: Any, **options: Any) -> None:
        if carried := self._progress.carried_loss:  # A complete training goes on at the end of its epoch.
            self._progress.carried_loss = 0.0
            tr_loss += carried
        super()._maybe_log_save_evaluate(tr_loss, *arguments, **options)
        self._progress.place.running_loss = tr_loss.clone()
        self._progress.end_step()

    # ---- validation ------------------------------------------------------------------------------
    evaluate, predict = _on_all("evaluate"), _on_all("predict")

    def evaluation_loop(self, dataloader: Any, *arguments: Any, **options: Any) -> Any:
        session, inherited = self._session, super().evaluation_loop

        def loop(loader: Any) -> Any:
            return inherited(loader, *arguments, **options)

        session.follow_lineup()
        session.announce_work()
        if self.args.fsdp and getattr(self.args, "predict_with_generate", False):
            # All workers must run the model equally often, which generate() does only for the same batch.
            return loop(dataloader)
        return Evaluation(self, session, self._effects, dataloader).run(loop)

    # ---- files and logs --------------------------------------------------------------------------
    def is_world_process_zero(self) -> bool:
        return world.is_main()

    is_local_process_zero = is_world_process_zero

    def _write(self, work: Callable[[], Any], owners: List[Any]) -> Any:
        """The writer does the work. Meanwhile state_dict() of the owners gives whole tensors."""
        def with_wholes(states: List[Any]) -> Any:
            with contextlib.ExitStack() as stack:
                for owner, state in zip(owners, states):
                    stack.enter_context(replaced(owner, state_dict=functools.partial(copy.copy, state)))
                return work()

        if not owners or not self._session.has_shards or self._session.task.step_loop.open_call:
            return self._session.write(work)
        return once_whole(self._session, [each.state_dict() for each in owners], with_wholes)

    save_model = _on_writer("save_model", saves_model=True)
    save_state = _on_writer("save_state")
    save_metrics = _on_writer("save_metrics")
    log_metrics = _on_writer("log_metrics")
    create_model_card = _on_writer("create_model_card")
    push_to_hub = _on_writer("push_to_hub", saves_model=True)

    def log(self, logs: Dict[str, float], *arguments: Any, **options: Any) -> None:
        if world.played is not None:  # A rank may run again, and on any worker.
            self._effects.logs.append(logs)
            return
        if "train_loss" in logs:
            self._progress.close()
        else:
            self._session.show({name: value for name, value in logs.items() if name not in ("loss", "epoch")
                                and not name.endswith(("_runtime", "_per_second", "_time"))})
        with world.playing(None):
            super().log(logs, *arguments, **options)

    def _save_checkpoint(self, *arguments: Any, **options: Any) -> None:
        inherited = super()._save_checkpoint

        def save() -> Tuple[Optional[str], Any]:
            inherited(*arguments, **options)
            return self.state.best_model_checkpoint, self.state.stateful_callbacks

        self.store_flos()
        saved = self._write(save, [self.model] if self.args.save_only_model else [self.model, self.optimizer])
        if saved:
            self.state.best_model_checkpoint, self.state.stateful_callbacks = saved


def _show_inherited() -> None:
    """A front end may ask for the parameters or the source of a method, and means those of transformers."""
    for name, method in vars(_Shared).items():
        if inspect.isfunction(method) and inspect.isfunction(getattr(private.Trainer, name, None)):
            vars(method)["__wrapped__"] = getattr(private.Trainer, name)


def _count_references() -> Dict[str, int]:
    return {name: sys.getrefcount(each) for name, each in vars(_Shared).items() if inspect.isfunction(each)}


def _pass_on_rewritten() -> None:
    """A script may put its own method into transformers.Trainer, such as one compiled from that source.

    A wrapper has kept onward's method in order to call it. If nothing has kept that method, the new one
    would bypass onward. It then takes the place of transformers' own method, which onward calls.
    """
    shown = sys.modules[private.Trainer.__module__].Trainer
    for name, count in _count_references().items() if shown is not private.Trainer else ():
        if name in vars(shown) and count <= _OWN_REFERENCES[name]:
            setattr(private.Trainer, name, vars(shown)[name])
            delattr(shown, name)


_show_inherited()
_OWN_REFERENCES = _count_references()


class Trainer(_Shared):
    """transformers.Trainer, with these further arguments.

    Args:
        ranks: Trains as so many processes of torchrun would, on any number of workers. The default is that
            of `onward run --ranks`, or 1 for a program that runs alone.
        onward_settings: The other settings of onward.Task.

    Raises:
        ValueError: The TrainingArguments ask for something that onward does not support, or a launched
            program has no ranks.
        RuntimeError: This release of transformers lacks a private name that onward needs.
    """


def take_place() -> None:
    """For --ranks. This class is a sibling of Trainer, so a script can inherit from that and a subclass."""
    names = {"__module__": private.Trainer.__module__, "__doc__": private.Trainer.__doc__}
    setattr(sys.modules[private.Trainer.__module__], "Trainer", type("Trainer", (_Shared,), names))
