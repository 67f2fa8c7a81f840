"""The rows that one worker holds of each sharded tensor, their mirrors, and how all workers gather them."""
from typing import Any, Callable, Dict, List, NoReturn, Optional, Protocol, Sequence

import torch
from torch.distributed.tensor import DTensor

from .._runtime.member import Member
from .._sums.process_group import Meetings
from .._torch import memory, torch_private
from .._torch.transfer import as_bytes
from .._values import tree
from .._variables.kept import Kept
from .collectives import Collectives
from .cut import Cut
from .host_room import HostRoom
from .journal import Journal, Mirrors

Transform = Callable[[torch.Tensor], torch.Tensor]  # makes each row from the same row alone
WHOLE = Cut([0], 0)  # Until the first step, the one shard is what the program has made.


class Steps(Protocol):
    """The loop in which the state lives."""

    kept: Kept
    position: Any
    open_call: str

    def model(self) -> Any:
        """The kept objects of PyTorch."""

    def all_meetings(self) -> Meetings:
        """The task's process group."""


class Cell:
    """The values behind a tensor, which its aliases share."""

    def __init__(self, state: "Shards", shape: Sequence[int], dtype: torch.dtype, device: torch.device,
                 rows: Optional[torch.Tensor]) -> None:
        self.state, self.shape, self.dtype, self.device = state, torch.Size(shape), dtype, device
        self.rows = rows  # of the own shard; None: the values are yet to come
        self.mirrors = Mirrors(device)
        self.is_changed = True  # since its mirrors were sent
        self.generation = state.generation  # see Shards.renew()
        self.shard_at = 0  # its offset within a shard of a checkpoint

    @property
    def row_bytes(self) -> int:
        """The size of one row."""
        size: int = self.shape[1:].numel() * self.dtype.itemsize
        return size

    def make_rows(self, count: int, device: Any = "cpu") -> torch.Tensor:
        """Zeros for so many rows."""
        if str(device) == "cpu":
            return memory.host_zeros((count, *self.shape[1:]), self.dtype, self.device.type == "cuda")
        return torch.zeros((count, *self.shape[1:]), dtype=self.dtype, device=device)

    def make_copy_rows(self, count: int) -> torch.Tensor:
        """The same on the host, for rows that the program would not have without onward."""
        is_pinned = self.device.type == "cuda"
        return self.state.host_room.make_zeros((count, *self.shape[1:]), self.dtype, is_pinned)


class Shards:
    """What tensors, modules and sums need of the present cut. state.py changes the cut."""

    def __init__(self, member: Member, steps: Steps) -> None:
        self.member, self._steps, self.position = member, steps, steps.position
        self.cut, self.shard, self.journal, self.generation = WHOLE, 0, Journal([]), 0
        self.mesh_device, self.host_room = torch.device("cpu"), HostRoom(member)
        self.mesh: Any = None  # of the cut
        self.collectives = Collectives(member, steps.all_meetings())
        self.running_sum: Any = None  # takes the gradients by reduce(), while a part runs
        self.lent: List[torch.Tensor] = []  # by to_local()
        self._modules: List[Any] = []
        self._is_released = False

    def _task_cut(self) -> Cut:
        """A worker that lacks its rows knows the cut of the others from the state."""
        told = self.position.cut
        return self.cut if self.cut is not WHOLE or not told else Cut(told[1:], told[0])

    def give_up_shards(self, holders: List[List[int]]) -> NoReturn:
        """Ends all programs. The task goes on from its newest checkpoint."""
        shard = [bool(each) for each in holders].index(False)
        self.member.runtime.go_back(f"shard {shard} was lost with all its mirrors, and "
                                    f"--host-failures is {self._task_cut().host_failures}")

    # ---- the kept tensors ------------------------------------------------------------------------
    def reshard(self) -> None:
        """After forward() alone, a module may still have its whole parameters."""
        for module in self._modules:
            module.reshard()

    def _kept_tensors(self) -> Dict[str, Any]:
        found: Dict[str, Any] = {}

        def take(path: str, each: Any) -> int:
            if isinstance(each, DTensor):
                found[path] = each
            return 0

        model = self._steps.model()
        tree.plain({"values": self._steps.kept.dump()[0], "parameters": model.parameters,
                    "gradients": [each.grad for each in model.parameters]}, take)
        return found

    def kept_cells(self) -> Dict[str, Cell]:
        """By their paths, in the same order on every worker."""
        if any(map(torch_private.version, self.lent)):
            raise RuntimeError("a result of to_local() was changed, which the shard's mirrors would miss; "
                               "expected the operation on the sharded tensor itself")
        self.lent.clear()
        paths: Dict[Cell, str] = {}
        for path, each in sorted(self._kept_tensors().items()):
            if not hasattr(each, "cell"):
                raise ValueError(f"keep: {path} is a DTensor that no kept model or optimizer has made")
            paths.setdefault(each.cell, path)
        self.check_use(list(paths), "task.keep")
        return {path: cell for cell, path in paths.items()}

    def renew(self, kept: Dict[str, Cell]) -> None:
        """From now on only the kept tensors have mirrors, so the others cannot be used any more."""
        self.generation += 1
        for cell in kept.values():
            cell.generation = self.generation

    def _check_present(self) -> None:
        if self._is_released:
            raise RuntimeError("the sharded model of an earlier training is used after another model's "
                               "training has begun; expected that it is saved before, and loaded again")

    def check_use(self, cells: List[Cell], what: str) -> None:
        """Refuses an operation that a partner could not repeat."""
        for each in cells:
            each.state._check_present()
        if self.running_sum or self._steps.open_call in ("once", "map"):
            self._refuse_call(f"{what}() of a sharded tensor")
        if any(each.generation != self.generation for each in cells):
            raise RuntimeError(f"{what}(): a sharded tensor is from before task.split() or an earlier step; "
                               "expected that task.keep() names it")

    def check_forward(self) -> None:
        """With one shard FSDP2 would allow what has to fail with more."""
        self._check_present()
        if self._steps.open_call in ("once", "map") and self.cut is not WHOLE:
            self._refuse_call("a sharded model")

    def _refuse_call(self, what: str) -> NoReturn:
        raise RuntimeError(f"{what} was called inside task.{self._steps.open_call}(); expected it outside, "
                           "where all workers run it")

    def rows_of(self, cell: Cell, shard: int) -> torch.Tensor:
        """The present rows of a shard that this worker holds."""
        if shard != self.shard:
            self.journal.replay()
            return cell.mirrors.rows[shard]
        return cell.make_rows(cell.shape[0], cell.device) if cell.rows is None else cell.rows

    def padded(self, cell: Cell, shard: int, transform: Optional[Transform]) -> torch.Tensor:
        """transform(rows) on the tensor's device, with as many rows as the first shard has."""
        rows = self.rows_of(cell, shard).to(cell.device, non_blocking=True)
        rows = transform(rows) if transform else rows
        missing = self.cut.most_rows(cell.shape[0]) - len(rows)
        return torch.cat([rows, rows.new_zeros((missing, *rows.shape[1:]))]) if missing else rows.contiguous()

    # ---- calls with all workers ------------------------------------------------------------------
    def all_gather(self, whole: torch.Tensor, piece_of: Callable[[int], torch.Tensor], what: str) -> None:
        """Collectives.all_gather(), in a round of its own unless a part is running."""
        if self.running_sum:
            self.collectives.all_gather(whole, piece_of, what)
            if self.collectives.is_broken:
                whole.zero_()  # The rest of the pass must not raise an error for what the memory held.
            return
        if self._steps.open_call:
            self._refuse_call(f"a gathering of {what}")
        self.collectives.in_round(lambda: self.collectives.all_gather(whole, piece_of, what))

    def gather(self, cells: List[Cell], what: str,
               transform: Optional[Transform] = None) -> List[torch.Tensor]:
        """The whole tensors, or all rows that `transform` makes of theirs."""
        self.check_use(cells, what.rstrip("()"))
        with torch.inference_mode(False), torch.no_grad():  # The connection's thread writes the tensors.
            own = [self.padded(each, self.shard, transform) for each in cells]
            if self.cut is WHOLE:
                return [each.clone() for each in own]

            def piece_of(shard: int) -> torch.Tensor:
                pieces = own if shard == self.shard else [self.padded(one, shard, transform) for one in cells]
                return torch.cat([as_bytes(each).to(whole.device) for each in pieces])

            sizes = [len(as_bytes(each)) for each in own]
            whole = torch.empty((self.cut.size, sum(sizes)), dtype=torch.uint8,
                                device=self.collectives.meetings.device)
            self.all_gather(whole, piece_of, what)
            results = [each.new_empty((self.cut.size * len(each), *each.shape[1:])) for each in own]
            for result, columns in zip(results, whole.split(sizes, dim=1)):
                as_bytes(result).view(columns.shape).copy_(columns)
            return [each[:cell.shape[0]] for each, cell in zip(results, cells)]

    def reduce(self, unit: Any, gradients: torch.Tensor) -> None:
        """FSDP2 calls this in backward()."""
        if not self.running_sum:
            raise RuntimeError("backward() of a sharded model was called outside of task.split(); expected "
                               "it in that body")
        self.running_sum.reduce(unit, gradients)
