"""Hooks in PyTorch's DataLoader: counts its batches, and skips them without loading.

Libraries wrap a loader in generators that cannot be moved from outside. So a new start takes the skipped
items from the outermost wrapper, while the loader only advances its sampler and hands out a *stand-in*: a
batch that it has loaded before.
"""
import collections
import copy
import functools
import inspect
import sys
import weakref
from typing import Any, Callable, Deque, Dict, Iterator, List, Optional, Set

import torch
from torch.utils.data import DataLoader, IterableDataset, dataloader

from ..._variables import sharing
from ..._variables.fields import own_dictionary
from .. import guard, place
from .teams import MOST_AHEAD, StreamTeam, Team, is_stateful

_MOST_REFERENCES = _MOST_SAMPLERS = 8
_LOADER, _TEAM = "_onward_loader", "_onward_team"


def _loses_buffer(stream: Any) -> bool:
    """The state_dict() of a Hugging Face stream lacks the samples in its buffer for shuffling."""
    parts = [own_dictionary(stream).get("_ex_iterable")]
    for each in parts:
        named = own_dictionary(each)
        parts += [inner for inner in (named.get("ex_iterable"), *named.get("ex_iterables", ()))
                  if inner is not None]
    return any(type(each).__name__ == "BufferShuffledExamplesIterable" for each in parts)


def has_state(stream: Any) -> bool:
    """A state_dict() that needs arguments, as litdata's does, is meant for the library's own loader."""
    get, put = (getattr(type(stream), name, None) for name in ("state_dict", "load_state_dict"))
    if not callable(get) or not callable(put) or _loses_buffer(stream):
        return False
    try:
        inspect.signature(get).bind(stream)
    except TypeError:
        return False
    return True


def is_loader_iterator(value: Any) -> bool:
    return issubclass(type(value), dataloader._BaseDataLoaderIter)


def note_loader(iterator: Any, loader: Any) -> None:
    vars(iterator).setdefault(_LOADER, weakref.ref(loader))


def loader_of(iterator: Any) -> Any:
    return vars(iterator).get(_LOADER, lambda: None)()


def _reads_again(iterator: Any) -> bool:
    """Whether a stateful iterator's workers have no state, so that torchdata would load all their batches."""
    states = iterator._snapshot.get("_worker_snapshots", {}).values()
    return not iterator._snapshot_interval or not any(
        each["dataset_state"] is not None or each["fetcher_state"]["dataset_iter_state"] is not None
        for each in states)


def stream_of(iterator: Any) -> Any:
    """Returns the object whose state_dict() has the iterator's position, or None."""
    if is_stateful(iterator):
        is_left_to_team = team_of(iterator) and (is_indexed(iterator) or _reads_again(iterator))
        return None if is_left_to_team or _loses_buffer(iterator._dataset) else loader_of(iterator)
    is_stream = isinstance(iterator._dataset, IterableDataset) and iterator._num_workers == 0
    return iterator._dataset if is_stream and has_state(iterator._dataset) else None


def is_indexed(iterator: Any) -> bool:
    """fastai's loader is a stream, although it is no IterableDataset."""
    return iterator._dataset_kind == dataloader._DatasetKind.Map \
        and (not is_stateful(iterator) or team_of(iterator) is not None)


def team_of(iterator: Any) -> Optional[Team]:
    return vars(iterator).get(_TEAM)


def can_skip(iterator: Any) -> bool:
    return is_indexed(iterator) and (iterator._num_workers == 0 or team_of(iterator) is not None)


def samplers_of(loader: Any) -> List[Any]:
    """Returns a loader and the samplers that it draws from, also through wrappers."""
    found = [loader]
    for each in found:
        for inner in own_dictionary(each).values():
            kind = type(inner)
            if len(found) < _MOST_SAMPLERS and hasattr(kind, "__iter__") and kind.__dictoffset__ \
                    and not issubclass(kind, (torch.Tensor, dict)) and not is_loader_iterator(inner) \
                    and not any(inner is known for known in (loader.dataset, *found)):
                found.append(inner)
    return found


def open_plainly(loader: Any) -> Any:
    """As DataLoader's own __iter__(), which a subclass may have replaced."""
    return DataLoader.__iter__(loader) if loader.persistent_workers else DataLoader._get_iterator(loader)


class Loaders:
    """`take(iterator, fetch)` has to call fetch(). `opened(loader, open, is_plain)` has to call open()."""

    def __init__(self, take: Callable[..., Any], opened: Callable[..., Any],
                 note_batch: Callable[[Any, Any], None], note_indices: Callable[[Any], None],
                 name_unsaved: Callable[[str], None]) -> None:
        self.stand_ins: Optional[Dict[int, Any]] = None  # by the dataset's id, while a start is on its way
        self.to_skip = 0  # how many more items are taken with stand-ins
        self.has_workers = False
        self.list_shared: Callable[[], List[Any]] = list  # the script's objects in shared memory
        self._take, self._opened, self._note_batch = take, opened, note_batch
        self._name_unsaved = name_unsaved
        self._skipping_teams: Set[Team] = set()
        self._passing: Any = None  # the iterator without processes that is being skipped
        self._stand_in: Any = None  # and what it hands out
        self._restarting: Any = None  # torchdata takes batches from this iterator, up to a loaded state
        self._references: Dict[int, int] = {}
        self._states: Any = weakref.WeakKeyDictionary()
        self._with_teams: Any = weakref.WeakSet()  # iterators
        base = dataloader._BaseDataLoaderIter
        self._plain_next, plain_index = base.__next__, base._next_index

        def next_index(iterator: Any) -> Any:
            index = plain_index(iterator)
            if not self.to_skip and place.is_on() and iterator._dataset_kind == dataloader._DatasetKind.Map:
                with guard.CHECK:
                    note_indices(index)
            return index

        def count_fetch(plain: Any, iterator: Any) -> Any:
            return self._take(iterator, lambda: self._fetch(plain, iterator))

        def fetch(iterator: Any) -> Any:
            if iterator is self._passing and self.to_skip:  # This runs once for each skipped batch.
                next(iterator._sampler_iter)
                iterator._num_yielded += 1
                return self._stand_in
            if not place.is_on() or iterator is self._restarting:
                return self._plain_next(iterator)
            return guard.SAVING.around(count_fetch, self._plain_next, iterator)

        base._next_index, base.__next__ = next_index, functools.wraps(self._plain_next)(fetch)
        self._hook_opening(DataLoader)
        self._hook_opening(DataLoader, "_get_iterator")
        self._hook_workers(dataloader._MultiProcessingDataLoaderIter)
        guard.SAVING.after_import("torchdata.stateful_dataloader.stateful_dataloader", self._hook_torchdata)

    def _hook_torchdata(self, module: Any) -> None:
        self._hook_opening(module.StatefulDataLoader)
        kind = getattr(module, "_StatefulMultiProcessingDataLoaderIter", None)
        if hasattr(kind, "_update_worker_snapshot"):
            self._hook_workers(kind)

    def _hook_workers(self, kind: Any) -> None:
        plain_reset, plain_get = kind._reset, kind._get_data

        def begin_epoch(iterator: Any, first_iter: bool) -> None:
            self.has_workers, team = True, team_of(iterator)
            if first_iter and isinstance(team, StreamTeam):
                team.adopt(iterator)
            elif first_iter and place.is_on() and getattr(iterator, "_in_order", True):
                make = Team if iterator._dataset_kind == dataloader._DatasetKind.Map else StreamTeam
                team = vars(iterator)[_TEAM] = make(iterator, self._name_unsaved)
                self._with_teams.add(iterator)
            if team:
                team.begin_epoch(iterator)

        def reset(iterator: Any, loader: Any, first_iter: bool = False, **options: Any) -> None:
            with guard.SAVING:
                begin_epoch(iterator, first_iter)
            plain_reset(iterator, loader, first_iter, **options)

        def get_data(iterator: Any) -> Any:
            team = vars(iterator).get(_TEAM)
            return team.receive(iterator, lambda: plain_get(iterator)) if team else plain_get(iterator)

        kind._reset, kind._get_data = reset, get_data

    def _hook_opening(self, kind: Any, name: str = "__iter__") -> None:
        plain = getattr(kind, name)

        def note_opening(plain: Any, loader: Any) -> Any:
            if (kind, name) == (DataLoader, "__iter__") and self._skips_whole(loader):
                return self._skip_whole(loader)
            return self._opened(loader, lambda: plain(loader), kind is DataLoader)

        @functools.wraps(plain)
        def open_loader(loader: Any) -> Any:
            return guard.SAVING.around(note_opening, plain, loader) if place.is_on() else plain(loader)

        setattr(kind, name, open_loader)

    def _skips_whole(self, loader: Any) -> bool:
        return (
            bool(self.to_skip)
            and id(loader.dataset) in (self.stand_ins or ())
            and not isinstance(loader.dataset, IterableDataset)
            and hasattr(loader._index_sampler, "__len__")
            and hasattr(loader.sampler, "__len__")
            and len(loader) + MOST_AHEAD < self.to_skip
        )

    def _skip_whole(self, loader: Any) -> Iterator[Any]:
        """An epoch that is skipped whole needs no processes. The loader's generator is used as usual."""
        indices, stand_in = iter(loader._index_sampler), (self.stand_ins or {})[id(loader.dataset)]
        if loader._iterator is None:
            torch.empty((), dtype=torch.int64).random_(generator=loader.generator)
        return (stand_in for _ in indices)

    def _fetch(self, plain: Any, iterator: Any) -> Any:
        key = id(iterator._dataset)
        if self.to_skip and self.stand_ins and key in self.stand_ins:
            if can_skip(iterator):
                self._pass_over(iterator)
            iterator._num_yielded += 1
            return self.stand_ins[key]
        if iterator in self._states:
            self._states[iterator].append(self.stream_state(iterator, 0))
        batch = plain(iterator)
        if isinstance(team := team_of(iterator), StreamTeam):
            team.note_batch(iterator)
        if self.stand_ins is not None:
            self.stand_ins.setdefault(key, batch)
        with guard.CHECK:
            self._note_batch(batch, iterator)
        return batch

    def _pass_over(self, iterator: Any) -> None:
        team, stand_in = team_of(iterator), (self.stand_ins or {})[id(iterator._dataset)]
        if team:
            team.stand_in = [stand_in]
            self._skipping_teams.add(team)
            iterator._next_data()
        else:
            next(iterator._sampler_iter)
            self._passing, self._stand_in = iterator, stand_in

    def begin_skipping(self, count: int) -> None:
        self.to_skip = count
        self._references = {key: sys.getrefcount(batch) for key, batch in (self.stand_ins or {}).items()}

    def end_skipping(self) -> bool:
        """Returns False if a wrapper has kept the stand-ins, as itertools.cycle does."""
        self.to_skip, self._passing, self._stand_in = 0, None, None
        for team in self._skipping_teams:
            team.stand_in = []
        return all(sys.getrefcount(batch) <= self._references.get(key, sys.maxsize) + _MOST_REFERENCES
                   for key, batch in (self.stand_ins or {}).items())

    def release_workers(self) -> None:
        """Sends the orders that the skipping has held back."""
        while self._skipping_teams:
            self._skipping_teams.pop().release()

    def settle(self, show_life: Callable[[], None]) -> None:
        for iterator in list(self._with_teams):
            vars(iterator)[_TEAM].settle(iterator, show_life)

    def read_shared(self) -> List[Any]:
        """Workers load ahead before a restore has loaded the variables, so they need these bytes earlier."""
        return [(each, bytes(view)) for each in self.list_shared() if (view := sharing.small_bytes(each))]

    @staticmethod
    def write_shared(saved: List[Any]) -> None:
        for each, data in saved:
            view = sharing.small_bytes(each) if data and sharing.is_shared(each) else None
            if view and len(view) == len(data):
                view[:] = data

    def remember_states(self, iterator: Any) -> None:
        """A wrapper loads ahead, so a copy needs the stream's state from some batches ago."""
        self._states.setdefault(iterator, collections.deque(maxlen=MOST_AHEAD))

    def stream_state(self, iterator: Any, ahead: int) -> List[Any]:
        """Returns the arguments of resume_stream() from before the last `ahead` batches, or nothing."""
        states: Deque[Any] = self._states.get(iterator, ())
        if ahead > 0:
            return states[-ahead] if len(states) >= ahead else []
        stream = stream_of(iterator)
        return [] if stream is None else \
            [copy.deepcopy(stream.state_dict()), *getattr(team_of(iterator), "draws", ())]

    def _restart_workers(self, iterator: Any, loader: Any) -> None:
        """The iterator stays the same object, since the script and the records hold it."""
        state, loader.next_iter_state, loader._iterator = loader.next_iter_state, None, iterator
        iterator._shutdown_workers()
        self._restarting = iterator
        try:
            type(iterator).__init__(iterator, loader, state)
        finally:
            self._restarting = None

    def resume_stream(self, iterator: Any, state: Any, *draws: Any) -> None:
        if is_indexed(iterator):  # A copy of release 0.6 has its state, but skipping has moved it already.
            return
        stream = loader_of(iterator) if is_stateful(iterator) else iterator._dataset
        stream.load_state_dict(state)
        if isinstance(team := team_of(iterator), StreamTeam):
            team.draws[:len(draws)] = draws
            self._restart_workers(iterator, stream)
            return
        if stream is not iterator._dataset:
            iterator._next_data = functools.partial(self._plain_next, iter(stream))
            return
        iterator._dataset_fetcher.dataset_iter = resumed(stream)


def resumed(stream: Any) -> Iterator[Any]:
    """Iterates over a stream that has loaded a state. Hugging Face's would load it again in each epoch."""
    for item in stream:
        if getattr(stream, "_starting_state_dict", None):
            stream._starting_state_dict = None
        yield item
