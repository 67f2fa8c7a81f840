"""Lets jobs take turns on the whole machine, so that all of them meet the same changes of its speed.

Other guests of a virtual machine slow its cores for seconds at a time. Jobs that run one after the other then
differ by up to a third, whatever they do.
"""
import contextlib
import glob
import os
import signal
import subprocess
import time
from typing import Callable, List, Sequence, Tuple

_LIMIT_S = 600


def _find_leaves(pid: int) -> List[int]:
    """Returns the processes that do a job's work. Launchers must not be stopped: they would pass that on."""
    children: List[str] = []
    for path in glob.glob(f"/proc/{pid}/task/*/children"):
        with contextlib.suppress(OSError), open(path) as file:
            children += file.read().split()
    return [leaf for child in children for leaf in _find_leaves(int(child))] if children else [pid]


def await_true(condition: Callable[[], bool]) -> None:
    """Raises TimeoutError if the condition does not come true in ten minutes."""
    limit = time.monotonic() + _LIMIT_S
    while not condition():
        if time.monotonic() > limit:
            raise TimeoutError(f"the jobs of the bench did not reach the awaited step in {_LIMIT_S} s")
        time.sleep(0.005)


class Job:
    """A command and its descendants. It runs from its start until pause()."""

    def __init__(self, command: Sequence[str], log: str) -> None:
        self._stopped: List[int] = []
        self._pauses: List[Tuple[float, float]] = []
        self._paused_at = 0.0
        with open(log, "w") as out:
            self._process = subprocess.Popen(command, stdout=out, stderr=out, start_new_session=True)

    @property
    def has_ended(self) -> bool:
        return self._process.poll() is not None

    def _signal(self, number: int) -> None:
        for pid in self._stopped:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def pause(self) -> None:
        self._stopped = [] if self.has_ended else _find_leaves(self._process.pid)
        self._signal(signal.SIGSTOP)
        self._paused_at = time.time()

    def resume(self) -> None:
        if self._stopped:
            self._pauses.append((self._paused_at, time.time()))
        self._signal(signal.SIGCONT)
        self._stopped = []

    def own_seconds(self, begin: float, end: float) -> float:
        """Returns how long the job ran between two times of time.time()."""
        pauses = self._pauses + ([(self._paused_at, end)] if self._stopped else [])
        return end - begin - sum(max(0.0, min(end, stop) - max(begin, start)) for start, stop in pauses)

    def end(self) -> None:
        self.resume()
        if not self.has_ended:
            self._process.terminate()
        try:
            self._process.wait(30)
        except subprocess.TimeoutExpired:
            os.killpg(self._process.pid, signal.SIGKILL)
            self._process.wait()


def take_turns(find_unfinished: Callable[[], Sequence[Job]], turn_s: float = 0.2) -> None:
    """Runs paused jobs in turn until none is unfinished, and leaves them paused."""
    def go_round() -> bool:
        jobs = find_unfinished()
        for job in jobs:
            job.resume()
            time.sleep(turn_s)
            job.pause()
        return not jobs
    await_true(go_round)
