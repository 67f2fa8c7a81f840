"""Gives each rank the batches that Accelerate would give it."""
import copy
import itertools
from typing import Any, Callable, Iterator, List

from accelerate.data_loader import BatchSamplerShard, DataLoaderDispatcher
from accelerate.utils import concatenate, find_batch_size

from .._data import loaders
from .._data.ranks import RankLoader
from .._ranks.world import world
from .._values import seeds


def make_each(accelerator: Any, make: Callable[[], Any]) -> List[Any]:
    """Calls make() as each rank, with the same random numbers."""
    made, generators, known = [], seeds.snapshot(), list(accelerator._dataloaders)
    for rank in range(world.size):
        seeds.restore(generators)
        with world.playing(rank):
            made.append(make())
    accelerator._dataloaders[:] = known
    return made


def is_dispatcher(loader: Any) -> bool:
    """Whether rank 0 would read the batches of all ranks."""
    return issubclass(type(loader), DataLoaderDispatcher)


def _dispatch(loader: Any) -> Iterator[Any]:
    """The batches of one rank after the other. A short last round is filled up and cut evenly."""
    batches, size = iter(loader.base_dataloader), world.size
    count = 1 if loader.split_batches else size

    def rows(batch: Any, begin: int, end: int, rank: int = 0) -> Any:
        return loader.slice_fn(batch, slice(begin, end), process_index=rank, num_processes=size)

    first = some = list(itertools.islice(batches, count))
    while some and (len(some) == count or not loader._drop_last):
        lengths = list(map(find_batch_size, some))
        loader.remainder = sum(lengths)
        if lengths == lengths[:1] * size:
            yield from some
        else:
            whole = concatenate([*some, *(first if sum(lengths) % size else ())], dim=0)
            each = -(-sum(lengths) // size)
            yield from (rows(whole, rank * each, (rank + 1) * each, rank) for rank in range(size))
        some = list(itertools.islice(batches, count))


class _Branch:
    """One reader of a batch sampler that several read together."""

    def __init__(self, sampler: Any, batches: Iterator[Any]) -> None:
        self.batch_size, self._batches = getattr(sampler, "batch_size", None), batches

    def __iter__(self) -> Iterator[List[Any]]:
        return map(list, self._batches)  # BatchSamplerShard extends the last one in place.


def _share_sampler(shards: List[Any]) -> List[Iterator[Any]]:
    """Each shard would shuffle the whole dataset by itself, and hold that order in memory."""
    inner, shards = shards[0].batch_sampler, list(map(copy.copy, shards))
    for shard, batches in zip(shards, itertools.tee(inner, len(shards))):
        shard.batch_sampler = _Branch(inner, batches)
    return list(map(iter, shards))


def join(prepared: List[Any], accumulated: int = 0) -> RankLoader:
    """Takes the loader of each rank."""
    plain = [getattr(each, "base_dataloader", each) for each in prepared]
    if is_dispatcher(prepared[0]):
        return RankLoader(plain[:1], lambda: [_dispatch(prepared[0])] * world.size, False, accumulated)
    if all(each is plain[0] for each in plain):
        return RankLoader.of(plain[:1], accumulated)
    shards = [getattr(each, "batch_sampler", None) for each in plain]
    if isinstance(shards[0], BatchSamplerShard) and shards[0].num_processes == world.size \
            and loaders.only_collates(plain[0]):
        return RankLoader(plain[:1], lambda: _share_sampler(shards), True, accumulated)
    return RankLoader.of(plain, accumulated)


def follow_epoch(prepared: List[Any], epoch: int) -> None:
    """The Trainer tells the epoch only to the loader of rank 0."""
    for each in prepared:
        inner: Any = getattr(getattr(each, "batch_sampler", None), "batch_sampler", None)
        for owner in (each,) if each is prepared[0] else (each, inner):
            if hasattr(owner, "set_epoch"):
                owner.set_epoch(epoch)
