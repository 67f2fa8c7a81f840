"""Brings the loading processes of a DataLoader to the state that they had, so that their batches repeat.

A *worker* draws random numbers, and may change its dataset. Now and then it sends a *snapshot* of both along
with a batch. A copy has each worker's snapshot, and the indices that the worker has been given since. In a
new start the worker loads the snapshot, and then loads those batches again for nothing.

A stream is read again from its epoch's beginning. So only its persistent workers need a snapshot, from the
end of the epoch before. This file runs in the rank, and worker.py in the workers.
"""
import collections
import functools
import sys
from typing import Any, Callable, Deque, Dict, List, Set, Tuple

from .worker import NEWS, Order, Reply, as_bytes, as_tensor

MOST_AHEAD = 4  # A wrapper that holds more batches may be a buffer that shuffles.
_MOST_ORDERS = 1 << 16
_EARLIER = -1  # in place of the number of a batch from an earlier epoch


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
        """A worker that is no fork has to import worker.py."""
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
            history.snapshot = as_tensor(data.snapshot) if history.snapshot is None else history.snapshot
        elif number in self._open:
            history, order = self._open[number]
            order[2] = as_tensor(data.snapshot)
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
            history.resume = None if snapshot is None else as_bytes(snapshot), [each[1] for each in done]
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
        while type(number) is int and number == NEWS:
            if data[1] is None:
                self._name_loss()
            else:
                self._histories[data[0]].snapshot = as_tensor(data[1])
            number, data = plain()
        return number, data
