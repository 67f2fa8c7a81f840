"""The steps and the evaluation of a Trainer without ranks, whose batches are those of all workers."""
import functools
import itertools
from typing import Any, Callable, Dict, List, Mapping, Optional, Tuple

import torch
from transformers.models.auto.modeling_auto import MODEL_FOR_CAUSAL_LM_MAPPING_NAMES

from .._values import copies, cutting, seeds
from ..trainers import changes, trial
from ..trainers.attributes import replaced
from ..trainers.lookahead import Lookahead
from ..trainers.session import Session
from .batches import MicroBatch, Piece, Step, StepData, Trimming, Way
from .effects import Effects

TrainingStep = Callable[[Any, Any], torch.Tensor]  # gets the inputs and num_items_in_batch


class CutSteps:
    """One training."""

    def __init__(self, trainer: Any, session: Session, effects: Effects) -> None:
        self._trainer, self._session, self._effects = trainer, session, effects
        self._data: Optional[StepData] = None
        self.way: Optional[Way] = None  # is a part of the state

    def data(self, _epoch: int, skipped: int) -> Any:
        """The steps of an epoch, for task.steps()."""
        self._data = self._data or StepData(self._trainer.callback_handler.train_dataloader,
                                            self._trainer.args.gradient_accumulation_steps)
        return self._data.after(skipped)

    def generators(self) -> List[Any]:
        """Those of the dataset and the collator. They are a part of the state."""
        return self._data.generators() if self._data else []

    def state_dict(self) -> Dict[str, Any]:
        return {"way": self.way and list(self.way), "draws": list(map(seeds.state_of, self.generators()))}

    def load_state_dict(self, state: Dict[str, Any]) -> None:
        self.way = state["way"] and Way(*state["way"])
        for generator, each in zip(self.generators(), state["draws"]):
            seeds.set_state(generator, each)

    def begin(self, batch: Any, sample: Callable[[List[Any]], Any]) -> Tuple[List[Any], Any]:
        """The result of get_batch_samples(). sample(batches) is the inherited method."""
        has_keys = isinstance(batch, cutting.Batch)
        self._batch, self._sample = batch, sample
        self._micro_batches = list(map(MicroBatch, batch.whole if has_keys else batch,
                                       batch.keys_of_items if has_keys else itertools.repeat(None)))
        return sample([each.inputs for each in self._micro_batches])

    def _step(self, micro_batches: List[MicroBatch], way: Way) -> Step:
        model = self._trainer.model
        base = model.get_base_model() if hasattr(model, "get_base_model") else model
        return Step(micro_batches, way, self._data and self._data.collate,
                    base._get_name() in MODEL_FOR_CAUSAL_LM_MAPPING_NAMES.values())

    def _train_piece(self, training_step: TrainingStep, piece: Piece, count: Any) -> torch.Tensor:
        """A loss is a mean, or a sum divided by num_items_in_batch. The share makes both come out right."""
        compute_loss = self._trainer.compute_loss

        def weighted(*arguments: Any, **options: Any) -> Any:
            loss = compute_loss(*arguments, **options)
            return (loss[0] * piece.share, *loss[1:]) if isinstance(loss, tuple) else loss * piece.share

        with replaced(self._trainer, compute_loss=weighted):
            return training_step(piece.inputs, None if count is None else count * piece.share)

    # ---- the choice of the way -------------------------------------------------------------------
    def _few_items(self) -> List[MicroBatch]:
        first = self._micro_batches[0]
        items = range(len(first.keys) if first.keys else cutting.count_items(first.inputs) or 0)
        spans = [items[at:at + trial.ITEMS] for at in items[::trial.ITEMS][:trial.GROUPS]]
        if not first.keys:
            return [MicroBatch(first.rows(each), None) for each in spans]
        groups = [[first.keys[index] for index in each] for each in spans]
        return list(map(MicroBatch, self._batch.load_some(groups, 1)[0], groups))

    def _try_ways(self, training_step: TrainingStep, ways: List[Way], unchecked: Way) -> Way:
        trainer, task, groups = self._trainer, self._session.task, self._few_items()

        def run(piece: Piece, group: MicroBatch) -> None:
            with self._effects.recording():
                self._train_piece(training_step, piece._replace(inputs=copies.clone(piece.inputs)),
                                  self._sample([group.inputs])[1])

        def parts(way: Way) -> List[List[trial.Run]]:
            steps = [self._step([group], way) for group in groups]
            return [[functools.partial(run, piece, group) for span in step.spans(task.parts)
                     for piece in step.pieces(span)] for step, group in zip(steps, groups)]

        check, found = trial.Trial(task.step_loop.model(), trainer.args.bf16 or trainer.args.fp16), []
        if not check.begin([functools.partial(run, Piece(0, each.inputs, 1.0), each) for each in groups]):
            return unchecked
        for way in ways:
            difference = check.compare(functools.partial(parts, way))
            if difference is None:
                return way
            found += [(way, difference)] if difference.is_measured else []
        if found:
            task.step_parts.doubts.record(str(found[0][1]))
        return found[0][0] if found else ways[0]

    def _choose_way(self, training_step: TrainingStep, model: Any) -> Way:
        """The first way that gives the gradient of the whole. That of onward 0.3 comes first."""
        first, parts = self._micro_batches[0], self._session.task.parts
        rows = isinstance(first.inputs, Mapping) and cutting.count_items(first.inputs)
        if not rows:
            self._session.warn("the collator gives no dict of tensors, so one worker computes each step. "
                               f"{trial.ADVICE}")
            return Way("whole", "sum")
        cuts = ["rows", "items"][::1 if rows >= len(first.keys) else -1] if first.keys else ["rows"]
        ways = [Way(cut, weight) for weight in ("labels", "items", "sum") for cut in cuts]
        unchecked = Way("items" if first.keys and rows != len(first.keys) else "rows", "labels")
        if self._trainer.args.fsdp or len(self._step(self._micro_batches, ways[0]).spans(parts)) \
                <= len(self._micro_batches):  # One worker alone cannot run shards; or nothing is cut.
            return unchecked
        with replaced(model, train=lambda *_: model):
            return trial.attempt(self._session.task, self.generators(),
                                 lambda: self._try_ways(training_step, ways, unchecked), unchecked)

    # ---- a step ----------------------------------------------------------------------------------
    def _compute(self, training_step: TrainingStep, step: Step, items: range, count: Any) -> None:
        task, loss, records = self._session.task, 0, []
        is_whole = self.way and self.way.cut == "whole"  # The micro-batches may build on each other.
        for pieces in [list(step.pieces(items))] if is_whole else ([each] for each in step.pieces(items)):
            with self._effects.recording() as record:
                for piece in pieces:
                    loss += self._train_piece(training_step, piece, count)
            if record["appended"] or record["changed"] or record["tokens_seen"]:
                records.append({**record, "number": pieces[0].number, "share": pieces[0].share})
        task.metric("loss", loss)
        if records:
            task.collect(records)

    def _replay(self, records: List[changes.Record]) -> None:
        for _, of_batch in itertools.groupby(records, lambda each: each["number"]):
            some = list(of_batch)
            is_gathered = bool(some[0]["tape"]["sent"])
            self._effects.resolve(some)
            merged = changes.merge_parts(some, [each["share"] for each in some])
            if is_gathered and all(copies.are_equal(each["appended"], some[0]["appended"]) for each in some):
                merged["appended"] = some[0]["appended"]
            for path in merged["changed"] if len(records) > 1 and not is_gathered else ():
                self._session.warn(f"the step changes self.{path[0]}. Each part begins with the old value, "
                                   "and the last part's change stays")
            self._effects.changes.apply_after(merged)
            self._trainer.state.num_input_tokens_seen += sum(each["tokens_seen"] for each in some)

    def run(self, inherited: Callable[..., Any], model: Any, count: Any) -> float:
        """Leaves the step's gradient, and returns its loss."""
        task, training_step = self._session.task, functools.partial(inherited, model)
        self._effects.begin("training")
        total = 0.0
        records: List[changes.Record] = []
        self.way = self.way or self._session.once(lambda: self._choose_way(training_step, model))
        step = self._step(self._micro_batches, self.way)
        if self.way.cut != "whole":
            self._session.tell_batch(len(step.items))
        # Under FSDP all parts must run the model equally often, so each part is one piece.
        spans = step.spans(task.parts) if self._trainer.args.fsdp else []
        for some in [spans[i:i + task.parts] for i in range(0, len(spans), task.parts)] or [[]]:
            for items in task.split(range(len(some)) or step.items, "sum"):
                self._compute(training_step, step, some[items.start] if some else items, count)
            total += task.means["loss"]
            records += itertools.chain(*task.collected)
        self._replay(records)
        task.metric("loss", total)
        return total


def evaluate(trainer: Any, session: Session, effects: Effects, loader: Any,
             loop: Callable[[Any], Any]) -> Any:
    """Shares out whole batches. loop(loader) is the inherited evaluation_loop()."""
    # With batch_eval_metrics the Trainer asks the loader whether this is its last batch. And under FSDP
    # all workers must run the model equally often, which generate() does only for the same batch.
    args = trainer.args
    if args.batch_eval_metrics or args.fsdp and getattr(args, "predict_with_generate", False):
        return loop(loader)
    trimming = Trimming(loader, trainer.accelerator, trainer.gather_function)
    batches, predict = Lookahead(trimming), trainer.prediction_step
    reduce = trainer.preprocess_logits_for_metrics
    effects.begin("evaluation", defers=False)

    def shared(model: Any, _inputs: Any, *more: Any, **named: Any) -> Any:
        def work(_ahead: int, inputs: Any) -> Any:
            # The loader is ahead, and would have the metrics of a batch trimmed that is not its last.
            with replaced(trainer.accelerator, gather_for_metrics=lambda value, *_, **__: value), \
                    effects.recording() as record:
                loss, logits, labels = predict(model, inputs, *more, **named)
            return record, (loss, reduce(logits, labels) if reduce and logits is not None else logits, labels)
        trimming.advance()
        record, result = batches.take(session, work)
        effects.changes.apply_after(record)
        return result

    with replaced(trainer, prediction_step=shared, preprocess_logits_for_metrics=None,
                  gather_function=trimming.gather):
        return loop(batches)
