"""--verify for sharded state: in a few steps, everything is computed by two workers."""
from typing import TYPE_CHECKING, Dict, List, Optional, Tuple

import torch

from .mirroring import Mirroring

if TYPE_CHECKING:
    from .state import ShardedState

_EVERY_STEPS = 1024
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
    """Checks steps 1, 2, 4 and so on, and then each 1,024th."""

    def __init__(self, state: "ShardedState", is_on: bool) -> None:
        self._state, self._is_on = state, is_on
        self._passes: List[_Pass] = []
        self._checksums: Dict[int, int] = {}  # of this worker's parts in the running pass
        self._verified_step = 0

    def _is_due(self) -> bool:
        step = self._state.member.step
        return self._is_on and step > 0 and (step & (step - 1) == 0 or step % _EVERY_STEPS == 0)

    @property
    def shift(self) -> int:
        """By how many workers the parts move in this pass."""
        return len(self._passes)

    def begin(self) -> None:
        """Is called before the first pass of a split()."""
        self._passes, self._checksums = [], {}

    def begin_attempt(self) -> None:
        """Is called before each pass, and again after a loss."""
        self._checksums = {}

    def note(self, part: Optional[int], gradients: torch.Tensor) -> None:
        """Adds gradients to the checksum of a part. Neither their order nor padding changes that."""
        if part is not None and self._is_due():
            words = int(gradients.view(torch.int32).sum(dtype=torch.int64))
            self._checksums[part] = (self._checksums.get(part, 0) + words) % (1 << 52)

    def asks_for_repeat(self) -> bool:
        """Is called after each pass. A worker that is outvoted ends here."""
        state = self._state
        if not self._is_due():
            return False
        told = [0.0] * (2 * state.member.parts)
        for part, checksum in self._checksums.items():
            told[2 * part:2 * part + 2] = state.shard + 1, checksum
        sums = list(map(int, state.collectives.in_round(lambda: told, len(told))))
        results = [(worker - 1, checksum) for worker, checksum in zip(sums[::2], sums[1::2])]
        if self._checksums and any(worker < 0 for worker, _ in results):
            self._passes = []  # A worker was lost with its checksums.
            return True
        self._passes.append(results)
        differs = any(len({checksum for _, checksum in each}) > 1 for each in zip(*self._passes))
        if len(self._passes) < 2 + differs:
            return True
        if differs:
            self._remove(blame(self._passes))
        self._passes = []
        return differs

    def _remove(self, worker: Optional[int]) -> None:
        member = self._state.member
        if worker is None:
            raise RuntimeError(f"--verify: a part of step {member.step} gave different gradients when it was "
                               "computed again, and no single worker is at fault; expected three workers or "
                               "more, and a part that can be repeated")
        if worker == self._state.shard:
            text = f"it computed wrong bits in step {member.step}; two other workers agree against it"
            member._warn(f"--verify: worker {member.rank} is removed: {text}")
            member._drop_out(text)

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
            raise RuntimeError(f"--verify: workers {workers} made different bits of shard {shard} before "
                               f"step {state.member.step}; expected the same. Check their hosts, and resume "
                               f"from step {self._verified_step} or earlier")
        self._verified_step = state.member.step
