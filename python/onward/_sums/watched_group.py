"""Waits for a connection in a way that a loss or a dead link ends."""
import threading
import time

import torch

from .._runtime.loss_watch import LossWatch
from .._runtime.runtime import Runtime
from .._torch import store
from .._torch.connection import CLOSE_S, Connection, Job
from . import link_probe

_LOOK_S, _LONGEST_LOOK_S = 0.005, 0.05
_CONNECT_S, _CONNECT_S_PER_WORKER = 60, 1  # NCCL has needed minutes for some hundred GPUs.
_FIRST_FINISHES = 2  # NCCL connects two workers when they first need it.
_STANDSTILL_LOOK_S = 0.25


class WatchedGroup:
    """A connection of all workers. `number` is the same on all of them, and no other group has it.

    The group is aborted if all workers have waited for one job for `patience_s`. The first jobs, and all
    jobs by default, may take as long as connecting.
    """

    def __init__(self, runtime: Runtime, backend: str, device: torch.device, number: int, rank: int,
                 size: int, patience_s: float = 0) -> None:
        self._runtime, self._connect_s = runtime, _CONNECT_S + _CONNECT_S_PER_WORKER * size
        self._connect_until = time.monotonic() + self._connect_s
        folder = store.find_folder(runtime.directory, number, rank)
        self.connection = connection = Connection(backend, device, folder, rank, size)
        self.has_stalled = False
        self._patience_s, self._finishes = patience_s or self._connect_s, 0
        self._progress, self._moved, self._looked = connection.progress(), time.monotonic(), 0.0
        self._watch = None
        if backend == "nccl":  # Freeing memory or loading a kernel lets any call of CUDA wait for NCCL.
            self._watch = LossWatch(runtime, self._is_gpu_waiting,
                                    lambda: connection.abort("a worker was lost"))

    def close(self) -> None:
        """Afterwards no job writes into its tensors."""
        if self._watch:
            self._watch.stop()
        if not self.connection.close():
            self._runtime.drop_out(f"{self.connection.backend} did not end its calls within {CLOSE_S} s")

    def run(self, job: Job) -> bool:
        """See Connection.run(). False: the group has failed, and is closed."""
        def wait(is_idle: threading.Event) -> bool:
            return is_idle.wait(_LOOK_S) and self.connection.error is None or self._wait(is_idle)

        return self.connection.run(job, wait)

    def finish(self) -> bool:
        """See Connection.finish(). False: the group has failed, and is closed."""
        has_ended = self.connection.finish(self._wait)
        self._finishes += 1
        return has_ended

    def _is_gpu_waiting(self) -> bool:
        is_waiting = self.connection.is_waiting()
        if is_waiting:
            self._look_for_stall()
        return is_waiting

    def _look_for_stall(self) -> None:
        """Only the launcher knows whether some worker still computes."""
        now = time.monotonic()
        if now < self._looked + _STANDSTILL_LOOK_S:
            return
        self._looked, progress = now, self.connection.progress()
        limit_s = max(self._patience_s, self._connect_s if self._finishes < _FIRST_FINISHES else 0)
        if progress != self._progress:
            self._progress, self._moved = progress, now
            self._runtime.end_waiting()  # The launcher sees a new wait.
        elif now - self._moved > limit_s and link_probe.standstill_s() > limit_s:
            self.has_stalled = True
            self.connection.abort(f"all workers waited for a transfer for {limit_s:.0f} s")

    def _wait(self, is_idle: threading.Event) -> bool:
        connection, look_s = self.connection, _LOOK_S
        while (is_wanted := self._runtime.waiting()) and not is_idle.wait(look_s):
            look_s = min(1.5 * look_s, _LONGEST_LOOK_S)  # Each look costs a message to the relay.
            self._look_for_stall()
            if not connection.is_connected and time.monotonic() > self._connect_until:
                connection.abort(f"no connection within {self._connect_s} s")
        self._runtime.poll()
        if is_wanted and connection.error is None:
            return True
        self.close()
        return False
