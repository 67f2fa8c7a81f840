"""Brings the loading processes of a DataLoader to the state that they had, so that their batches repeat.

A *worker* draws random numbers, and may change its dataset. Now and then it sends a *snapshot* of both along
with a batch. A copy has each worker's snapshot, and the indices that the worker has been given since. In a
new start the worker loads the snapshot, and then loads those batches again for nothing.

A stream is read again from its epoch's beginning. So only its persistent workers need a snapshot, from the
end of the epoch before.
"""
import collections
import contextlib
import functools
import json
import sys
import time
from typing import Any, Callable, Deque, Dict, List, NamedTuple, Optional, Set, Tuple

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

MOST_AHEAD = 4  # A wrapper that holds more batches may be a buffer that shuffles.
_LEAST_GAP_S, _SNAPSHOT_SHARE = 0.5, 0.01  # of a worker's time
_CONSTANT_BYTES, _MOST_BYTES, _MOST_ORDERS = 1 << 20, 1 << 28, 1 << 16
_EARLIER, _NEWS = -1, -2  # in place of a batch's number: of an earlier epoch, and for a message of a worker


# ---- in a worker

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
                snapshot = b"".join([text, b"\0", *map(_as_bytes, capture.blobs)])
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
        blobs = [each.clone() for each in _as_tensor(data).split(sizes)] if sizes else []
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


def _as_bytes(data: Any) -> bytes:
    return bytes(as_buffer(data))


def _as_tensor(data: bytes) -> Any:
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
    loop.f_locals["data_queue"].put((_NEWS, (loop.f_locals["worker_id"], snapshot)))


def _receive(*parts: Any) -> Order:
    for kind in _PLAIN_FETCHES:
        kind.fetch = _fetch
    return Order(*parts)


# ---- in the rank

class _History:
    """Takes the place of one worker's queue of orders."""

    def __init__(self, team: "Team", queue: Any) -> None:
        self.queue, self._team = queue, team
        self.snapshot: Any = None  # a tensor; None: the worker's beginning
        self.orders: Deque[List[Any]] = collections.deque()  # since then: number, indices, snapshot behind it
        self.resume: Any = None
        self.is_greeted = False

    def __getattr__(self, name: str) -> Any:
        return getattr(self.queue, name)

    def put(self, message: Any) -> None:
        if type(message) is tuple:
            self.orders.append([*message, None])
            self._team.place(self, self.orders[-1])
        else:
            self.queue.put(message)

    def send(self, number: int, indices: Any) -> None:
        if self.resume or not self.is_greeted:
            indices = Order(indices, self.resume)
        self.resume, self.is_greeted = None, True
        self.queue.put((number, indices))

    def forget_before(self, number: int) -> None:
        """Goes on to the newest snapshot from before a batch."""
        done = [index for index, each in enumerate(self.orders) if each[0] < number and each[2] is not None]
        for _ in range(done[-1] + 1 if done else 0):
            self.snapshot = self.orders.popleft()[2]


class Team:
    """The workers of one iterator. While `stand_in` is set, they get no orders, and it is each batch."""

    def __init__(self, iterator: Any, name_unsaved: Callable[[str], None]) -> None:
        self._name_loss = functools.partial(
            name_unsaved, f"onward cannot copy the loading processes of a {type(iterator._dataset).__name__}"
            ", so a restart would miss their random numbers: persistent_workers=False avoids that")
        self.stand_in: List[Any] = []
        self._histories = iterator._index_queues = [_History(self, each) for each in iterator._index_queues]
        self._open: Dict[int, Tuple[_History, List[Any]]] = {}  # the orders whose batches are not handed out
        self._unsent: Set[int] = set()
        self._stale: Dict[int, int] = collections.Counter()  # replies to drop, by the number of the batch
        self._placed = 0
        self._resumed: Any = None

    @staticmethod
    def can_follow(iterator: Any) -> bool:
        """A worker that is no fork has to import this file."""
        is_fork = getattr(iterator._workers[0], "_Popen").__qualname__ == "ForkProcess._Popen" or \
            type(iterator._workers[0]).__name__ == "Process" and \
            sys.modules["multiprocessing"].get_start_method() == "fork"
        finder = sys.modules["importlib.machinery"].PathFinder
        return getattr(iterator, "_in_order", True) and bool(is_fork or finder.find_spec("onward"))

    def begin_epoch(self) -> None:
        self.release()
        for history in self._histories:
            history.is_greeted = False
            for order in history.orders:
                order[0] = _EARLIER
            history.forget_before(0)
        self._open.clear()

    def place(self, history: _History, order: List[Any]) -> None:
        self._placed += 1
        self._open[order[0]] = history, order
        if len(history.orders) > _MOST_ORDERS:
            self._name_loss()
            history.orders.popleft()
        if self.stand_in:
            self._unsent.add(order[0])
        else:
            history.send(*order[:2])

    def receive(self, wanted: int, plain: Any) -> Any:
        """Stands for the iterator's _get_data()."""
        self._open.pop(wanted - 1, None)
        if wanted in self._unsent:
            self._unsent.remove(wanted)
            return wanted, self.stand_in[0]
        number, data = plain()
        while type(number) is int and self._stale[number] > 0:
            self._stale[number] -= 1
            number, data = plain()
        if type(data) is not Reply:
            return number, data
        if number in self._open and data.is_beginning:
            history = self._open[number][0]
            history.snapshot = _as_tensor(data.snapshot) if history.snapshot is None else history.snapshot
        elif number in self._open:
            history, order = self._open[number]
            order[2] = _as_tensor(data.snapshot)
            history.forget_before(wanted - MOST_AHEAD)
        return number, data.batch

    def release(self) -> None:
        """Ends the skipping."""
        for number in sorted(self._unsent):
            self._open[number][0].send(*self._open[number][1][:2])
        self.stand_in, self._unsent = [], set()

    def describe(self, iterator: Any) -> Dict[str, Any]:
        for history in self._histories:
            history.forget_before(iterator._rcvd_idx - MOST_AHEAD)
        workers = [[each.snapshot, [order[:2] for order in each.orders]] for each in self._histories]
        return {"placed": self._placed, "workers": workers}

    def resume(self, iterator: Any, saved: Dict[str, Any], has_ended: bool) -> None:
        """The iterator stands at most MOST_AHEAD batches before the saved place, or has ended there."""
        if self._resumed == saved["placed"] or len(saved["workers"]) != len(self._histories):
            return
        self._resumed = self._placed = saved["placed"]
        position = iterator._rcvd_idx
        waiting = [] if has_ended or iterator._shutdown else list(range(position, iterator._send_idx))
        for history, (snapshot, orders) in zip(self._histories, saved["workers"]):
            done = [[_EARLIER if has_ended else number, indices, None] for number, indices in orders
                    if has_ended or number < position]
            own = [self._open[number][1] for number in waiting if self._open[number][0] is history]
            history.snapshot, history.orders = snapshot, collections.deque(done + own)
            history.resume = None if snapshot is None else _as_bytes(snapshot), [each[1] for each in done]
        for number in waiting:
            self._open[number][1][2] = None
            if len(iterator._task_info[number]) == 2:
                iterator._task_info[number] = iterator._task_info[number][:1]
                iterator._tasks_outstanding += 1
            elif number not in self._unsent:
                self._stale[number] += 1
        self._unsent.update(waiting)
        self.release()


class StreamTeam(Team):
    """The persistent workers of a stream."""

    def place(self, history: _History, order: List[Any]) -> None:
        self._placed += 1
        history.send(*history.orders.pop()[:2])

    def receive(self, wanted: int, plain: Any) -> Any:
        number, data = plain()
        while type(number) is int and number == _NEWS:
            if data[1] is None:
                self._name_loss()
            else:
                self._histories[data[0]].snapshot = _as_tensor(data[1])
            number, data = plain()
        return number, data
