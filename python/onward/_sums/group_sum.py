"""The gradients of task.split(), summed on a process group. They stay on the device of the parameters.

The library sums only the flags and the notes, and does so last; see process_group.py. A worker's last part
sends its gradients in buckets while backward() computes the others. The vector therefore has the parameters
in reverse, the order in which backward() mostly reaches them, and then the buffers.

Ranks on GPUs sum gradients of bfloat16 in that type, as DDP does, and need no more memory than DDP then.
All other numbers have a second vector, which is sent last.
"""
import functools
import itertools
import math
import operator
from typing import Any, Iterator, List, NamedTuple, Optional, Tuple

import torch

from .._runtime.member import Member
from .._runtime.runtime import Vector
from .._torch import sum_plan, torch_private
from .deferred_sum import DeferredSum
from .partial_sums import PartialSums
from .process_group import Meetings
from .runs import find_runs
from .summand import Fill
from .torch_sum import RUN_NUMBERS, accumulate, list_gradients, write

BUCKET_BYTES = {"cpu": 4 << 20, "cuda": 25 << 20}  # The exchange of a bucket needs this much memory.
_LEAST_ROOM = 1 << 16  # numbers, so that a tiny model has a single bucket
_MOST_ROOMS = 64  # in a vector. Each bucket costs a few grouped calls, and NCCL starts a thread for each.
_NARROW_BUCKETS = 16  # at least, so that a small model of bfloat16 needs hardly more memory than under DDP
_RUNS_IN_ROOM = 4  # A bucket waits for the end of a run, and a run's buffer takes memory.
_PEAK_SPLITS = 2  # Before so many, the optimizer's state is missing in the GPU's peak.
_CHANGED = -2  # the place of one more flag


class _Early(NamedTuple):
    """The gradients of a run as they were when backward() had made them."""

    gradients: List[torch.Tensor]
    versions: List[int]
    checksum: torch.Tensor  # shows a change through .data, which the versions do not


class _Lane:
    """The rooms of one type. `order` has the numbers of their tensors, as they lie in a vector."""

    def __init__(self, shapes: List[Any], order: List[int], parameters: List[torch.Tensor],
                 like: torch.Tensor, parts: int) -> None:
        length = sum(shapes[i].numel() for i in order)
        # The numbers on the device beside the vectors. No lineup needs more.
        most = max(BUCKET_BYTES[like.device.type] // like.element_size(), length // _MOST_ROOMS)
        share = _NARROW_BUCKETS if like.dtype == torch.bfloat16 else 1
        self.room = min(most, max(length // share, _LEAST_ROOM))
        most = min(self.room // _RUNS_IN_ROOM, self.room if like.is_cuda else RUN_NUMBERS)
        self.runs = find_runs(order, shapes, parameters, like, most)
        self.sums = PartialSums([each.shape for each in self.runs], like, parts)
        self.ends = list(itertools.accumulate(each.shape.numel() for each in self.runs))
        self.sent = 0  # numbers of the running part


class GroupSum(DeferredSum):
    """Has the vectors of this worker's nodes. The newest ends as the total."""

    _MORE_FLAGS = 2

    def __init__(self, member: Member, meetings: Meetings, sums_bfloat16: bool = False) -> None:
        super().__init__(member, meetings)
        self._fits: Any = None  # what the vectors were made for
        self._sums_bfloat16 = sums_bfloat16
        self._lanes: List[_Lane] = []  # Only the first is sent during backward().
        self._share = range(0)
        self._is_eager = hasattr(torch.Tensor, "register_post_accumulate_grad_hook")
        # These are of the running part:
        self._part, self._weight, self._accumulates = 0, 0.0, False
        self._hooks: List[Any] = []
        self._early: List[_Early] = []  # of the first runs of the first lane

    def _make_rooms(self) -> None:
        self.length = self._flag_count + self._MORE_FLAGS
        shapes: List[Any] = self._shapes
        count, device = len(self._model.parameters), self._meetings.device
        narrow = {i for i, each in enumerate(self._model.parameters) if each.dtype == torch.bfloat16} \
            if self._sums_bfloat16 and device.type == "cuda" else set()
        fits = shapes, self._dtype, device, narrow, [each.device for each in self._model.parameters]
        if fits == self._fits:
            return
        self._fits = fits
        order = [i for i in (*reversed(range(count)), *range(count, len(shapes))) if shapes[i] is not None]
        orders = {torch.bfloat16: [i for i in order if i in narrow],
                  self._dtype: [i for i in order if i not in narrow]}
        self._lanes = [_Lane(shapes, some, self._model.parameters, torch.empty(0, dtype=dtype, device=device),
                             self._parts)
                       for dtype, some in orders.items() if some or not order and dtype == self._dtype]
        self._runs = [run for lane in self._lanes for run in lane.runs]

    def _find(self, vector: Vector) -> Tuple[torch.Tensor, List[Any]]:
        return self._lanes[0].sums.newest, [room for lane in self._lanes for room in lane.sums.rooms]

    # ---- an attempt ------------------------------------------------------------------------------
    def begin_share(self, share: range) -> bool:
        is_ready = self._meetings.is_ready()
        share = self._meetings.dealt_parts()
        for lane in self._lanes:
            lane.sums.nodes = []
            if share != self._share:
                lane.sums.free_host()
        self._share, self._part, self._fills = share, share.start, []
        return is_ready

    def deal(self, share: range) -> Iterator[Tuple[Optional[int], bool]]:
        return super().deal(self._share)

    def end_share(self) -> None:
        if self._meetings.wait() and self._part == self._share.stop:
            self._add_parts({})

    def widen(self, total: Vector) -> bool:
        has_changed = bool(self._numbers(total)[_CHANGED])  # as by a second backward(), or by clipping
        self._is_eager &= not has_changed
        return super().widen(total) or has_changed

    # ---- a part ----------------------------------------------------------------------------------
    def _bucket(self, lane: _Lane) -> int:
        """The numbers in a bucket, or 0 unless this part is sent."""
        summing = self._meetings.summing
        return summing.bucket_length(lane.room) if summing and self._part == self._share[-1] else 0

    def begin_part(self, weight: float) -> None:
        super().begin_part(weight)
        self._weight, self._early = weight, []
        usual_vectors = sum_plan.most_nodes(self._parts, self._meetings.most_workers)
        for lane in self._lanes:
            lane.sent = 0
            self._accumulates = lane.sums.begin_part(self._part, self._member.exact,
                                                     usual_vectors if self._splits > _PEAK_SPLITS else 1)
        parameters, lane = self._model.parameters, self._lanes[0]
        # A probe's gradient would pass for one that backward() has made.
        if weight and self._is_eager and 0 < self._bucket(lane) < lane.sums.length and not self._probes \
                and self._model.devices == [self._meetings.device]:
            lasts = [parameters[run.numbers[-1]] for run in lane.runs if run.numbers[-1] < len(parameters)]
            self._hooks = [each.register_post_accumulate_grad_hook(self._take_early)  # type: ignore
                           for each in lasts if each.requires_grad]

    def _put(self, lane: _Lane, at: int, value: Optional[torch.Tensor], factor: float) -> None:
        if self._accumulates:
            accumulate(lane.sums.rooms[at], value, factor, max(lane.sums.length // 32, _LEAST_ROOM))
        else:
            write(lane.sums.rooms[at], value, factor)

    @torch.no_grad()  # type: ignore[misc]
    def _take_early(self, _parameter: torch.Tensor) -> None:
        """Takes the runs whose gradients are there, up to the first that lacks one."""
        lane, early = self._lanes[0], self._early
        while len(early) < len(self._hooks):
            run = lane.runs[len(early)]
            gradients = list_gradients(run.pick(self._model.parameters))
            if any(map(operator.is_, gradients, itertools.repeat(None))):
                break
            self._put(lane, len(early), value := run.join(gradients), self._weight)
            early.append(_Early(gradients, torch_private.versions(gradients), self._checksum(value)))
            self._send(lane, lane.ends[len(early) - 1] // self._bucket(lane) * self._bucket(lane))

    def _checksum(self, gradient: Any) -> torch.Tensor:
        values = torch_private.values_of(gradient) if gradient.is_sparse else gradient
        return (torch.view_as_real(values) if values.is_complex() else values).sum(dtype=self._dtype)

    def _send(self, lane: _Lane, end: int) -> None:
        """Hands the buckets before `end` to the connection, whose thread also adds this worker's nodes."""
        connection, summing, bucket = self._meetings.connection, self._meetings.summing, self._bucket(lane)
        assert connection and summing
        for begin in range(lane.sent, end, bucket):
            scratch = lane.sums.scratch(summing.scratch_length(lane.room))
            nodes = [each._replace(values=each.values[begin:begin + bucket]) for each in lane.sums.nodes]
            connection.submit(functools.partial(summing.add_up, nodes, scratch))
        lane.sent = max(lane.sent, end)

    def _has_changed(self, values: List[Any]) -> Any:
        """Whether a gradient is no longer the one that was written. The answer may be a tensor."""
        pairs = list(zip(self._lanes[0].runs, self._early))
        if not all(all(map(operator.is_, run.pick(values), each.gradients))
                   and torch_private.versions(each.gradients) == each.versions for run, each in pairs):
            return True
        old = torch.stack([each.checksum for each in self._early])
        new = torch.stack([self._checksum(run.join(each.gradients)) for run, each in pairs])
        return ((old != new) & ~(old.isnan() & new.isnan())).any()

    def _write(self, values: List[Any], factors: List[float]) -> Fill:
        while self._hooks:
            self._hooks.pop().remove()
        for lane in self._lanes:
            for at in range(len(self._early) if lane is self._lanes[0] else 0, len(lane.runs)):
                run = lane.runs[at]
                self._put(lane, at, run.join(run.pick(values)), factors[run.numbers[0]])
        # The connection may be adding to what was sent, so only the rest of the vector can be read.
        rests = (lane.sums.newest[lane.sent:].sum().to(self._dtype) for lane in self._lanes)
        checksum = self.fetch(torch.stack([*rests, *(each.checksum for each in self._early)]).sum())
        for lane in self._lanes:
            if self._bucket(lane):
                self._send(lane, lane.sums.length)
            else:
                lane.sums.fold(lane.room)
        has_changed = self.fetch(bool(self._early) and self._has_changed(values))
        self._part, self._early = self._part + 1, []

        def fill(vector: Vector) -> bool:
            self._numbers(vector)[_CHANGED] = float(has_changed)
            return math.isfinite(checksum)
        return fill
