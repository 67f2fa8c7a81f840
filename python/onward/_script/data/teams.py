"""Brings the loading processes of a DataLoader to the state that they had, so that their batches repeat.

A *worker* draws random numbers, and may change its dataset. Now and then it sends a *snapshot* of both along
with a batch. A copy has each worker's snapshot, and the indices that the worker has been given since. In a
new start the worker loads the snapshot, and then loads those batches again for nothing.

A stream is read again from its epoch's beginning. So only its persistent workers need a snapshot, from the
end of the epoch before. This file runs in the rank, and worker.py in the workers.

torchdata's iterator is *stateful*. The orders and replies of a stateful iterator have further parts, which
pass through unchanged.
"""
import collections
import contextlib
import math
import time
from typing import Any, Callable, Deque, Dict, List, Optional, Set, Tuple

from torch.utils.data import _utils

from .. import guard, place
from .packing import as_bytes, as_tensor
from .worker import NEWS, News, Order, Reply

MOST_AHEAD = 4  # A wrapper that holds more batches may be a buffer that shuffles.
_MOST_ORDERS = 1 << 16
_EARLIER = -1  # in place of the number of a batch from an earlier epoch
_SETTLE_S = 60.0


def is_stateful(iterator: Any) -> bool:
    return hasattr(iterator, "state_dict")


def _count_batches(iterator: Any) -> float:
    """Another sampler's len() may draw its batches, so PyTorch's own are the only ones to be asked."""
    sampler = iterator._index_sampler
    is_plain = all(type(each).__len__.__module__.startswith(("torch.", "torchdata.", "accelerate."))
                   for each in (sampler, getattr(sampler, "sampler", sampler),
                                getattr(sampler, "batch_sampler", sampler)))
    return len(sampler) if is_plain else math.inf


class _History:
    """Takes the place of one worker's queue of orders."""

    def __init__(self, team: "Team", queue: Any) -> None:
        self.queue, self._team = queue, team
        self.snapshot: Any = None  # a tensor; None: the worker's beginning
        # since then: number, indices, the snapshot behind the batch, and the further parts
        self.orders: Deque[List[Any]] = collections.deque()
        self.resume: Any = None
        self.draws: Optional[bytes] = None  # the states of the generators, for the next order
        self.awaited: Optional[List[int]] = []  # the batches that the worker owes; None: its stream has ended
        self.is_greeted = False

    def __getattr__(self, name: str) -> Any:
        return getattr(self.queue, name)

    def put(self, message: Any) -> None:
        """Sending is the last thing that place() does, so an order has not gone out after an error."""
        if type(message) is tuple:
            with guard.SAVING:
                indices, *further = message[1] if self._team.is_stateful else message[1:]
                self.orders.append([message[0], indices, None, *further])
                return self._team.place(self, self.orders[-1])
        self.queue.put(message)

    def send(self, order: List[Any]) -> None:
        number, indices, _, *further = order
        if self.resume or not self.is_greeted or number >= self._team.last_round:
            indices = Order(indices, self.resume, self.draws)
        if not self.is_greeted:
            self.awaited = []
        if self.awaited is not None:
            self.awaited.append(number)
        self.resume, self.draws, self.is_greeted = None, None, True
        self.queue.put((number, (indices, *further) if further else indices))

    def forget_before(self, number: int) -> None:
        """Goes on to the newest snapshot from before a batch."""
        done = [index for index, each in enumerate(self.orders) if each[0] < number and each[2] is not None]
        for _ in range(done[-1] + 1 if done else 0):
            self.snapshot = self.orders.popleft()[2]


class Team:
    """The workers of one iterator. While `stand_in` is set, they get no orders, and it is each batch."""

    def __init__(self, iterator: Any, name_unsaved: Callable[[str], None]) -> None:
        self._name_unsaved, self._dataset_name = name_unsaved, type(iterator._dataset).__name__
        self.stand_in: List[Any] = []
        self.is_stateful = is_stateful(iterator)
        self.last_round = math.inf  # From this batch on, each order is the last of its worker in the epoch.
        self.writes = False  # A worker has written to shared memory.
        self._histories = iterator._index_queues = [_History(self, each) for each in iterator._index_queues]
        self._open: Dict[int, Tuple[_History, List[Any]]] = {}  # the orders whose batches are not handed out
        self._unsent: Set[int] = set()
        self._stale: Dict[int, int] = collections.Counter()  # replies to drop, by the number of the batch
        self._arrived: Deque[Any] = collections.deque()  # replies that the iterator has not asked for yet
        self._may_settle = True
        self._placed = 0
        self._resumed: Any = None

    def _name_loss(self, what: str = "their random numbers: persistent_workers=False avoids that") -> None:
        self._name_unsaved(f"onward cannot copy the loading processes of a {self._dataset_name}, so a "
                           f"restart would miss {what}")

    def begin_epoch(self, iterator: Any) -> None:
        self.release()
        if iterator._persistent_workers:
            with contextlib.suppress(Exception):  # The sampler has no length.
                self.last_round = _count_batches(iterator) - len(self._histories)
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
            history.send(order)

    def _take_news(self, news: News) -> None:
        self.writes |= news.topic == "writes"
        if news.topic == "misses":
            self._name_loss(*news.parts)

    def _take(self, iterator: Any, number: Any, data: Any) -> None:
        """Takes any message of a worker."""
        if type(number) is not int:
            self._arrived.append((number, data))
            return
        if number == NEWS:
            with guard.SAVING:
                self._take_news(data)
            return
        batch, *further = data if self.is_stateful else (data,)
        for history in self._histories:
            if history.awaited and history.awaited[0] == number:
                has_ended = type(batch) is _utils.worker._IterableDatasetStopIteration
                history.awaited = None if has_ended else history.awaited[1:]
        if self._stale[number] > 0:
            self._stale[number] -= 1
            self._drop(iterator, data)
            return
        if type(batch) is Reply:
            for fault in batch.faults:
                guard.parts[fault.part].take(fault)
            with guard.SAVING:
                self._keep_snapshot(iterator, number, batch)
            data = (batch.batch, *further) if further else batch.batch
        self._arrived.append((number, data))

    def _keep_snapshot(self, iterator: Any, number: int, reply: Reply) -> None:
        if number not in self._open:
            return
        history, order = self._open[number]
        if reply.beginning and history.snapshot is None:
            history.snapshot = as_tensor(reply.beginning)
        if reply.snapshot:
            order[2] = as_tensor(reply.snapshot)
            history.forget_before(iterator._rcvd_idx - MOST_AHEAD)

    def _drop(self, iterator: Any, data: Any) -> None:
        """A stateful reply has the changes of the worker's state_dict(), on which later ones build."""
        if self.is_stateful:
            iterator._update_worker_snapshot(iterator._worker_key(data[1]), data[2])

    def receive(self, iterator: Any, plain: Any) -> Any:
        """Stands for the iterator's _get_data()."""
        wanted = iterator._rcvd_idx
        self._may_settle &= place.is_on()  # Otherwise another thread would wait for the same replies.
        self._open.pop(wanted - 1, None)
        if wanted in self._unsent:
            self._unsent.remove(wanted)
            batch = self.stand_in[0]
            return wanted, (batch, iterator._task_info[wanted][0], None) if self.is_stateful else batch
        while not self._arrived:
            self._take(iterator, *plain())
        return self._arrived.popleft()

    def settle(self, iterator: Any, show_life: Callable[[], None]) -> None:
        """Lets workers that write to shared memory end their orders. That memory then stands still, at the
        same point in each start."""
        end_s = time.monotonic() + _SETTLE_S
        while self.writes and not iterator._shutdown and any(each.awaited for each in self._histories):
            self._may_settle &= time.monotonic() < end_s
            if not self._may_settle:
                self._name_loss("some of their writes to shared memory")
                return
            has_message, message = iterator._try_get_data(1.0)
            self._take(iterator, *message) if has_message else show_life()

    def release(self) -> None:
        """Ends the skipping."""
        for number in sorted(self._unsent):
            self._open[number][0].send(self._open[number][1])
        self.stand_in, self._unsent = [], set()

    def describe(self, iterator: Any) -> Dict[str, Any]:
        for history in self._histories:
            history.forget_before(iterator._rcvd_idx - MOST_AHEAD)
        workers = [[each.snapshot, [order[:2] for order in each.orders]] for each in self._histories]
        return {"placed": self._placed, "workers": workers, "writes": self.writes,
                "last_snapshots": [each.orders[-1][2] if each.orders else None for each in self._histories]}

    def resume(self, iterator: Any, saved: Dict[str, Any], has_ended: bool) -> None:
        """The iterator stands at most MOST_AHEAD batches before the saved place, or has ended there."""
        if self._resumed == saved["placed"] or len(saved["workers"]) != len(self._histories):
            return
        self._resumed = self._placed = saved["placed"]
        self.writes |= saved.get("writes", False)
        position = iterator._rcvd_idx
        waiting = [] if has_ended or iterator._shutdown else list(range(position, iterator._send_idx))
        for index, (history, (snapshot, orders)) in enumerate(zip(self._histories, saved["workers"])):
            done = [[_EARLIER if has_ended else number, indices, None] for number, indices in orders
                    if has_ended or number < position]
            last = saved["last_snapshots"][index] if "last_snapshots" in saved else None
            if len(done) == len(orders) and last is not None:
                snapshot, done = last, []
            own = [self._open[number][1] for number in waiting if self._open[number][0] is history]
            history.snapshot, history.orders = snapshot, collections.deque(done + own)
            history.resume = None if snapshot is None else as_bytes(snapshot), [each[1] for each in done]
        if waiting:
            self._order_again(iterator, waiting)
        else:
            self.release()
            self._open.clear()  # The replies to those orders have snapshots of another history.

    def _order_again(self, iterator: Any, numbers: List[int]) -> None:
        arrived = dict(self._arrived)
        self._arrived.clear()
        for number in numbers:
            self._open[number][1][2] = None
            if len(iterator._task_info[number]) == 2:
                self._drop(iterator, iterator._task_info[number][1])
                iterator._task_info[number] = iterator._task_info[number][:1]
                iterator._tasks_outstanding += 1
            elif number in arrived:
                self._drop(iterator, arrived[number])
            elif number not in self._unsent:
                self._stale[number] += 1
        self._unsent.update(numbers)
        self.release()


class StreamTeam(Team):
    """The workers of a stream. A stateful iterator's state lacks their random numbers, so those are kept."""

    def __init__(self, iterator: Any, name_unsaved: Callable[[str], None]) -> None:
        super().__init__(iterator, name_unsaved)
        self.draws: List[Optional[bytes]] = [None] * len(self._histories)  # at the iterator's state_dict()
        self._later_draws: Dict[int, Tuple[int, bytes]] = {}  # by the batch behind which a worker had them
        self._is_resumed = False  # The workers' news are of another history, until the next order.

    def place(self, history: _History, order: List[Any]) -> None:
        self._placed, self._is_resumed = self._placed + 1, False
        if order[0] == 0:
            self._pass_draws(math.inf)
        history.send(history.orders.pop())

    def _take_news(self, news: News) -> None:
        if news.topic == "snapshot" and not self._is_resumed:
            self._histories[news.worker].snapshot = as_tensor(*news.parts)
        elif news.topic == "draws" and not self._is_resumed:
            self._later_draws[news.parts[0]] = news.worker, news.parts[1]
        else:
            super()._take_news(news)

    def _pass_draws(self, position: float) -> None:
        for number in sorted(each for each in self._later_draws if each < position):
            worker, draws = self._later_draws.pop(number)
            self.draws[worker] = draws

    def note_batch(self, iterator: Any) -> None:
        """Call this after each batch. The iterator's state_dict() may still be that of an earlier batch."""
        if self.is_stateful and iterator._num_yielded % (iterator._snapshot_interval or 1) == 0:
            self._pass_draws(iterator._rcvd_idx)

    def describe(self, iterator: Any) -> Dict[str, Any]:
        newest = {**dict(enumerate(self.draws)), **dict(self._later_draws.values())}
        return {**super().describe(iterator), "draws": list(newest.values())}

    def resume(self, iterator: Any, saved: Dict[str, Any], has_ended: bool) -> None:
        if has_ended and self._resumed != saved["placed"]:
            self._is_resumed, self._later_draws, self.draws = True, {}, saved.get("draws", self.draws)
            super().resume(iterator, saved, True)

    def adopt(self, iterator: Any) -> None:
        """The iterator has started new workers from a state. They go on with `draws`."""
        for history, queue, draws in zip(self._histories, iterator._index_queues, self.draws):
            history.queue, history.resume, history.draws = queue, None, draws
        iterator._index_queues, self._later_draws = self._histories, {}
        self._arrived.clear()
