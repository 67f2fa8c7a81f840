"""Sends the changed rows of each shard to its partners, while task.split() computes.

No kept tensor changes inside split(), so the rows are read where they lie. The new mirrors take the place of
the old ones only when the round has ended, and so has arrived everywhere.
"""
import zlib
from typing import Dict, List

import torch

from .._runtime.doubts import Doubts
from .._runtime.runtime import Runtime
from .._torch.transfer import Transfer, as_bytes
from .shards import Cell, Shards

_AUTO_STEPS = 1024


def describe(cells: Dict[str, Cell]) -> int:
    """A checksum of the names, shapes and types."""
    return zlib.crc32(repr([(path, tuple(each.shape), each.dtype) for path, each in cells.items()]).encode())


class Mirroring:
    """The transfer of one call of split()."""

    def __init__(self, state: Shards) -> None:
        self._state, self._kept = state, state.kept_cells()
        self._changed = {path: each for path, each in self._kept.items() if each.is_changed}
        self.transfer = Transfer(1)
        self._is_sent = False

    def begin_attempt(self) -> None:
        """After a loss nothing is sent. The journal then goes on until the next step cuts anew."""
        state, collectives = self._state, self._state.collectives
        self.transfer, self._is_sent = Transfer(state.cut.host_failures), collectives.is_intact
        if not self._is_sent:
            return
        for cell in self._changed.values():
            for partner in state.cut.holders[state.shard][1:]:
                self.transfer.send(partner, cell.rows)
            for shard in state.journal.shards:
                if shard not in cell.mirrors.spare:
                    cell.mirrors.spare[shard] = cell.make_copy_rows(len(state.cut.rows(cell.shape[0], shard)))
                self.transfer.receive(shard, cell.mirrors.spare[shard])
        collectives.meet_at(f"the mirrors of the changed tensors {describe(self._changed):x}")

    def find_differing(self) -> List[int]:
        """The shards whose new mirrors are not what the journal makes of the old ones."""
        if not self._is_sent:
            return []
        self._state.journal.replay()
        mirrors = [each.mirrors for each in self._changed.values()]
        return [shard for shard in self._state.journal.shards if not all(
            torch.equal(as_bytes(each.rows[shard]), as_bytes(each.spare[shard])) for each in mirrors)]

    def commit(self) -> None:
        """Is called when the round has ended."""
        self._state.renew(self._kept)
        if not self._is_sent:
            return
        self._state.journal.clear()
        for cell in self._changed.values():
            mirrors, cell.is_changed = cell.mirrors, False
            mirrors.rows, mirrors.spare = mirrors.spare, mirrors.rows


class Verifier:
    """--verify: in a few steps, two workers compute the optimizer's step of each shard."""

    def __init__(self, state: Shards, runtime: Runtime) -> None:
        self._state, self._is_asked_for = state, runtime.setting("verify").isdigit()
        self._every_steps = runtime.verify_every_steps(_AUTO_STEPS)
        self._verified_step = 0
        self._doubts = Doubts(runtime)

    def _is_due(self) -> bool:
        step = self._state.member.step
        return 0 < self._every_steps <= step and step % self._every_steps == 0

    def _report(self, text: str, is_doubt: bool) -> None:
        """With `auto' the training goes on. A doubt keeps it from ending with status 0."""
        if self._is_asked_for:
            raise RuntimeError(f"--verify: {text}")
        if self._state.collectives.meetings.rank == 0:
            tell = self._doubts.record if is_doubt else self._doubts.warn
            tell(f"--verify: {text}")

    def check_mirrors(self, mirroring: Mirroring) -> None:
        """Each partner repeats the optimizer's step on its mirror, and compares with the owner's rows."""
        state = self._state
        if not self._is_due():
            return
        differing = mirroring.find_differing()
        counts = state.collectives.in_round(lambda: [each in differing for each in range(state.cut.size)],
                                            state.cut.size)
        # An optimizer that is not deterministic differs in every shard, from the first check on.
        is_doubt = self._verified_step > 0 or not all(counts)
        for shard in (shard for shard, count in enumerate(counts) if count):
            workers = " and ".join(map(str, state.cut.holders[shard]))
            self._report(f"workers {workers} made different bits of shard {shard} before step "
                         f"{state.member.step}; expected the same. Check their hosts, and resume from step "
                         f"{self._verified_step} or earlier", is_doubt)
        if not any(counts):
            self._verified_step = state.member.step
