"""Gives collective calls their results, although the ranks of one worker run one after the other.

The ranks run in *passes*. In the first, each call gets a guess: the caller's own value for every rank. After
a pass all workers know what each rank has sent, and the next pass gets that. A pass is final if every call
in it got what was sent in it. Each other pass settles at least one more call, so the passes end.
"""
import contextlib
from typing import Any, Callable, Iterator, List, Tuple, TypeVar

from .._values.copies import are_equal, clone
from .world import world

Sent = List[Tuple[str, Any]]  # by one rank: the name and the value of each call
Result = TypeVar("Result")
_MOST_PASSES = 64


def _mismatch(index: int, names: List[str]) -> RuntimeError:
    other = next(rank for rank, name in enumerate(names) if name != names[0])
    return RuntimeError(f"collective call {index + 1} is {names[0]} on rank 0, and {names[other]} on rank "
                        f"{other}; expected the same calls on all ranks")


class Exchange:
    """The collective calls of one step."""

    def __init__(self) -> None:
        self._known: List[Sent] = []  # for each call, by rank
        self._settled = self._passes = 0

    @contextlib.contextmanager
    def playing(self, rank: int) -> Iterator[Sent]:
        """One rank runs within this. The result is for settle()."""
        sent: Sent = []

        def gather(name: str, value: Any) -> List[Any]:
            index = len(sent)
            sent.append((name, clone(value)))
            known = self._known[index] if index < len(self._known) else []
            # Behind a wrong guess the ranks may have taken another branch, or padded to other sizes.
            if index < self._settled or known and all(
                    each[0] == name and getattr(each[1], "shape", None) == getattr(value, "shape", None)
                    for each in known):
                return [clone(each[1]) for each in known]
            return [clone(value) for _ in range(world.size)]

        with world.playing(rank, gather):
            yield sent

    def settle(self, sent: List[Sent]) -> bool:
        """Takes what each rank has sent in a pass. Returns whether that pass is final."""
        self._passes += 1
        for index in range(self._settled, max(map(len, sent))):
            calls = [each[index] if index < len(each) else ("missing", None) for each in sent]
            if any(name != calls[0][0] for name, _ in calls):
                raise _mismatch(index, [name for name, _ in calls])
            given = self._known[index] if index < len(self._known) else [calls[0]] * len(calls)
            if are_equal(calls, given) and len({getattr(value, "shape", None) for _, value in calls}) == 1:
                continue
            if self._passes == _MOST_PASSES:
                raise RuntimeError(f"a step has a chain of {_MOST_PASSES} calls such as {calls[0][0]}, each "
                                   "of which needs the result before it; expected fewer")
            self._known[self._settled:] = map(list, zip(*(each[self._settled:] for each in sent)))
            self._settled = index + 1
            return False
        return True


class _Reached(BaseException):
    """Ends a rank's run at the call that rank 0 waits in."""


def lead(work: Callable[[], Result], rehearse: Callable[[int], Any]) -> Result:
    """Calls work() as rank 0, for code that every worker runs between steps.

    At each collective call, rehearse(rank) runs the same code as each other rank, up to that call.
    """
    known: List[List[Any]] = []

    def ask(rank: int) -> Tuple[str, Any]:
        answers = iter(known)

        def answer(name: str, value: Any) -> List[Any]:
            for values in answers:
                return clone(values)
            raise _Reached(name, clone(value))

        try:
            with world.playing(rank, answer):
                rehearse(rank)
        except _Reached as reached:
            return reached.args[0], reached.args[1]
        return "missing", None

    def gather(name: str, value: Any) -> List[Any]:
        calls = [(name, clone(value)), *map(ask, range(1, world.size))]
        if any(each[0] != name for each in calls):
            raise _mismatch(len(known), [each[0] for each in calls])
        known.append([each[1] for each in calls])
        return clone(known[-1])

    with world.playing(None, gather):
        return work()
