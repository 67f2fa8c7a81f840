"""task.split(): computes the parts of a batch until their sum is known, whatever workers are lost."""
import contextlib
import functools
import math
import time
from typing import Any, Callable, Dict, Generator, Iterator, List, NamedTuple, Optional, Tuple, Union

from .._ranks.exchange import Exchange, Sent
from .._runtime import injected
from .._runtime.member import Member, number
from .._runtime.runtime import Vector, clear
from .._sums.summand import Summand
from .._values import cutting, digests, seeds
from . import notes, parcels
from .audit import Audit
from .playing import Stage
from .steps import Steps

Weight = Union[str, Callable[[Any], Any]]
_LOOK_S = 0.02  # after so much computing, a worker looks whether its parts are still wanted
_COMPARE_STEPS = 1024


class _Note(NamedTuple):
    """What a part tells all workers."""

    weight: float
    items: int
    skips: bool
    is_finite: bool
    metrics: Dict[str, float]
    checks: Any  # the source's checksum, and in some steps the digests of the weights and the data
    parcel_bytes: int  # of the value of task.collect()
    testimony: Any  # see audit.py


class _Call(NamedTuple):
    """One call of split()."""

    batch: Any
    item_count: int
    weight: Weight
    summand: Summand
    checks: Any
    generators: List[Any]  # those that are kept


class Parts:
    """The results of the newest split(), and the part that is being computed."""

    def __init__(self, member: Member, steps: Steps, has_ranks: bool) -> None:
        self._member, self._steps, self._has_ranks = member, steps, has_ranks
        self.doubts = steps.doubts
        self._stage = Stage(has_ranks, self.doubts)
        self._audit = Audit(member, steps, self.doubts)
        self.means: Dict[str, float] = {}
        self.skipped = False
        self.gradient: Any = None
        self.collected: List[Any] = []
        self._of_torch: Any = None
        # These are of the running part:
        self._summand: Optional[Summand] = None
        self._metrics: Dict[str, Any] = {}
        self._skips = False
        self._parcel: Callable[[], bytes] = bytes
        member.pack_last_step = self._pack_last_step

    def _pack_last_step(self) -> Optional[Tuple[int, memoryview]]:
        if self._of_torch and self._steps.open_call == "split" and not self._steps.sharded:
            self._of_torch.undo_part()
        return self._steps.pack_start()

    def _running(self, call: str) -> Summand:
        if self._summand is None:
            raise RuntimeError(f"task.{call}() was called outside of task.split(); expected it in that body")
        return self._summand

    def note(self, name: str, value: Any) -> bool:
        """Takes a metric of the running part. False: no part is running."""
        if self._summand is not None:
            self._metrics[name] = self._summand.fetch(value)
        return self._summand is not None

    def skip(self) -> None:
        """See Task.skip()."""
        self._running("skip")
        self._skips = True

    def add(self, gradient: Any) -> None:
        """See Task.add()."""
        self._running("add").add(gradient)

    def collect(self, value: Any) -> None:
        """See Task.collect()."""
        self._running("collect")
        self._parcel = parcels.begin_wrap(value)

    def _choose_summand(self, like: Any, model: Any) -> Summand:
        if like is not None:
            from .._sums.pytree_sum import PytreeSum
            return PytreeSum(like)
        if not model or not model.parameters:
            raise RuntimeError("split: no parameters are kept; expected task.keep(model=model, "
                               "optimizer=optimizer), or split(batch, like=parameters) for JAX")
        from .._sums.torch_sum import TorchSum
        meetings = self._steps.meetings(model)
        if self._steps.sharded:
            self._of_torch = self._steps.sharded.summand()
        elif meetings:
            from .._sums.group_sum import GroupSum
            if not isinstance(self._of_torch, GroupSum):
                self._of_torch = GroupSum(self._member, meetings,
                                          self._has_ranks and self._steps.position.sums_bfloat16)
        elif type(self._of_torch) is not TorchSum:
            self._of_torch = TorchSum()
        summand: Summand = self._of_torch.of(model, self._steps.position.summed)
        return summand

    def _make_checks(self, batch: Any, summand: Summand) -> Any:
        """Digests cost a pass over the weights, so they are made in ever fewer steps."""
        source, step = self._steps.source, self._member.step
        assert source is not None
        is_due = step & (step - 1) == 0 or step % _COMPARE_STEPS == 0
        if not is_due and (source.index > 0 or self._steps.position.step_loops > 2):
            return (source.checksum(),)
        data = source.sample() if isinstance(batch, (cutting.Batch, range)) else batch
        return source.checksum(), digests.digest(summand.weights(step == 0)), digests.digest(data)

    def split(self, batch: Any, weight: Weight, like: Any = None,
              accepts: Callable[[List[Any]], bool] = lambda _collected: True,
              prepare: Optional[Callable[[Callable[[int], Any]], None]] = None) -> Iterator[Any]:
        """See Task.split(). All parts are computed again until accepts(collected) is true.

        prepare(playing) may have rounds, and may compute the beginning of a part within playing(part).
        playing(part, ahead) is for the same part of the step that is so many steps ahead.
        """
        steps, count = self._steps, cutting.count_items(batch)
        if steps.source is None:
            raise RuntimeError("task.split() was called outside of a step; expected it in task.steps()")
        if not callable(weight) and weight not in ("items", "sum"):
            raise ValueError(f"split: weight is {weight!r}; expected \"items\", \"sum\", or a function")
        if not count:
            raise TypeError(f"split: a {type(batch).__name__} without items; expected tensors, or a tuple, "
                            "list or dict with tensors")
        if self._has_ranks and not isinstance(batch, (cutting.Batch, range)):
            raise TypeError(f"split: a {type(batch).__name__} in a task with ranks; expected the batch as "
                            "task.steps() gave it, which has that of each rank")
        steps.begin_round("split")
        steps.start.enter_split()
        model = steps.model() if like is None else None
        summand = self._choose_summand(like, model)
        generators = [each for each in steps.kept.objects() if seeds.is_generator(each)]
        call = _Call(batch, count, weight, summand, self._make_checks(batch, summand), generators)
        outside = seeds.snapshot(generators)
        self._stage.begin(model, len(call.checks) > 1, None if steps.has_trainer else generators)
        summand.begin()
        self._audit.begin()
        is_shared = not isinstance(batch, cutting.Batch)
        try:
            if prepare:
                steps.open_call = ""
                prepare(functools.partial(self._playing_ahead, call))
                steps.begin_round("split")
            while True:
                summand.is_audited = self._audit.compares
                if self._audit.shift and not is_shared:
                    steps.open_call, is_shared = "", True
                    batch.share()
                    steps.begin_round("split")
                total = yield from self._sum(call)
                if summand.widen(total):
                    continue
                told = [_Note(*each) for each in notes.read(self._notes(total, summand))]
                needed = max(each.parcel_bytes for each in told)
                if needed > steps.position.parcel_bytes:
                    steps.position.parcel_bytes = needed + needed // 2  # All parts are computed again for it.
                elif self._open_parcels(total, told, summand, accepts):
                    if not self._compare(told) and not self._audit.wants_pass(told):
                        break
        finally:
            self._summand = None
            seeds.restore(outside, generators)
        steps.open_call = ""
        steps.splits += 1
        steps.forget_start()
        self._take_total(total, told, summand, weight == "sum")

    def _plant(self, call: _Call, part: int, ahead: int = 0) -> None:
        seed = seeds.mix(self._steps.position.seed or 0, self._member.step + ahead, self._steps.splits, part)
        seeds.plant(seed, call.generators)

    @contextlib.contextmanager
    def _playing_ahead(self, call: _Call, part: int, ahead: int = 0) -> Iterator[List[str]]:
        """Leaves the model as it was. Afterwards the list names what a later batch of the part could see."""
        effects: List[str] = []
        self._plant(call, part, ahead)
        self._metrics, self._skips = {}, False
        self._member.whereabouts.part, self._steps.open_call, self._summand = part, "split", call.summand
        with self._stage.running(part, 1) as sent:
            yield effects
        self._member.whereabouts.part, self._steps.open_call, self._summand = None, "", None
        found = {"makes a collective call": sent, "changes a buffer": self._of_torch.undo_part(),
                 "changes a frozen weight": self._stage.undo_part(),
                 "calls the task": self._metrics or self._skips}
        effects.extend(f"a batch {text}" for text, is_found in found.items() if is_found)

    def _sum(self, call: _Call) -> Generator[Any, None, Vector]:
        """Yields parts until the library has the total, and returns that."""
        member, summand = self._member, call.summand
        length = summand.length + notes.length(member.parts)
        length += member.parts * parcels.length(summand.kind, self._steps.position.parcel_bytes)
        while True:
            total = member.runtime.total(summand.kind, length, summand.is_piecewise)
            if total is not None:
                return total
            looked, own_parts, has_run = time.monotonic(), member.own_parts, False
            if not summand.begin_share(own_parts):
                self._stay_out(summand)
                continue
            for count, (part, must_run) in enumerate(summand.deal(own_parts), 1):
                is_last = count == len(own_parts)
                has_run |= yield from self._compute(call, part, must_run or is_last and not has_run)
                if time.monotonic() > looked + _LOOK_S and not is_last:
                    if not member.runtime.ok():
                        break
                    looked = time.monotonic()
            summand.end_share()

    def _stay_out(self, summand: Summand) -> None:
        for part in self._member.own_parts:
            vector = clear(self._member.runtime.contribution())
            summand.write_absence(vector)
            self._member.runtime.add(part, vector)

    def _compute(self, call: _Call, dealt: Optional[int], must_run: bool) -> Generator[Any, None, bool]:
        """Adds one part to the sum. Returns whether it has any weight.

        The code after split() may read variables of the body. So a worker whose parts are all empty runs the
        body on the first part, and discards the result.
        """
        member, steps, summand = self._member, self._steps, call.summand
        part = member.whereabouts.part = ((dealt or 0) + self._audit.shift) % member.parts
        items = 0 if dealt is None else len(range(call.item_count)[cutting.span(call.item_count, part,
                                                                                member.parts)])
        piece = cutting.cut(call.batch, call.item_count, part if items else 0, member.parts) \
            if items or must_run else None
        weight = items and (number(call.weight(piece)) if callable(call.weight) else
                            1 if call.weight == "sum" else items)
        if not 0 <= weight < math.inf:
            raise ValueError(f"split: part {part} has the weight {weight}; expected 0 or more")
        self._metrics, self._skips, self._parcel = {}, False, bytes
        sent: Sent = []
        summand.begin_part(weight)
        if weight or must_run:
            self._plant(call, part)
            self._summand = summand
            with self._stage.running(part, items) as sent:
                injected.suffer()
                yield piece
            self._summand = None
        if self._has_ranks:
            items = int(part == 0)  # The items weigh the changes of buffers, and DDP keeps rank 0's.
        if not weight:
            items, self._metrics, self._skips, self._parcel = 0, {}, False, bytes
        member.whereabouts.part, testimony = None, self._audit.testify(summand, bool(weight))
        fill_numbers = summand.end_part(weight, items)
        skips, metrics = self._skips, self._metrics
        halves = self._parcel, parcels.begin_wrap(sent) if sent and weight else bytes

        def fill(vector: Vector) -> bool:
            is_finite, means = fill_numbers(vector), {name: number(each) for name, each in metrics.items()}
            collected, calls = halves[0](), halves[1]()
            parcel = len(collected).to_bytes(8, "little") + collected + calls if collected or calls else b""
            notes.write(self._notes(vector, summand), part,
                        (weight, items, skips, is_finite, means, call.checks, len(parcel), testimony))
            if steps.position.parcel_bytes:
                rooms = self._parcel_rooms(vector, summand)
                rooms.fill(0)
                if len(parcel) <= steps.position.parcel_bytes:
                    parcels.write(rooms[part], summand.kind, parcel)
            return is_finite

        summand.hand_in(member, dealt, fill)
        return bool(weight)

    def _notes(self, vector: Vector, summand: Summand) -> Vector:
        return vector[summand.length:][:notes.length(self._member.parts)]

    def _parcel_rooms(self, vector: Vector, summand: Summand) -> Any:
        """One row for each part, behind the notes."""
        parts = self._member.parts
        return parcels.numbers(vector[summand.length + notes.length(parts):]).reshape(parts, -1)

    def _open_parcels(self, total: Vector, told: List[_Note], summand: Summand,
                      accepts: Callable[[List[Any]], bool]) -> bool:
        """Returns whether the pass is final. A parcel has a size, the collected value, and the calls."""
        self.collected, sent = [], []
        if not any(each.parcel_bytes for each in told):
            return True
        for room, note in zip(self._parcel_rooms(total, summand), told):
            content = parcels.read_bytes(room, summand.kind, note.parcel_bytes)
            end = 8 + int.from_bytes(content[:8], "little")
            sent.append(parcels.unwrap(content[end:]) if content[end:] else [])
            if end > 8:
                self.collected.append(parcels.unwrap(content[8:end]))
        if not accepts(self.collected):
            self._stage.exchange = Exchange()
            return False
        return self._stage.exchange.settle(sent)

    def _take_total(self, total: Vector, told: List[_Note], summand: Summand, is_sum: bool) -> None:
        member = self._member
        self.skipped = any(each.skips for each in told)
        self.means = {}
        for name in dict.fromkeys(name for each in told for name in each.metrics):
            weights = [each.weight for each in told if name in each.metrics]
            values = [each.metrics[name] * each.weight for each in told if name in each.metrics]
            self.means[name] = math.fsum(values) / (1 if is_sum else math.fsum(weights))
            if not self.skipped:
                member.metric(name, self.means[name])
        if self.skipped:
            self.gradient = summand.drop()
            return
        self._name_bad_part(told)
        weight = 1 if is_sum else math.fsum(each.weight for each in told)
        self.gradient = summand.end(total, weight or 1, sum(each.items for each in told) or 1)

    def _compare(self, told: List[_Note]) -> bool:
        """Returns True if a worker goes for its weights, so that the parts are computed again."""
        first, step = told[0].checks, self._member.step
        for checks in (each.checks for each in told if each.checks != first):
            has_digests = len(checks) == len(first) > 1
            if has_digests and digests.differ(checks[1], first[1]):
                if self._audit.outvotes_weights(told):
                    return True
                raise ValueError(
                    "the workers begin with different weights; expected a seed before the model is made"
                    if step == 0 else
                    f"the workers' weights differ in step {step}; expected that task.keep() names all state, "
                    "and that no decision depends on one part: use task.means")
            if not has_digests or checks[0] != first[0] or digests.differ(checks[2], first[2]):
                raise ValueError(f"the workers have different data in step {step}; expected the same files, "
                                 "and a seed before the data are split or shuffled")
        if len(first) > 1:
            self._audit.note_equal_weights()
        return False

    def _name_bad_part(self, told: List[_Note]) -> None:
        position = self._steps.position
        bad = [part for part, each in enumerate(told) if not each.is_finite]
        if not bad or not position.is_finite:
            return
        position.is_finite = False
        if self._member.runtime.role.rank == 0:
            self._member.runtime.warn(
                f"the gradient of step {self._member.step}, part {bad[0]}, is not finite. The last finite "
                "checkpoint is kept: see `onward resume --from'")
