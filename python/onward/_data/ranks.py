"""Reads the loaders of all ranks as one loader, whose items are the ranks' whole batches."""
import itertools
from typing import Any, Callable, Dict, Iterable, Iterator, List, NamedTuple, Optional, Sequence, Tuple

import torch
from torch.utils.data import DataLoader, DistributedSampler

from .._ranks.world import world
from .._values import copies, cutting, digests, seeds
from . import loaders, sources
from .streams import Round, Streams, for_rank

# Begins a pass, and gives an iterable for each rank: of lists of indices, or of batches.
Begin = Callable[[], Sequence[Iterable[Any]]]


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


class Likeness(NamedTuple):
    """Of the ranks' first batches."""

    are_same_batches: bool = False
    are_same_items: bool = False  # also if random augmentations make the batches differ
    do_items_vary: bool = False  # The data are no dummies.


class RankBatch(cutting.Batch):
    """One batch of each rank. Outside of task.split() it acts as that of rank 0."""

    def __init__(self, fetch: Callable[[int], Any], compare_ranks: Callable[[], Likeness],
                 share: Optional[Callable[[], Any]],
                 find_later: Optional[Callable[[int], Optional["RankBatch"]]] = None) -> None:
        """find_later(ahead) gives the batch of a later step, if that is known."""
        super().__init__(world.size)
        self.find_later = find_later
        self._fetch, self.compare_ranks, self._share = fetch, compare_ranks, share
        self.is_on_every_worker = share is None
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

    def share(self) -> None:
        if self._share:
            self._share()


class _Rounds:
    """For each step, what each rank takes from its iterable: a list of up to `length` entries."""

    def __init__(self, begin: Begin, owners: List[Any], length: int, has_indices: bool) -> None:
        self._begin, self._length, self._has_indices = begin, length, has_indices
        self.streams: Optional[Streams] = None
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
        if self.streams and self.streams.facts.get("probed") and all(taken):
            self.streams.facts["first"] = [digests.digest(each[0]) for each in taken]
            self.streams.check_first(self.streams.facts["first"][0])
        while all(taken):  # Under torchrun a rank with more batches than the others would hang.
            yield [each[0] for each in taken]
            taken = list(itertools.starmap(self._take, enumerate(iterators)))

    def __iter__(self) -> Iterator[Any]:
        if self.streams and self.streams.begin():
            yield from self.streams.rounds(self._length, self.skipped)
            return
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
        streams = Streams(owners) if not has_indices and Streams.can_read(owners) else None

        def begin() -> List[Any]:
            if streams:
                return [streams.loader(rank, is_private=True) for rank in range(world.size)]
            own = [each.batch_sampler if has_indices else each for each in owners]
            return own if len(own) > 1 else [own[0], *(for_rank(own[0], r) for r in range(1, world.size))]

        result = cls(owners, begin, has_indices, accumulated)
        result._rounds.streams = streams
        return result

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

        def find_later(ahead: int) -> Optional[RankBatch]:
            later = step.find_later(ahead)
            return None if later is None else self.wrap(later)

        return RankBatch(fetch, lambda: self._compare_ranks(step),
                         step.share if isinstance(step, Round) else None,
                         None if self.data is self._rounds else find_later)

    def _compare_ranks(self, step: Any) -> Likeness:
        def are_alike(found: Sequence[Any]) -> bool:
            return len(found) > 1 and not any(digests.differ(found[0], each) for each in found[1:])

        if not isinstance(step, cutting.Batch):
            facts = self._rounds.streams.facts if self._rounds.streams else {}
            is_same = are_alike(facts.get("first") or [digests.digest(each) for each in step])
            return Likeness(is_same, is_same, not are_alike(facts.get("probed", [])))
        keys = step.keys_of_items
        if len(keys) < 2 or any(repr(each[1]) != repr(keys[0][1]) for each in keys):
            return Likeness()
        first, size = keys[0][1][0][0], len(self._rounds.flattened[0].dataset)
        others = [(0, [[first]]), (0, [[(first + 1) % size]])] if type(first) is int else []
        found = [digests.digest(step.load_some([each], 1)[0]) for each in (keys[0], keys[-1], *others)]
        return Likeness(are_alike([digests.digest(step.load(rank)) for rank in (0, len(keys) - 1)]),
                        are_alike(found[:2]), not are_alike(found[2:]))

    def read(self, seed: int, own_ranks: Callable[[], Sequence[int]]) -> Iterator[RankBatch]:
        """A pass outside of task.steps(), as for a validation."""
        if self.data is self._rounds:
            return map(self.wrap, self.data)
        source = loaders.Loader(self.data, seed, world.size, own_ranks)
        return map(self.wrap, source.batches(None, lambda: None))
