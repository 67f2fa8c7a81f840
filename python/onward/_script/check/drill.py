"""A rank's part in `onward drill torchrun`. src/cli/drill/script_drill.c describes the runs.

The plain run surveys the script and leaves a plan (drill_plan.py). The restored run has a copy, a kill and a
stop at the plan's steps. Each run ends by describing its variables.
"""
import multiprocessing
import os
import signal
import time
from typing import Any, Callable, Dict, Optional

from ..._variables.sight import undisturbed
from .. import files, notes, output
from . import drill_clock
from .drill_plan import Survey
from .drill_variables import describe_all

_KILL_AFTER_STEPS = 3
# A stop is ordered for a step that lies ahead. Slow steps keep that step near.
_SLOW_STEPS, _SLOW_STEP_S, _SIGNAL_S = 20, 0.2, 10.0


class Drill:
    """`start` is the Start of this rank. `walk` returns a new baseline."""

    def __init__(self, start: Any, collector: Any, walk: Callable[[], Any]) -> None:
        role, steps = start.member.facts["drill"].split()
        self._start, self._walk = start, walk
        self._survey = Survey(collector)
        self._is_surveying = role == "plain" and start.rank == 0
        self._plan: Dict[str, Any] = self._read_plan() or {"last": int(steps)}
        # The fault that this start still gets: "kill", "stop", or nothing.
        self._next = next((each for each in ("kill", "stop") if not os.path.exists(self._mark(each, "done"))),
                          None) if role == "restored" else None
        self._kill_step: Optional[int] = None
        self._first: Dict[str, Any] = {}
        self._last: Optional[Dict[str, Any]] = None  # the variables, unless a step has followed

    def _mark(self, fault: str, state: str) -> str:
        return os.path.join(self._start.run, "script", f"{fault}.{state}")

    def _plan_path(self) -> str:
        return os.path.join(os.path.dirname(self._start.run), "plan.json")

    def _read_plan(self) -> Any:
        with files.suspended():
            return notes.read(self._plan_path())

    def _write_plan(self, plan: Dict[str, Any]) -> None:
        with files.suspended():
            notes.write(self._plan_path(), plan)

    def note_first_step(self, baseline: Any) -> None:
        self._first = describe_all(baseline)

    def may_save(self, step: int) -> bool:
        if self._next == "kill":
            return self._kill_step is None and bool(self._plan["copy"] <= step < self._plan["steps"] - 1)
        return self._next == "stop" and bool(self._plan["stop"] < step < self._plan["steps"])

    def _strike(self, step: int, is_saved: bool) -> None:
        if self._next == "kill" and is_saved:
            self._kill_step = min(step + _KILL_AFTER_STEPS, self._plan["steps"] - 1)
        if self._start.rank > 0:
            return
        if step == self._kill_step:
            self._start.member.await_backlog()  # The answer shows that the copy is written.
            notes.write(self._mark("kill", "done"), step)
            os.kill(os.getpid(), signal.SIGKILL)
        if self._next == "stop" and self._start.member.restored_step > 0:
            if step == max(self._plan["stop"], self._start.member.restored_step + 1):
                self._ask_for_stop(step)
            if 0 <= step - self._plan["stop"] < _SLOW_STEPS:
                time.sleep(_SLOW_STEP_S)

    def _ask_for_stop(self, step: int) -> None:
        """The drill signals the launcher, and then renames the mark."""
        notes.write(self._mark("stop", "due"), step)
        end_s = time.monotonic() + _SIGNAL_S
        while not os.path.exists(self._mark("stop", "done")) and time.monotonic() < end_s:
            time.sleep(0.02)

    def end_step(self, step: int, is_saved: bool) -> None:
        self._last = None
        self._survey.end_step(step)
        if step in (1, self._plan.get("copy")):
            drill_clock.jump()
        if not self._plan["last"] and "steps" not in self._plan:
            if self._is_surveying and self._survey.has_seen_enough():
                self._write_plan({"last": step + _KILL_AFTER_STEPS})  # No rank is that far ahead.
            self._plan = self._read_plan() or self._plan
        self._strike(step, is_saved)
        if not 0 < self._plan["last"] <= step:
            return
        self.end(step)
        files.flush()
        output.flush()
        # The answer comes once all ranks have ended `step`.
        self._start.member.await_backlog()
        self._start.member.end_step(step + 1, 0, False, None)
        for child in multiprocessing.active_children():
            child.kill()
        os._exit(0)

    def end_epoch(self) -> None:
        self._survey.end_epoch()

    def end_training(self) -> None:
        """The variables of the script's functions are gone when the script ends."""
        with undisturbed():
            self._last = describe_all(self._walk())

    def end(self, step: int) -> None:
        if self._last is None:
            self.end_training()
        variables = {name: [*each, self._first.get(name, ("",))[0] != each[0]]
                     for name, each in (self._last or {}).items()}
        notes.write(os.path.join(self._start.run, "script", f"variables.{self._start.rank}"),
                    {"restored": self._start.member.restored_step, "steps": step, "variables": variables})
        if self._is_surveying:
            self._write_plan({**self._survey.plan(), "last": step if 0 < self._plan["last"] <= step else 0})
