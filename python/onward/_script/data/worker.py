"""Runs in a loading process: sends snapshots of its random numbers and its dataset, and loads one.

teams.py is the rank's side, and has the words. Unpickling an Order puts this file's code in place.
"""
import contextlib
import json
import sys
import time
from typing import Any, List, NamedTuple, Optional, Tuple

import torch
from torch.utils.data import _utils

from ..._variables.baseline import Baseline
from ..._variables.capture import Capture
from ..._variables.memory import as_buffer
from ..._variables.ownership import own_modules
from ..._variables.restore import Restore
from ..._variables.rules import Kind
from ..._variables.sight import Sight, undisturbed
from . import generators

NEWS = -2  # in place of a batch's number, for a message to the rank
_LEAST_GAP_S, _SNAPSHOT_SHARE = 0.5, 0.01  # of a worker's time
_CONSTANT_BYTES, _MOST_BYTES = 1 << 20, 1 << 28


class Order(NamedTuple):
    """Takes the place of the indices in a worker's first order, and in the first one after a restore."""
    indices: Any
    resume: Optional[Tuple[Optional[bytes], List[Any]]]  # a snapshot or the beginning, and indices to load

    def __reduce__(self) -> Any:
        return _receive, tuple(self)


class Reply:
    """`snapshot` is from behind the batch, or with `is_beginning` from before it."""

    def __init__(self, batch: Any, snapshot: bytes, is_beginning: bool) -> None:
        self.batch, self.snapshot, self.is_beginning = batch, snapshot, is_beginning

    def pin_memory(self) -> "Reply":
        return Reply(_utils.pin_memory.pin_memory(self.batch), self.snapshot, self.is_beginning)


class _WorkerSight(Sight):
    """A worker must not read all of its data for each snapshot, nor load what other processes share."""
    has_constant_items = True

    def kind(self, value: Any, is_new: bool = False) -> Kind:
        kind = super().kind(value, is_new)
        if kind not in (Kind.TENSOR, Kind.ARRAY) or is_new:
            return kind
        is_shared = value.is_cuda or value.is_shared() if kind is Kind.TENSOR else not value.flags.owndata
        return Kind.ALONE if is_shared or value.nbytes > _CONSTANT_BYTES else kind


class _Worker:
    def __init__(self, fetcher: Any) -> None:
        roots = {f"{module}.{name}": value for module, each in own_modules().items()
                 for name, value in list(vars(each).items()) if generators.is_generator(value)}
        roots.update(dataset=fetcher.dataset, collate=fetcher.collate_fn)
        self._baseline = Baseline({}, _WorkerSight(), has_modules=False)
        with contextlib.suppress(Exception), undisturbed():  # The check finds out if the dataset mattered.
            self._baseline = Baseline({"data": roots}, _WorkerSight(), has_modules=False)
        self.is_in_epoch = False
        self._beginning = self._unsent = self.take_snapshot()

    def take_snapshot(self) -> Optional[bytes]:
        """Without a snapshot, a new start loads all batches since the one before."""
        begin_s, snapshot = time.monotonic(), None
        with contextlib.suppress(Exception), undisturbed():
            capture = Capture(self._baseline, lambda _: None, False)
            tree = capture.run({}, generators.read(generators.on_host()))
            sizes = list(map(len, capture.blobs))
            if not capture.uncopyable and sum(sizes) <= _MOST_BYTES:
                text = json.dumps([tree, sizes]).encode()
                snapshot = b"".join([text, b"\0", *map(as_bytes, capture.blobs)])
        self._draws = generators.checksum()
        self._due_s = time.monotonic() + max(_LEAST_GAP_S, (time.monotonic() - begin_s) / _SNAPSHOT_SHARE)
        return snapshot

    def has_drawn(self) -> bool:
        """Whether a stream has drawn random numbers since a snapshot, in an epoch that was broken off."""
        return self.is_in_epoch and self._draws != generators.checksum()

    def load(self, snapshot: Optional[bytes]) -> None:
        text, _, data = (snapshot or self._beginning or b"").partition(b"\0")
        if not text:
            return
        tree, sizes = json.loads(text)
        blobs = [each.clone() for each in as_tensor(data).split(sizes)] if sizes else []
        with undisturbed():
            restore = Restore(self._baseline, tree, blobs.__getitem__)
            restore.load_memories(is_strict=False)
            restore.load_objects({})
            generators.write(generators.on_host(), restore.value(tree["extra"]))

    def reply(self, batch: Any) -> Any:
        if self._unsent:
            reply, self._unsent = Reply(batch, self._unsent, True), None
            return reply
        snapshot = self.take_snapshot() if time.monotonic() >= self._due_s else None
        return Reply(batch, snapshot, False) if snapshot else batch


def as_bytes(data: Any) -> bytes:
    return bytes(as_buffer(data))


def as_tensor(data: bytes) -> Any:
    return torch.frombuffer(bytearray(data), dtype=torch.uint8) if data else torch.empty(0, dtype=torch.uint8)


_PLAIN_FETCHES = {kind: kind.fetch
                  for kind in (_utils.fetch._MapDatasetFetcher, _utils.fetch._IterableDatasetFetcher)}
_worker: Optional[_Worker] = None  # It outlives the fetcher, which is made anew for each epoch.


def _fetch(fetcher: Any, order: Any) -> Any:
    global _worker
    plain, is_stream = _PLAIN_FETCHES[type(fetcher)], hasattr(fetcher, "dataset_iter")
    if type(order) is Order:
        fetcher.is_ordered, _worker = True, _worker or _Worker(fetcher)
        if order.resume:
            _worker.load(order.resume[0])
            for indices in order.resume[1]:
                plain(fetcher, indices)
            if is_stream:
                fetcher.dataset_iter = iter(fetcher.dataset)
        elif is_stream and _worker.has_drawn():
            _tell_rank(sys._getframe(1), None)
        order = order.indices
    if not _worker or not hasattr(fetcher, "is_ordered"):  # The dataset has a loader of its own.
        return plain(fetcher, order)
    if not is_stream:
        return _worker.reply(plain(fetcher, order))
    try:
        _worker.is_in_epoch = True
        return plain(fetcher, order)
    except StopIteration:
        _worker.is_in_epoch = False
        _tell_rank(sys._getframe(1), _worker.take_snapshot())
        raise


def _tell_rank(loop: Any, snapshot: Optional[bytes]) -> None:
    """`loop` is the frame of PyTorch's loop in a worker. None: a new start could not repeat an epoch."""
    loop.f_locals["data_queue"].put((NEWS, (loop.f_locals["worker_id"], snapshot)))


def _receive(*parts: Any) -> Order:
    for kind in _PLAIN_FETCHES:
        kind.fetch = _fetch
    return Order(*parts)
