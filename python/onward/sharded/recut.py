"""Cuts the kept tensors anew for a lineup, between two steps.

Each worker gets the rows of its new shard and of its new mirrors. The old rows stay until the round has
ended, since another worker may be lost meanwhile. The new rows wait on the host, so a GPU never has both.
They wait on a disk if the host lacks the memory.
"""
import contextlib
from typing import Any, Dict, List, Optional

import torch

from .. import checkpoint
from .._torch.transfer import Transfer, as_bytes
from .cut import Cut
from .mirroring import describe
from .shards import Cell, Shards


def _within(rows: torch.Tensor, first: int, wanted: range) -> torch.Tensor:
    return rows[wanted.start - first:wanted.stop - first]


class Recut:
    """One attempt. `old` is the cut that the task has, and `holders` are its living holders."""

    def __init__(self, state: Shards, cells: Dict[str, Cell], old: Cut, holders: List[List[int]],
                 new: Cut) -> None:
        self._state, self._cells, self._old, self._holders, self.cut = state, cells, old, holders, new
        self.shard = state.collectives.meetings.rank
        self._shards = [self.shard, *new.mirrored_by(self.shard)]
        # FSDP2 reads the own rows of a parameter with their padding.
        self.rooms = {cell: {shard: cell.make_copy_rows(new.most_rows(cell.shape[0]))
                             [:len(new.rows(cell.shape[0], shard))] for shard in self._shards}
                      for cell in cells.values()}

    def _open_checkpoint(self) -> Any:
        """A checkpoint of this very step has the shards of a resumed task, and of workers that have left."""
        member = self._state.member
        if all(self._holders):
            return contextlib.nullcontext()
        file = checkpoint.ShardFile.open(member.directory, member.step) if self._state.position.cut else None
        return file or self._state.give_up_shards(self._holders)

    def fetch(self, made: List[Cell]) -> None:
        """Fills the rooms, but for those of the cells that this worker has `made` itself."""
        transfer, skipped = Transfer(self.cut.size), set(made)
        with self._open_checkpoint() as file:
            for cell in self._cells.values():
                for shard in range(0 if cell in skipped else self.cut.size):
                    self._fetch_rows(cell, shard, transfer, file)
        self._state.collectives.move(transfer, f"a new cut of the kept tensors {describe(self._cells):x}")

    def _fetch_rows(self, cell: Cell, shard: int, transfer: Transfer, file: Optional[Any]) -> None:
        count = cell.shape[0]
        wanted = self.cut.rows(count, shard)
        for source, rows in self._old.overlaps(count, wanted):
            server = self._holders[source][0] if self._holders[source] else None
            if server == self.shard:
                held = self._state.rows_of(cell, source)
                for holder in self.cut.holders[shard]:
                    transfer.send(holder, _within(held, self._old.rows(count, source).start, rows))
            if shard not in self._shards:
                continue
            room = _within(self.rooms[cell][shard], wanted.start, rows)
            if server is not None:
                transfer.receive(server, room)
            elif file and room.numel():
                file.read(cell.shard_at, count, cell.row_bytes, rows, as_bytes(room).numpy().data)

    def commit(self) -> None:
        """Is called when the round has ended."""
        for cell, rooms in self.rooms.items():
            cell.rows, cell.is_changed = rooms.pop(self.shard), False
            cell.mirrors.rows = rooms

    def upload(self) -> None:
        """Moves the own rows to their devices. Is called when nothing has the old rows any more."""
        for cell in self._cells.values():
            if cell.rows is not None and (cell.rows.device != cell.device or cell.rows.is_shared()):
                padded = cell.make_rows(self.cut.most_rows(cell.shape[0]), cell.device)
                cell.rows = padded[:len(cell.rows)].copy_(cell.rows)
