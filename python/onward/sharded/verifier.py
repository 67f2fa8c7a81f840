"""--verify for sharded state: in a few steps, two workers compute the optimizer's step of each shard."""
from typing import TYPE_CHECKING

from .._runtime.runtime import Runtime
from .mirroring import Mirroring

if TYPE_CHECKING:
    from .state import ShardedState

_AUTO_STEPS = 1024


class Verifier:
    """Compares shards with their mirrors."""

    def __init__(self, state: "ShardedState", runtime: Runtime) -> None:
        self._state, self._is_asked_for = state, runtime.setting("verify").isdigit()
        self._every_steps = runtime.verify_every_steps(_AUTO_STEPS)
        self._verified_step = 0

    def _is_due(self) -> bool:
        step = self._state.member.step
        return 0 < self._every_steps <= step and step % self._every_steps == 0

    def _report(self, text: str) -> None:
        """A difference without a culprit may be harmless, as with a GPU's kernels. So `auto' only warns."""
        if self._is_asked_for:
            raise RuntimeError(f"--verify: {text}")
        if self._state.collectives.meetings.rank == 0:
            self._state.member.runtime.warn(f"--verify: {text}")

    def check_mirrors(self, mirroring: Mirroring) -> None:
        """Each partner repeats the optimizer's step on its mirror, and compares with the owner's rows."""
        state = self._state
        if not self._is_due():
            return
        differing = mirroring.find_differing()
        counts = state.collectives.in_round(lambda: [each in differing for each in range(state.cut.size)],
                                            state.cut.size)
        for shard in (shard for shard, count in enumerate(counts) if count):
            workers = " and ".join(map(str, state.cut.holders[shard]))
            self._report(f"workers {workers} made different bits of shard {shard} before step "
                         f"{state.member.step}; expected the same. Check their hosts, and resume from step "
                         f"{self._verified_step} or earlier")
        if not any(counts):
            self._verified_step = state.member.step
