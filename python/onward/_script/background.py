"""Runs slow work beside the script's steps: new mappings, pinning, and writes to a disk.

The threads are unknown to the module `threading`, so neither the script nor the search for its threads sees
them. Each is joined before Python ends, which would abort a thread inside of PyTorch.
"""
import _thread
import contextlib
import ctypes
from typing import Any, Callable, Iterator, List

import torch

_RELAXED_CAPTURE = 2
_JOIN_S = 3600.0


@contextlib.contextmanager
def using_gpu(device: Any) -> Iterator[None]:
    """Without this a thread's calls would break a CUDA graph that the script captures at the same time."""
    name = f"{'hip' if torch.version.hip else 'cuda'}ThreadExchangeStreamCaptureMode"
    with torch.cuda.device(device):
        getattr(ctypes.CDLL(None), name)(ctypes.byref(ctypes.c_int(_RELAXED_CAPTURE)))
        yield


class Background:
    """A job only saves time. Whoever needs its result finds out if it has failed, and does the work again."""

    def __init__(self) -> None:
        self._is_ending = False
        self._locks: List[Any] = []

    def begin(self, job: Callable[[], None], then: Callable[[], None] = lambda: None) -> None:
        def work() -> None:
            for each in (job, then):
                with contextlib.suppress(Exception):
                    each()
            lock.release()

        lock = _thread.allocate_lock()
        lock.acquire()
        try:
            _thread.start_new_thread(work, ())
        except RuntimeError:  # The user may start no further thread.
            then()
        else:
            self._locks = [*(each for each in self._locks if each.locked()), lock]

    def join(self) -> None:
        while self._locks:
            if not self._locks.pop().acquire(timeout=_JOIN_S):
                raise TimeoutError(f"a thread of onward has not ended within {_JOIN_S:g} s")

    def check_wanted(self) -> None:
        """A long job calls this between its pieces."""
        if self._is_ending:
            raise InterruptedError("the script has ended")

    def end(self) -> None:
        self._is_ending = True
        self.join()
