"""Answers a script's questions about its rank and the number of ranks.

Within a part, the process *plays* one rank. Outside, every worker computes what rank 0 would compute, and
only the writer passes a test for rank 0.
"""
import contextlib
import operator
import os
import sys
from typing import Any, Callable, Iterator, List, Optional, Tuple

VARIABLE = "ONWARD_RANKS"
TORCHRUN_VARIABLES = ("WORLD_SIZE", "RANK", "LOCAL_RANK")
FRAMEWORKS = ("torch", "torchmetrics", "onward", "accelerate", "transformers", "peft", "trl", "lightning",
              "sentence_transformers", "pytorch_lightning", "lightning_fabric", "lightning_utilities")
# The functions of those packages by which a script asks for its rank, and onward's own wrappers of them.
_GETTERS = ("global_rank", "local_rank", "process_index", "local_process_index", "function", "get")
Gather = Callable[[str, Any], List[Any]]  # gets a collective's name and this rank's value; gives all values


class World:
    """A process has one of these."""

    def __init__(self) -> None:
        self.size = 0  # 0: the task has no ranks, and cuts its batches
        self.has_task = False
        self.played: Optional[int] = None
        self.gather: Optional[Gather] = None  # None: the other ranks cannot be asked here
        self.questions = 0  # counts the calls of rank()
        self.main_questions = 0  # counts those of is_main()
        self.numbers = 0  # the script's own Ranks that it may have used as a number, and not just compared
        self.workers: Any = None  # a streams.Workers
        self.is_writer: Callable[[], bool] = lambda: True
        self.share: Callable[[Any], Any] = lambda value: value  # waits for the writer, and gives its value
        self.write: Callable[[Callable[[], Any]], Any] = lambda work: work()  # on the writer alone

    def rank(self) -> int:
        """The rank that is played, or else a Rank."""
        self.questions += 1
        if self.played is not None:
            return self.played
        frame: Any = sys._getframe()
        while frame.f_back and frame.f_back.f_globals.get("__name__", "").partition(".")[0] in FRAMEWORKS:
            frame = frame.f_back
        rank = Rank()
        rank.is_of_script = frame.f_code.co_name in _GETTERS
        self.numbers += rank.is_of_script
        return rank

    def has_taken_number(self) -> bool:
        """Whether the script may have chosen its data by the rank that it has outside of a part."""
        return self.numbers > 0

    def is_main(self) -> bool:
        """Whether the script may write files and logs here."""
        self.main_questions += 1
        return self.is_writer() if self.played is None else self.played == 0

    def all_gather(self, name: str, value: Any) -> List[Any]:
        """The value of each rank. Outside of a step all ranks hold the same values."""
        return self.gather(name, value) if self.gather else [value] * max(self.size, 1)

    @contextlib.contextmanager
    def playing(self, rank: Optional[int], gather: Optional[Gather] = None) -> Iterator[None]:
        """Makes this process one rank for a while."""
        outer = self.played, self.gather
        self.played, self.gather = rank, gather
        try:
            yield
        finally:
            self.played, self.gather = outer


world = World()


def _comparison(compare: Callable[[Any, Any], Any]) -> Any:
    def compare_rank(self: "Rank", other: Any) -> Any:
        self.was_compared = True
        return compare(int(not world.is_main()) if world.played is None else world.played, other)
    return compare_rank


class Rank(int):
    """The rank outside of a part. It counts as 0 in a seed, an index or a device, so the workers stay alike.

    In a comparison it is 0 on the writer and 1 elsewhere, also after another worker has become the writer.
    """

    __eq__, __ne__ = _comparison(operator.eq), _comparison(operator.ne)
    __lt__, __le__ = _comparison(operator.lt), _comparison(operator.le)
    __gt__, __ge__ = _comparison(operator.gt), _comparison(operator.ge)
    __hash__ = int.__hash__
    is_of_script = was_compared = False

    def __del__(self, world: World = world) -> None:  # The module's globals may be gone by then.
        world.numbers -= self.is_of_script and self.was_compared

    def __bool__(self) -> bool:
        self.was_compared = True
        return not world.is_main()

    def __deepcopy__(self, _memo: Any) -> "Rank":
        return self

    def __reduce__(self) -> Tuple[Any, ...]:
        return int, (0,)


def choose_size(told: Optional[int]) -> int:
    """The number of ranks from the code or from `onward run --ranks', or 0 for none."""
    text = os.environ.get(VARIABLE, "")
    if text and not (text.isdecimal() and int(text) > 0):
        raise ValueError(f"{VARIABLE} is {text!r}; expected a number of at least 1")
    if told is not None and (type(told) is not int or told < 1):
        raise ValueError(f"ranks is {told!r}; expected a number of at least 1")
    if told and text and told != int(text):
        raise ValueError(f"the program says ranks={told}, and its command --ranks {text}; expected one "
                         "number")
    return told or int(text or 0)


@contextlib.contextmanager
def without_torchrun() -> Iterator[None]:
    """Hides the variables that --ranks has set for the script, from code that would look for processes."""
    hidden = {name: os.environ.pop(name) for name in TORCHRUN_VARIABLES
              if name in os.environ and VARIABLE in os.environ}
    try:
        yield
    finally:
        os.environ.update(hidden)
