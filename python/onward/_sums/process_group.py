"""Keeps a process group that fits the lineup, for the loop over task.steps().

A meeting is a round of the library in which each worker tells the others its parts, its GPU, and whether
it lacks the tensors of the state. One follows each loss, join and move of parts; a quiet step has none.

The group is only used inside a round, before this worker asks for the round's total. So the round ends
on no worker before the transfer has ended on all. A worker that misses the end of a round has its tensors
already, and the library brings it the rest.
"""
import contextlib
import random
import socket
import time
import zlib
from typing import Any, Callable, List, NamedTuple, Optional

import torch

from .._runtime import evidence, local_rank, runtime
from .._runtime.member import Member
from .._torch import nccl, sum_plan, torch_private
from .._torch.compiling import Compiling
from .._torch.connection import Connection, Job
from .._torch.model import Model
from .._torch.tree_sum import BackendSum, TreeSum
from .._values import seeds
from . import link_probe
from .handover import State, hand_over
from .watched_group import WatchedGroup

_LOOK_S, _NOTICE_S = 0.005, 60
_MOST_FAILURES = 3
_PATIENCE_S_PER_WORKER, _MOST_DOUBLINGS = 0.05, 5  # The patience doubles after each false alarm.


class _Seat(NamedTuple):
    """What a worker tells in a meeting."""

    first: int
    parts: int
    token: int  # A worker that has no open connection draws a new one, and all then connect again.
    gpu: int
    trained: int  # numbers in the model
    lacks: int
    host: int
    shard: int  # its number from 1, if the worker owns one
    least_workers: int  # on which the sharded state would fit into this worker's memory
    most_workers: int  # in any meeting so far
    has_failed: int  # The worker's group has failed, and no worker was lost.
    has_worked: int  # Some group has carried its transfers.
    rail: int  # the number of its GPU on its host


def find_device(model: Model, backend: Optional[str]) -> Optional[torch.device]:
    """Where a process group sums the gradients. None: the library sums them."""
    devices = model.devices
    is_on_gpu = len(devices) == 1 and devices[0].type == "cuda"
    if backend == "nccl" and devices and not is_on_gpu:
        raise ValueError(f"backend is \"nccl\", and the parameters are on {', '.join(map(str, devices))}; "
                         "expected all of them on one GPU")
    if is_on_gpu:
        return devices[0]
    return torch.device("cpu") if backend and devices else None


class Meetings:
    """The connection of the newest meeting, and the waits for it."""

    def __init__(self, member: Member, state: State) -> None:
        self._member, self._runtime, self._state = member, member.runtime, state
        self.compiling = Compiling(member.runtime)
        self.device = torch.device("cpu")
        self._group: Optional[WatchedGroup] = None
        self.summing: Optional[TreeSum] = None
        self._dealt: List[range] = []  # the parts that each rank computes
        self.most_workers = 1
        self._lineup: Any = None  # in which this worker has last taken its seat
        self._share = range(0)
        self.seats: List[_Seat] = []
        self.rank = self._token = self._gpu = self._rail = self._trained = self._name = 0
        self._failures = self._handovers = self._alarms = 0
        self._failed_among: Any = None  # the incarnation and the size of a group that has just failed
        self._has_warned = self._has_worked = False
        # These are for sharded state:
        self.shard: Optional[int] = None
        self.least_workers = 1
        self.after_meeting: Callable[[], None] = lambda: None

    def use(self, model: Model, device: torch.device) -> "Meetings":
        """Is called before each meeting and each sum."""
        if device != self.device:
            self._close()
            self.device = device
            self._gpu = seeds.mix(*torch_private.name_gpu(device).encode()) >> 11 \
                if device.type == "cuda" else 0
            self._rail = local_rank.describe_gpu().get("gpu", device.index or 0) if self._gpu else 0
        self._trained = model.trained_numbers
        return self

    @property
    def connection(self) -> Optional[Connection]:
        """None: this worker is alone, or has to meet the others first."""
        return self._group.connection if self._group else None

    def dealt_parts(self) -> range:
        """The parts that this worker computes. They are as many as the library gave it."""
        return self._dealt[self.rank] if self._group else self._member.own_parts

    def _close(self) -> None:
        if self._group:
            self._group.close()
        self._group = self.summing = None
        self._token = self._name = 0

    def _current_lineup(self) -> Any:
        """Within an epoch the size grows once the newcomers have the state."""
        return self._runtime.incarnation, self._runtime.role.epoch, self._runtime.role.size

    def _current_members(self) -> Any:
        return self._runtime.incarnation, self._runtime.role.size

    # ---- meetings --------------------------------------------------------------------------------
    def meet(self) -> None:
        """Returns when all workers have the whole state. They have then begun to connect."""
        length = self._member.parts * len(_Seat._fields)
        self.seats = []
        self.compiling.look()
        while not self.seats or any(each.lacks for each in self.seats):
            self._read_seats(list(map(int, self._runtime.sum_over_workers(length, self._take_seat))))
        self.after_meeting()

    def _take_seat(self) -> List[int]:
        member = self._member
        if self.seats and self.is_ready() and self.connection:
            self._hand_over()
        if self._lineup != self._current_lineup():
            self._close()
        self._lineup, self._share = self._current_lineup(), member.own_parts
        self.rank = member.runtime.role.rank
        self._token = self._token or random.SystemRandom().randrange(1, 1 << 52)
        seat = _Seat(self._share.start, len(self._share), self._token, self._gpu, self._trained,
                     self._state.lacks_tensors, zlib.crc32(socket.gethostname().encode()),
                     0 if self.shard is None else self.shard + 1, self.least_workers, self.most_workers,
                     self._failed_among == self._current_members(), self._has_worked, self._rail)
        return [0] * len(seat) * self.rank + list(seat)

    def _read_seats(self, numbers: List[int]) -> None:
        width = len(_Seat._fields)
        told = (_Seat(*numbers[at:at + width]) for at in range(0, len(numbers), width))
        self.seats = seats = [each for each in told if each.parts]
        if all(each.lacks for each in seats):
            self._runtime.retire("all workers with the state were lost before they had sent it")
        counts = sorted({each.trained for each in seats})
        if len(counts) > 1:
            raise ValueError(f"the workers train {counts[0]} and {counts[-1]} numbers; expected one model")
        name = seeds.mix(*(each.token for each in seats))
        self.most_workers = max(len(seats), *(each.most_workers for each in seats))
        hosts = [each.host for each in seats]
        dealt = sum_plan.deal_by_hosts([range(each.first, each.first + each.parts) for each in seats], hosts)
        self._failed_among = None
        if any(each.has_failed for each in seats) and len(set(hosts)) > 1:
            return self._probe_links(name, sum_plan.Plan(dealt, hosts), hosts)
        if name != self._name and len(seats) > 1:
            self._connect(name, self.rank)
        if self.connection and (not self.summing or dealt != self._dealt):
            self.summing = (TreeSum if self._member.exact else BackendSum)(self.connection,
                                                                           sum_plan.Plan(dealt, hosts))
        self._dealt = dealt

    def _probe_links(self, name: int, plan: sum_plan.Plan, hosts: List[int]) -> None:
        """The workers then meet again, perhaps without some host."""
        self._close()
        self._alarms = min(self._alarms + 1, _MOST_DOUBLINGS)
        probe = link_probe.LinkProbe(self._runtime, self._choose_backend(self.rank), self.device, name,
                                     self.rank, hosts, lambda: self._lineup == self._current_lineup())
        probe.run(link_probe.plan_waves(plan, hosts, [each.rail for each in self.seats]),
                  any(each.has_worked for each in self.seats))
        if self._runtime.role.size < len(hosts):
            self._failures = self._alarms = 0
        self.seats = []

    def _choose_backend(self, rank: int) -> str:
        if self.device.type != "cuda" or self._member.backend == "gloo":
            return "gloo"
        if not nccl.functions():
            text = "PyTorch has loaded no NCCL; expected a build with NCCL 2.14 or later as a shared library"
        elif len({each.gpu for each in self.seats}) < len(self.seats):
            text = ("two workers use one GPU, which NCCL refuses; expected "
                    "torch.cuda.set_device(task.local_rank)")
        else:
            return "nccl"
        if self._member.backend == "nccl":
            raise ValueError(text)
        if rank == 0 and not self._has_warned:
            self._runtime.warn(f"{text}. The gradients pass through gloo and the host's memory")
        self._has_warned = True
        return "gloo"

    def _connect(self, name: int, rank: int) -> None:
        if self._group:
            self._group.close()
        backend, size = self._choose_backend(rank), len(self.seats)
        # The keepers find a dead link of gloo by TCP's counters. NCCL mostly goes past the kernel.
        patience_s = link_probe.detect_s() * (0.6 if backend == "nccl" else 12)
        self._group = WatchedGroup(self._runtime, backend, self.device, name, rank, size,
                                   (patience_s + _PATIENCE_S_PER_WORKER * size) * 2 ** self._alarms)
        self._name, self.summing = name, None

    def _hand_over(self) -> None:
        """A newcomer that cannot be reached drops out, so that the other workers go on."""
        connection = self.connection
        assert connection
        self._failures = 0
        hand_over(self._state, connection, [bool(each.lacks) for each in self.seats], self.wait)
        self._failures, self._handovers = 0, self._handovers + 1
        if self._state.lacks_tensors and self._handovers >= _MOST_FAILURES:
            self._runtime.drop_out(f"it did not get the state over {connection.backend}: "
                                   f"{connection.error or 'the other workers gave up'}")

    # ---- inside a round --------------------------------------------------------------------------
    def is_ready(self) -> bool:
        """Whether the newest meeting was of this lineup. If not, all workers find the same, and meet."""
        is_alone = self._runtime.role.size == 1
        if self._lineup != self._current_lineup() or is_alone:
            self._close()
        elif self._share != self._member.own_parts:  # The workers that keep their parts know nothing of it.
            self._close()
            self._interrupt("the parts were dealt out again within a step")
        return is_alone or self.connection is not None

    def run(self, job: Job) -> bool:
        """See Connection.run(). False: the round is lost, and the connection is closed."""
        assert self._group
        return self._group.run(job) or self._lose_round(self._group)

    def wait(self) -> bool:
        """Waits for the device, and for all jobs. False: the round is lost, and the connection is closed."""
        if self.device.type == "cuda":  # The library counts the time of the own kernels as work.
            torch.cuda.current_stream(self.device).synchronize()
        if self._group and not self._group.finish():
            return self._lose_round(self._group)
        self._failures = 0
        self._has_worked |= self._group is not None
        return True

    def _lose_round(self, group: WatchedGroup) -> bool:
        connection = group.connection
        self._close()
        if connection.mismatch:
            raise RuntimeError(f"this worker came for {connection.mismatch}, and another for something else; "
                               "with sharded state, expected the same modules, gradients and operations on "
                               "all workers and in all parts")
        if nccl.finds_dead_gpu(connection.error):  # Every later process on this host would fail, too.
            text = f"NCCL cannot start, since a GPU of the host does not answer: {connection.error}"
            evidence.give(self._runtime.directory, "proof", self._member.step, text)
            self._runtime.drop_out(text)
        if group.has_stalled or not self._runtime.await_loss():
            self._failed_among = self._current_members()
            self._interrupt(f"{connection.backend} failed: {connection.error}")
        return False

    def _interrupt(self, cause: str) -> None:
        """Makes sure that this round ends on no worker. The library then begins it again."""
        if not self._runtime.ok():
            return
        self._failures += 1
        if self._failures == _MOST_FAILURES:
            raise RuntimeError(f"{cause}; for the network, see doc/users/reference/gpus.md")
        limit = time.monotonic() + _NOTICE_S
        # Without ULFM only the launcher can end a round, once it has found the lost worker.
        while self._runtime.waiting():
            with contextlib.suppress(runtime.Error):
                return self._runtime.discard()
            if time.monotonic() > limit:
                raise RuntimeError(cause)
            time.sleep(_LOOK_S)
