"""Lets a training outlive a batch system's warning until its step is saved.

Slurm may signal every process of a job, and a script's own handler would end it in the middle of a step.
So the signal is put off. If the task does not stop meanwhile, the signal was meant for this rank, and
takes effect.
"""
import os
import signal
import sys
import time
from multiprocessing.process import BaseProcess
from typing import Any, Dict, Optional

from .._runtime.signals import WARNINGS, shielding
from . import guard

_DELAY_S, _DELAY_STEPS = 10, 16


def _drop(number: int, _frame: Any) -> None:
    """A rank begins with the warnings ignored. Its children would inherit that, and outlive terminate()."""
    Signals.has_dropped_stop |= number == signal.SIGTERM


class Signals:
    has_dropped_stop = False  # The script has not noticed its SIGTERM, and so has not cut its work short.

    def __init__(self) -> None:
        self._handlers: Dict[int, Any] = {}  # the script's own, while the signals are put off
        self._number: Optional[int] = None
        self._due_s, self._steps = 0.0, 0
        self._set = signal.signal
        guard.SIGNALS.replace(BaseProcess, "start", lambda plain, process: shielding(plain)(process))
        self._replace(signal.SIG_IGN, _drop)
        os.register_at_fork(after_in_child=lambda: self.end(signal.SIG_DFL))

    def _replace(self, old: Any, new: Any) -> None:
        for number in WARNINGS:
            if signal.getsignal(number) is old:
                self._set(number, new)

    def begin(self) -> None:
        """Call this once there is a state to save."""
        if not self._handlers:
            self._handlers = {number: self._set(number, self._put_off) for number in WARNINGS}
            vars(signal)["signal"] = self._note_handler

    def _note_handler(self, number: int, handler: Any) -> Any:
        if number not in self._handlers:
            return self._set(number, handler)
        before = self._handlers[number]
        if handler != self._put_off:  # A script may chain or put back what getsignal() has shown it.
            self._handlers[number] = handler
        return before

    def _put_off(self, number: int, _frame: Any) -> None:
        if self._number is None and self._handlers.get(number, _drop) not in (signal.SIG_IGN, _drop):
            self._number, self._due_s, self._steps = number, time.monotonic() + _DELAY_S, 0

    def end_step(self) -> None:
        self._steps += 1
        if self._number is None or self._steps <= _DELAY_STEPS or time.monotonic() < self._due_s:
            return
        number, handler = self._number, self._handlers[self._number]
        if callable(handler):
            self._number = None
            handler(number, sys._getframe())
        else:
            self._set(number, signal.SIG_DFL)
            signal.raise_signal(number)

    def end(self, for_dropped: Any = signal.SIG_IGN) -> None:
        handlers, self._handlers = self._handlers, {}
        vars(signal)["signal"] = self._set
        for number, handler in handlers.items():
            self._set(number, signal.SIG_DFL if handler is None else handler)
        self._replace(_drop, for_dropped)
