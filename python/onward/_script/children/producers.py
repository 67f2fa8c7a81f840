"""Brings back a *producer*: a child process of the setup that only fills queues of multiprocessing.

A new start makes the producer again, and takes as many items from its queues as the loop had taken. A thread
that passes the items on into a queue.Queue needs no count here, since data/threads.py takes those again.
A queue is known by the inode of its pipe, which both processes see.
"""
import dataclasses
import os
import queue
import threading
import time
import weakref
from typing import Any, Callable, List, Optional, Set

from .. import guard, place

_ITEM_S, _LOOK_S = 600.0, 0.01
_show_life: Callable[[], None]
passing_threads: Any = weakref.WeakSet()  # These have put an item into a queue.Queue for the loop.


@dataclasses.dataclass
class _Use:
    inode: int
    taken: int = 0  # by the script's main thread
    threads: Set[Any] = dataclasses.field(default_factory=set)  # the other readers
    is_own: bool = False  # The rank has put items into this queue, too.


_uses: Any = weakref.WeakKeyDictionary()  # of each queue, in the order in which the queues were made


def _list_filled(inodes: Set[int]) -> List[Any]:
    return [each for each, use in list(_uses.items()) if use.inode in inodes]


def count_taken(inodes: Set[int]) -> Optional[List[int]]:
    """Returns what the loop has taken from those queues, or None if a restore could not take it again."""
    uses = [_uses[each] for each in _list_filled(inodes)]
    if len(uses) < len(inodes) or any(use.is_own or not use.threads <= set(passing_threads) for use in uses):
        return None
    return [use.taken for use in uses]


def take_again(find_filled: Callable[[], Set[int]], counts: List[int]) -> str:
    """Returns why the items could not be taken, or an empty text. A full queue may hold up the producer, so
    the queues take turns."""
    end_s = time.monotonic() + _ITEM_S
    while len(filled := _list_filled(find_filled())) < len(counts):
        if time.monotonic() > end_s:
            return f"it has filled {len(filled)} queues, and {len(counts)} in the first start"
        time.sleep(_LOOK_S)
        _show_life()
    goals = list(zip(filled, counts))
    try:
        while goals := [(each, count) for each, count in goals if _uses[each].taken < count]:
            min(goals, key=lambda goal: _uses[goal[0]].taken / goal[1])[0].get(timeout=_ITEM_S)
            _show_life()
    except queue.Empty:
        return f"it has sent no further item for {_ITEM_S:.0f} s"
    return ""


def _make(plain: Any, line: Any, *arguments: Any, **options: Any) -> None:
    plain(line, *arguments, **options)
    _uses[line] = _Use(os.fstat(line._reader.fileno()).st_ino)


def _put(plain: Any, line: Any, *arguments: Any, **options: Any) -> None:
    if line in _uses:
        _uses[line].is_own = True
    plain(line, *arguments, **options)


def _get(plain: Any, line: Any, *arguments: Any, **options: Any) -> Any:
    item, use = plain(line, *arguments, **options), _uses.get(line)
    if use and place.is_on():
        use.taken += 1
    elif use:
        use.threads.add(threading.current_thread())
    return item


def hook(show_life: Callable[[], None], module: Any) -> None:
    global _show_life
    _show_life = show_life
    for name, replacement in (("__init__", _make), ("put", _put), ("get", _get)):
        guard.SAVING.replace(module.Queue, name, replacement)
