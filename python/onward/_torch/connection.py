"""One process group, whose calls are all made by a thread of its own, on a CUDA stream of its own.

Connecting and summing can block for as long as a lost worker's sockets stay open. The program's thread only
waits for this thread, and any thread can abort it. The group is not torch's default group, so the program and
its libraries see a single process.

Jobs neither allocate nor free memory of a GPU. The program may hold the allocator's lock in a cudaFree, which
waits for NCCL's kernels.
"""
import atexit
import contextlib
import functools
import queue
import threading
import time
import weakref
import zlib
from typing import Any, Callable, List, Optional, Tuple, Union

import torch

from .gloo import Gloo
from .nccl import Messages, Nccl
from .store import Store

Job = Callable[[], Any]
CLOSE_S = 60
_NAP_S, _EXIT_S = 0.0001, 2
_LOOKS_BEFORE_MISMATCH = 20  # That search reads the names of all calls of the round.


@functools.lru_cache(maxsize=None)
def _stream_of(device: torch.device) -> Any:
    return torch.cuda.Stream(device, priority=-1) if device.type == "cuda" else None


class Connection:
    """Connects at once, and then runs jobs in their order. After an error it runs none."""

    def __init__(self, backend: str, device: torch.device, folder: str, rank: int, size: int) -> None:
        self.backend, self.device, self.rank, self.size = backend, device, rank, size
        self.error: Optional[str] = None  # a text, since a traceback would keep tensors alive
        self.mismatch: Optional[str] = None  # the call of this worker for which another has not come
        self.is_connected = False
        self._store = Store(folder, rank, lambda: self.error is None)
        self._stream = _stream_of(device)
        self._jobs: "queue.SimpleQueue[Optional[Job]]" = queue.SimpleQueue()
        self._held: List[Any] = []  # jobs and tensors that the stream may still use
        self._is_idle = threading.Event()
        self._compared: List[Tuple[str, torch.Tensor]] = []
        self._looks_in_jobs = self._ended_jobs = 0
        with torch.inference_mode(False):  # The thread is not in that mode, and writes these.
            self._stage = torch.empty(0, dtype=torch.uint8, device=device)
            self._names = torch.empty(size, dtype=torch.int64, device=device)
            self._no, *self._job_marks, self._factor = torch.arange(64, dtype=torch.uint8, device=device)
            # The stream writes the first flag and reads the second, so the host needs no call of CUDA.
            self._is_in_job, self._is_whole = torch.tensor([0, 1], dtype=torch.uint8, device="cpu",
                                                           pin_memory=self._stream is not None)
        self._group: Union[Nccl, Gloo] = Nccl(self._stream, rank, size, self._note_error) \
            if backend == "nccl" else Gloo(rank, size)
        self._thread = threading.Thread(target=self._run, name="onward-group", daemon=True)
        self._thread.start()
        _connections.add(self)

    # ---- for the program's threads ---------------------------------------------------------------
    def _queue(self, job: Job) -> None:
        if self.error is not None:
            return
        if self._stream is None:
            self._jobs.put(job)
        else:
            ready = torch.cuda.current_stream(self.device).record_event()
            self._jobs.put(functools.partial(self._run_on_stream, job, ready))

    def _signal_idle(self) -> threading.Event:
        self._is_idle.clear()
        self._jobs.put(self._is_idle.set)
        if self.error is not None:
            self._is_idle.set()
        return self._is_idle

    def submit(self, job: Job) -> None:
        """Queues a job, which sees all that the caller has computed. The job lives until finish()."""
        self._held.append(job)
        self._queue(job)

    def run(self, job: Job, wait: Callable[[threading.Event], bool]) -> bool:
        """As submit(), and the caller's later operations see the results. The host does not wait for a GPU.

        wait(event) has to close this connection unless it returns True.
        """
        self._queue(job)
        if not wait(self._signal_idle()):
            return False
        if self._stream is not None:
            torch.cuda.current_stream(self.device).wait_stream(self._stream)
        return True

    def finish(self, wait: Callable[[threading.Event], bool]) -> bool:
        """Waits until all jobs so far have ended on the device. `wait` is as for run()."""
        self._jobs.put(self._drain)
        has_ended = wait(self._signal_idle())
        self._held, self._compared = [], []
        return has_ended

    def stage(self, size_bytes: int) -> torch.Tensor:
        """Room on the device for one job. All jobs share it."""
        if len(self._stage) < size_bytes:
            self._held.append(self._stage)
            with torch.inference_mode(False):
                self._stage = self._stage.new_empty(1 << (size_bytes - 1).bit_length())
        return self._stage[:size_bytes]

    def compare(self, what: str) -> None:
        """Queues a check that all workers come for the same call. Different calls would hang, or crash."""
        number = zlib.crc32(what.encode())
        with torch.inference_mode(False):
            told = torch.full((self.size,), number, device="cpu", pin_memory=self._stream is not None)
        self._compared.append((what, told))

        def check() -> None:
            self.all_gather(self._names, self._names[self.rank:][:1].fill_(number))
            told.copy_(self._names, non_blocking=self.backend == "nccl")
            if self.backend == "gloo":
                self._find_mismatch()
                self._compared.pop(0)
        self.submit(check)

    def close(self) -> bool:
        """Aborts the group. True: no job writes into its tensors any more."""
        self.abort("the group was closed")
        if self.backend == "gloo" and not self.is_connected:  # That may take hours, and no job will run.
            self._drop_jobs()
            return True
        self._thread.join(CLOSE_S)
        self._drop_jobs()
        return not self._thread.is_alive()

    def _drop_jobs(self) -> None:
        self._held, self._stage = [], self._no
        with contextlib.suppress(queue.Empty):
            while True:
                self._jobs.get_nowait()
        self._jobs.put(None)

    # ---- for any thread --------------------------------------------------------------------------
    def is_waiting(self) -> bool:
        """Whether the GPU is in a job, and so depends on other workers. Aborts a job that cannot end."""
        is_in_job = bool(self._is_in_job)
        self._looks_in_jobs = self._looks_in_jobs + 1 if is_in_job else 0
        if self._looks_in_jobs > _LOOKS_BEFORE_MISMATCH:
            self._looks_in_jobs = 0
            self._find_mismatch()
        return is_in_job

    def progress(self) -> Tuple[int, int]:
        """Changes whenever the thread or the GPU comes to another job."""
        return self._ended_jobs, int(self._is_in_job)

    def _find_mismatch(self) -> None:
        what = next((what for what, told in self._compared if len(set(told.tolist())) > 1), None)
        if what and self.error is None:  # An aborted kernel leaves any numbers.
            self.mismatch = what
            self.abort("the workers make different calls")

    def _note_error(self, text: str) -> None:
        self.error = self.error or text
        self._is_whole.zero_()
        self._jobs.put(None)
        self._is_idle.set()

    def abort(self, reason: str) -> None:
        """Ends all calls, and the kernels that wait for other workers. Returns at once."""
        self._note_error(reason)
        self._group.abort()

    # ---- for jobs --------------------------------------------------------------------------------
    def exchange(self, sent: Messages, received: Messages) -> None:
        """Sends to and receives from other workers. Both sides name the same sizes in the same order."""
        if sent or received:
            self._group.exchange(sent, received)

    def all_gather(self, whole: torch.Tensor, own: torch.Tensor) -> None:
        """Fills `whole` with one slice of each worker."""
        self._group.all_gather(whole, own)

    def all_reduce(self, values: torch.Tensor) -> None:
        """Sums in place, in an order that the backend chooses."""
        self._group.all_reduce(values)

    def zero_if_aborted(self, content: torch.Tensor) -> None:
        """For bytes that the program uses before finish(). An aborted kernel of NCCL leaves any numbers."""
        if self.backend == "nccl":
            content.mul_(self._factor.copy_(self._is_whole, non_blocking=True))

    # ---- the thread ------------------------------------------------------------------------------
    def _run_on_stream(self, job: Job, ready: Any) -> None:
        self._stream.wait_event(ready)
        self._is_in_job.copy_(self._job_marks[self._ended_jobs % len(self._job_marks)], non_blocking=True)
        job()
        self._is_in_job.copy_(self._no, non_blocking=True)

    def _await_stream(self) -> None:
        """An abort bounds this wait."""
        while self._stream is not None and not self._stream.query():
            time.sleep(_NAP_S)

    def _drain(self) -> None:
        self._await_stream()
        self._group.check()
        self._find_mismatch()

    def _run(self) -> None:
        try:
            if self._stream is not None:
                torch.cuda.set_device(self.device)
                torch.cuda.set_stream(self._stream)
            torch.set_grad_enabled(False)
            self._group.connect(self._store)
            self.is_connected = True
            while (job := self._jobs.get()) and self.error is None:
                job()
                self._ended_jobs += 1
                del job  # The program's thread must hold the last reference to the tensors.
        except Exception as error:
            self.abort(f"{type(error).__name__}: {error}")
        self._group.await_end(CLOSE_S)
        with contextlib.suppress(RuntimeError):  # The program's own thread finds a broken GPU.
            self._await_stream()


_connections: "weakref.WeakSet[Connection]" = weakref.WeakSet()


@atexit.register
def _close_all() -> None:
    """A thread that returns from torch while Python shuts down would abort the process."""
    limit = time.monotonic() + _EXIT_S
    running = [each for each in _connections if each._thread.is_alive()]  # A forked child has none.
    for each in running:
        each.abort("the program ends")
    for each in running:
        each._thread.join(max(0, limit - time.monotonic()))
