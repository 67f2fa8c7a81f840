"""The batches of one optimizer step, and their parts. A micro-batch is one batch of the loader."""
import collections
import itertools
from typing import Any, Callable, Deque, Iterable, Iterator, List, Mapping, NamedTuple, Optional

import torch
from accelerate.utils import recursively_apply
from torch.utils.data import BatchSampler, DataLoader

from .._data import loaders
from .._values import copies, cutting, seeds
from ..trainers.lookahead import Wrapper

_IGNORED = -100  # the label of padding


class _Groups:
    """Lists of up to `size` items of `sampler`, after the first `skipped` lists."""

    def __init__(self, sampler: Any, size: int) -> None:
        self.sampler, self._size, self.skipped = sampler, size, 0

    def __iter__(self) -> Iterator[List[Any]]:
        return itertools.islice(BatchSampler(self.sampler, self._size, drop_last=False), self.skipped, None)


class _MicroBatches:
    """A dataset whose keys are lists of indices."""

    def __init__(self, dataset: Any, collate: Callable[[Any], Any]) -> None:
        self.dataset, self.data_collator = dataset, collate  # loaders.find_generators() knows the names.

    def __getitem__(self, indices: List[Any]) -> Any:
        return self.data_collator(loaders.fetch(self.dataset, indices))


class StepData:
    """Gives task.steps() the micro-batches of each optimizer step as one batch."""

    def __init__(self, loader: Any, accumulated: int) -> None:
        self._plain = plain = getattr(loader, "base_dataloader", loader)  # within the loader of Accelerate
        has_indices = loaders.has_indices(plain)
        self._data: Iterable[Any]
        self._data = self._groups = _Groups(loader.batch_sampler if has_indices else loader, accumulated)
        if has_indices:  # A newcomer then finds its batch without loading the earlier ones.
            dataset: Any = _MicroBatches(plain.dataset, plain.collate_fn)
            self._data = DataLoader(dataset, batch_sampler=self._groups, collate_fn=list,
                                    generator=plain.generator, persistent_workers=plain.persistent_workers,
                                    **loaders.process_options(plain))

    def generators(self) -> List[Any]:
        """Those that the dataset and the collator draw from in this process."""
        if getattr(self._plain, "num_workers", 1) > 0:
            return []
        return loaders.find_generators(self._plain.dataset, self._plain.collate_fn)

    def collate(self, keys: List[Any]) -> Any:
        """A batch of some items. Only one worker makes it, so it must not advance the generators."""
        generators = loaders.find_generators(self._plain.dataset, self._plain.collate_fn)
        states = list(map(seeds.state_of, generators))
        for each in generators:
            seeds.plant_one(each, torch.initial_seed())  # The seed is the running part's.
        batch = _MicroBatches(self._plain.dataset, self._plain.collate_fn)[keys]
        for each, state in zip(generators, states):
            seeds.set_state(each, state)
        return batch

    def after(self, skipped: int) -> Iterable[Any]:
        """The steps of one epoch, without the first ones."""
        self._groups.skipped = skipped
        return self._data


class Trimming(Wrapper):
    """A loader for validation. gather_for_metrics() trims its last batch, and asks it which one that is.

    The loader is read ahead here, so its answer is noted for each batch.
    """

    _rows: Deque[Optional[int]]
    _current: Optional[int]

    def __init__(self, loader: Any, accelerator: Any, gather: Callable[[Any], Any]) -> None:
        super().__init__(loader, _rows=collections.deque(), _current=None, _state=accelerator.gradient_state,
                         _trims=gather != accelerator.gather)

    def __iter__(self) -> Iterator[Any]:
        for batch in self.loader:
            is_short = self._trims and self._state.end_of_dataloader and self._state.remainder > 0
            self._rows.append(self._state.remainder if is_short else None)
            yield batch

    def advance(self) -> None:
        """The Trainer has come to the next batch."""
        self._current = self._rows.popleft()

    def gather(self, value: Any) -> Any:
        """Takes the place of the Trainer's gather_function."""
        return recursively_apply(lambda each: each[:self._current] if each.dim() else each, value)


class Way(NamedTuple):
    """How a micro-batch becomes pieces."""

    cut: str  # "rows" of its tensors, "items" before they are collated, or "whole"
    weight: str  # The loss is a mean over "labels" or "items", or a "sum".


class MicroBatch(NamedTuple):
    """What the collator has made, and the sampler's keys if the dataset has any."""

    inputs: Any
    keys: Optional[List[Any]]

    def rows(self, own: range) -> Any:
        """Those of each tensor."""
        return _cut(self.inputs, cutting.count_items(self.inputs) or 0, slice(own.start, own.stop))


class Piece(NamedTuple):
    """Some items of a micro-batch."""

    number: int  # of the micro-batch
    inputs: Any
    share: float  # of what the loss of the micro-batch is a mean over


class Step:
    """The items of all micro-batches of a step, numbered in one row. collate(keys) makes a batch."""

    def __init__(self, micro_batches: List[MicroBatch], way: Way, collate: Any, shifts_labels: bool) -> None:
        self._batches, self._way, self._collate, self._shifts = micro_batches, way, collate, shifts_labels
        self._counts = [1] if way.cut == "whole" else [
            len(each.keys or ()) if way.cut == "items" else cutting.count_items(each.inputs) or 0
            for each in micro_batches]
        if not all(self._counts):
            raise TypeError("the data collator gave a batch without items; expected a dict with tensors")
        self.items = range(sum(self._counts))

    def _count_targets(self, inputs: Mapping[str, Any], items: int) -> int:
        labels = inputs.get("shift_labels", inputs.get("labels")) if self._way.weight == "labels" else None
        if not isinstance(labels, torch.Tensor) or labels.is_floating_point() or labels.dim() == 0:
            return items
        is_shifted = self._shifts and labels.dim() > 1 and "shift_labels" not in inputs
        return int((labels[..., 1:] if is_shifted else labels).ne(_IGNORED).sum())

    def spans(self, parts: int) -> List[range]:
        """The items of each piece, if the step is cut into so many parts."""
        starts = {self.items[cutting.span(len(self.items), part, parts)].start for part in range(parts)}
        bounds = sorted({*starts, *itertools.accumulate(self._counts)})
        return [span for span in map(range, bounds, bounds[1:]) if any(self.pieces(span))]

    def pieces(self, items: range) -> Iterator[Piece]:
        """The pieces that hold `items`, without those that are all padding."""
        if self._way.cut == "whole":
            yield from (Piece(0, copies.clone(each.inputs), 1.0) for each in self._batches)
            return
        for number, end in enumerate(itertools.accumulate(self._counts)):
            batch, count = self._batches[number], self._counts[number]
            own = range(max(items.start - end + count, 0), min(items.stop - end + count, count))
            if not own:
                continue
            is_collated = batch.keys and self._way.cut == "items"
            inputs = self._collate((batch.keys or [])[own.start:own.stop]) if is_collated else batch.rows(own)
            targets, total = self._count_targets(inputs, len(own)), self._count_targets(batch.inputs, count)
            if self._way.weight == "sum":
                yield Piece(number, inputs, 1.0)
            elif targets or not total:
                yield Piece(number, inputs, targets / total if total else len(own) / count)


def _cut(value: Any, count: int, span: slice) -> Any:
    if isinstance(value, Mapping):
        return {name: _cut(each, count, span) for name, each in value.items()}
    if isinstance(value, torch.Tensor):
        # The part may be computed again, so the model must not change the batch through it.
        return value[span].clone() if value.dim() > 0 and len(value) == count else value
    return value[span] if isinstance(value, (list, tuple)) and len(value) == count else value
