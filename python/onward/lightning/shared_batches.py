"""Shares out accumulated batches under Lightning, where each batch is a step with a sum and hooks of its own.

The weights stay the same until the optimizer steps. So a worker with one rank less computes a *later* batch
of another worker's rank while it would wait, and passes the result on as that step begins. The result counts
only if nothing that the batch could read has changed meanwhile.
"""
import contextlib
import math
import operator
import sys
import time
import zlib
from typing import Any, Callable, Dict, Iterator, List, NamedTuple, Optional, Sequence, Tuple

import torch

from .._data.ranks import RankBatch
from .._state import fingerprint
from .._steps import parcels
from ..trainers.session import Session
from ..trainers.shared_ranks import Head, SharedRanks, Stint
from .effects import Effects, Record
from .private import is_of_lightning, pl

# Computes a rank's batch, which belongs to the step that is so many steps ahead.
Work = Callable[[Any, int], Record]
# These fields of the Trainer are the same in all batches of one step of the optimizer.
_STEADY = frozenset("""
    accumulate_grad_batches current_epoch estimated_stepping_batches global_rank global_step is_global_zero
    local_rank log_every_n_steps logger loggers max_epochs max_steps num_devices num_nodes
    num_training_batches optimizers precision sanity_checking testing training validating world_size
    __class__""".split())


def plan(shares: Sequence[range], batches: int, most_heads: int) -> List[Tuple[int, int, Stint]]:
    """For each batch that moves: the step that computes it, its own step, and its way. Steps count from 0.

    The first steps of a cycle take as long as ever. In the others all workers have equally many ranks.
    """
    least = min(map(len, shares))
    busy = [worker for worker, share in enumerate(shares) if len(share) > least]
    idle = [worker for worker, share in enumerate(shares) if len(share) == least]
    moves, first = [], 0
    while first < batches:
        length = min(batches - first, most_heads * len(shares) // len(busy))
        long = math.ceil(length * len(busy) / len(shares))
        for number in range((length - long) * len(busy)):
            owner = busy[number % len(busy)]
            moves.append((first + number // len(idle), first + long + number // len(busy),
                          Stint(idle[number % len(idle)], shares[owner][-1], 1, owner)))
        first += length
    return moves


class Surroundings(NamedTuple):
    """What a batch can read beside the program's variables."""

    fields: List[Any]
    fingerprints: List[str]

    def equals(self, other: "Surroundings") -> bool:
        return self.fingerprints == other.fingerprints and len(self.fields) == len(other.fields) \
            and all(map(operator.is_, self.fields, other.fields))


def _checksum(piece: Any) -> int:
    return zlib.crc32(parcels.wrap(piece))


@contextlib.contextmanager
def _noting_reads(trainer: pl.Trainer) -> Iterator[List[str]]:
    """The list gets the fields that the program reads, and that may differ from batch to batch."""
    names: List[str] = []
    kind: Any = type(trainer)

    def read(self: Any, name: str) -> Any:
        caller = sys._getframe(1).f_globals.get("__name__", "")
        if name not in _STEADY and not is_of_lightning(caller) and caller.partition(".")[0] != "onward":
            names.append(name)
        return kind.__getattribute__(self, name)

    trainer.__class__ = type(kind.__name__, (kind,), {"__getattribute__": read})
    try:
        yield names
    finally:
        trainer.__class__ = kind


class SharedBatches(SharedRanks):
    """Lives as long as one training."""

    def __init__(self, trainer: pl.Trainer, session: Session, effects: Effects) -> None:
        super().__init__(session)
        self._trainer, self._effects = trainer, effects
        self._later: Dict[Tuple[int, int], Tuple[Head, Surroundings]] = {}  # by step and rank

    def find_obstacle(self, batch: RankBatch, model: Any) -> str:
        return super().find_obstacle(batch, model) or "the batches come from no single DataLoader with " \
            "indices" * (batch.find_later is None)

    def _look(self) -> Surroundings:
        trainer, model = self._trainer, self._steps.model()
        metrics = {id(inner) for each in self._effects.metrics.values() for inner in each.modules()}
        modules = [each for each in model.modules if id(each) not in metrics]
        groups = [group for each in model.optimizers for group in each.param_groups]
        others = [each for each in self._steps.kept.objects() if not isinstance(each, torch.nn.Module)]
        holders = [*groups, *(getattr(each, "__dict__", {})
                              for each in (*modules, *others, trainer.datamodule))]
        tensors = [*model.parameters, *(buffer for each in modules for buffer in each.buffers(False)),
                   *(each for group in groups for each in group.values() if isinstance(each, torch.Tensor))]
        return Surroundings([*(value for each in holders for value in each.values()),
                             *(each.requires_grad for each in model.parameters)],
                            [fingerprint.compute(each.to_dense()) for each in tensors])

    def begin_batch(self, batch: RankBatch, work: Work) -> Optional[Callable[[Any], None]]:
        """Is called before task.split(). The result is that call's `prepare`."""
        trainer, changes = self._trainer, self._effects.changes
        index, count = trainer.fit_loop.epoch_loop.batch_idx, trainer.accumulate_grad_batches
        at = index % count
        count = min(count, trainer.num_training_batches - (index - at))
        if at == 0:
            self._later.clear()
            self._obstacle = ""
        changes.is_followed = bool(self._later)
        if not (meeting := self._begin_step(batch, count)):
            return None
        moves = plan(meeting.shares, count, meeting.spare_heads) if meeting.spare_heads else []
        if moves and meeting.turn >= 1:
            self._doubt_turn()
            moves = []
        worker, meetings = meeting.worker, meeting.meetings
        due = [stint for _, step, stint in moves if step == at]
        self._running = time.monotonic(), max(map(len, meeting.shares)) - bool(due), int(bool(due))

        def prepare(playing: Callable[..., Any]) -> None:
            for begin, step, stint in moves:
                if begin == at and stint.worker == worker:
                    self._compute_later(batch, step - at, stint.rank, work, playing)
                elif step == at and stint.worker == worker:
                    self._release(stint.rank)
            if due:
                self._pass_on(due, worker, meetings)

        return prepare if moves else None

    def _compute_later(self, batch: RankBatch, ahead: int, rank: int, work: Work,
                       playing: Callable[..., Any]) -> None:
        changes = self._effects.changes
        later: Any = batch.find_later and batch.find_later(ahead)

        def compute(_rank: int, _head: Optional[Head], _end: int) -> Tuple[Any, str]:
            try:
                checksum = _checksum(later.peek(rank))
                with _noting_reads(self._trainer) as names:
                    record = work(later.load(rank), ahead)
            except Exception as error:  # The rank's own worker will meet it in its step, or not at all.
                return None, f"a batch raises {type(error).__name__} if it runs early"
            changed = changes.name_change(record)
            return (checksum, record), changed and f"a batch changes {changed}" or \
                "".join(f"a batch reads trainer.{name}" for name in names[:1])

        if later is not None and not self._obstacle:
            sight = self._look()
            self._extend(rank, 1, compute, lambda part: playing(part, ahead))
            if head := self._heads.pop(rank, None):
                if not self._later:
                    changes.is_followed, changes.newest = True, ""
                self._later[self._task.step + ahead, rank] = head, sight

    def _release(self, rank: int) -> None:
        """Offers the result of this step's batch, if it still holds."""
        if not (found := self._later.pop((self._task.step, rank), None)):
            return
        if name := self._effects.changes.newest:
            self._obstacle = f"{name} changes from batch to batch"
        elif not found[1].equals(self._look()):
            self._obstacle = "the model or the optimizer changes from batch to batch"
        else:
            self._heads[rank] = found[0]

    def take_record(self, rank: int, piece: Any) -> Optional[Record]:
        """Gives the model the gradient of the rank's batch `piece`, if a helper has computed that."""
        head = self._heads.get(rank)
        if not head or head.totals[0] != _checksum(piece):
            return None
        self.take(rank)
        record: Record = head.totals[1]
        return record
