"""Brings a script's threads to rest for a copy, and names those that a copy cannot hold.

A *job* is work that begins during the training and ends, such as a checkpoint in the background. A copy waits
for it. A *producer* fills a queue for the loop: iterators.py takes its items again, like those of a stream. A
*servant* waits for items from the loop, and its variables are copied while it waits. A *watcher* is a
thread of the setup that works by the clock, and carries nothing from one turn of its loop to the next.
"""
import concurrent.futures.thread
import functools
import io
import queue
import sys
import threading
import time
import weakref
from typing import Any, Callable, Dict, List, Optional, Tuple

from ..._variables.control_flow import ControlFlow
from ..._variables.ownership import is_own_file
from ..._variables.rules import Kind, kind_of
from .. import guard, place
from ..children.producers import passing_threads

_LOOK_S = 0.002
_SERVICE_S = 3.0  # A daemon or a thread of the setup that is busy for longer is taken to be endless.
_JOB_S = 30.0  # A copy waits so long for a job, and is then left out.
_LONGEST_JOB_S = 900.0  # A job that takes longer is named, and copies go on.
_POOL_FILE = concurrent.futures.thread.__file__


def _frames(innermost: Any) -> List[Any]:
    """Returns a thread's frames, from the innermost outward."""
    frames = []
    while innermost is not None:
        frames.append(innermost)
        innermost = innermost.f_back
    return frames


def _own(frames: List[Any]) -> List[Any]:
    return [each for each in frames if is_own_file(each.f_code.co_filename)]


def _find_wait(frames: List[Any]) -> Optional[str]:
    """Returns "get" or "put" if the thread is blocked in that call of a queue."""
    if len(frames) < 2 or frames[0].f_code is not threading.Condition.wait.__code__ \
            or frames[1].f_code.co_filename != queue.__file__:
        return None
    name, waited = frames[1].f_code.co_name, frames[1].f_locals["self"]
    return name if (name == "get" and waited.empty() or name == "put" and waited.full()) else None


@functools.lru_cache(256)
def _study(code: Any, f_lasti: int) -> Tuple[bool, bool, Dict[str, bool]]:
    flow = ControlFlow(code)
    return flow.is_in_loop(f_lasti), flow.hides_position(f_lasti), flow.list_live(f_lasti)


def _is_watcher(frames: List[Any], is_copied: Callable[[Any], Any]) -> bool:
    """Whether the thread has no state of its own, so that its twin in a new start can take its place."""
    own = _own(frames)
    if any(each.f_code.co_filename != threading.__file__ for each in frames if each not in own):
        return False
    studies = [_study(each.f_code, each.f_lasti) for each in own]
    values = [each.f_locals.get(name) for each, study in zip(own, studies) for name in study[2]]
    return any(is_in_loop for is_in_loop, _, _ in studies) \
        and not any(hides or any(live.values()) for _, hides, live in studies) \
        and all(kind_of(type(each)) in (Kind.VALUE, Kind.ALONE) or isinstance(each, io.IOBase)
                or is_copied(each) for each in values)


class Threads:
    """`pull(queue, get)` has to call get(), for an item that a producer has made."""

    def __init__(self, pull: Callable[[Any, Callable[[], Any]], Any], show_life: Callable[[], None],
                 settle_workers: Callable[[], None], is_copied: Callable[[Any], Any]) -> None:
        self._show_life, self._settle_workers, self._is_copied = show_life, settle_workers, is_copied
        self._futures: Any = weakref.WeakSet()
        self._of_setup: Any = weakref.WeakSet()
        self._busy_since_s: Any = weakref.WeakKeyDictionary()  # of the threads and futures
        self._produced: Any = weakref.WeakSet()  # queues
        self._served: Any = weakref.WeakSet()  # the queues that the loop fills, and their servants
        self._is_training = False
        self._hook(pull)
        self._hook_executor(concurrent.futures.ThreadPoolExecutor)
        guard.SAVING.after_import("concurrent.futures.process",
                                  lambda each: self._hook_executor(each.ProcessPoolExecutor))

    def _hook(self, pull: Callable[[Any, Callable[[], Any]], Any]) -> None:
        kind: Any = queue.Queue
        plain_put, plain_get = kind.put, kind.get

        @functools.wraps(plain_put)
        def put(line: Any, *arguments: Any, **options: Any) -> Any:
            with guard.SAVING:
                if place.is_on():
                    self._served.add(line)
                elif (line not in self._produced or threading.current_thread() not in passing_threads) \
                        and self._is_producer():
                    self._produced.add(line)
                    passing_threads.add(threading.current_thread())
            return plain_put(line, *arguments, **options)

        @functools.wraps(plain_get)
        def get(line: Any, *arguments: Any, **options: Any) -> Any:
            with guard.SAVING:
                if not place.is_on() and line in self._served:
                    self._served.add(threading.current_thread())
            item = plain_get(line, *arguments, **options)
            with guard.SAVING:
                if place.is_on() and line in self._produced:
                    pull(line, lambda: item)
            return item

        kind.put, kind.get = put, get

    def _hook_executor(self, kind: Any) -> None:
        plain = kind.submit

        @functools.wraps(plain)
        def submit(executor: Any, work: Any, /, *arguments: Any, **options: Any) -> Any:
            future = plain(executor, work, *arguments, **options)
            with guard.SAVING:
                # A library may run a service in this way for as long as the script runs.
                if place.is_on() and (self._is_training or is_own_file(sys._getframe(1).f_code.co_filename)):
                    self._futures.add(future)
            return future

        kind.submit = submit

    def _is_producer(self) -> bool:
        """The results of a servant or a pool answer the loop, and would not come again by themselves."""
        return threading.current_thread() not in self._served and \
            all(each.f_code.co_filename != _POOL_FILE for each in _frames(sys._getframe()))

    def end_setup(self) -> None:
        self._is_training = True
        self._of_setup.update([*threading.enumerate(), *self._futures])

    def _list_threads(self) -> List[Tuple[Any, List[Any]]]:
        """A library's daemons, such as those of a progress bar or a tracker, are no part of the script."""
        innermost, found = sys._current_frames(), []
        for thread in threading.enumerate():
            frames = _frames(innermost.get(thread.ident or 0))
            if thread is threading.current_thread() or any(
                    each.f_code.co_filename.startswith(concurrent.futures.__path__[0]) for each in frames):
                continue
            if _own(frames) or _find_wait(frames) == "put" or not (thread.daemon or thread in self._of_setup):
                found.append((thread, frames))
        return found

    def _list_busy(self, is_copied: Callable[[Any], Any]) -> Dict[Any, str]:
        busy = {each: "a task of an executor" for each in list(self._futures) if not each.done()}
        for thread, frames in self._list_threads():
            if not (_find_wait(frames) or thread in self._of_setup and _is_watcher(frames, is_copied)):
                code = (_own(frames) or frames or [sys._getframe()])[-1].f_code
                busy[thread] = f"the thread {thread.name} ({code.co_filename}:{code.co_firstlineno})"
        return busy

    def settle(self, has_jobs: bool = True) -> Optional[List[str]]:
        """Returns what is still running and has to be named, or None if a later copy can do better.

        Without `has_jobs` it waits only for the threads of the setup.
        """
        self._settle_workers()
        is_copied = self._is_copied if has_jobs else lambda _: True  # The baseline is yet to come.
        for _ in range(round(2 * _JOB_S / _LOOK_S)):
            busy = {each: name for each, name in self._list_busy(is_copied).items()
                    if has_jobs or each in self._of_setup}
            now_s = time.monotonic()
            for each in list(self._busy_since_s.keys() - busy.keys()):
                del self._busy_since_s[each]
            ages = {each: now_s - self._busy_since_s.setdefault(each, now_s) for each in busy}
            jobs = {each for each in busy if not (each in self._of_setup or getattr(each, "daemon", False))}
            if all(age_s > (_JOB_S if each in jobs else _SERVICE_S) for each, age_s in ages.items()):
                return None if any(ages[each] < _LONGEST_JOB_S for each in jobs) else list(busy.values())
            time.sleep(_LOOK_S if min(ages.values()) < 1 else 10 * _LOOK_S)
            self._show_life()
        return None

    def list_producers_variables(self) -> List[Any]:
        """The iterators among these come to their places as the producer's items are taken again."""
        return [value for _, frames in self._list_threads() if _find_wait(frames) == "put"
                for frame in frames[2:] for value in frame.f_locals.values()]

    def find_servants(self) -> Dict[str, Any]:
        """Returns the frames of the servants that the setup has started, by the names of their scopes."""
        waiting = [frames for thread, frames in self._list_threads()
                   if thread in self._of_setup and thread in self._served and _find_wait(frames) == "get"]
        return {f"thread {number} {depth}:{frame.f_code.co_name}": frame
                for number, frames in enumerate(waiting) for depth, frame in enumerate(_own(frames)[::-1])}
