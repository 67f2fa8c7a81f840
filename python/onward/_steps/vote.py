"""Finds the workers whose results the others contradict. Every worker gets the same answer."""
import math
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Sequence, Set

_ROUNDING = 1e-5
NORM_TOLERANCE = 0.02  # Kernels of 16 bits that add in another order stay well within this.


class Result(NamedTuple):
    """One part in one pass."""

    is_finite: bool
    host: int
    worker: int
    checksum: Optional[int] = None  # of the gradient's bits
    norm: float = 0
    processor: int = 0  # Processors of different kinds round differently.


Passes = Sequence[Sequence[Result]]


class Verdict(NamedTuple):
    """The outvoted workers."""

    workers: Set[int]
    is_lasting: bool = False  # They were wrong more than once.


def _differ(one: Result, other: Result, by_norms: bool) -> bool:
    if by_norms:
        return not math.isclose(one.norm, other.norm, rel_tol=NORM_TOLERANCE)
    return one.checksum != other.checksum


def disputed_parts(passes: Passes, by_norms: bool = False) -> List[int]:
    """The parts that got different norms, or else different bits on one kind of processor."""
    return [part for part, results in enumerate(zip(*passes))
            if any((by_norms or one.processor == other.processor) and _differ(one, other, by_norms)
                   for one in results for other in results)]


def best_shift(passes: Passes, unshifted: Sequence[Result], parts: Sequence[int]) -> int:
    """The shift that brings most of `parts` to a new host, or else to a new worker."""
    def gain(shift: int) -> int:
        return sum(all(each[part].host != unshifted[part - shift].host for each in passes)
                   + all(each[part].worker != unshifted[part - shift].worker for each in passes)
                   for part in parts)

    return max(range(len(unshifted)), key=gain)


def first_not_finite(results: Sequence[Result]) -> List[int]:
    """Each worker's first part that is not finite. Later parts may have been added to that one."""
    bad = {each.worker: part for part, each in reversed(list(enumerate(results))) if not each.is_finite}
    return sorted(bad.values())


def odd_one(values: Dict[int, Any], differ: Callable[[Any, Any], bool]) -> Optional[int]:
    """The one worker whose value differs from that of at least two others."""
    for usual in list(values.values())[:2] if len(values) > 2 else ():
        odd = [worker for worker, value in values.items() if differ(usual, value)]
        if len(odd) == 1:
            return odd[0]
    return None


def _judge(passes: Passes, voter_of: Callable[[Result], int], suspect: int,
           by_norms: bool) -> Optional[Verdict]:
    """A verdict if this voter alone explains all differences, and two others agree against it."""
    wrong: List[Result] = []
    has_majority = is_gross = False
    for part in disputed_parts(passes, by_norms):
        results = [each[part] for each in passes]
        others = [each for each in results if voter_of(each) != suspect]
        if not others or any(_differ(each, others[0], by_norms) for each in others):
            return None
        odd = [each for each in results if all(_differ(each, other, by_norms) for other in others)]
        if not odd:
            return None
        wrong += odd
        has_majority |= len(set(map(voter_of, others))) > 1
        is_gross |= not math.isclose(odd[0].norm, others[0].norm, rel_tol=_ROUNDING)
    # A kernel that is almost always deterministic would otherwise get a healthy worker blamed.
    is_sure = has_majority and (is_gross or len(wrong) >= len(passes) - 1)
    return Verdict({each.worker for each in wrong}, len(wrong) > 1) if is_sure else None


def outvote(passes: Passes, by_norms: bool = False) -> Optional[Verdict]:
    """The one worker, or the one host, that is wrong. None: there is no such culprit."""
    voters: List[Callable[[Result], int]] = [lambda each: each.worker, lambda each: each.host]
    for voter_of in voters:
        suspects = {voter_of(each[part]) for part in disputed_parts(passes, by_norms)[:1] for each in passes}
        verdicts = [verdict for each in suspects if (verdict := _judge(passes, voter_of, each, by_norms))]
        if len(verdicts) == 1:
            return verdicts[0]
    return None
