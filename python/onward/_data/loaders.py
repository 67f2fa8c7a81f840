"""Reads a DataLoader over a dataset with indices, so that each worker loads only its own parts.

The user's DataLoader gives the order and the settings. Another one runs the loading processes.
"""
import collections
import itertools
import multiprocessing
import os
import random
import weakref
import zlib
from typing import Any, Callable, Deque, Dict, Iterator, List, NamedTuple, Optional, Sequence

import torch
from torch.utils.data import DataLoader, DistributedSampler, IterableDataset

from .._values import copies, cutting, digests, seeds
from . import sources

_WRAPPED = ("dataset", "data_collator")
_CHUNK = 64  # batches of indices that are drawn from the sampler at once


class _Request(NamedTuple):
    indices: List[Any]
    seed: int
    parts: int
    wanted: List[Optional[int]]  # parts, or None for the whole batch


def has_indices(data: Any) -> bool:
    """As only_collates(), for a loader whose batches are those of all workers."""
    sampler = data.sampler if isinstance(data, DataLoader) else None
    if isinstance(sampler, DistributedSampler) and sampler.num_replicas != 1:
        raise TypeError("steps: onward shares out the items itself; expected a DataLoader with "
                        "shuffle=True in place of its DistributedSampler, or Task(ranks=...)")
    return only_collates(data)


def only_collates(data: Any) -> bool:
    """Whether `data` is a DataLoader that only fetches and collates the batches of its sampler."""
    if not isinstance(data, DataLoader):
        return False
    is_usual = type(data).__iter__ is DataLoader.__iter__ or type(data).__name__ == "StatefulDataLoader"
    return (is_usual and not isinstance(data.dataset, IterableDataset) and data.batch_sampler is not None
            and not hasattr(data.dataset, "load_state_dict"))


def fetch(dataset: Any, indices: List[Any]) -> Any:
    """The items of a batch, as a DataLoader gets them."""
    if len(indices) and getattr(dataset, "__getitems__", None):
        return dataset.__getitems__(indices)
    return [dataset[index] for index in indices]


def find_generators(*owners: Any) -> List[Any]:
    """The random generators of datasets and collators, and of those that they wrap."""
    found = []
    for owner in owners:
        own = getattr(getattr(owner, "__self__", owner), "__dict__", {})
        if hasattr(type(owner), "create_rng") and own.get("seed") is not None and (
                own.get("generator") is None or own.get("_generator_pid", os.getpid()) != os.getpid()):
            owner.create_rng()  # A collator of transformers would do that in its first call.
        found += [each for each in own.values() if seeds.is_generator(type(each))
                  and not isinstance(each, random.SystemRandom)]
        found += find_generators(*(own[name] for name in _WRAPPED if name in own))
    return found


def process_options(loader: "DataLoader[Any]") -> Dict[str, Any]:
    """The settings of a loader's processes.

    From Python 3.14 on a new process imports the main script, and so would make a Task, unless it is forked.
    """
    if loader.num_workers == 0:
        return {"pin_memory": loader.pin_memory}
    context = loader.multiprocessing_context or multiprocessing.get_start_method(allow_none=True) or "fork"
    return {"num_workers": loader.num_workers, "pin_memory": loader.pin_memory, "timeout": loader.timeout,
            "worker_init_fn": loader.worker_init_fn, "prefetch_factor": loader.prefetch_factor,
            "multiprocessing_context": context}


class _Fetcher:
    """A dataset whose keys are requests. A worker_init_fn finds the attributes of the user's dataset in it.

    The generators are seeded for each part, so random augmentations are the same in any process.
    """

    def __init__(self, dataset: Any, collate: Callable[[Any], Any]) -> None:
        vars(self).update(_dataset=dataset, _collate=collate)

    def __getattr__(self, name: str) -> Any:
        if name.startswith("__") or name in ("_dataset", "_collate"):
            raise AttributeError(name)
        return getattr(self._dataset, name)

    def __setattr__(self, name: str, value: Any) -> None:
        setattr(self._dataset, name, value)

    def _items(self, request: _Request, part: int) -> List[Any]:
        indices = request.indices[cutting.span(len(request.indices), part, request.parts)]
        seeds.plant(seeds.mix(request.seed, part))
        return fetch(self._dataset, indices)

    def _load(self, request: _Request, part: Optional[int]) -> Any:
        if part is not None:
            return self._collate(self._items(request, part))
        pieces = [self._items(request, each) for each in range(min(request.parts, len(request.indices)))]
        if not all(isinstance(each, list) for each in pieces):  # The dataset collates by itself.
            return self._collate(self._items(request._replace(parts=1), 0))
        return self._collate([item for piece in pieces for item in piece])

    def __getitem__(self, request: _Request) -> Dict[Optional[int], Any]:
        return {part: self._load(request, part) for part in request.wanted}


def _unchanged(loaded: Any) -> Any:
    return loaded


class _Requests:
    """The sampler of the loading processes. They may persist from one pass to the next, and so does this."""

    def __init__(self) -> None:
        self.current: Iterator[_Request] = iter(())

    def __iter__(self) -> Iterator[_Request]:
        return self.current


_persistent: "weakref.WeakKeyDictionary[Any, DataLoader[Any]]" = weakref.WeakKeyDictionary()


def _with_processes(loader: "DataLoader[Any]", requests: Any, **changed: Any) -> "DataLoader[Any]":
    fetcher: Any = _Fetcher(loader.dataset, loader.collate_fn)
    generator = torch.Generator(torch.empty(0).device)  # A DataLoader draws its seed on the default device.
    return DataLoader(fetcher, batch_size=None, sampler=requests, collate_fn=_unchanged,
                      generator=generator, **{**process_options(loader), **changed})


def _fetch_now(loader: "DataLoader[Any]", request: _Request) -> Dict[Optional[int], Any]:
    """A dataset for loading processes may open its files in each of them, and must not do so in this one."""
    if loader.num_workers > 0:
        loaded: Dict[Optional[int], Any] = next(iter(_with_processes(loader, [request], num_workers=1)))
        return loaded
    outside = seeds.snapshot() if None in request.wanted else []  # split() restores the generators itself.
    try:
        if loader.pin_memory and torch.cuda.is_available():
            return next(iter(_with_processes(loader, [request])))
        return _Fetcher(loader.dataset, loader.collate_fn)[request]
    finally:
        seeds.restore(outside)


class _Batch(cutting.Batch):
    def __init__(self, loader: "DataLoader[Any]", request: _Request,
                 loaded: Dict[Optional[int], Any], own_parts: Callable[[], Sequence[int]],
                 find_later: Callable[[int], Optional["_Batch"]]) -> None:
        super().__init__(len(request.indices))
        self.find_later = find_later
        self._loader, self._request, self._loaded, self._own_parts = loader, request, loaded, own_parts
        self.is_first_read = False  # A hook of a trainer may look at the batch of rank 0 in every step.

    @property
    def keys_of_items(self) -> List[Any]:
        """What the sampler has given."""
        return self._request.indices

    def load_some(self, keys: List[Any], parts: int) -> List[Any]:
        """Other items of the same dataset: as one batch, and then in so many parts."""
        request = _Request(keys, self._request.seed, parts, [None, *range(parts)])
        return list(_fetch_now(self._loader, request).values())

    def load(self, part: Optional[int]) -> Any:
        self.is_first_read |= part == 0
        if part not in self._loaded:
            wanted = [part]
            if part is not None and self._loader.num_workers > 0:  # One process loads all that are missing.
                wanted += [each for each in self._own_parts()
                           if part < each < self.item_count and each not in self._loaded]
            self._loaded.update(_fetch_now(self._loader, self._request._replace(wanted=wanted)))
        return self._loaded.pop(part)  # The program may change it, and ask for it again.


class Loader(sources.Source):
    """One pass over a DataLoader for which has_indices() is true, in the order that it would have itself."""

    def __init__(self, loader: "DataLoader[Any]", seed: int, parts: int,
                 own_parts: Callable[[], Sequence[int]]) -> None:
        super().__init__(loader)
        self._seed, self._parts, self._own_parts = seed, parts, own_parts
        self._request = _Request([], 0, parts, [])
        self._drawn: Dict[int, List[Any]] = {}  # the indices of the coming batches, by their number

    def _index_batches(self) -> Iterator[List[Any]]:
        """Draws the first batches at once, as a DataLoader does, and the others while the program is paused.

        The later draws have generators of their own, since their time depends on the loading processes.
        """
        batches = iter(self._data.batch_sampler)
        torch.empty((), dtype=torch.int64, device="cpu").random_(generator=self._data.generator)  # its seed

        def draw(number: int) -> List[List[Any]]:
            chunk = [list(each) for each in itertools.islice(batches, _CHUNK)]
            self._drawn = {index: each for index, each in self._drawn.items() if index > self.index}
            self._drawn.update(enumerate(chunk, number * _CHUNK))
            return chunk

        first = draw(0)

        def later() -> Iterator[List[Any]]:
            for number in itertools.count():
                outside = seeds.snapshot()
                seeds.plant(seeds.mix(self._seed, -1, number))
                chunk = draw(number + 1)
                seeds.restore(outside)
                yield from chunk
                if len(chunk) < _CHUNK:
                    return

        return itertools.chain(first, later() if len(first) == _CHUNK else ())

    def _find_later(self, ahead: int) -> Optional[_Batch]:
        """The batch so far behind the newest. None: the sampler has not given it yet, and is left alone."""
        index = self.index + ahead
        if index not in self._drawn:
            return None
        request = _Request(self._drawn[index], seeds.mix(self._seed, index), self._parts, [])
        return _Batch(self._data, request, {}, tuple, lambda _ahead: None)

    def _requests(self, batches: Iterator[List[Any]], asked: Deque[_Request]) -> Iterator[_Request]:
        """The loading processes work ahead, on what the program has used of the newest batch."""
        for index, indices in enumerate(batches, self.index + 1):
            wanted: List[Optional[int]] = [part for part in self._own_parts() if part < len(indices)]
            if self._batch is not None and self._batch.is_whole:
                wanted = [None]
            elif self._batch is not None and self._batch.is_first_read and 0 not in wanted:
                wanted.append(0)
            asked.append(_Request(indices, seeds.mix(self._seed, index), self._parts, wanted))
            yield asked[-1]

    def _prefetched(self, requests: Iterator[_Request]) -> Iterator[Dict[Optional[int], Any]]:
        loader = self._data
        if loader.num_workers == 0:
            return ({} for _ in requests)
        inner = _persistent.get(loader)
        if inner is None:
            inner = _with_processes(loader, _Requests(), persistent_workers=loader.persistent_workers)
        if loader.persistent_workers:
            _persistent[loader] = inner
        inner.sampler.current = requests  # type: ignore[union-attr]
        return iter(inner)

    def batches(self, mark: Optional[sources.Mark], stay_alive: Callable[[], None]) -> Iterator[Any]:
        if mark:
            sources.set_order(self._data, mark["order"])
            self.index = mark["index"] - 1
        self._order = sources.order_of(self._data)
        asked: Deque[_Request] = collections.deque()
        batches = itertools.islice(self._index_batches(), self.index + 1, None)
        for loaded in self._prefetched(self._requests(batches, asked)):
            self._request = asked.popleft()
            self.index += 1
            if mark:
                self.on_found()
            if mark and (mark.get("checksum", self.checksum()) != self.checksum()
                         or digests.differ(mark["digest"], digests.digest(self.sample()))):
                break
            mark = None
            batch = _Batch(self._data, self._request, loaded, self._own_parts, self._find_later)
            yield batch
            self._batch = batch
        if mark:
            raise ValueError(f"steps: batch {mark['index']} of this worker is not the one that the task had "
                             "reached; expected the same dataset, and a sampler that can be repeated")

    def mark(self) -> sources.Mark:
        return {"index": self.index, "order": self._order, "checksum": self.checksum(),
                "digest": digests.digest(self.sample())}

    def checksum(self) -> int:
        return zlib.crc32(repr(self._request.indices).encode())

    def sample(self) -> Any:
        """The first item of the batch, unless the dataset draws from a generator of its own."""
        request = _Request(self._request.indices[:1], self._seed, 1, [None, 0])
        generators = find_generators(self._data.dataset) if self._data.num_workers == 0 else []
        states = seeds.snapshot(generators)  # Only some workers may look.
        one, again = _fetch_now(self._data, request).values()
        has_drawn = bool(generators) and not copies.are_equal(states, seeds.snapshot(generators))
        seeds.restore(states, generators)
        return None if has_drawn or digests.differ(digests.digest(one), digests.digest(again)) else one
