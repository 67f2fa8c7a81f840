"""Lets a resident program outlive a batch system's warning, so that it can still save its state.

Slurm may signal every process of a job. mpirun dies of that, and the launcher starts another one for the
checkpoint. The program and its loading processes must finish their step meanwhile. If the same mpirun keeps
running, the signal was meant for this program alone, and takes effect after a delay.
"""
import functools
import os
import signal
import sys
import threading
import time
from multiprocessing.process import BaseProcess
from types import FrameType
from typing import Any, Callable, Optional

WARNINGS = (signal.SIGTERM, signal.SIGUSR1, signal.SIGUSR2)
_DELAY_S, _DELAY_STEPS = 5, 8  # A task that stops begins no step once both have passed.


class DeferredSignals:
    """Takes the warnings for which the program has no handler of its own."""

    def __init__(self) -> None:
        self._number: Optional[int] = None
        self._due_s, self._steps = 0.0, 0
        if threading.current_thread() is not threading.main_thread():
            return
        for number in WARNINGS:
            if signal.getsignal(number) == signal.SIG_DFL:
                signal.signal(number, self._defer)
                signal.siginterrupt(number, False)
        os.register_at_fork(after_in_child=self._restore)
        setattr(BaseProcess, "start", shielding(BaseProcess.start))

    def _defer(self, number: int, _frame: Optional[FrameType]) -> None:
        if self._number is None:
            self._number, self._due_s, self._steps = number, time.monotonic() + _DELAY_S, 0

    def _restore(self) -> None:
        for number in WARNINGS:
            if signal.getsignal(number) == self._defer:
                signal.signal(number, signal.SIG_DFL)

    def forget(self) -> None:
        """A new mpirun has begun, so the signal was for the whole job."""
        self._number = None

    def begin_step(self) -> None:
        self._steps += 1
        if self._number is not None and self._steps > _DELAY_STEPS and time.monotonic() > self._due_s:
            signal.signal(self._number, signal.SIG_DFL)
            signal.raise_signal(self._number)


class _Import:
    """Unpickling this imports onward. The sys.path of a process that is no fork need not lead there."""
    _CODE = """
import importlib.util, sys
if "onward" not in sys.modules:
    spec = importlib.util.spec_from_file_location("onward", path)
    spec.loader.exec_module(sys.modules.setdefault("onward", importlib.util.module_from_spec(spec)))
"""

    def __reduce__(self) -> Any:
        return exec, (self._CODE, {"path": sys.modules["onward"].__file__})


def shielding(start: Callable[[BaseProcess], None]) -> Callable[[BaseProcess], None]:
    """A DataLoader's process replaces any handler by a fatal one, so the warnings are blocked there."""
    @functools.wraps(start)
    def shielded_start(process: BaseProcess) -> None:
        if "run" in vars(process):
            return start(process)
        before = signal.pthread_sigmask(signal.SIG_BLOCK, WARNINGS)
        process.__dict__ = {"_onward": _Import(), **vars(process),  # pickle keeps this order.
                            "run": functools.partial(_run_shielded, process)}
        try:
            return start(process)
        finally:
            del vars(process)["run"], vars(process)["_onward"]
            signal.pthread_sigmask(signal.SIG_SETMASK, before)
    return shielded_start


def _run_shielded(process: BaseProcess) -> None:
    signal.pthread_sigmask(signal.SIG_BLOCK, WARNINGS)
    threading.Thread(target=_obey_program, args=(os.getpgrp(),), name="onward-signals", daemon=True).start()
    type(process).run(process)


def _is_in_group(pid: int, group: int) -> bool:
    try:
        return pid > 0 and os.getpgid(pid) == group
    except OSError:
        return False


def _obey_program(group: int) -> None:
    """Delivers the signals that the program itself sends, as by Process.terminate()."""
    while True:
        sent = signal.sigwaitinfo(WARNINGS)
        if not _is_in_group(sent.si_pid, group):
            continue
        data = sys.modules.get("torch.utils.data")
        if sent.si_signo == signal.SIGTERM and data and data.get_worker_info():
            os._exit(0)  # as PyTorch's handler answers the loader
        signal.raise_signal(sent.si_signo)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, [sent.si_signo])
        signal.pthread_sigmask(signal.SIG_BLOCK, [sent.si_signo])
