"""Reads the loaders of all ranks as one loader, whose items are the ranks' whole batches."""
import copy
import itertools
from typing import Any, Callable, Dict, Iterable, Iterator, List, Optional, Sequence, Tuple

import torch
from torch.utils.data import DataLoader, DistributedSampler, IterableDataset

from .._ranks.world import Rank, world
from .._values import copies, cutting, seeds
from . import loaders, sources

# Begins a pass, and gives an iterable for each rank: of lists of indices, or of batches.
Begin = Callable[[], Sequence[Iterable[Any]]]


def for_rank(owner: Any, rank: int) -> Any:
    """A shallow copy of a loader, a sampler or a stream, as another rank would have made it."""
    if not hasattr(owner, "__dict__"):
        return owner
    result = copy.copy(owner)
    for name, value in vars(owner).items():
        if isinstance(value, Rank) or name == "rank" and isinstance(owner, DistributedSampler):
            vars(result)[name] = rank
        elif name in ("sampler", "batch_sampler") or name == "dataset" and isinstance(value, IterableDataset):
            vars(result)[name] = for_rank(value, rank)
    return result


def is_sharded(loader: Any) -> bool:
    """Whether the loader has a DistributedSampler. That must be one for the task's ranks."""
    found = [each for each in sources.samplers(loader) if isinstance(each, DistributedSampler)]
    for each in found:
        if each.num_replicas != world.size:
            raise ValueError(f"the DistributedSampler has num_replicas={each.num_replicas}; expected "
                             f"{world.size}, the task's number of ranks")
    return bool(found)


def in_turn(batches: Iterable[Any]) -> List[Iterator[Any]]:
    """Deals batches to the ranks. The first batches fill up the last round."""
    def filled() -> Iterator[Any]:
        first, count = [], 0
        for count, batch in enumerate(batches, 1):
            if count < world.size:
                first.append(batch)
            yield batch
        yield from itertools.islice(itertools.cycle(first), -count % world.size)

    return [filled()] * world.size


class RankBatch(cutting.Batch):
    """One batch of each rank. Outside of task.split() it acts as that of rank 0."""

    def __init__(self, fetch: Callable[[int], Any]) -> None:
        super().__init__(world.size)
        self._fetch = fetch
        self._loaded: Dict[int, Any] = {}

    def peek(self, rank: int) -> Any:
        """The batch of a rank, for a caller that does not change it."""
        if rank not in self._loaded:
            outside = seeds.snapshot()
            self._loaded[rank] = self._fetch(rank)
            seeds.restore(outside)
        return self._loaded[rank]

    def load(self, part: Optional[int]) -> Any:
        """A rank may run again, so it gets a copy. A pinned tensor is copied on its way to the GPU."""
        def copy_leaf(leaf: Any) -> Any:
            is_pinned = torch.cuda.is_initialized() and isinstance(leaf, torch.Tensor) and leaf.is_pinned()
            return leaf if is_pinned else copies.clone(leaf)
        return copies.map_leaves(self.peek(part or 0), copy_leaf)

    def cut(self, part: int, parts: int) -> Any:
        return self.load(part)


class _Rounds:
    """For each step, what each rank takes from its iterable: a list of up to `length` entries."""

    def __init__(self, begin: Begin, owners: List[Any], length: int, has_indices: bool) -> None:
        self._begin, self._length, self._has_indices = begin, length, has_indices
        self.flattened, self.skipped = owners, 0  # `flattened` is for sources.samplers().

    def _take(self, rank: int, entries: Iterator[Any]) -> List[Any]:
        with world.playing(rank):
            return list(itertools.islice(entries, 1))

    def _singles(self) -> Iterator[List[Any]]:
        iterables, order = self._begin(), sources.order_of(self)
        iterators, taken = [], []
        for rank, each in enumerate(iterables):
            if not isinstance(each, Iterator):  # Each process of torchrun begins with the same generators.
                sources.set_order(self, order)
            with world.playing(rank):
                iterators.append(iter(each))
            taken.append(self._take(rank, iterators[-1]))
        while all(taken):  # Under torchrun a rank with more batches than the others would hang.
            yield [each[0] for each in taken]
            taken = list(itertools.starmap(self._take, enumerate(iterators)))

    def __iter__(self) -> Iterator[List[Any]]:
        singles = itertools.islice(self._singles(), self.skipped * self._length, None)
        while some := list(itertools.islice(singles, self._length)):
            by_rank = list(map(list, zip(*some)))
            yield list(enumerate(by_rank)) if self._has_indices else by_rank


class _Collating:
    """A dataset whose keys are a rank and its lists of indices. Other attributes are the user's dataset's."""

    __getitems__ = None

    def __init__(self, owners: List[Any]) -> None:
        vars(self)["_sources"] = [(each.dataset, each.collate_fn) for each in owners]

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__") or name == "_sources":
            raise AttributeError(name)
        return getattr(self._sources[0][0], name)

    def __setattr__(self, name: str, value: Any) -> None:
        for dataset, _ in self._sources:
            setattr(dataset, name, value)

    def __getitem__(self, key: Tuple[int, List[Any]]) -> List[Any]:
        dataset, collate = self._sources[key[0] % len(self._sources)]
        for number, generator in enumerate(loaders.find_generators(dataset, collate)):
            seeds.plant_one(generator, seeds.mix(torch.initial_seed(), number))  # The seed is this batch's.
        with world.playing(key[0]):
            return [collate(loaders.fetch(dataset, indices)) for indices in key[1]]


class RankLoader:
    """`owners` are the loader of each rank, or one loader for all. With `accumulated`, a rank's batch is a
    list of up to so many batches.
    """

    def __init__(self, owners: List[Any], begin: Begin, has_indices: bool, accumulated: int = 0) -> None:
        self._rounds = _Rounds(begin, owners, accumulated or 1, has_indices)
        self._accumulated, first = accumulated, owners[0]
        dataset: Any = _Collating(owners) if has_indices else None
        self.data: Any = self._rounds if not has_indices else DataLoader(
            dataset, batch_sampler=self._rounds, collate_fn=list, generator=first.generator,
            persistent_workers=first.persistent_workers, **loaders.process_options(first))

    @classmethod
    def of(cls, owners: List[Any], accumulated: int = 0) -> "RankLoader":
        """For loaders that know their rank themselves. A single one is copied for each rank and pass."""
        has_indices = all(map(loaders.only_collates, owners))

        def begin() -> List[Any]:
            own = [each.batch_sampler if has_indices else each for each in owners]
            return own if len(own) > 1 else [own[0], *(for_rank(own[0], r) for r in range(1, world.size))]

        return cls(owners, begin, has_indices, accumulated)

    @classmethod
    def dealing(cls, data: Any) -> "RankLoader":
        """For task.steps(). Data without a DistributedSampler give their batches to the ranks in turn."""
        if is_sharded(data):
            return cls.of([data])
        has_indices = loaders.only_collates(data)
        return cls([data], lambda: in_turn(data.batch_sampler if has_indices else data), has_indices)

    def after(self, skipped: int) -> "RankLoader":
        """Leaves out the first steps of the next pass."""
        self._rounds.skipped = skipped
        return self

    def wrap(self, step: Any) -> RankBatch:
        """Takes a batch of `data`."""
        def fetch(rank: int) -> Any:
            batches = step.load(rank)[0] if isinstance(step, cutting.Batch) else step[rank]
            return batches if self._accumulated else batches[0]
        return RankBatch(fetch)

    def read(self, seed: int, own_ranks: Callable[[], Sequence[int]]) -> Iterator[RankBatch]:
        """A pass outside of task.steps(), as for a validation."""
        if self.data is self._rounds:
            return map(self.wrap, self.data)
        source = loaders.Loader(self.data, seed, world.size, own_ranks)
        return map(self.wrap, source.batches(None, lambda: None))
