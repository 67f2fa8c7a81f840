"""The steps and the evaluation of a Trainer whose workers play ranks."""
import contextlib
import functools
from typing import Any, Callable, Dict, Iterator, List, Mapping, Optional, Tuple

import torch
from transformers.trainer_pt_utils import find_batch_size, nested_concat
from transformers.trainer_utils import has_length

from .._data.ranks import RankBatch, RankLoader
from .._ranks import exchange
from .._ranks.world import world
from .._values import copies, seeds
from ..trainers.attributes import replaced
from ..trainers.changes import Record
from ..trainers.session import Session
from ..trainers.shared_ranks import Head, SharedRanks
from ..trainers.wrapper import Wrapper
from . import rank_loaders
from .effects import Effects


class _Remembered:
    """Takes the place of generate(), so that a rank's later passes of a step do not generate again."""

    def __init__(self, generate: Callable[..., Any]) -> None:
        self._generate = generate
        self._calls: List[Tuple[Any, Any, Any]] = []

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        key = copies.map_leaves([world.played, arguments, options], lambda each: each.clone()
                                if isinstance(each, torch.Tensor) else repr(each)), seeds.snapshot()[2:]
        for known, result, generators in self._calls:
            if copies.are_equal(known, key):
                seeds.restore(seeds.snapshot()[:2] + generators)
                return result.clone()
        result = self._generate(*arguments, **options)
        if isinstance(result, torch.Tensor):
            self._calls.append((key, result.clone(), seeds.snapshot()[2:]))
        return result


class RankSteps:
    """One training. The Trainer's loop gets empty batches, since a worker loads only those of its ranks."""

    def __init__(self, trainer: Any, session: Session, effects: Effects, stack: contextlib.ExitStack) -> None:
        self._trainer, self._session, self._effects = trainer, session, effects
        self._count_operations = trainer.floating_point_ops
        self._prepared: List[Any] = []
        self._shared = SharedRanks(session)
        self._loader: Optional[RankLoader] = None
        stack.enter_context(replaced(
            trainer, get_train_dataloader=functools.partial(self._make_loaders, trainer.get_train_dataloader),
            log=functools.partial(self._log, trainer.log), floating_point_ops=lambda _inputs: 0))

    def _make_loaders(self, inherited: Callable[..., Any], *arguments: Any, **options: Any) -> Any:
        make = functools.partial(inherited, *arguments, **options)
        if self._prepared:  # A callback asks, or a subclass wants a loader that skips batches.
            return make()
        self._prepared = rank_loaders.make_each(self._trainer.accelerator, make)
        return self._prepared[0]

    def _log(self, log: Callable[..., None], logs: Dict[str, float], *arguments: Any, **options: Any) -> None:
        """A subclass may gather what each rank has added up."""
        changes = self._effects.changes
        if world.played is not None or not changes.ranks_differ:
            return log(logs, *arguments, **options)
        first = dict(logs)
        changes.begin()

        def rehearse(_rank: int) -> None:
            with changes.recording():
                log(dict(first), *arguments, **options)

        exchange.lead(lambda: log(logs, *arguments, **options), rehearse)

    def data(self, epoch: int, skipped: int) -> Any:
        """The steps of an epoch, for task.steps()."""
        accumulated = self._trainer.args.gradient_accumulation_steps
        self._loader = self._loader or rank_loaders.join(self._prepared, accumulated)
        rank_loaders.follow_epoch(self._prepared, epoch)
        with world.playing(0):
            length = len(self._prepared[0]) if has_length(self._prepared[0]) else 0
        self._steps_per_epoch, self._skipped = -(-length // accumulated), skipped
        return self._loader.after(skipped)

    def begin(self, batch: RankBatch, sample: Callable[[List[Any]], Any]) -> Tuple[List[Any], Any]:
        """The result of get_batch_samples(). sample(batches) is the inherited method."""
        trainer, own = self._trainer, self._session.own_ranks()
        self._session.begin_ranks(type(trainer).__name__, batch,
                                  shares_ranks=trainer.args.gradient_accumulation_steps > 1)
        self._batch, self._counts = batch, [None] * world.size
        name = getattr(trainer.model, "main_input_name", "input_ids")
        self._stand_ins = [dict.fromkeys((name, "attention_mask"), torch.zeros(0, dtype=torch.int64))
                           for _ in batch.peek(own[0] if own else 0)]
        if trainer.model_accepts_loss_kwargs or trainer.compute_loss_func is not None:
            with replaced(trainer.args, average_tokens_across_devices=False):
                self._counts = world.workers.ask_ranks(lambda rank: sample(batch.peek(rank))[1],
                                                       range(world.size))
        if trainer.args.average_tokens_across_devices and self._counts[0] is not None:
            self._counts = [sum(self._counts)] * world.size
        return self._stand_ins, self._counts[0]

    def _count_tokens(self, inputs: Any) -> int:
        trainer, kind = self._trainer, self._trainer.args.include_num_input_tokens_seen
        name = getattr(trainer.model, "main_input_name", "input_ids")
        if kind in ("no", False) or not isinstance(inputs, Mapping) or name not in inputs:
            return 0
        padding = getattr(trainer.processing_class, "pad_token_id", None)
        if kind == "non_padding" and "attention_mask" in inputs:
            return int(inputs["attention_mask"].sum())
        is_padded = kind == "non_padding" and padding is not None
        return int(inputs[name].ne(padding).sum() if is_padded else inputs[name].numel())

    def _play(self, training_step: Callable[..., Any], model: Any, batches: List[Any], head: Optional[Head],
              end: int) -> Tuple[Any, Record]:
        """Computes the batches behind `head`, up to before `end`. Returns the totals, and the record."""
        trainer, (loss, operations, tokens) = self._trainer, head.totals if head else (0, 0.0, 0)
        count: Any = self._counts[world.played or 0]
        count = count.to(trainer.args.device, non_blocking=True) if torch.is_tensor(count) else count
        with self._effects.recording() as record:
            for number in range(head.batches if head else 0, end):
                inputs = batches[number]
                trainer.accelerator.gradient_state._set_sync_gradients(number + 1 == len(batches))
                loss += training_step(model, trainer._prepare_input(inputs), count)
                operations += float(self._count_operations(inputs))
                tokens += self._count_tokens(inputs)
        return (loss, operations, tokens), record

    def _play_ahead(self, training_step: Callable[..., Any], model: Any, rank: int, head: Optional[Head],
                    end: int) -> Tuple[Any, str]:
        totals, record = self._play(training_step, model, self._batch.load(rank), head, end)
        name = self._effects.changes.name_change(record) or "the log" * bool(record["logs"]) \
            or "the count of tokens" * bool(record["tokens_seen"])
        return totals, name and f"a batch changes {name}"

    def run(self, training_step: Callable[..., Any], model: Any) -> float:
        """Leaves the step's gradient, and returns its loss."""
        trainer, task = self._trainer, self._session.task
        with contextlib.ExitStack() as stack:
            is_trimmed, is_last = False, self._skipped + task.step_loop.index + 1 == self._steps_per_epoch
            if hasattr(loader := self._prepared[0], "begin") and is_last:
                loader.begin()  # gather_for_metrics() leaves out the rows that fill up an epoch's last step.
                stack.callback(loader.end)
                loader.end_of_dataloader = is_trimmed = loader.remainder > 0
            self._effects.begin("training", defers=not is_trimmed)
            if hasattr(model, "generate") and not trainer.args.fsdp:  # Shards need every worker in each call.
                stack.enter_context(replaced(model, generate=_Remembered(model.generate)))
            prepare = self._shared.begin(self._batch, len(self._stand_ins),
                                         functools.partial(self._play_ahead, training_step, model))
            for batches in task.step_parts.split(self._batch, "items", None, self._effects.accepts, prepare):
                (loss, operations, tokens), record = self._play(
                    training_step, model, batches, self._shared.take(world.played or 0), len(batches))
                task.metric("loss", loss)
                task.collect(self._session.sign({**record, "operations": operations, "tokens": tokens}))
            self._shared.end()
        records = task.collected
        self._effects.changes.apply_ranks(records)
        trainer.state.num_input_tokens_seen += records[0]["tokens_seen"]
        trainer.state.num_input_tokens_seen += sum(each["tokens"] for each in records)  # Stand-ins have none.
        trainer.current_flos += sum(each["operations"] for each in records) / world.size
        return task.means["loss"]


class _Losses:
    """The loss of each rank. The Trainer repeats a loss for each item of its batch, and then gathers."""

    def __init__(self, losses: List[torch.Tensor]) -> None:
        self._losses = losses

    def repeat(self, count: int) -> torch.Tensor:
        return torch.cat([each.repeat(count) for each in self._losses])


class Evaluation(Wrapper):
    """A loader with one empty batch for each round of the ranks. predict() gives their results, gathered."""

    def __init__(self, trainer: Any, session: Session, effects: Effects, loader: Any) -> None:
        accelerator, plain = trainer.accelerator, getattr(loader, "__dict__", {}).get("unprepared")
        prepared = rank_loaders.make_each(accelerator, lambda: loader if plain is None
                                          else accelerator.prepare_data_loader(plain))
        super().__init__(prepared[0], _trainer=trainer, _session=session, _effects=effects, _batch=None,
                         _ranks=rank_loaders.join(prepared), _predict=trainer.prediction_step, _items=0,
                         _reduce=trainer.preprocess_logits_for_metrics, end_of_dataloader=False, remainder=-1)

    def __len__(self) -> int:
        with world.playing(0):
            return len(self.loader)

    def __iter__(self) -> Iterator[Dict[str, Any]]:
        """gather_for_metrics() asks the newest loader how many rows of its last batch are real."""
        state = self._trainer.accelerator.gradient_state
        batches = self._ranks.read(self._trainer.args.seed, self._session.own_ranks)
        if hasattr(self.loader, "begin"):
            self.loader.begin()
            self.loader.end()
        state._add_dataloader(self)
        try:
            following = next(batches, None)
            while following is not None:
                self.remainder = getattr(self.loader, "remainder", -1)
                self._batch, following = following, next(batches, None)
                self.end_of_dataloader = following is None
                yield {}
        finally:
            state._remove_dataloader(self)

    def predict(self, model: Any, stand_in: Dict[str, Any], *arguments: Any, **options: Any) -> Any:
        """Takes the place of prediction_step()."""
        trainer, effects = self._trainer, self._effects

        def work(rank: int) -> Any:
            inputs = trainer._prepare_input(self._batch.load(rank))
            wanted = dict(inputs) if "inputs" in trainer.args.include_for_metrics else None
            items = find_batch_size(inputs) or 0
            with effects.recording() as record:
                loss, logits, labels = self._predict(model, inputs, *arguments, **options)
            logits = self._reduce(logits, labels) if self._reduce and logits is not None else logits
            return {**record, "loss": loss, "results": (logits, labels, wanted), "items": items}

        effects.begin("evaluation", defers=not (self.end_of_dataloader and self.remainder > 0))
        records = self._session.map_ranks(work, effects.accepts)
        effects.changes.apply_ranks(records)
        self._items += records[0]["items"]
        logits, labels, inputs = (None if each[0] is None else functools.reduce(nested_concat, each)
                                  for each in zip(*(record["results"] for record in records)))
        stand_in.update(inputs or {})
        losses = [each["loss"] for each in records]
        return None if losses[0] is None else _Losses(losses), logits, labels

    def run(self, loop: Callable[[Any], Any]) -> Any:
        """loop(loader) is the inherited evaluation_loop()."""
        trainer = self._trainer
        with replaced(trainer, prediction_step=self.predict, preprocess_logits_for_metrics=None):
            output = loop(self)
        return output._replace(num_samples=output.num_samples or self._items)
