"""How a copy holds locks, queues, pools and child processes. A lock comes back free: its holder is gone."""
import contextlib
import ctypes
import gc
import queue
import sys
import threading
from typing import Any, Callable, Dict, Optional

import torch

from .._torch import torch_private
from . import children, open_files
from .rows import Calls, cached, find_row

QUEUES = (queue.Queue, queue.SimpleQueue)
_SIGNALS = ("mutex", "not_empty", "not_full", "all_tasks_done")


def _anew(make: Callable[[Any], Any]) -> Calls:
    return Calls(lambda _: None, lambda *_: None, lambda kind, _: make(kind))


def _initialized(kind: Any, base: Any, *arguments: Any) -> Any:
    """A subclass's constructor may take anything."""
    made = base.__new__(kind)
    base.__init__(made, *arguments)
    return made


def _get_queue(line: Any) -> Any:
    with line.mutex:
        return {name: each.copy() if name == "queue" else each for name, each in vars(line).items()
                if name not in _SIGNALS}


def _put_queue(line: Any, state: Any) -> None:
    with line.mutex:
        vars(line).update({name: each for name, each in state.items() if name != "queue" or each is not None})
        for name in _SIGNALS[1:]:
            getattr(line, name).notify_all()


def _get_simple_queue(line: Any) -> Any:
    """Such a queue shows its items only to the collector. Before Python 3.13 they end a list."""
    held = [each for each in gc.get_referents(line) if each is not type(line)]
    items, count = held if sys.version_info >= (3, 13) else held[-1], line.qsize()
    return items[len(items) - count:]


def _put_simple_queue(line: Any, items: Any) -> None:
    with contextlib.suppress(queue.Empty):
        while True:
            line.get_nowait()
    for each in items or ():
        line.put(each)


def _put_event(event: Any, is_set: bool) -> None:
    event.set() if is_set else event.clear()


def _make_gpu_event(kind: Any) -> Any:
    """Only a recorded event can tell a time."""
    event = kind(enable_timing=True)
    if torch.cuda.is_initialized():
        event.record()
    return event


def _get_executor(executor: Any) -> Any:
    if hasattr(executor, "_create_worker_context"):  # a pool of threads, from Python 3.14 on
        worker = executor._create_worker_context()
        initializer, arguments = worker.initializer, worker.initargs
    else:
        initializer, arguments = executor._initializer, executor._initargs
    options = {"max_workers": executor._max_workers, "initializer": initializer, "initargs": arguments}
    context = getattr(executor, "_mp_context", None)
    return options, context and context.get_start_method(), \
        bool(getattr(executor, "_shutdown", False) or getattr(executor, "_shutdown_thread", False))


def _open_executor(executor: Any, state: Any) -> Any:
    base: Any = next(each for each in type(executor).__mro__ if each.__module__.startswith("concurrent."))
    context = {"mp_context": sys.modules["multiprocessing"].get_context(state[1])} if state[1] else {}
    base.__init__(executor, **state[0], **context)
    return executor


def _put_executor(executor: Any, state: Any) -> None:
    if state[2]:
        executor.shutdown(wait=False)
    elif _get_executor(executor)[2]:
        _open_executor(executor, state)


def _get_pool(pool: Any) -> Any:
    """The default way to start a process depends on the version of Python."""
    has_threads = isinstance(pool, sys.modules["multiprocessing.pool"].ThreadPool)
    return (pool._processes, pool._initializer, pool._initargs), pool._state == "RUN", \
        None if has_threads else pool._ctx.get_start_method()


def _open_pool(pool: Any, state: Any) -> Any:
    method = state[2] if len(state) > 2 else None  # An older copy lacks it.
    context = {"context": sys.modules["multiprocessing"].get_context(method)} if method else {}
    type(pool).__init__(pool, *state[0], **context)
    return pool


def _put_pool(pool: Any, state: Any) -> None:
    if not state[1]:
        pool.terminate()
    elif pool._state != "RUN":
        _open_pool(pool, state)


def _get_command(child: Any) -> Any:
    return child.args, child.poll()


def _make_command(kind: Any, state: Any) -> Any:
    if state[1] is None:
        raise LookupError("a running process")
    child = object.__new__(kind)
    vars(child).update(args=state[0], pid=None, returncode=state[1], stdin=None, stdout=None, stderr=None,
                       _communication_started=False, _waitpid_lock=threading.Lock(), _input=None,
                       _sigint_wait_secs=0)
    return child


class _Ended:
    """Stands for the operating system's part of a multiprocessing.Process that has ended."""
    pid = sentinel = None

    def __init__(self, returncode: int) -> None:
        self.returncode = returncode

    def poll(self, *_: Any) -> int:
        return self.returncode

    wait = terminate = kill = close = poll


def _get_process(process: Any) -> Any:
    if process is sys.modules["multiprocessing"].current_process():
        return process.name, True, None, (None, None, None)
    return process.name, process._closed or process._popen is not None, \
        0 if process._closed else process._popen and process.exitcode, \
        [getattr(process, name, None) for name in ("_target", "_args", "_kwargs")], \
        getattr(children.line_of(process), "snapshot", None)


def _put_process(process: Any, state: Any) -> None:
    if len(state) > 4 and state[4]:  # An older copy has no snapshot.
        line = children.line_of(process)
        reason = line.load(state[4]) if line else "this start has not begun it"
        if reason:
            raise ChildProcessError(f"the child process {process.name} cannot be restored, since {reason}")


def _make_process(kind: Any, state: Any) -> Any:
    name, has_begun, code, (target, arguments, options), *snapshots = state
    if has_begun and code is None and not any(snapshots):
        raise LookupError("a running process")
    process = _initialized(kind, sys.modules["multiprocessing.process"].BaseProcess, None, target, name,
                           arguments or (), options or {})
    process._popen = _Ended(code) if has_begun else None
    return process


def _get_c_data(data: Any) -> Any:
    """ctypes refuses to pickle what holds a pointer."""
    try:
        return data.__reduce__()[1][1][1]
    except ValueError:
        return None


def _put_c_data(data: Any, state: Any) -> None:
    if state and len(state) == ctypes.sizeof(data):
        ctypes.memmove(ctypes.addressof(data), state, len(state))


def _put_local(local: Any, state: Any) -> None:
    vars(local).clear()
    vars(local).update(state)


def _of_processes(name: str) -> Callable[[Any], Any]:
    return lambda _: getattr(sys.modules["multiprocessing"], name)()


def _holds_rows(session: Any) -> Any:
    return (session.new or session.identity_map) and "holds rows of a database in memory"


ROWS: Dict[Any, Calls] = {
    type(threading.Lock()): _anew(lambda _: threading.Lock()),
    type(threading.RLock()): _anew(lambda _: threading.RLock()),
    threading.Condition: _anew(lambda kind: _initialized(kind, threading.Condition)),
    threading.Event: Calls(threading.Event.is_set, _put_event,
                           lambda kind, _: _initialized(kind, threading.Event)),
    threading.local: Calls(lambda local: dict(vars(local)), _put_local, lambda kind, _: kind.__new__(kind)),
    queue.Queue: Calls(_get_queue, _put_queue, lambda kind, _: _initialized(kind, queue.Queue)),
    queue.SimpleQueue: Calls(_get_simple_queue, _put_simple_queue, lambda kind, _: kind()),
    **dict.fromkeys(torch_private.EVENTS, _anew(_make_gpu_event)),
    **dict.fromkeys(("concurrent.ThreadPoolExecutor", "concurrent.ProcessPoolExecutor"), Calls(
        _get_executor, _put_executor, lambda kind, state: _open_executor(object.__new__(kind), state))),
    "multiprocessing.Pool": Calls(_get_pool, _put_pool,
                                  lambda kind, state: _open_pool(object.__new__(kind), state)),
    **{f"multiprocessing.{name}": _anew(_of_processes(name)) for name in ("Lock", "RLock", "Condition")},
    **dict.fromkeys(("multiprocessing.SemLock", "_multiprocessing.SemLock", "multiprocessing.Barrier",
                     "multiprocessing.BaseProxy"), Calls(lambda _: None, lambda *_: None)),
    "multiprocessing.Event": Calls(lambda event: event.is_set(), _put_event,
                                   lambda *_: sys.modules["multiprocessing"].Event()),
    "multiprocessing.BaseProcess": Calls(_get_process, _put_process, _make_process),
    "subprocess.Popen": Calls(_get_command, lambda *_: None, _make_command),
    **dict.fromkeys(("_ctypes._CData", "ctypes._CData"), Calls(_get_c_data, _put_c_data)),
    # These hand out the connections of this process. The rows of SQLite follow the state by themselves.
    **{f"sqlalchemy.{name}": Calls(lambda _: None, lambda *_: None)
       for name in ("Engine", "Pool", "Dialect", "Session", "sessionmaker", "scoped_session")},
}

_UNFINISHED = "is unfinished, and a copy cannot hold its work"
# Each function takes an object and whether it is young. It returns why a copy lacks the object as it is now.
_COMPLAINTS: Dict[Any, Callable[[Any, bool], Any]] = {
    "subprocess.Popen": children.complain_of_command,
    "multiprocessing.BaseProcess": children.complain_of_process,
    "multiprocessing.BaseProxy": lambda *_: "stands for an object that another process has",
    "mmap.mmap": lambda mapping, _: open_files.is_too_large(mapping)
    and "is a mapping that is too large to copy",
    "sqlalchemy.Session": lambda session, _: _holds_rows(session),
    "sqlalchemy.scoped_session": lambda sessions, _: sessions.registry.has() and _holds_rows(sessions()),
    "concurrent.Future": lambda future, _: not future.done() and _UNFINISHED,
    "multiprocessing.ApplyResult": lambda result, _: not result.ready() and _UNFINISHED,
}
# Each function returns whether a job is still at work. A later copy may be whole.
_JOBS: Dict[Any, Callable[[Any], Any]] = {
    "subprocess.Popen": lambda child: child.poll() is None,
    "multiprocessing.BaseProcess": children.is_running,
    "concurrent.Future": lambda future: not future.done(),
    "multiprocessing.ApplyResult": lambda result: not result.ready(),
}


def is_at_work(value: Any) -> bool:
    row = find_row(_JOBS, type(value))
    return bool(row and row(value))


@cached
def complaint_row(kind: type) -> Optional[Callable[[Any, bool], Any]]:
    return find_row(_COMPLAINTS, kind)
