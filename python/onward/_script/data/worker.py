"""Runs in a loading process: sends snapshots of its random numbers and its dataset, and loads one.

teams.py is the rank's side, and has the words. Unpickling an Order puts this file's code in place.
"""
import contextlib
import functools
import pickle
import sys
import time
from typing import Any, Dict, List, NamedTuple, Optional, Sequence, Tuple

import torch
from torch.utils.data import _utils

from ..._variables import compiled, sharing
from ..._variables.baseline import Baseline
from ..._variables.memory import count_changes
from ..._variables.ownership import own_modules
from ..._variables.rules import Kind
from ..._variables.sight import undisturbed
from .. import guard
from . import generators, packing
from .packing import as_bytes, as_tensor

NEWS = -2  # in place of a batch's number, for a message to the rank
_LEAST_GAP_S, _SNAPSHOT_SHARE = 0.5, 0.01  # of a worker's time
_CONSTANT_BYTES = 1 << 20
_MOST_WATCHED = 64


class Order(NamedTuple):
    """Takes the place of the indices at both ends of a worker's epoch, and after a restore."""
    indices: Any
    resume: Optional[Tuple[Optional[bytes], List[Any]]]  # a snapshot or the beginning, and indices to load
    draws: Optional[bytes]

    def __reduce__(self) -> Any:
        return _receive, tuple(self)


class Reply:
    """`snapshot` is from behind the batch, and `beginning` from before the worker's first."""

    def __init__(self, batch: Any, snapshot: Optional[bytes], beginning: Optional[bytes],
                 faults: Sequence[guard.Fault] = ()) -> None:
        self.batch, self.snapshot, self.beginning, self.faults = batch, snapshot, beginning, faults

    def pin_memory(self) -> "Reply":
        return Reply(_utils.pin_memory.pin_memory(self.batch), self.snapshot, self.beginning, self.faults)


class News:
    """The topics and their parts:

        writes                  The worker has changed shared memory.
        misses [TEXT]           A new start could not repeat the worker's batches.
        snapshot BYTES          from the end of a stream
        draws NUMBER BYTES      the states of the generators behind that batch of a stateful stream
    """

    def __init__(self, worker: int, topic: str, *parts: Any) -> None:
        self.worker, self.topic, self.parts = worker, topic, parts


class _WorkerSight(packing.ChildSight):
    """A worker must not read all of its data for each snapshot."""
    has_constant_items = True

    def kind(self, value: Any, is_new: bool = False) -> Kind:
        kind = super().kind(value, is_new)
        if kind not in (Kind.TENSOR, Kind.ARRAY) or is_new:
            return kind
        is_view = kind is Kind.ARRAY and not value.flags.owndata
        return Kind.ALONE if is_view or value.nbytes > _CONSTANT_BYTES else kind


def _is_root(value: Any) -> bool:
    return generators.is_generator(value) or sharing.is_shared(value) \
        or type(value).__module__ in ("multiprocessing.sharedctypes", "multiprocessing.shared_memory")


def _read_loop() -> Dict[str, Any]:
    """Returns the variables of PyTorch's loop in a worker."""
    frame: Any = sys._getframe()
    while "data_queue" not in frame.f_code.co_varnames:
        frame = frame.f_back
    return dict(frame.f_locals)


def _read_draws() -> bytes:
    (device, state), *others = generators.read(generators.on_host())
    return pickle.dumps([(device, as_bytes(state)), *others], 4)


def _write_draws(draws: bytes) -> None:
    (device, state), *others = pickle.loads(draws)
    generators.write(generators.on_host(), [(device, as_tensor(state)), *others])


class _Worker:
    def __init__(self, fetcher: Any) -> None:
        loop = _read_loop()
        self._number, self._replies = loop["worker_id"], loop["data_queue"]
        self._is_persistent, self._is_stateful = loop["persistent_workers"], "snapshot" in loop
        compiled.watch_draws()
        self._hidden_draws = compiled.list_draws()
        roots = {f"{module}.{name}": value for module, each in own_modules().items()
                 for name, value in list(vars(each).items()) if _is_root(value)}
        roots.update(dataset=fetcher.dataset, collate=fetcher.collate_fn)
        self._baseline = Baseline({}, _WorkerSight(), has_modules=False)
        with contextlib.suppress(Exception), undisturbed():  # The check finds out if the dataset mattered.
            self._baseline = Baseline({"data": roots}, _WorkerSight(), has_modules=False)
        # A snapshot makes the baseline forget what has changed, and a restore may still go back behind it.
        self._first_objects = [each.get() for each in self._baseline.entries if each.kind is not Kind.ALONE]
        self._shared = [each.get() for each in self._baseline.entries
                        if each.kind is Kind.ALONE and sharing.is_shared(each.get())][:_MOST_WATCHED]
        self._is_in_epoch = self._writes = False
        self._told_draws = b""
        has_snapshots = self._is_persistent or not hasattr(fetcher, "dataset_iter")
        self._beginning = self._unsent = self._take_snapshot() if has_snapshots else None

    def _tell(self, topic: str, *parts: Any) -> None:
        self._replies.put((NEWS, News(self._number, topic, *parts)))

    def _take_snapshot(self) -> Optional[bytes]:
        """Without a snapshot, a new start loads all batches since the one before."""
        begin_s, snapshot = time.monotonic(), None
        with contextlib.suppress(Exception):
            snapshot = packing.pack(self._baseline, {})[0]
        self._draws = generators.checksum()
        self._due_s = time.monotonic() + max(_LEAST_GAP_S, (time.monotonic() - begin_s) / _SNAPSHOT_SHARE)
        return snapshot

    def _load(self, snapshot: Optional[bytes]) -> None:
        snapshot = snapshot or self._beginning
        if snapshot:
            packing.load(self._baseline, snapshot, {})

    def obey(self, fetcher: Any, order: Order) -> None:
        is_stream = hasattr(fetcher, "dataset_iter")
        if order.resume:
            self._load(order.resume[0])
            for indices in order.resume[1]:
                self._load_batch(_plain_fetch, fetcher, indices)
            if is_stream:
                fetcher.dataset_iter = iter(fetcher.dataset)
        elif self._is_in_epoch and self._draws != generators.checksum():  # The epoch was broken off.
            self._tell("misses")
        if order.draws:
            _write_draws(order.draws)
        if self._shared and self._is_persistent:  # In another epoch, the same indices may give another batch.
            self._due_s = 0.0
        self._told_draws = b""

    def _glance(self) -> List[Any]:
        return [count_changes(each) if isinstance(each, torch.Tensor) else
                bytes(sharing.small_bytes(each) or b"") for each in self._shared if not self._writes]

    def _load_batch(self, plain: Any, fetcher: Any, indices: Any) -> Any:
        before = self._glance()
        batch = plain(fetcher, indices)
        if before != self._glance():
            self._writes = True
            self._tell("writes")
        if not self._hidden_draws and (found := compiled.list_draws()):
            self._hidden_draws = found
            self._tell("misses", f"the random numbers of {found[0]}: give it a seed for each sample")
        return batch

    def fetch_indexed(self, plain: Any, fetcher: Any, indices: Any) -> Any:
        batch = self._load_batch(plain, fetcher, indices)
        snapshot = self._take_snapshot() if time.monotonic() >= self._due_s else None
        beginning, self._unsent = self._unsent, None
        return Reply(batch, snapshot, beginning) if snapshot or beginning else batch

    def fetch_streamed(self, plain: Any, fetcher: Any, indices: Any) -> Any:
        self._is_in_epoch = self._is_persistent
        try:
            return self._load_batch(plain, fetcher, indices)
        except StopIteration:
            self._is_in_epoch = False
            if self._is_persistent:
                snapshot = self._take_snapshot()
                self._tell("snapshot", snapshot) if snapshot else self._tell("misses")
            raise
        finally:
            if self._is_stateful and (draws := _read_draws()) != self._told_draws:
                self._told_draws = draws
                self._tell("draws", _read_loop()["idx"], draws)


_PLAIN_FETCHES = {kind: kind.fetch
                  for kind in (_utils.fetch._MapDatasetFetcher, _utils.fetch._IterableDatasetFetcher)}
_worker: Optional[_Worker] = None  # It outlives the fetcher, which is made anew for each epoch.
_faults: List[guard.Fault] = []  # The rank has not heard of these.


def _plain_fetch(fetcher: Any, indices: Any) -> Any:
    return next(each for kind, each in _PLAIN_FETCHES.items() if isinstance(fetcher, kind))(fetcher, indices)


def _fetch(fetcher: Any, order: Any) -> Any:
    global _worker
    if type(order) is Order:
        # A restore that fails must not go on with other batches.
        part: Any = contextlib.nullcontext() if order.resume or order.draws else guard.SAVING
        with part:
            fetcher.is_ordered = True
            _worker = _worker or _Worker(fetcher)
            _worker.obey(fetcher, order)
        order = order.indices
    if not hasattr(fetcher, "is_ordered"):  # The dataset has a loader of its own.
        return _plain_fetch(fetcher, order)
    hook = _Worker.fetch_streamed if hasattr(fetcher, "dataset_iter") else _Worker.fetch_indexed
    batch = guard.SAVING.around(functools.partial(hook, _worker), _plain_fetch, fetcher, order)
    if not _faults:
        return batch
    reply = batch
    if type(batch) is not Reply:  # No guard is left here, so this calls none of onward's functions.
        reply = Reply.__new__(Reply)
        reply.batch, reply.snapshot, reply.beginning = batch, None, None
    reply.faults, _faults[:] = list(_faults), []
    return reply


def _receive(*parts: Any) -> Order:
    guard.listen(_faults.append)
    for kind in _PLAIN_FETCHES:
        kind.fetch = _fetch
    return Order(*parts)
