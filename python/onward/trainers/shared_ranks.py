"""Shares out the accumulated batches of the ranks, if some workers have one rank more than the others.

A *helper* computes the first batches of such a rank, and passes the *head* on: the gradient so far, and the
random generators. The batches are thus added in their usual order, and the bits stay. A head only saves time.
Without one, as after a loss, task.split() computes the whole rank.
"""
import collections
import itertools
import math
import time
from typing import Any, Callable, Deque, Dict, List, NamedTuple, Optional, Sequence, Tuple

import torch

from .._data.ranks import RankBatch
from .._runtime import free_memory
from .._steps import parcels, shared_map
from .._torch import memory
from .._torch.transfer import Transfer
from .._values import seeds
from .session import Session

# Computes the batches of a rank from a head, up to an end. Returns its totals, and what else it has done.
Work = Callable[[int, Optional["Head"], int], Tuple[Any, str]]
_WARM_STEPS = 2  # In these a worker fills its caches, and shows what a step changes.
_FIRST_PAUSE_STEPS = 16
_MOST_SUMMED_BYTES = 1 << 29  # of all ranks' gradients, if heads reach every worker through the library


class Stint(NamedTuple):
    """A worker computes the batches of a rank up to before `end`. Then `heir` gets the head."""

    worker: int
    rank: int
    end: int
    heir: int


Turns = List[List[Stint]]  # Heads move after each turn.


def plan(shares: Sequence[range], batches: int, slack: int, most_heads: int) -> Turns:
    """No worker computes more than `slack` batches beyond those of the smallest share. Empty: that fails.

    A helper gets at most `most_heads` ranks. Workers with nothing to pass on go ahead with their first rank.
    """
    least = min(map(len, shares))
    busy = [worker for worker, share in enumerate(shares) if len(share) > least]
    shed = batches - slack
    length = min(slack, shed)
    count = math.ceil(shed / length)
    seats = [worker for worker, share in enumerate(shares) if len(share) == least] \
        * min(slack // length, most_heads)
    turns: Turns = []
    done = [0] * len(shares)
    for turn in range(count if len(seats) >= count * len(busy) else 0):
        end, loads = min((turn + 1) * length, shed), [0] * len(shares)
        turns.append([Stint(seats[at + turn], shares[owner][-1], end,
                            seats[at + turn + 1] if turn + 1 < count else owner)
                      for at, owner in zip(range(0, len(seats), count), busy)])
        for each in turns[-1]:
            loads[each.worker] += end - turn * length
        for worker, load in enumerate(loads):
            if idle := max(loads) - load:
                done[worker] += idle
                turns[-1].append(Stint(worker, shares[worker][0], done[worker], worker))
    return turns


class Head(NamedTuple):
    """The first batches of a rank."""

    batches: int
    totals: Any
    generators: List[Any]
    gradients: List[Optional[torch.Tensor]]


class _Seat(NamedTuple):
    """What a worker tells before each step."""

    first: float
    ranks: float
    most_heads: float  # that it has room for; 0: it cannot share
    batch_s: float
    turn_s: float


class _Meeting(NamedTuple):
    """All workers find the same, but for `worker`."""

    shares: List[range]
    worker: int
    spare_heads: int  # that each worker has room for beside the smallest share; 0: the ranks stay whole
    turn: float  # the time of a turn, in batches
    meetings: Any  # a process_group.Meetings, or None


def _flat(tensor: torch.Tensor) -> torch.Tensor:
    return tensor.as_strided([tensor.numel()], [1])


def _is_like(gradient: Optional[torch.Tensor], parameter: torch.Tensor) -> bool:
    return gradient is None or not gradient.is_sparse and gradient.dtype == parameter.dtype \
        and gradient.stride() == torch.empty_like(parameter, device="meta").stride()


class SharedRanks:
    """Lives as long as one training."""

    def __init__(self, session: Session) -> None:
        self._session, self._task, self._steps = session, session.task, session.task.step_loop
        self._heads: Dict[int, Head] = {}
        self._parameters: List[torch.Tensor] = []
        self._frozen: List[torch.Tensor] = []
        self._generators: List[Any] = []
        self._room = 0  # for so many heads; 0: not known yet
        self._obstacle = ""  # that this worker has met in the running step
        self._pause, self._next_pause = _WARM_STEPS, _FIRST_PAUSE_STEPS  # steps with whole ranks
        # The least of the newest times counts, since a loss or an audit makes a step longer.
        self._batch_s: Deque[float] = collections.deque(maxlen=3)
        self._turn_s: Deque[float] = collections.deque([0.0], maxlen=3)
        self._running: Optional[Tuple[float, int, int]] = None  # its beginning, batches in a row, and turns

    # ---- the choice ------------------------------------------------------------------------------
    def find_obstacle(self, batch: RankBatch, model: Any) -> str:
        devices = {each.device for each in self._parameters}
        if self._steps.sharded:
            return "the state is sharded"
        if not batch.is_on_every_worker:
            return "a worker reads only the streams of its own ranks"
        if len(devices) != 1 or not all(each.type in ("cpu", "cuda") for each in devices):
            return "the model is not on one GPU or on the CPU"
        if any(isinstance(each, torch.nn.RNNBase) and each.dropout for each in model.modules) \
                and self._parameters[0].is_cuda:
            return "cuDNN keeps the random numbers of an RNN's dropout"
        if any(each.grad is not None for each in model.parameters):
            return "the gradients outlive the step"
        return ""

    def _count_room(self, meetings: Any) -> int:
        """The gradients that fit beside the training. As much again stays free."""
        size = sum(each.numel() * each.element_size() for each in self._parameters) + 1
        if not meetings and size * self._task.parts > _MOST_SUMMED_BYTES:
            return 0
        device = self._parameters[0].device
        free_bytes = memory.untouched_gpu_bytes(device) if device.type == "cuda" else \
            free_memory.free_bytes() // self._task.workers
        return min(int(free_bytes // (2 * size)), self._task.parts)

    def _meet(self, obstacle: str, meetings: Any) -> Tuple[List[_Seat], int]:
        """Returns the seats of all workers, and the number of this one."""
        task, rank = self._task, 0

        def take_seat() -> List[float]:
            nonlocal rank
            is_even = task.parts % task.workers == 0
            can_share = not (is_even or obstacle or self._pause) and (not meetings or meetings.is_ready())
            share, rank = self._steps.dealt_parts(), task.rank
            if can_share and not self._room:  # Later the heads would count as the training's own memory.
                self._room = max(1, self._count_room(meetings))
            seat = _Seat(min(share, default=0), len(share), can_share * self._room,
                         min(self._batch_s, default=0), min(self._turn_s))
            return [0.0] * len(seat) * rank + list(seat)

        width = len(_Seat._fields)
        numbers = task.runtime.sum_over_workers(task.parts * width, take_seat)
        seats = [_Seat(*numbers[at:at + width]) for at in range(0, len(numbers), width)]
        return [each for each in seats if each.ranks], rank

    def _begin_step(self, batch: RankBatch, batches: int) -> Optional[_Meeting]:
        """None: no lineup could share out this step."""
        task, self._running = self._task, None
        if batches < 2 or task.parts < 3 or not task.runtime.is_launched \
                or self._steps.rollback.is_audit_due():
            return None
        model = self._steps.model()
        self._parameters = [each for each in model.parameters if each.requires_grad]
        self._frozen = [each for each in model.parameters if not each.requires_grad]
        self._generators = list(filter(seeds.is_generator, self._steps.kept.objects()))
        obstacle, meetings = self.find_obstacle(batch, model), self._steps.meetings(model)
        seats, worker = self._meet(obstacle, meetings)
        self._pause = max(0, self._pause - 1)
        if obstacle and task.parts % len(seats):
            self._stay_whole(obstacle)
        shares = [range(int(each.first), int(each.first + each.ranks)) for each in seats]
        least, most = min(map(len, shares)), max(map(len, shares))
        room = int(min(each.most_heads for each in seats)) * (most == least + 1)
        if 0 < room < most:
            self._stay_whole("the gradients of several ranks do not fit into the memory, or into a sum "
                             "without backend=\"gloo\"")
        turn = max(each.turn_s for each in seats) / (max(each.batch_s for each in seats) or 1)
        return _Meeting(shares, worker, max(0, room - least), turn, meetings)

    def _doubt_turn(self) -> None:
        """Turns seem too slow to pay. A later step measures one again."""
        self._turn_s.append(0.9 * min(self._turn_s))

    def _choose(self, meeting: _Meeting, batches: int) -> Tuple[int, Turns]:
        """The quickest way: the most batches of a worker, and the turns."""
        sizes = list(map(len, meeting.shares))
        if meeting.spare_heads:
            costs = [(slack + meeting.turn * math.ceil((batches - slack) / slack), slack)
                     for slack in range(1, batches)]
            for _, slack in sorted(each for each in costs if each[0] < batches):
                if turns := plan(meeting.shares, batches, slack, meeting.spare_heads):
                    return min(sizes) * batches + slack, turns
            self._doubt_turn()
        return max(sizes) * batches, []

    def _stay_whole(self, cause: str) -> None:
        self._session.warn(f"each rank stays on one worker, since {cause}. So a step takes as long as the "
                           "worker with the most ranks")

    # ---- a step ----------------------------------------------------------------------------------
    def begin(self, batch: RankBatch, batches: int, work: Work) -> Optional[Callable[[Any], None]]:
        """Is called before task.split(). The result is that call's `prepare`, which makes the heads."""
        if not (meeting := self._begin_step(batch, batches)):
            return None
        worker, meetings = meeting.worker, meeting.meetings
        most, turns = self._choose(meeting, batches)
        self._running = time.monotonic(), most, len(turns)

        def make_heads(playing: Callable[..., Any]) -> None:
            self._obstacle = ""
            for stints in turns:
                for each in stints:
                    if each.worker == worker:
                        self._extend(each.rank, each.end, work, playing)
                if not self._pass_on([each for each in stints if each.heir != each.worker], worker, meetings):
                    return
            # One batch of each rank is left for the sum, whose time for a rank shows a slow worker.
            for rank in self._steps.dealt_parts():
                self._extend(rank, batches - 1, work, playing)

        return make_heads if turns else None

    def take(self, rank: int) -> Optional[Head]:
        """Gives the model and the generators what the rank's first batches have left, if that is known."""
        head = self._heads.pop(rank, None)
        if head:
            seeds.restore(head.generators, self._generators)
            for parameter, gradient in zip(self._parameters, head.gradients):
                parameter.grad = gradient
            head.gradients.clear()  # The model alone decides how long they live.
        return head

    def end(self) -> None:
        """Is called after task.split()."""
        self._heads.clear()
        if not self._running:
            return
        begin_s, most, turns = self._running
        if turns:
            batches_s = most * min(self._batch_s, default=0)
            self._turn_s.append(max(0, time.monotonic() - begin_s - batches_s) / turns)
        else:
            self._batch_s.append((time.monotonic() - begin_s) / most)

    def _extend(self, rank: int, end: int, work: Work, playing: Callable[..., Any]) -> None:
        if self._obstacle or rank in self._heads and self._heads[rank].batches >= end:
            return
        with playing(rank) as effects:
            totals, effect = work(rank, self.take(rank), end)
            gradients = [each.grad for each in self._parameters]
            head = Head(end, totals, seeds.snapshot(self._generators), gradients)
            if not all(map(_is_like, gradients, self._parameters)) \
                    or any(each.grad is not None for each in self._frozen):
                effects.append("a gradient is sparse, or unlike its parameter")
        self._obstacle = effect or next(iter(effects), "")
        if not self._obstacle:
            self._heads[rank] = head

    def _move(self, stints: List[Stint], worker: int, meetings: Any, sent: Dict[int, Head]) -> Dict[int, Any]:
        """Sends gradients over the process group. Returns those that have arrived, by their rank."""
        if not meetings.is_ready() or not meetings.connection:
            return {}
        transfer, arrived = Transfer(max(collections.Counter(each.worker for each in stints).values())), {}
        for stint in stints:
            if stint.heir == worker:
                arrived[stint.rank] = list(map(torch.empty_like, self._parameters))
                for room in arrived[stint.rank]:
                    transfer.receive(stint.worker, _flat(room))
            elif stint.worker == worker:  # The heir waits for so many bytes, also if it will drop them.
                gradients = sent[stint.rank].gradients if stint.rank in sent else []
                for own, each in itertools.zip_longest(self._parameters, gradients):
                    transfer.send(stint.heir, _flat(torch.empty_like(own) if each is None else each))
        transfer.submit(meetings.connection)
        return arrived if meetings.wait() else {}

    def _pass_on(self, stints: List[Stint], worker: int, meetings: Any) -> bool:
        """A round in which the heads go to their heirs. False: the ranks have to stay whole."""
        sent = {each.rank: self._heads.pop(each.rank) for each in stints
                if each.worker == worker and each.rank in self._heads}
        message = parcels.wrap([self._obstacle, [
            [rank, *head[:3], [each is not None for each in head.gradients] if meetings else head.gradients]
            for rank, head in sent.items()]]) if sent or self._obstacle else b""
        arrived: Optional[Dict[int, Any]] = None

        def compute(part: int) -> bytes:
            nonlocal arrived
            if meetings and arrived is None:
                arrived = self._move(stints, worker, meetings, sent)
            return message if part == self._task.own_parts.start else b""

        told = [each for each in shared_map.exchange(self._task, self._steps, compute) if each]
        if sum(len(heads) for _, heads in told) < len(stints):
            self._running = None  # The time of this step says nothing about a turn.
        inherited = {each.rank for each in stints if each.heir == worker}
        for rank, end, totals, generators, gradients in (each for _, heads in told for each in heads):
            if arrived and rank in arrived:
                gradients = [room if is_there else None for room, is_there in zip(arrived[rank], gradients)]
            elif meetings or rank not in inherited:
                continue
            else:
                gradients = [None if each is None else torch.empty_like(own).copy_(each)
                             for each, own in zip(gradients, self._parameters)]
            self._heads[rank] = Head(end, totals, generators, gradients)
        obstacle = next((text for text, _ in told if text), "")
        if obstacle:  # It may be rare, as a log in every hundredth step is.
            self._stay_whole(obstacle)
            self._pause, self._next_pause = self._next_pause, 4 * self._next_pause
        return not obstacle
