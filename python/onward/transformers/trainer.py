"""The subclasses of the Trainer. Their loop is that of transformers, with training_step() shared out."""
import contextlib
import copy
import functools
import glob
import os
import shutil
import sys
import tempfile
from typing import Any, Callable, Dict, List, Optional, Tuple

import torch
import transformers
from transformers.models.auto.modeling_auto import MODEL_FOR_CAUSAL_LM_MAPPING_NAMES

from .._runtime.member import Setting
from ..trainers import process, sharding
from ..trainers.attributes import replaced
from ..trainers.gathering import once_whole
from ..trainers.lookahead import Lookahead
from ..trainers.session import Session
from . import fsdp
from .batches import Piece, Step, Trimming
from .callbacks import Events, share_log_directory
from .progress import Progress


def _refuse_unsupported(args: Any) -> None:
    optimizer = str(getattr(args.optim, "value", args.optim))
    found = {"deepspeed": args.deepspeed, **fsdp.find_unsupported(args),
             "parallelism_config": getattr(args, "parallelism_config", None),
             "auto_find_batch_size": args.auto_find_batch_size,
             "enable_jit_checkpoint": getattr(args, "enable_jit_checkpoint", False),
             f"optim={optimizer}": "lomo" in optimizer or "layerwise" in optimizer,  # step within backward()
             f"{args.n_gpu} GPUs in one worker": args.n_gpu > 1,
             "a start by torchrun or accelerate launch": args.world_size > 1}
    for name, is_used in found.items():
        if is_used:
            raise ValueError(f"onward's Trainer does not support {name}; expected a Trainer for one device, "
                             "and a start by `onward run -n WORKERS' (doc/users/trainers.md)")


def _on_writer(name: str, saves_model: bool = False) -> Callable[..., Any]:
    """A method that one worker runs, or the next if that one is lost."""
    def method(self: "Trainer", *arguments: Any, **options: Any) -> Any:
        inherited = getattr(super(Trainer, self), name)
        return self._write(lambda: inherited(*arguments, **options), [self.model] if saves_model else [])
    return functools.update_wrapper(method, getattr(transformers.Trainer, name))


class Trainer(transformers.Trainer):
    """per_device_train_batch_size is the batch of all workers.

    `parts` is the number of parts that the items of a step are cut into. `onward_settings` are the other
    settings of onward.Task.
    """

    _session: Session

    def __init__(self, *arguments: Any, parts: Optional[int] = None,
                 onward_settings: Optional[Dict[str, Setting]] = None, **options: Any) -> None:
        args = options.get("args", arguments[1] if len(arguments) > 1 else None)
        with contextlib.ExitStack() as stack:
            if args is not None:
                _refuse_unsupported(args)
            if args is not None and args.fsdp:
                stack.enter_context(replaced(args, fsdp=None, fsdp_plugin_args=None))
                stack.enter_context(replaced(self, _move_model_to_device=lambda *_: None))
            super().__init__(*arguments, **options)
        if self.args.fsdp and self.optimizer is not None:
            raise ValueError("fsdp makes new parameters, so it does not support `optimizers'; expected "
                             "optimizer_cls_and_kwargs, or a create_optimizer() of your own")
        self._open_session = functools.partial(
            Session.open, parts, self.args.train_batch_size * self.args.gradient_accumulation_steps,
            onward_settings or {})
        self._use(self._open_session())
        self._micro_batches: List[Any] = []
        self._unseen = 0  # of these, by training_step()

    def _use(self, session: Session) -> None:
        self._session = session
        self.callback_handler.call_event = Events(self.callback_handler, session)

    # ---- training --------------------------------------------------------------------------------
    def train(self, resume_from_checkpoint: Any = None, trial: Any = None, *arguments: Any,
              **options: Any) -> Any:
        if trial is not None:
            raise ValueError("onward's Trainer does not support hyperparameter_search(); expected one "
                             "training in a task, and `onward farm' for many")
        if self._session.has_trained:
            self._use(self._open_session())
        share_log_directory(self.args, self.callback_handler.callbacks)
        if self.args.fsdp:
            sharding.find_mesh(self._session.task, self.args.device)
        self._progress = Progress(self, self._session)
        self._session.follow_lineup()
        with contextlib.ExitStack() as stack:
            stack.callback(self._progress.close)
            shared = functools.partial(self._share_step, self.training_step)
            stack.enter_context(replaced(self, training_step=shared))
            if self.args.fsdp:
                self._shard(stack)
            self._way_in = stack.enter_context(contextlib.ExitStack())
            if self._session.is_arriving:
                resume_from_checkpoint = self._way_in.enter_context(tempfile.TemporaryDirectory())
                self._progress.write_entry(resume_from_checkpoint)
                stack.enter_context(replaced(self, _load_rng_state=lambda *_: None))
                self._way_in.enter_context(replaced(self, _load_from_checkpoint=lambda *_: None))
                self._way_in.enter_context(replaced(self.args, ignore_data_skip=False, eval_on_start=False))
            return super().train(resume_from_checkpoint, None, *arguments, **options)

    def _shard(self, stack: contextlib.ExitStack) -> None:
        task, make = self._session.task, self.call_model_init
        self.place_model_on_device = False
        if peft := sys.modules.get("peft.utils.save_and_load"):  # It would leave out the rows of the mirrors.
            stack.enter_context(replaced(peft, _reshard_dtensor_values_for_load=lambda _model, state: state))
        if self.model_init:
            stack.enter_context(replaced(
                self, call_model_init=lambda *trial: fsdp.shard(task, make(*trial), self.args)))
        else:
            fsdp.shard(task, self.model, self.args)

    def _load_optimizer_and_scheduler(self, checkpoint: Optional[str]) -> None:
        with contextlib.ExitStack() as stack:
            if self._session.has_shards:
                from torch.utils.serialization import config
                task, optimizer = self._session.task, getattr(self.optimizer, "optimizer", self.optimizer)
                if not self.args.fsdp:
                    sharding.cut(task, self.model)
                stack.enter_context(sharding.load_in_shards(task, optimizer))
                stack.enter_context(config.patch({"load.mmap": True}))
            super()._load_optimizer_and_scheduler(checkpoint)

    def set_initial_training_values(self, *arguments: Any, **options: Any) -> Any:
        values = super().set_initial_training_values(*arguments, **options)
        self._progress.place.steps_per_epoch = values[1]
        return values

    def get_batch_samples(self, epoch_iterator: Any, num_batches: int, device: Any) -> Tuple[List[Any], Any]:
        self._micro_batches = self._progress.next_step(epoch_iterator)
        self._unseen = len(self._micro_batches)
        self._way_in.close()
        return super().get_batch_samples(iter(self._micro_batches), num_batches, device)

    def _share_step(self, training_step: Callable[..., torch.Tensor], model: Any, _inputs: Any,
                    num_items_in_batch: Any = None) -> torch.Tensor:
        """All micro-batches of a step form one sum, when the loop has come to the last of them."""
        self._unseen -= 1
        loss = torch.zeros((), device=self.args.device)
        if self._unseen > 0:
            return loss
        base = self.model.get_base_model() if hasattr(self.model, "get_base_model") else self.model
        step = Step(self._micro_batches, base._get_name() in MODEL_FOR_CAUSAL_LM_MAPPING_NAMES.values())
        task, progress = self._session.task, self._progress
        self._session.tell_batch(len(step.items))
        model.train()
        total = 0.0
        # Under FSDP all parts must run the model equally often, so each part is one piece.
        spans = step.spans(task.parts) if self.args.fsdp else []
        for some in [spans[i:i + task.parts] for i in range(0, len(spans), task.parts)] or [[]]:
            for items in task.split(range(len(some)) or step.items, "sum"):
                task.metric("loss", sum(self._train_piece(training_step, model, piece, num_items_in_batch)
                                        for piece in step.pieces(some[items.start] if some else items)))
            total += task.means["loss"]
        task.metric("loss", total)
        self._session.follow_lineup()
        carried, progress.carried_loss = progress.carried_loss, 0.0
        return loss + carried + torch.tensor(total, dtype=loss.dtype)

    def _train_piece(self, training_step: Callable[..., torch.Tensor], model: Any, piece: Piece,
                     num_items_in_batch: Any) -> torch.Tensor:
        """A loss is a mean, or a sum divided by num_items_in_batch. The share makes both come out right."""
        compute_loss = self.compute_loss

        def weighted(*arguments: Any, **options: Any) -> Any:
            loss = compute_loss(*arguments, **options)
            return (loss[0] * piece.share, *loss[1:]) if isinstance(loss, tuple) else loss * piece.share

        with replaced(self, compute_loss=weighted):
            return training_step(model, piece.inputs,
                                 None if num_items_in_batch is None else num_items_in_batch * piece.share)

    def _maybe_log_save_evaluate(self, tr_loss: torch.Tensor, *arguments: Any, **options: Any) -> None:
        super()._maybe_log_save_evaluate(tr_loss, *arguments, **options)
        self._progress.place.running_loss = tr_loss.item()

    # ---- validation ------------------------------------------------------------------------------
    def evaluation_loop(self, dataloader: Any, *arguments: Any, **options: Any) -> Any:
        self._session.follow_lineup()
        self._session.announce_work()
        # With batch_eval_metrics the Trainer asks the loader whether this is its last batch. And under FSDP
        # all workers must run the model equally often, which generate() does only for the same batch.
        if self.args.batch_eval_metrics or self.args.fsdp and getattr(self.args, "predict_with_generate", 0):
            return super().evaluation_loop(dataloader, *arguments, **options)
        trimming = Trimming(dataloader, self.accelerator, self.gather_function)
        batches, predict = Lookahead(trimming), self.prediction_step
        reduce = self.preprocess_logits_for_metrics

        def shared(model: Any, _inputs: Any, *more: Any, **named: Any) -> Any:
            def work(_ahead: int, inputs: Any) -> Any:
                loss, logits, labels = predict(model, inputs, *more, **named)
                return loss, reduce(logits, labels) if reduce and logits is not None else logits, labels
            trimming.advance()
            return batches.take(self._session, work)

        with replaced(self, prediction_step=shared, preprocess_logits_for_metrics=None,
                      gather_function=trimming.gather):
            return super().evaluation_loop(batches, *arguments, **options)

    # ---- files and logs --------------------------------------------------------------------------
    def is_world_process_zero(self) -> bool:
        return self._session.is_writer if hasattr(self, "_session") else process.is_first()

    is_local_process_zero = is_world_process_zero

    def _write(self, work: Callable[[], Any], owners: List[Any]) -> Any:
        """The writer does the work. Meanwhile state_dict() of the owners gives whole tensors."""
        def with_wholes(states: List[Any]) -> Any:
            with contextlib.ExitStack() as stack:
                for owner, state in zip(owners, states):
                    stack.enter_context(replaced(owner, state_dict=functools.partial(copy.copy, state)))
                return work()

        if not owners or not self._session.has_shards or self._session.task.step_loop.open_call:
            return self._session.once(work)
        return once_whole(self._session, [each.state_dict() for each in owners], with_wholes)

    save_model = _on_writer("save_model", saves_model=True)
    save_state = _on_writer("save_state")
    save_metrics = _on_writer("save_metrics")
    log_metrics = _on_writer("log_metrics")
    create_model_card = _on_writer("create_model_card")
    push_to_hub = _on_writer("push_to_hub", saves_model=True)

    def log(self, logs: Dict[str, float], *arguments: Any, **options: Any) -> None:
        if "train_loss" in logs:
            self._progress.close()
            self._session.once(self._delete_all_but_best)
        else:
            self._session.show({name: value for name, value in logs.items() if name not in ("loss", "epoch")
                                and not name.endswith(("_runtime", "_per_second", "_time"))})
        super().log(logs, *arguments, **options)

    def _delete_all_but_best(self) -> None:
        """Every worker is about to do this at the end of the training, and they would trip each other."""
        best = self.state.best_model_checkpoint
        if best is not None and self.args.save_total_limit == 1:
            for path in glob.glob(os.path.join(glob.escape(self.args.output_dir), "checkpoint-*")):
                if path.rpartition("-")[2].isdecimal() and not os.path.samefile(path, best):
                    shutil.rmtree(path, ignore_errors=True)

    def _save_checkpoint(self, *arguments: Any, **options: Any) -> None:
        inherited = super()._save_checkpoint

        def save() -> Tuple[Optional[str], Any]:
            inherited(*arguments, **options)
            return self.state.best_model_checkpoint, self.state.stateful_callbacks

        self.store_flos()
        saved = self._write(save, [self.model] if self.args.save_only_model else [self.model, self.optimizer])
        if saved:
            self.state.best_model_checkpoint, self.state.stateful_callbacks = saved


class Seq2SeqTrainer(Trainer, transformers.Seq2SeqTrainer):
    """The same for transformers.Seq2SeqTrainer."""
