"""task.map(): shares out calls that change nothing, such as those of a validation."""
import itertools
import sys
from typing import Any, Callable, Dict, List, Optional, Sequence

from .._ranks.exchange import Exchange
from .._runtime import runtime
from .._runtime.member import Member
from .._values import cutting, seeds
from . import parcels
from .steps import Steps

_KIND = runtime.DOUBLE
_FIRST_BYTES = 2048  # for each part. Longer results take a second round.


def shared_map(member: Member, steps: Steps, work: Callable[[Any], Any], items: Sequence[Any]) -> List[Any]:
    """See Task.map()."""
    steps.join()
    outside = seeds.snapshot()
    packed: Dict[int, bytes] = {}
    seed = seeds.mix(steps.position.seed or 0, member.step, steps.splits, -1)
    steps.splits += 1

    def result_of(index: int) -> Any:
        seeds.plant(seeds.mix(seed, index))
        return work(items[index])

    def compute(part: int) -> bytes:
        if part not in packed:
            member.runtime.busy()
            indices = range(len(items))[cutting.span(len(items), part, member.parts)]
            packed[part] = parcels.wrap(list(map(result_of, indices)))
        return packed[part]

    try:
        if steps.is_arriving:  # The other workers are past this call.
            pieces = [parcels.unwrap(compute(part)) for part in range(member.parts)]
        elif steps.sharded and steps.sharded.units and steps.position.cut:
            pieces = [_in_turns(member, steps, result_of, len(items))]
        else:
            pieces = exchange(member, steps, compute)
    finally:
        seeds.restore(outside)
    member.runtime.busy()
    return [result for piece in pieces for result in piece]


def map_ranks(member: Member, steps: Steps, work: Callable[[int], Any],
              accepts: Callable[[List[Any]], bool]) -> List[Any]:
    """work(rank) as each rank, in as many passes as its collective calls need. See Parts.split()."""
    calls, splits = Exchange(), steps.splits

    def play(rank: int) -> Any:
        with calls.playing(rank) as sent:
            return work(rank), sent

    while True:
        steps.splits = splits  # Each pass draws the same random numbers.
        played = shared_map(member, steps, play, range(member.parts))
        results, sent = [each[0] for each in played], [each[1] for each in played]
        if not accepts(results):
            calls = Exchange()
        elif calls.settle(sent):
            return results


class Workers:
    """See streams.Workers."""

    def __init__(self, member: Member, steps: Steps) -> None:
        self._member, self._steps = member, steps

    def ask_ranks(self, work: Callable[[int], Any], ranks: Sequence[int]) -> List[Any]:
        member, steps = self._member, self._steps
        steps.join()
        found: Dict[int, Any] = {rank: work(rank) for rank in ranks} if steps.is_arriving else {}
        own = steps.dealt_parts

        def compute(part: int) -> bytes:
            is_first = part == member.own_parts.start
            return parcels.wrap({rank: work(rank) for rank in own() if rank in missing}) if is_first else b""

        while missing := set(ranks) - found.keys():
            for each in exchange(member, steps, compute):
                found.update(each or {})
            own = lambda: member.own_parts  # noqa: E731 - After a loss the dealt parts are out of date.
        return [found[rank] for rank in ranks]

    def open_pass(self) -> Optional[Dict[str, Any]]:
        return self._steps.open_pass()

    def tell_progress(self, text: str) -> None:
        self._member.runtime.busy()
        print(f"onward: {text}", file=sys.__stderr__, flush=True)


def _in_turns(member: Member, steps: Steps, result_of: Callable[[int], Any], count: int) -> List[Any]:
    """Under FSDP2 all workers run the model together, each with an item of its own."""
    if steps.open_call:
        steps.begin_round("map")  # says what is wrong
    collectives = steps.sharded.collectives
    results: Dict[int, Any] = {}
    while missing := [index for index in range(count) if index not in results]:
        collectives.meetings.meet()
        rank, size, own = collectives.meetings.rank, len(collectives.meetings.seats), {}
        for first in range(0, len(missing), size):
            member.runtime.busy()
            index = missing[min(first + rank, len(missing) - 1)]
            own[index] = result_of(index)
            collectives.in_round(lambda: collectives.meet_at("the end of an item of task.map()"))
        for each in exchange(member, steps, lambda part: parcels.wrap(
                own if part == member.own_parts.start else {})):
            results.update(each)
    return [results[index] for index in range(count)]


def exchange(member: Member, steps: Steps, compute: Callable[[int], bytes]) -> List[Any]:
    """The vector has the size of each part's results, and then the results that fit into their rooms."""
    parts = member.parts
    rooms = [_FIRST_BYTES] * parts
    steps.begin_round("map")
    while True:
        starts = list(itertools.accumulate((parcels.length(_KIND, each) for each in rooms), initial=parts))
        total = member.runtime.total(_KIND, starts[-1])
        if total is not None:
            vector = parcels.numbers(total)
            sizes = [int(each) for each in vector[:parts]]
            if all(size <= room for size, room in zip(sizes, rooms)):
                steps.open_call = ""
                return [parcels.unwrap(parcels.read_bytes(vector[start:], _KIND, size)) if size else None
                        for start, size in zip(starts, sizes)]
            rooms = [max(size, room) for size, room in zip(sizes, rooms)]
            continue
        for part in member.own_parts:
            content, vector = compute(part), parcels.numbers(member.runtime.contribution())
            vector.fill(0)
            vector[part] = len(content)
            if len(content) <= rooms[part]:
                parcels.write(vector[starts[part]:], _KIND, content)
            member.runtime.add(part, vector)
