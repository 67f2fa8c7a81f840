"""Waits for a connection in a way that a loss ends."""
import threading
import time

import torch

from .._runtime.loss_watch import LossWatch
from .._runtime.runtime import Runtime
from .._torch import store
from .._torch.connection import CLOSE_S, Connection, Job

_LOOK_S, _LONGEST_LOOK_S = 0.005, 0.05
_CONNECT_S, _CONNECT_S_PER_WORKER = 60, 1  # NCCL has needed minutes for some hundred GPUs.


class WatchedGroup:
    """A connection of all workers. `number` is the same on all of them, and no other group has it."""

    def __init__(self, runtime: Runtime, backend: str, device: torch.device, number: int, rank: int,
                 size: int) -> None:
        self._runtime, self._connect_s = runtime, _CONNECT_S + _CONNECT_S_PER_WORKER * size
        self._connect_until = time.monotonic() + self._connect_s
        folder = store.find_folder(runtime.directory, number, rank)
        self.connection = connection = Connection(backend, device, folder, rank, size)
        self._watch = None
        if backend == "nccl":  # Freeing memory or loading a kernel lets any call of CUDA wait for NCCL.
            self._watch = LossWatch(runtime, connection.is_waiting,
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
        return self.connection.finish(self._wait)

    def _wait(self, is_idle: threading.Event) -> bool:
        connection, look_s = self.connection, _LOOK_S
        while (is_wanted := self._runtime.waiting()) and not is_idle.wait(look_s):
            look_s = min(1.5 * look_s, _LONGEST_LOOK_S)  # Each look costs a message to the relay.
            if not connection.is_connected and time.monotonic() > self._connect_until:
                connection.abort(f"no connection within {self._connect_s} s")
        self._runtime.poll()
        if is_wanted and connection.error is None:
            return True
        self.close()
        return False
