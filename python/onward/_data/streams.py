"""Reads the streams of the ranks that a worker plays, and no others.

A *stream* is a DataLoader whose batches have no indices. In each step the workers tell each other how many
batches their ranks have left. A worker that takes over a rank reads that rank's stream up to the step.

Without loading processes, a stream may draw from the global generators or change its own variables. The
ranks then depend on each other, so every worker reads all of them in their order, as ranks.py does.
"""
import collections
import copy
import itertools
import time
from typing import Any, Callable, Deque, Dict, Iterator, List, Optional, Protocol, Sequence, Tuple

import torch
from torch.utils.data import DataLoader, DistributedSampler, IterableDataset

from .._ranks.world import Rank, world
from .._values import copies, digests, seeds
from .._variables.ownership import own_modules
from .._variables.rules import Kind
from .._variables.sight import StepSight, WorkerSight
from .._variables.trainer_types import is_process_bound
from .._variables.watch import Watch, private_copy
from . import sources

Facts = Dict[str, Any]  # what all workers know of a pass
_PROGRESS_S = 10.0


class Workers(Protocol):
    """The task, as far as a stream needs it."""

    def ask_ranks(self, work: Callable[[int], Any], ranks: Sequence[int]) -> List[Any]:
        """work(rank) on the worker that plays it. All workers call this, and get all results."""

    def open_pass(self) -> Optional[Facts]:
        """Empty for a new pass of a training, and filled in on a newcomer. None: the pass is no training."""

    def tell_progress(self, text: str) -> None:
        """Also keeps the worker from counting as one that hangs."""


class _DataSight(WorkerSight):
    """Notes whether a stream has a part whose changes nobody can see."""

    def __init__(self) -> None:
        super().__init__()
        self.has_hidden_state = False

    def kind(self, value: Any, is_new: bool = False) -> Kind:
        kind = Kind.ALONE if isinstance(value, torch.nn.Module) else super().kind(value, True)
        is_hidden = kind is Kind.ITERATOR or is_process_bound(type(value))
        self.has_hidden_state |= is_hidden
        return Kind.ALONE if is_hidden else kind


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


def copy_stream(loader: Any, rank: int, is_private: bool) -> Any:
    """The loader of another rank. Unless `is_private`, it shares the dataset if that can be shared."""
    sight, replaced = _DataSight(), []

    def replace(value: Any) -> Any:
        """An iterator of Hugging Face's datasets keeps its position in the dataset."""
        if isinstance(value, Rank) or isinstance(value, IterableDataset) and sight.kind(value) is Kind.ALONE:
            replaced.append(value)
            return rank if isinstance(value, Rank) else copy.deepcopy(value)
        return value

    result, own = for_rank(loader, rank), private_copy(loader.dataset, sight, replace)
    vars(result).update(dataset=own if is_private or replaced else loader.dataset, _iterator=None)
    return result


def _probe(loader: Any) -> Tuple[bool, List[digests.Digest]]:
    """Reads a copy of rank 0's stream. Returns whether ranks are independent, and describes two batches."""
    sight, of_script = _DataSight(), StepSight()
    loader = copy_stream(loader, 0, is_private=True)
    vars(loader).update(persistent_workers=False)
    of_script.ignored = set(map(id, seeds.global_generators()))
    own = Watch({(): loader.dataset}, sight, True)
    shared = Watch({(name,): each for name, each in own_modules().items()}, of_script, True)
    if sight.has_hidden_state and loader.num_workers == 0:
        return False, []
    with world.playing(0):
        batches = iter(loader)
        first, generators = list(itertools.islice(batches, 1)), seeds.snapshot()
        both = [*first, *itertools.islice(batches, 1)]
    is_pure = not shared.rewind() and not own.changed() and copies.are_equal(generators, seeds.snapshot())
    return is_pure or loader.num_workers > 0, list(map(digests.digest, both))


class Round:
    """The batches of one step, as a list for each rank."""

    def __init__(self, read: Callable[[int, range], List[Any]], span: range) -> None:
        self._read, self.span = read, span
        self._batches: Dict[int, List[Any]] = {}

    def __getitem__(self, rank: int) -> List[Any]:
        if rank not in self._batches:
            self._batches[rank] = self._read(rank, self.span)
        return self._batches[rank][:len(self.span)]

    def share(self) -> None:
        """Gives all batches to every worker, for a second opinion. One rank at a time bounds the message."""
        for rank in range(world.size):
            self._batches[rank], = world.workers.ask_ranks(self.__getitem__, [rank])


class _Reader:
    """One pass over the stream of one rank, with the random generators that its own process would have."""

    def __init__(self, loader: Any, rank: int) -> None:
        self._rank, self._is_in_process = rank, loader.num_workers == 0
        with world.playing(rank):
            self._batches = iter(loader)
            self._held: Deque[Any] = collections.deque(itertools.islice(self._batches, 1))
        self.first = digests.digest(self._held[0]) if self._held else None
        self.begin, self._generators = 0, seeds.snapshot()  # `begin` is the number of the first held batch.

    def take(self, span: range) -> List[Any]:
        """After a jump it holds the batches before `span`, since a trainer may read one step ahead."""
        end, tell_s = self.begin + len(self._held), time.monotonic() + _PROGRESS_S
        jumps, outside = end < span.start, seeds.snapshot() if self._is_in_process else []
        seeds.restore(self._generators if outside else [])
        with world.playing(self._rank):
            for batch in itertools.islice(self._batches, max(0, span.stop - end)):
                self._held.append(batch)
                if len(self._held) > 2 * len(span):
                    self._held.popleft()
                    self.begin += 1
                if jumps and time.monotonic() > tell_s:
                    tell_s = time.monotonic() + _PROGRESS_S
                    world.workers.tell_progress(f"reading the stream of rank {self._rank} again: batch "
                                                f"{self.begin} of {span.start}")
        self._generators = outside and seeds.snapshot()
        seeds.restore(outside)
        taken = list(itertools.islice(self._held, span.start - self.begin, span.stop - self.begin))
        if not jumps and self.begin + len(self._held) <= span.stop:
            self.begin += len(self._held)
            self._held.clear()
        return taken


class Streams:
    """`owners` are the loader of each rank, or one loader for all. They live from pass to pass."""

    def __init__(self, owners: List[Any]) -> None:
        self.flattened = owners  # for sources.samplers()
        self._are_independent: Optional[bool] = None
        self._persistent: Dict[int, Any] = {}  # the loaders whose processes have read all earlier passes
        self._earlier: List[Facts] = []  # those passes
        self._readers: Dict[int, _Reader] = {}
        self._asked: Dict[int, int] = {}  # the newest batch that was wanted of each rank
        self._order_after: Any = None  # what the last rank's first batch has left of the generators
        self.facts: Facts = {}

    @staticmethod
    def can_read(owners: List[Any]) -> bool:
        return world.workers is not None and all(isinstance(each, DataLoader) for each in owners)

    @property
    def has_processes(self) -> bool:
        """Whether the next pass has the loading processes of an earlier one."""
        return bool(self.facts and self.flattened[0].persistent_workers)

    def loader(self, rank: int, is_private: bool = False) -> Any:
        """A private one has its own variables, as they are now."""
        owner = self.flattened[rank % len(self.flattened)]
        return owner if is_private and rank == 0 else copy_stream(owner, rank, is_private)

    def begin(self) -> bool:
        """Begins a pass. False: the ranks depend on each other, and the caller has to read all of them."""
        if self.has_processes and "batches" in self.facts:
            self._earlier.append({name: self.facts[name] for name in ("order", "batches", "has_ended")})
        facts, order = world.workers.open_pass(), sources.order_of(self)
        self.facts, self._readers, self._asked = {} if facts is None else facts, {}, {}
        if not self.facts:
            probed: List[digests.Digest] = []
            if self._are_independent is None and facts is None and self.flattened[0].num_workers > 0:
                self._are_independent = True
            elif self._are_independent is None:
                self._are_independent, probed = _probe(self.flattened[0])
                sources.set_order(self, order)
            self.facts.update(are_independent=self._are_independent, is_checked=facts is not None,
                              probed=[] if facts is None else probed, order=order, earlier=self._earlier,
                              batches=0, has_ended=False)
        self._are_independent, self._earlier = self.facts["are_independent"], self.facts.get("earlier", [])
        return bool(self._are_independent)

    def check_first(self, first: Any) -> None:
        """Takes the digest of rank 0's first batch."""
        if self.facts["probed"] and first and digests.differ(self.facts["probed"][0], first):
            raise ValueError("the stream gives other batches when it is read again, so no worker could take "
                             "over from another; expected a seed for its shuffling")

    def _replay(self, rank: int, is_whole: bool) -> Any:
        """New persistent processes go through the earlier passes. Mostly their beginnings are enough."""
        loader = self.loader(rank)
        for facts in self._earlier:
            sources.set_order(self, facts["order"])
            end = facts["batches"] + facts["has_ended"]
            _Reader(loader, rank).take(range(end - 1, end) if is_whole and end else range(1))
        return loader

    def _open(self, rank: int) -> _Reader:
        known = self.facts["first"][rank] if "first" in self.facts and self.facts["is_checked"] else None
        outside, loader = sources.order_of(self), self._persistent.pop(rank, None)
        # Persistent processes that have begun this pass cannot begin it again.
        loader = None if rank in self._asked else loader
        for is_whole in (False, True) if known and self._earlier else (True,):
            loader = self._replay(rank, is_whole) if loader is None else loader
            sources.set_order(self, self.facts["order"])
            # A persistent loader is an old copy, whose sampler has not been told this epoch.
            sources.set_order(loader, sources.order_of(self.loader(rank)))
            reader = _Reader(loader, rank)
            if not known or reader.first and not digests.differ(known, reader.first):
                break
            loader = None
        else:
            raise ValueError(f"the stream of rank {rank} begins with another batch than it did before; "
                             "expected data that give the same batches when they are read again")
        self._persistent.update({rank: loader} if loader.persistent_workers else {})
        if rank == world.size - 1:
            self._order_after = sources.order_of(self)
        sources.set_order(self, outside)
        return reader

    def _read(self, rank: int, span: range) -> List[Any]:
        if rank not in self._readers or self._readers[rank].begin > span.start:
            self._readers[rank] = self._open(rank)
        self._asked[rank] = span.stop
        return self._readers[rank].take(span)

    def _agree(self, step: Round) -> None:
        facts, is_first = self.facts, "first" not in self.facts

        def look(rank: int) -> Any:
            count = len(step[rank])
            return (count, self._readers[rank].first, rank == world.size - 1 and self._order_after) \
                if is_first else (count,)

        told = world.workers.ask_ranks(look, range(world.size))
        count = min(each[0] for each in told)  # Under torchrun a rank with more batches would hang.
        facts.update(batches=step.span.start + count, has_ended=count < len(step.span))
        if is_first:
            facts.update(first=[each[1] for each in told], order_after=told[-1][2])
            self.check_first(told[0][1])

    def rounds(self, length: int, skipped: int) -> Iterator[Round]:
        """Each step has up to `length` batches of each rank."""
        facts = self.facts
        for number in itertools.count(skipped):
            step = Round(self._read, range(number * length, (number + 1) * length))
            if facts["batches"] < step.span.stop and not facts["has_ended"]:
                self._agree(step)
            if number == skipped:
                sources.set_order(self, facts["order_after"])
            step.span = step.span[:max(0, facts["batches"] - step.span.start)]
            if not step.span:
                return
            for rank in [rank for rank in {*self._readers, *self._persistent}
                         if self._asked.get(rank, 0) < step.span.start - 2 * length]:
                self._readers.pop(rank, None)  # Another worker plays that rank now.
                self._persistent.pop(rank, None)
            yield step
