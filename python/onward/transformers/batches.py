"""The batches of one optimizer step, and their parts. A micro-batch is one batch of the loader."""
import collections
import itertools
from typing import Any, Callable, Deque, Iterable, Iterator, List, Mapping, NamedTuple, Optional

import torch
from accelerate.utils import recursively_apply
from torch.utils.data import BatchSampler, DataLoader

from .._data import loaders
from .._values import cutting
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
        self._dataset, self._collate = dataset, collate

    def __getitem__(self, indices: List[Any]) -> Any:
        fetch = getattr(self._dataset, "__getitems__", None)
        return self._collate(fetch(indices) if fetch else [self._dataset[index] for index in indices])


class StepData:
    """Gives task.steps() the micro-batches of each optimizer step as one batch."""

    def __init__(self, loader: Any, accumulated: int) -> None:
        plain = getattr(loader, "base_dataloader", loader)  # within the loader of Accelerate
        has_indices = loaders.has_indices(plain)
        self._data: Iterable[Any]
        self._data = self._groups = _Groups(loader.batch_sampler if has_indices else loader, accumulated)
        if has_indices:  # A newcomer then finds its batch without loading the earlier ones.
            dataset: Any = _MicroBatches(plain.dataset, plain.collate_fn)
            self._data = DataLoader(dataset, batch_sampler=self._groups, collate_fn=list,
                                    generator=plain.generator, persistent_workers=plain.persistent_workers,
                                    **loaders.process_options(plain))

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


class Piece(NamedTuple):
    """Some items of a micro-batch."""

    inputs: Any
    share: float  # of what the loss of the micro-batch is a mean over


class Step:
    """The items of all micro-batches of a step, numbered in one row."""

    def __init__(self, micro_batches: List[Any], shifts_labels: bool) -> None:
        self._batches, self._shifts = micro_batches, shifts_labels
        self._counts = [cutting.count_items(each) or 0 for each in micro_batches]
        if not all(self._counts) or not all(isinstance(each, Mapping) for each in micro_batches):
            raise TypeError("the data collator gave a batch without items; expected a dict with tensors")
        self.items = range(sum(self._counts))

    def _count_targets(self, inputs: Mapping[str, Any], items: int) -> int:
        labels = inputs.get("shift_labels", inputs.get("labels"))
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
        for batch, count, end in zip(self._batches, self._counts, itertools.accumulate(self._counts)):
            own = range(max(items.start - end + count, 0), min(items.stop - end + count, count))
            if not own:
                continue
            inputs = {name: _cut(value, count, slice(own.start, own.stop)) for name, value in batch.items()}
            targets, all_targets = self._count_targets(inputs, len(own)), self._count_targets(batch, count)
            if targets or not all_targets:
                yield Piece(inputs, targets / all_targets if all_targets else len(own) / count)


def _cut(value: Any, count: int, span: slice) -> Any:
    if isinstance(value, Mapping):
        return {name: _cut(each, count, span) for name, each in value.items()}
    if isinstance(value, torch.Tensor):
        # The part may be computed again, so the model must not change the batch through it.
        return value[span].clone() if value.dim() > 0 and len(value) == count else value
    return value[span] if isinstance(value, (list, tuple)) and len(value) == count else value
