"""Sends the changed rows of each shard to its partners, while task.split() computes.

No kept tensor changes inside split(), so the rows are read where they lie. The new mirrors take the place of
the old ones only when the round has ended, and so has arrived everywhere.
"""
import zlib
from typing import TYPE_CHECKING, Dict, List

import torch

from .._torch.transfer import Transfer, as_bytes
from .tensor import Cell

if TYPE_CHECKING:
    from .state import ShardedState


def describe(cells: Dict[str, Cell]) -> int:
    """A checksum of the names, shapes and types."""
    return zlib.crc32(repr([(path, tuple(each.shape), each.dtype) for path, each in cells.items()]).encode())


class Mirroring:
    """The transfer of one call of split()."""

    def __init__(self, state: "ShardedState") -> None:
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
                    cell.mirrors.spare[shard] = cell.make_rows(len(state.cut.rows(cell.shape[0], shard)))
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
