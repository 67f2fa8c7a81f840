"""Looks for losses while the program's thread is stuck in a call that waits for another worker."""
import threading
from typing import Callable

from .runtime import Runtime

_LOOK_S = 0.05
_PATIENT_LOOKS = 20  # Before so many the program may well be computing, and that time must count as its work.


class LossWatch:
    """A thread that calls on_loss() if a worker is lost while is_waiting() is true."""

    def __init__(self, runtime: Runtime, is_waiting: Callable[[], bool], on_loss: Callable[[], None]) -> None:
        self._runtime, self._is_waiting, self._on_loss = runtime, is_waiting, on_loss
        self._is_stopped = threading.Event()
        threading.Thread(target=self._run, name="onward-watch", daemon=True).start()

    def stop(self) -> None:
        """Afterwards the thread calls neither the runtime nor on_loss()."""
        with self._runtime.lock:
            self._is_stopped.set()

    def _run(self) -> None:
        runtime, looks = self._runtime, 0
        while not self._is_stopped.wait(_LOOK_S):
            with runtime.lock:
                if self._is_stopped.is_set() or runtime.phase == "ended":
                    return
                was_reported, looks = looks > _PATIENT_LOOKS, looks + 1 if self._is_waiting() else 0
                if looks and not (runtime.waiting() if looks > _PATIENT_LOOKS else runtime.ok()):
                    return self._on_loss()
                if was_reported and not looks:
                    runtime.end_waiting()
