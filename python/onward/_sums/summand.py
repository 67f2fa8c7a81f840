"""What task.split() needs of a framework: the gradient of a part as one vector."""
from typing import Any, Callable, Iterator, Optional, Tuple

from .._runtime.member import Member, number
from .._runtime.runtime import Vector

Fill = Callable[[Vector], bool]  # writes the numbers of a part, and returns whether they are finite


class Summand:
    """The gradients of one call of split(). They fill the first `length` numbers of a vector of `kind`."""

    kind: int
    length: int
    is_piecewise = False  # The library's vectors hold all of a part, so a survivor need not compute it again.
    is_audited = False  # fingerprint() may be called.

    def weights(self, is_first: bool) -> Any:
        """The tensors that must be equal on all workers. After the first step frozen ones give a sample."""
        raise NotImplementedError

    def begin(self) -> None:
        """Is called before the first part."""

    def begin_share(self, share: range) -> bool:
        """Is called before this worker's parts, and again after a loss. False: they cannot be computed."""
        return True

    def deal(self, share: range) -> Iterator[Tuple[Optional[int], bool]]:
        """The parts that this worker computes, and for each whether the body runs even if it is empty.

        None stands for a run of the body that counts for no part.
        """
        return ((part, False) for part in share)

    def write_absence(self, vector: Vector) -> None:
        """Marks a vector of zeros, which stands for a part that cannot be computed. See widen()."""

    def end_share(self) -> None:
        """Is called after this worker's parts, or after some of them if a worker was lost."""

    def begin_part(self, weight: float) -> None:
        """Is called before each part. After a loss a part may come again."""
        raise NotImplementedError

    def add(self, gradient: Any) -> None:
        """Takes the argument of task.add()."""
        raise RuntimeError("task.add() is for pytrees; expected task.split(batch, like=parameters)")

    def fetch(self, value: Any) -> Any:
        """Takes a number or a tensor with one. The result is valid as a number inside the part's Fill."""
        return number(value)

    def fingerprint(self) -> Tuple[int, float]:
        """Before end_part(): a checksum of the bits of the part's gradient, and its norm."""
        raise NotImplementedError

    def end_part(self, weight: float, items: int) -> Fill:
        """Takes the part's gradient times `weight`, or zeros for no weight."""
        raise NotImplementedError

    def hand_in(self, member: Member, part: Optional[int], fill: Fill) -> None:
        """Gives the library a part's vector, now or in end_share(). `fill` writes the notes, too."""
        assert part is not None
        vector = member.runtime.contribution()
        fill(vector)
        member.runtime.add(part, vector)

    def widen(self, total: Vector) -> bool:
        """Returns True if all parts have to be computed again, as when the vector lacked room."""
        return False

    def end(self, total: Vector, weight: float, items: int) -> Any:
        """Takes the total, which is to be divided by `weight`. Returns task.gradient."""
        raise NotImplementedError

    def drop(self) -> Any:
        """Takes the place of end() for a batch that is skipped."""
        raise NotImplementedError
