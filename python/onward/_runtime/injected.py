"""Faults that `--inject' and `onward drill' rehearse. Each arrives as a signal (src/base/inject.h)."""
import contextlib
import signal
import time
from typing import Set

ERROR, HANG, WRONG = (signal.SIGRTMIN + each for each in (4, 5, 6))
_HANG_S = 86400
received: Set[int] = set()


class RehearsedError(RuntimeError):
    """Stands for an error of the hardware."""


def listen() -> None:
    """Outside of the main thread no handler can be set, and the signals kill the process."""
    with contextlib.suppress(ValueError):
        for each in ERROR, HANG, WRONG:
            signal.signal(each, lambda number, _frame: received.add(number))


def suffer() -> None:
    """Is called in each step."""
    if ERROR in received:
        raise RehearsedError("as asked by --inject or by a drill")
    if HANG in received:
        time.sleep(_HANG_S)
