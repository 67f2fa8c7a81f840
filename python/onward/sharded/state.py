"""The way of a task's sharded tensors through its steps: adoption, new cuts and checkpoints."""
from typing import Any, Dict, List

import torch

from .._runtime import runtime
from .._runtime.member import Member
from .._torch import memory
from .._torch.transfer import as_bytes
from .._values import packing
from . import first_values, fsdp, optimizer, private, tensor
from .cut import Cut
from .gradient_sum import OptimizerShardSum, ShardSum
from .journal import Journal
from .mirroring import Verifier, describe
from .recut import Recut
from .shards import WHOLE, Cell, Shards, Steps
from .tensor import ShardedTensor


class ShardedState(Shards):
    """Is made by task.mesh, or for Task(shard_optimizer=True)."""

    def __init__(self, member: Member, steps: Steps) -> None:
        if member.backend == "mpi":
            raise ValueError("backend is \"mpi\"; sharded state needs \"gloo\" or \"nccl\"")
        super().__init__(member, steps)
        private.allow_foreach(ShardedTensor)
        self._host_failures = int(member.runtime.setting("host_failures").replace("auto", "") or 1)
        self._verifier = Verifier(self, member.runtime)
        self.first_mesh: Any = None
        self.collectives.meetings.after_meeting = self._find_holders
        self.units: List[fsdp.Unit] = []
        self._optimizers: List[Any] = []
        self._initializers: Dict[torch.nn.Module, first_values.Initialize] = {}
        self._on_meta: List[torch.nn.Module] = []
        self._sum: Any = None
        self._is_cutting = False
        self._least_workers = 1
        self.collectives.meetings.shard = 0
        member.runtime.keep_shards(self)

    # ---- before the first step -------------------------------------------------------------------
    def make_mesh(self) -> Any:
        """See Task.mesh."""
        if self.first_mesh is None:
            if torch.cuda.is_available() and (torch.cuda.is_initialized() or self.member.backend != "gloo"):
                if not torch.cuda.is_initialized():
                    torch.cuda.set_device(self.member.local_rank % torch.cuda.device_count())
                self.mesh_device = torch.device("cuda", torch.cuda.current_device())
            self.first_mesh = self.mesh = fsdp.Mesh(self.mesh_device.type, 0, 1)
        return self.first_mesh

    def initialize(self, model: torch.nn.Module, function: first_values.Initialize) -> None:
        """See Task.initialize()."""
        self._initializers[model] = function

    def adopt(self) -> None:
        """Takes charge of what the program has sharded and kept."""
        objects = self._steps.kept.objects()
        modules = [each for each in fsdp.find_modules(objects) if each not in self._modules]
        if modules and self.cut is not WHOLE:
            raise RuntimeError("a model was sharded and kept after the first step; expected that before it")
        for module in modules:
            module.reshard()
            self._modules.append(module)
            for group in private.parameter_groups(module):
                self.units.append(fsdp.Unit(self, module, group, len(self.units)))
        for each in objects:
            if self.member.shard_optimizer and hasattr(each, "param_groups") and each not in self._optimizers:
                self._optimizers.append(each)
                optimizer.shard_state(self, each)
        if self.cut is not WHOLE:
            return
        for each in self._kept_tensors().values():
            if not isinstance(each, ShardedTensor):
                tensor.adopt(self, each)
        for model in objects if modules else ():
            if isinstance(model, torch.nn.Module) and first_values.is_on_meta(model):
                self._on_meta.append(model)
                first_values.fill_unsharded(model, self._initializer(model), self.mesh_device)

    def _initializer(self, model: torch.nn.Module) -> first_values.Initialize:
        return self._initializers.get(model, first_values.reset_parameters)

    def arrive(self, cut: List[int]) -> None:
        """This worker loads the state of others, or of a checkpoint, and so owns no shard yet."""
        self.position.cut = cut
        self.collectives.meetings.shard = None

    def stand_in(self, place: Dict[str, Any]) -> ShardedTensor:
        """For packing.unpack(): a tensor that gets its rows in the next step."""
        device = torch.empty(0, device=place["device"]).device
        return ShardedTensor(Cell(self, place["shape"], getattr(torch, place["type"]), device, None))

    def release(self) -> None:
        """Makes way for the state of another training. This one's tensors cannot be used any more."""
        meetings = self.collectives.meetings
        meetings.shard, meetings.least_workers, meetings.after_meeting = None, 1, lambda: None
        if self._least_workers > 1:
            self.member.runtime.need_workers(1)
        self.journal.clear()
        self.position.cut, self._is_released = [], True
        self.units, self._modules, self._on_meta, self._initializers, self._sum = [], [], [], {}, None

    # ---- a step ----------------------------------------------------------------------------------
    def dealt_parts(self) -> List[int]:
        """The parts that this worker computes in turns. Without one, it runs part 0."""
        role, parts = self.member.runtime.role, self.member.parts
        dealt = (first + role.rank for first in range(0, parts, max(1, role.size)))
        return [part if part < parts else 0 for part in dealt]

    def summand(self) -> Any:
        """What sums the gradients of task.split()."""
        self._sum = self._sum or (ShardSum(self, self._verifier, self.units) if self.units
                                  else OptimizerShardSum(self, self._verifier))
        return self._sum

    # ---- losses, and new cuts --------------------------------------------------------------------
    def _living_holders(self) -> List[List[int]]:
        seats = self.collectives.meetings.seats
        return self._task_cut().living_holders([each.shard - 1 if each.shard else None for each in seats])

    def _find_holders(self) -> None:
        """Within a step, partners serve the shards of lost workers."""
        if not self._is_cutting:
            holders = self._living_holders()
            self.collectives.set_holders(holders if all(holders) else self.give_up_shards(holders))

    def begin_step(self) -> None:
        """Holds the step's meeting, and cuts anew if the lineup is not that of the cut."""
        meetings, cells = self.collectives.meetings, self.kept_cells()
        self._is_cutting, self.running_sum = True, None
        meetings.meet()
        if self.cut is WHOLE or [each.shard - 1 for each in meetings.seats] != list(range(self.cut.size)):
            cells = self.kept_cells()  # A newcomer has loaded the state again.
            self._cut_anew(cells)
        else:
            self.collectives.set_holders(self.cut.holders)
            self._ask_for_workers(cells)
            self.host_room.look_again(self.cut.hosts.count(self.cut.hosts[self.shard]), 0)
        self._is_cutting = False
        self.renew(cells)

    def _cut_anew(self, cells: Dict[str, Cell]) -> None:
        meetings = self.collectives.meetings
        attempts: List[Recut] = []

        def attempt() -> None:
            attempts.clear()
            self.member.runtime.busy()
            new = Cut([each.host for each in meetings.seats], self._host_failures)
            workers_on_host = new.hosts.count(new.hosts[meetings.rank])
            self.host_room.look_again(workers_on_host, self._guess_growth(cells, new))
            attempts.append(recut := Recut(self, cells, self._task_cut(), self._living_holders(), new))
            recut.fetch([cell for model in self._on_meta if not self.position.cut for cell in
                         first_values.fill_shards(model, self._initializer(model), new, recut.rooms)])

        self._lay_out(cells)
        for cell in cells.values():
            cell.mirrors.spare = {}
        memory.trim_heap()
        self.collectives.in_round(attempt)
        recut = attempts.pop()
        recut.commit()
        if self.cut is WHOLE and recut.shard == 0:
            self._check_host_failures(recut.cut)
        self.cut, self.shard, meetings.shard = recut.cut, recut.shard, recut.shard
        self.journal = Journal(self.cut.mirrored_by(self.shard))
        self.position.cut = [self.cut.host_failures, *self.cut.hosts]
        self.collectives.set_holders(self.cut.holders)
        self.mesh = fsdp.Mesh(meetings.device.type, self.shard, self.cut.size)
        for unit in self.units:
            unit.repoint()  # FSDP2 lets go of the old rows.
        recut.upload()
        for unit in self.units:
            unit.repoint()

    def _guess_growth(self, cells: Dict[str, Cell], new: Cut) -> int:
        """A new worker's peak is unknown. Gradients and Adam add three times the weights."""
        on_host = sum(each.shape[0] * each.row_bytes for each in cells.values() if each.device.type == "cpu")
        if self.cut is WHOLE:
            return 4 * on_host // new.size
        return max(0, 2 * (on_host // new.size - on_host // self.cut.size))

    def _check_host_failures(self, cut: Cut) -> None:
        """Only workers hold mirrors, so a spare does not help. On one host the option counts processes."""
        others, failures = len(set(cut.hosts)) - 1, cut.host_failures
        if 0 < others < failures:
            self.member.runtime.warn(
                f"--host-failures {failures} does not hold: the mirrors reach {others} other "
                f"host{'s' * (others > 1)}, expected {failures}. Run on {failures + 1} hosts")

    def _ask_for_workers(self, cells: Dict[str, Cell]) -> None:
        """Tells the library how many workers the state needs. The next meeting has this worker's opinion."""
        meetings = self.collectives.meetings
        least = max(each.least_workers for each in meetings.seats)
        if least != self._least_workers:
            self.member.runtime.need_workers(least)
            self._least_workers = least
        gradients = (each.cell for unit in self.units for each in unit.parameters
                     if each.requires_grad and each.grad is None)
        size = sum(each.shape[0] * each.row_bytes for each in (*cells.values(), *gradients))
        held = (rows for each in cells.values()
                for rows in (each.rows, *each.mirrors.rows.values(), *each.mirrors.spare.values()))
        room = memory.free_host_bytes(self.cut.hosts.count(self.cut.hosts[self.shard])) \
            + sum(each.nbytes for each in held if each is not None and each.is_cpu and not each.is_shared())
        meetings.least_workers = self.cut.least_workers(size, room, memory.free_gpu_bytes(meetings.device))

    # ---- checkpoints -----------------------------------------------------------------------------
    def _lay_out(self, cells: Dict[str, Cell]) -> int:
        """Gives each tensor its place in a shard of a checkpoint, and returns the size of a shard."""
        cut, size = self._task_cut(), 0
        for cell in cells.values():
            cell.shard_at = size
            size += packing.aligned(cut.most_rows(cell.shape[0]) * cell.row_bytes)
        return size

    def describe(self) -> int:
        """Lays the tensors out, and returns a checksum that a program with the same tensors has, too."""
        cells = self.kept_cells()
        self._lay_out(cells)
        return describe(cells)

    def offer(self) -> runtime.Offer:
        """The library asks which shards this worker can write."""
        # A worker that has joined behind the last round has never adopted its tensors.
        size = self._lay_out(self.kept_cells()) if self.position.cut else 0
        if not size:
            return runtime.Offer(0, 0, None, [])
        return runtime.Offer(self._task_cut().size, size, None if self.cut is WHOLE else self.shard,
                             self.journal.shards)

    def write(self, shard: int, room: memoryview) -> None:
        """The library asks for a shard."""
        target = torch.frombuffer(room, dtype=torch.uint8).zero_()
        for cell in self.kept_cells().values():
            rows = as_bytes(self.rows_of(cell, shard))
            target[cell.shard_at:][:len(rows)].copy_(rows)
