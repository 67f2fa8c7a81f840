"""Cuts the batch of a step into parts, and gives each worker its own."""
import collections
import copy
import inspect
import itertools
from typing import Any, Callable, Deque, Iterator, List, Mapping, NamedTuple, Optional, Tuple

import torch
from torch.utils.data import DataLoader, IterableDataset
from torch.utils.data.distributed import DistributedSampler

from .._data import loaders, sources
from .._runtime.member import Member
from .._values import seeds

Batches = List[List[int]]
Key = Tuple[int, Optional[int]]  # the index of an item, and a seed if it is the first item of a part


class Piece(NamedTuple):
    """Items that a worker computes at once, and their share of the step's batch."""

    batch: Any
    share: float


class Source:
    """A source of batches. `pieces` is called again after each change of the lineup."""

    def pieces(self, first_step: int, groups: List[List[int]]) -> Iterator[Piece]:
        """Yields a piece for each group of parts, in each step from `first_step` on, without an end."""
        raise NotImplementedError


def make_source(task: Member, source: Any) -> Source:
    """`source` is a DataLoader, load(step), or load(step, part)."""
    if isinstance(source, DataLoader):
        return _Loader(task, source)
    if not callable(source):
        raise TypeError("batches: expected a DataLoader or a function load(step), "
                        f"got {type(source).__name__}")
    needed = [each for each in inspect.signature(source).parameters.values() if each.default is each.empty
              and each.kind in (each.POSITIONAL_ONLY, each.POSITIONAL_OR_KEYWORD)]
    return _PartFunction(task, source) if len(needed) == 2 else _BatchFunction(task, source)


def _is_array(value: Any) -> bool:
    return hasattr(value, "shape") and hasattr(value, "dtype") and len(value.shape) > 0


def _length(batch: Any) -> Optional[int]:
    """How many items a batch has: the length of its first array."""
    if _is_array(batch):
        return len(batch)
    values = list(batch.values()) if isinstance(batch, Mapping) else batch
    if not isinstance(values, (list, tuple)):
        return None
    return next((length for length in map(_length, values) if length is not None), None)


def _like(mapping: Any, entries: Any) -> Any:
    """A tokenizer's result is a UserDict with methods of its own."""
    if not isinstance(mapping, collections.UserDict):
        return entries
    result = copy.copy(mapping)
    result.update(entries)
    return result


def _choose(batch: Any, items: Any) -> Any:
    """The given items of every array in a batch."""
    if _is_array(batch):
        return batch[items]
    if isinstance(batch, Mapping):
        return _like(batch, {key: _choose(value, items) for key, value in batch.items()})
    if isinstance(batch, tuple) and hasattr(batch, "_fields"):
        return type(batch)(*(_choose(value, items) for value in batch))
    if isinstance(batch, (list, tuple)):
        return type(batch)(_choose(value, items) for value in batch)
    return batch


def _concatenate(batches: List[Any]) -> Any:
    """Several batches of one structure as one."""
    first = batches[0]
    if len(batches) == 1:
        return first
    if not isinstance(first, (Mapping, list, tuple)) and not _is_array(first):
        own = getattr(first, "__dict__", {})
        if _length(own) is None or all(each is first for each in batches):
            return first
        result = copy.copy(first)  # such as a dataclass of tensors
        vars(result).update(_concatenate([vars(each) for each in batches]))
        return result
    if isinstance(first, torch.Tensor):
        return torch.cat(batches)
    if _is_array(first):
        import numpy
        return numpy.concatenate(batches)
    if isinstance(first, Mapping):
        return _like(first, {key: _concatenate([batch[key] for batch in batches]) for key in first})
    return type(first)(_concatenate(list(items)) for items in zip(*batches))


class _PartFunction(Source):
    """load(step, part) of the program loads a single part, so that each worker loads only its own."""

    def __init__(self, task: Member, load: Callable[[int, int], Any]) -> None:
        self._parts, self._seed, self._load = task.parts, task.seed, load

    def _load_seeded(self, step: int, part: int) -> Any:
        seeds.plant(seeds.mix(self._seed, step, part, 1))
        return self._load(step, part)

    def pieces(self, first_step: int, groups: List[List[int]]) -> Iterator[Piece]:
        for step in itertools.count(first_step):
            for group in groups:
                batch = _concatenate([self._load_seeded(step, part) for part in group])
                yield Piece(batch, len(group) / self._parts)


class _BatchFunction(Source):
    """load(step) of the program loads the whole batch, and each worker takes its items from it."""

    def __init__(self, task: Member, load: Callable[[int], Any]) -> None:
        self._parts, self._seed, self._load = task.parts, task.seed, load

    def pieces(self, first_step: int, groups: List[List[int]]) -> Iterator[Piece]:
        for step in itertools.count(first_step):
            seeds.plant(seeds.mix(self._seed, step))
            batch = self._load(step)
            length = _length(batch) or 0
            if length < self._parts:
                raise ValueError(f"batches: load({step}) gave {length} items; expected tensors with at least "
                                 f"one item for each of the {self._parts} parts")
            for group in groups:
                own = [_choose(batch, slice(part, None, self._parts)) for part in group]
                yield Piece(_concatenate(own), _share(length, group, self._parts))


def _share(length: int, group: List[int], parts: int) -> float:
    return sum(len(range(part, length, parts)) for part in group) / length


class _Seeded:
    """The dataset of the program, with keys (index, seed). The first item of each part has a seed.

    So the random numbers that a dataset draws are the same in any process.
    """

    def __init__(self, dataset: Any) -> None:
        self._dataset = dataset

    def __getitem__(self, key: Key) -> Any:
        index, seed = key
        if seed is not None:
            seeds.plant(seed)
        return self._dataset[index]


class _SeededMany(_Seeded):
    """The same for a dataset that gives several items at once."""

    def __getitems__(self, keys: List[Key]) -> List[Any]:
        items: List[Any] = []
        starts = [i for i, (_, seed) in enumerate(keys) if seed is not None]
        for begin, end in zip(starts, starts[1:] + [len(keys)]):
            seeds.plant(keys[begin][1] or 0)
            items += self._dataset.__getitems__([index for index, _ in keys[begin:end]])
        return items


class _Loader(Source):
    """A DataLoader of the program. Its batches are cut into parts, and loaded by as many processes."""

    def __init__(self, task: Member, loader: "DataLoader[Any]") -> None:
        sampler = getattr(loader, "sampler", None)
        if isinstance(loader.dataset, IterableDataset) or loader.batch_sampler is None:
            raise TypeError("batches: expected a DataLoader over a dataset with len() and a batch_size, or a "
                            "function load(step, part)")
        if isinstance(sampler, DistributedSampler) and sampler.num_replicas != 1:
            raise TypeError("batches: onward shares out the items itself; expected a DataLoader with "
                            "shuffle=True in place of its DistributedSampler")
        self._task, self._loader = task, loader
        self._epoch: Tuple[int, Batches] = (-1, [])
        self._per_epoch = len(self._batches(0))
        if self._per_epoch == 0:
            raise ValueError(f"batches: the DataLoader has no batch of at least {task.parts} items")

    def _batches(self, epoch: int) -> Batches:
        """The items of each batch. A last batch with fewer items than parts is left out."""
        if self._epoch[0] == epoch:
            return self._epoch[1]
        seed = seeds.mix(self._task.seed, -1, epoch)
        for sampler in sources.samplers(self._loader)[1:]:
            generator = getattr(sampler, "generator", None)
            if generator is not None:
                seeds.plant_one(generator, seed)
            if hasattr(sampler, "set_epoch"):
                sampler.set_epoch(epoch)
        with torch.random.fork_rng(devices=[]):
            torch.manual_seed(seed)
            batches = [list(batch) for batch in self._loader.batch_sampler or []]
        self._epoch = (epoch, [batch for batch in batches if len(batch) >= self._task.parts])
        return self._epoch[1]

    def _schedule(self, steps: range, groups: List[List[int]], shares: Deque[float]) -> Iterator[List[Key]]:
        """Tells the loading processes what to load, some batches ahead of the program."""
        task = self._task
        for step in steps:
            batch = self._batches(step // self._per_epoch)[step % self._per_epoch]
            for group in groups:
                shares.append(_share(len(batch), group, task.parts))
                yield [(index, None if i else seeds.mix(task.seed, step, part, 1))
                       for part in group for i, index in enumerate(batch[part::task.parts])]

    def pieces(self, first_step: int, groups: List[List[int]]) -> Iterator[Piece]:
        given = self._loader
        dataset = (_SeededMany if hasattr(given.dataset, "__getitems__") else _Seeded)(given.dataset)
        shares: Deque[float] = collections.deque()
        steps = range(first_step, self._task.step_count or 0)
        while steps:  # Each epoch has new processes, which see what the program has changed in the dataset.
            has_new = given.num_workers and not given.persistent_workers
            count = self._per_epoch - steps.start % self._per_epoch if has_new else len(steps)
            schedule: Any = self._schedule(steps[:count], groups, shares)
            generator = None if steps.start == first_step else torch.Generator(torch.empty(0).device)
            for batch in DataLoader(dataset, batch_sampler=schedule, collate_fn=given.collate_fn,
                                    generator=generator, **loaders.process_options(given)):
                yield Piece(batch, shares.popleft())
            steps = steps[count:]
