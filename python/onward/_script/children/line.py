"""Gives each multiprocessing.Process of a script a *line*: a pipe on which the rank asks for its state.

The child answers only while it waits for the script's next command. Nothing here imports PyTorch.
"""
import contextlib
import fcntl
import gc
import os
import select
import socket
import stat
import sys
import termios
import threading
import time
from typing import Any, Dict, List, Optional, Set, Tuple

from .. import guard, place
from . import producers

ATTRIBUTE = "_onward_line"  # _variables/children.py looks for it.
_OF_POOLS = ("multiprocessing.", "concurrent.", "torch.", "torchdata.")  # The script has no state in these.
_IDLE_S, _BUSY_S, _WORK_S, _LOOK_S = 10.0, 0.05, 600.0, 0.001
_served: Optional["Server"] = None


def _await_feeders() -> bool:
    """A multiprocessing.Queue sends by a thread. Returns whether all such threads have sent their items."""
    end_s = time.monotonic() + _IDLE_S
    for each in threading.enumerate():
        arguments = vars(each).get("_args") if each.name == "QueueFeederThread" else None
        items, signal = arguments[:2] if arguments else (None, None)
        while signal and each.is_alive() and (items or not signal._waiters):
            if time.monotonic() > end_s:
                return False
            time.sleep(_LOOK_S)
    return True


def _has_unread(connection: Any) -> bool:
    """Whether the peer has yet to read what was sent."""
    if connection.closed:
        return False
    is_socket = stat.S_ISSOCK(os.fstat(connection.fileno()).st_mode)
    request = termios.TIOCOUTQ if is_socket else termios.FIONREAD
    return any(fcntl.ioctl(connection.fileno(), request, bytes(4)))


def _passes_descriptors() -> bool:
    """A tensor in a queue has a descriptor, which a thread of multiprocessing hands to the reader."""
    sharer = getattr(sys.modules.get("multiprocessing.resource_sharer"), "_resource_sharer", None)
    return threading.current_thread() is getattr(sharer, "_thread", None)


class Server:
    """The child's end. It stands in front of the reads and writes of each Connection."""

    def __init__(self, connection: Any) -> None:
        global _served
        kind = type(connection)
        self._connection, self._process = connection, os.getpid()
        self._receive: Any = _served._receive if _served else kind._recv_bytes
        self._send: Any = _served._send if _served else kind._send_bytes
        self._told: Set[Any] = set()
        self._sent_on: Dict[int, Any] = {}
        self._state: Any = None
        _served = self

        def receive(other: Any, *arguments: Any) -> Any:
            if other is not connection and self._is_open():
                self._tell("listens")
                if threading.current_thread() is threading.main_thread():
                    self._serve_until_readable(other, sys._getframe(1))
            return self._receive(other, *arguments)

        def send(other: Any, data: Any) -> None:
            if other is not connection and id(other) not in self._sent_on and self._is_open():
                self._sent_on[id(other)] = other
                is_queue = threading.current_thread().name == "QueueFeederThread"
                self._tell(os.fstat(other.fileno()).st_ino if is_queue else "speaks")
            self._send(other, data)

        kind._recv_bytes, kind._send_bytes = receive, send

    def _is_open(self) -> bool:
        return os.getpid() == self._process and not self._connection.closed and not _passes_descriptors()

    def _tell(self, habit: Any) -> None:
        if habit not in self._told:
            self._told.add(habit)
            with contextlib.suppress(OSError):
                self._connection.send((0, habit))

    def _serve_until_readable(self, other: Any, frame: Any) -> None:
        """The script's commands come first, since the rank has sent them before its request."""
        poll = select.poll()
        for each in (other, self._connection):
            poll.register(each.fileno(), select.POLLIN)
        while other.fileno() not in dict(poll.poll()) and other.fileno() not in dict(poll.poll(0)):
            try:
                number, until_s, request, data = self._connection.recv()
                if time.monotonic() < until_s:
                    self._connection.send((number, None))
                    self._connection.send((number, self._answer(request, data, frame)))
            except (EOFError, OSError):  # The rank has ended.
                self._connection.close()
                return

    def _answer(self, request: str, data: Any, frame: Any) -> Tuple[Any, str]:
        """Returns a result, or why there is none."""
        try:
            if not _await_feeders() or request != "begin" and any(map(_has_unread, self._sent_on.values())):
                return None, "the script has not read its last answer"
            from .state import ChildState
            self._state = self._state or ChildState()
            return getattr(self._state, request)(frame, data), ""
        except Exception as error:
            return None, str(error) if type(error) is LookupError else f"{type(error).__name__}: {error}"


class Line:
    """The rank's end. A child that is no fork unpickles this as its Server."""

    def __init__(self) -> None:
        kind = sys.modules["multiprocessing.connection"].Connection
        with contextlib.ExitStack() as stack:
            ends = [stack.enter_context(each) for each in socket.socketpair()]
            for each in ends:
                each.setblocking(True)
            self._connection, self.far_end = (kind(each.detach()) for each in ends)
        self.habits: Set[str] = set()  # whether the child "listens", and "speaks" on any Pipe
        self.filled: Set[int] = set()  # the inodes of the queues into which it has put items
        self.snapshot: Any = None
        self._number, self._patience_s = 0, _IDLE_S

    def __reduce__(self) -> Any:
        return (tuple, ()) if self.far_end.closed else (Server, (self.far_end,))

    def _await(self, limit_s: float) -> Any:
        """Returns a list with the next answer to the newest request, or an empty one."""
        end_s = time.monotonic() + limit_s
        while self._connection.poll(max(0.0, end_s - time.monotonic())):
            number, answer = self._connection.recv()
            if not number and type(answer) is int:
                self.filled.add(answer)
            elif not number:
                self.habits.add(answer)
            elif number == self._number:
                return [answer]
        return []

    def _find_filled(self) -> Set[int]:
        with contextlib.suppress(EOFError, OSError):  # A producer may have ended before its last items.
            self._await(0)
        return self.filled

    def count_taken(self) -> Optional[List[int]]:
        """Returns None unless the child is a producer (producers.py)."""
        return producers.count_taken(self.filled) if self._find_filled() and not self.habits else None

    def load(self, snapshot: Any) -> str:
        """Returns why the child cannot be restored, or an empty text."""
        if type(snapshot) is dict:
            return producers.take_again(self._find_filled, snapshot["taken"])
        return self.ask("load", snapshot)[1]

    def ask(self, request: str, data: Any = None) -> Tuple[Any, str]:
        """Returns the result of a method of ChildState, or why there is none. A child that has once let the
        rank wait in vain gets little time, except for a load."""
        try:
            self._await(0)
            limit_s = _WORK_S if request == "load" else self._patience_s
            is_waiting = request == "load" or "listens" in self.habits and \
                (self._patience_s == _IDLE_S or not _has_unread(self._connection))
            if is_waiting and _await_feeders():
                self._number += 1
                self._connection.send((self._number, time.monotonic() + limit_s, request, data))
                answers = self._await(limit_s + _BUSY_S) and self._await(_WORK_S)
                self._patience_s = _IDLE_S if answers else _BUSY_S
                if answers:
                    return answers[0]  # type: ignore[no-any-return]
        except (EOFError, OSError):
            return None, "it has closed its descriptors"
        return None, "it does not wait for a command on a Pipe or Queue of multiprocessing"


def _start(plain: Any, process: Any) -> None:
    target = getattr(process, "_target", None) or process.run
    if not place.is_on() or str(getattr(target, "__module__", "")).startswith(_OF_POOLS):
        return plain(process)  # type: ignore[no-any-return]
    __import__("multiprocessing.connection")
    line = vars(process)[ATTRIBUTE] = Line()
    with line.far_end:
        plain(process)


def _bootstrap(plain: Any, process: Any, *arguments: Any, **options: Any) -> Any:
    line = vars(process).pop(ATTRIBUTE, None)
    if type(line) is Line:  # This process is a fork.
        line._connection.close()
        Server(line.far_end)
    else:  # A restore leaves garbage with batches, and a fork aborts if it frees memory of its parent's GPU.
        gc.freeze()
    return plain(process, *arguments, **options)


def hook(module: Any) -> None:
    guard.SAVING.replace(module.BaseProcess, "start", _start)
    guard.SAVING.replace(module.BaseProcess, "_bootstrap", _bootstrap)
