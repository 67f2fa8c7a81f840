"""The steps that are audited, and the way back to the state after the last one that passed.

A worker keeps a copy of that state if it is small, and goes back in place. Otherwise all programs start again
from an older checkpoint. src/launch/supervise/rollback.h sets the later checkpoints aside.
"""
import contextlib
import os
import sys
from typing import Any, Callable, List, Optional, Tuple

from .._runtime import channel, evidence
from .._runtime.runtime import Allocate, Runtime

_AUTO_STEPS = 200  # One pass more in so many steps costs 0.5 %.
_MOST_COPY_BYTES = 16 << 20
_LAUNCHER_S = 600


def _allocate(size: int) -> memoryview:
    if size > _MOST_COPY_BYTES:
        raise MemoryError
    return memoryview(bytearray(size))


class Rollback:
    """All workers agree on the audited steps without a message."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._every_steps = runtime.verify_every_steps(_AUTO_STEPS) * ("ONWARD_INCARNATION" in os.environ)
        self.is_on = self._every_steps > 0
        self.is_last_step = False  # as far as the loop or a trainer can tell
        self.is_pending = False  # The state goes back when this step ends.
        self.is_unchecked = False  # The last split() was not audited.
        self._copy: Optional[Tuple[int, memoryview]] = None
        self._last_index = -1
        self.unjudged: List[int] = []  # the first and the last step of the newest audits without a result

    def is_audit_due(self) -> bool:
        """Whether the parts of this step are computed twice."""
        step, every = self._runtime.role.step, self._every_steps
        return every > 0 and not self.is_pending and (self.is_last_step or step > 0 and step % every == 0)

    def _verified_step(self) -> int:
        audited = (self._runtime.role.step - 1) // self._every_steps * self._every_steps
        if self.unjudged and self.unjudged[0] <= audited <= self.unjudged[1]:
            audited = self.unjudged[0] - self._every_steps
        return audited + 1 if audited > 0 else 0

    def note_unjudged(self) -> None:
        """The audit of this step has shown neither that its numbers are right, nor who is wrong."""
        step, self.is_unchecked = self._runtime.role.step, True
        if step % self._every_steps == 0:
            goes_on = self.unjudged and self.unjudged[1] >= step - self._every_steps
            self.unjudged = [min(self.unjudged[0], step) if goes_on else step, step]

    def begin_loop(self, data: Any, is_last: bool) -> None:
        """A copy is of no use in another loop, since the code between the loops cannot be undone."""
        self._copy, self._last_index = None, -1
        with contextlib.suppress(TypeError, NotImplementedError):
            self._last_index = len(data) - 1 if is_last and self._every_steps else -1

    def begin_step(self, index: int, is_last: bool, pack: Optional[Callable[[Allocate], memoryview]]) -> None:
        """`pack` is None if this program cannot go back in place."""
        runtime, step = self._runtime, self._runtime.role.step
        self.is_last_step = is_last or index == self._last_index
        if not self._every_steps or step != self._verified_step():
            return
        if runtime.role.rank == 0 and step > 0:
            with contextlib.suppress(OSError):  # An older checkpoint is then kept for longer.
                evidence.write(runtime.directory, "verified", {"step": step})
        self._copy = None
        if pack and runtime.role.size > 2 and runtime.can_set_step:  # Two workers outvote nobody.
            with contextlib.suppress(MemoryError):
                self._copy = step, pack(_allocate)

    def tell_unchecked(self) -> None:
        """At the end of the program. A part cannot be computed again once its loop is left."""
        runtime = self._runtime
        if self.is_on and self.is_unchecked and runtime.role.rank == 0 and runtime.role.size > 1:
            cause = "their audits had no result" if self.unjudged or self.is_last_step else \
                "the loop's last step was not known in advance"
            print(f"onward: --verify has not checked the steps from {self._verified_step()} on, since "
                  f"{cause}", file=sys.stderr, flush=True)

    def has_copy(self) -> bool:
        """Whether this worker can go back in place."""
        return bool(self._copy and self._copy[0] == self._verified_step())

    def begin(self, is_in_place: bool, guilt: Optional[str]) -> None:
        """All workers call this after a vote. The outvoted ones give the reason, and end here."""
        runtime, step = self._runtime, self._verified_step()
        if step < runtime.role.step:
            self._await_launcher(step)
            if not is_in_place:
                runtime.go_back("a worker was outvoted, and the others have no copy of a verified state")
            self.is_pending = True
        if guilt:
            runtime.drop_out(guilt)

    def _await_launcher(self, step: int) -> None:
        runtime, asked = self._runtime, False

        def ask() -> List[float]:
            nonlocal asked
            if runtime.role.rank == 0 and not asked:
                runtime.busy(_LAUNCHER_S)
                try:  # A call from an mpirun that has ended meanwhile is refused, and made again.
                    asked = channel.ask("rollback", _LAUNCHER_S, incarnation=int(runtime.incarnation),
                                        step=step)
                except OSError as error:
                    runtime.give_up(f"a worker was outvoted, and the task was not taken back: {error}")
            return []

        # The quarantine of its GPU ends an outvoted worker at once. This round waits for its evidence and
        # for that loss, which an mpirun that is ended meanwhile would not record.
        runtime.sum_over_workers(1, list)
        runtime.sum_over_workers(1, ask)

    def take(self) -> memoryview:
        """At the end of the step: takes the library back, and returns the state to load."""
        if not self.has_copy():
            self._runtime.retire("the task goes back to a verified step, of which it has no copy")
        assert self._copy
        self._runtime.set_step(self._copy[0])
        return self._copy[1]
