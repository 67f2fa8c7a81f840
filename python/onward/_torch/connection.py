"""One process group of torch.distributed, whose calls are all made by a thread of its own.

Connecting, summing and closing can each block for as long as a lost worker's sockets stay open. The
program's thread makes none of these calls. It only waits for this thread, and can stop waiting at any time.
The group is not torch's default group, so the program and its libraries see a single process.
"""
import atexit
import contextlib
import ctypes as C
import datetime
import queue
import threading
import time
import weakref
from typing import Any, Callable, List, Optional, Sequence

import torch
import torch.distributed as dist

from . import torch_private
from .store import Store

_TIMEOUT = datetime.timedelta(hours=2)  # longer than any part; the launcher finds a worker that hangs
_LOOK = datetime.timedelta(milliseconds=50)
_NAP_S, _LONG_NAP_S, _EXIT_S = 0.0001, 0.2, 1


class Connection:
    """Connects at once, and then runs jobs in their order. After an error it runs none."""

    def __init__(self, backend: str, device: torch.device, folder: str, rank: int, size: int) -> None:
        self.backend, self.device, self.rank, self.size = backend, device, rank, size
        self.error: Optional[str] = None  # a text, since a traceback would keep the group alive
        self.is_connected = self.is_closed = False
        self._store = Store(folder, rank, lambda: not self.is_closed)
        self._group: Any = None
        self._works: List[Any] = []  # calls that were begun, and are not known to have ended
        self._jobs: "queue.SimpleQueue[Optional[Callable[[], None]]]" = queue.SimpleQueue()
        self._is_idle = threading.Event()
        # The program's stream never waits for this one, whose kernels may wait for a lost worker.
        self._stream: Any = torch.cuda.Stream(device) if device.type == "cuda" else None
        self._thread = threading.Thread(target=self._run, name="onward-group", daemon=True)
        self._thread.start()
        _connections.add(self)

    # ---- for the program's threads ---------------------------------------------------------------
    def submit(self, job: Callable[[], None], tensors: Sequence[torch.Tensor] = ()) -> None:
        """Queues a job. It sees all that the caller has computed so far, and may use `tensors`."""
        if self._stream is not None:
            for each in tensors:
                each.record_stream(self._stream)
            event = torch.cuda.current_stream(self.device).record_event()
            self._jobs.put(lambda: self._stream.wait_event(event))
        self._jobs.put(job)

    def finish(self) -> threading.Event:
        """Returns an event that is set when all jobs so far have ended on the device, or one has failed."""
        self._is_idle.clear()
        self._jobs.put(self.drain)
        self._jobs.put(self._is_idle.set)
        if self.error is not None:
            self._is_idle.set()
        return self._is_idle

    def close(self) -> None:
        """Returns at once. Calls that have not ended may still write into their tensors."""
        if self.is_closed:
            return
        self.is_closed = True
        self._jobs.put(None)
        if self.backend == "nccl":  # This connection's thread may be stuck in NCCL.
            threading.Thread(target=self._abort, name="onward-abort", daemon=True).start()

    # ---- for jobs --------------------------------------------------------------------------------
    def all_to_all(self, received: torch.Tensor, sent: torch.Tensor, counts: List[int],
                   slices: Optional[List[int]] = None) -> Any:
        """Begins to receive counts[rank] numbers from each worker, and to send `slices`, or equal ones."""
        slices = slices or [len(sent) // self.size] * self.size
        return self._note(torch_private.all_to_all(self._group, received, sent, counts, slices))

    def all_gather(self, whole: torch.Tensor, own: torch.Tensor) -> Any:
        """Begins to fill `whole` with one slice of each worker."""
        return self._note(self._group.allgather([list(whole.chunk(self.size))], [own]))

    def broadcast(self, tensor: torch.Tensor, root: int) -> Any:
        """Begins to copy a tensor from one worker to all."""
        return self._note(self._group.broadcast(tensor, root))

    def _note(self, work: Any) -> Any:
        self._works.append(work)
        return work

    def wait(self, work: Any) -> None:
        """Later operations of this thread see the result of a call."""
        while self.backend == "gloo" and not work.is_completed():
            self._check()
            with contextlib.suppress(RuntimeError):  # A call of gloo goes on after this timeout.
                work.wait(_LOOK)
        work.wait()  # raises the call's error; NCCL only lets the stream wait

    def drain(self) -> None:
        """Waits until all calls and kernels of this thread have ended well."""
        for work in self._works:
            self.wait(work)
        while self._stream is not None and not self._stream.query():
            self._check()
            time.sleep(_NAP_S)
        if self.backend == "nccl":  # NCCL's kernels also end when torch aborts them after an error.
            torch_private.check_nccl(self._group, self._works)
        self._works = []

    def _check(self) -> None:
        if self.is_closed:
            raise RuntimeError("the group was closed")

    # ---- the thread ------------------------------------------------------------------------------
    def _connect(self) -> None:
        if self.backend == "gloo":
            self._group = dist.ProcessGroupGloo(self._store, self.rank, self.size, _TIMEOUT)
        else:
            self._group = torch_private.make_nccl(self._store, self.rank, self.size, _TIMEOUT)
            self._check()
            torch_private.connect_nccl(self._group, self.device)
        self.is_connected = True

    def _run_jobs(self) -> None:
        while (job := self._jobs.get()) and not self.is_closed:
            job()
            del job  # which may hold much memory

    def _run(self) -> None:
        try:
            if self._stream is not None:
                torch.cuda.set_device(self.device)
                torch.cuda.set_stream(self._stream)
            torch.set_grad_enabled(False)
            self._connect()
            self._run_jobs()
        except Exception as error:
            self.error = f"{type(error).__name__}: {error}"
        self._is_idle.set()
        self._release()

    def _abort(self) -> None:
        """Ends the kernels of NCCL that wait for a lost worker."""
        with contextlib.suppress(RuntimeError):
            torch.cuda.set_device(self.device)
            torch_private.abort(self._group)

    def _release(self) -> None:
        """The destructor of gloo's group waits for its calls, so the group lives as long as they do."""
        while not self._jobs.empty():  # Their tensors must not live as long.
            self._jobs.get()
        if self.backend == "nccl":
            self._abort()
        elif not all(work.is_completed() for work in self._works):
            C.pythonapi.Py_IncRef(C.py_object(self))  # or the exit of Python would run that destructor
            while not all(work.is_completed() for work in self._works):
                if _is_exiting.wait(_LONG_NAP_S):
                    return
            C.pythonapi.Py_DecRef(C.py_object(self))
        self._works, self._group = [], None


_connections: "weakref.WeakSet[Connection]" = weakref.WeakSet()
_is_exiting = threading.Event()


@atexit.register
def _close_all() -> None:
    """A thread that returns from torch while Python shuts down would abort the process."""
    _is_exiting.set()
    limit, connections = time.monotonic() + _EXIT_S, list(_connections)
    for each in connections:
        each.close()
    for each in connections:
        each._thread.join(max(0, limit - time.monotonic()))
