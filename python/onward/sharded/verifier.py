"""--verify for sharded state: in a few steps, everything is computed by two workers."""
from typing import TYPE_CHECKING, Any, List, Optional, Tuple

import torch

from .mirroring import Mirroring

if TYPE_CHECKING:
    from .state import ShardedState

NUMBERS_OF_A_PART = 3  # who computed it, and the halves of its checksum
_EXACT = 1 << 24  # A float holds each integer below it.
_AUTO_STEPS = 1024  # One step more in so many costs 0.1 %.
_Pass = List[Tuple[int, int]]  # for each part: the shard of the worker that computed it, and a checksum


def blame(passes: List[_Pass]) -> Optional[int]:
    """The one worker that is outvoted in three passes. None: there is no such worker."""
    blamed = set()
    for results in zip(*passes):
        checksums = [checksum for _, checksum in results]
        odd = [worker for worker, checksum in results if checksums.count(checksum) == 1]
        agreeing = {worker for worker, checksum in results if checksums.count(checksum) > 1}
        if odd and len(agreeing) < 2:  # A worker that repeats its own mistake is no majority.
            return None
        blamed.update(odd)
    return blamed.pop() if len(blamed) == 1 else None


class Verifier:
    """`setting` is that of --verify."""

    def __init__(self, state: "ShardedState", setting: str) -> None:
        self._state, self._is_asked_for = state, setting.isdigit()
        self._every_steps = int(setting) if setting.isdigit() else 0 if setting == "off" else _AUTO_STEPS
        self._passes: List[_Pass] = []
        self._checksum = 0  # of the running part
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

    @property
    def shift(self) -> int:
        """By how many workers the parts move in this pass."""
        return len(self._passes)

    def begin(self) -> None:
        """Is called before the first pass of a split()."""
        self._passes = []

    def note(self, gradients: torch.Tensor) -> None:
        """Adds gradients to the checksum of the running part. Neither order nor padding changes that."""
        if self._is_due():
            self._checksum += int(gradients.view(torch.int32).sum(dtype=torch.int64))

    def end_part(self) -> List[int]:
        """Returns the verifier's numbers for the vector of a part."""
        checksum, self._checksum = self._checksum, 0
        return [self._state.shard, *divmod(checksum % _EXACT ** 2, _EXACT)]

    def asks_for_repeat(self, told: Any) -> bool:
        """Gets the verifier's numbers of the total, after each pass. A worker that is outvoted ends here."""
        if not self._is_due():
            return False
        numbers = iter(map(int, told))
        self._passes.append([(worker, high * _EXACT + low)
                             for worker, high, low in zip(numbers, numbers, numbers)])
        differs = any(len({checksum for _, checksum in each}) > 1 for each in zip(*self._passes))
        if len(self._passes) < 2 + differs:
            return True
        worker, self._passes = blame(self._passes), []
        if differs:
            self._remove(worker)
        return worker is not None

    def _remove(self, worker: Optional[int]) -> None:
        member = self._state.member
        if worker is None:
            self._report(f"a part of step {member.step} gave other gradients when it was computed again, and "
                         "no single worker is at fault; expected three workers, and a part that repeats")
        elif worker == self._state.shard:
            member.runtime.drop_out(f"it computed wrong bits in step {member.step}, by the vote of two "
                                    "others")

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
