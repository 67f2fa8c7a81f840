"""What is known of one iterator: how many items it has given, and what has decided those items."""
import gc
import itertools
import weakref
from types import GeneratorType
from typing import Any, Callable, Dict, List, Optional, Tuple

import torch
from torch.utils.data import DataLoader

from ..._variables.fields import own_dictionary
from ..._variables.generator_calls import is_expression, steady_source
from . import generators, loaders
from .teams import MOST_AHEAD

TRANSPARENT = (enumerate, zip, map, itertools.islice)  # These take one item of each source for their own.
_MOST_NOTES = 64
_numbers = itertools.count(1)


def sources_of(iterator: Any) -> List[Any]:
    if type(iterator) not in TRANSPARENT:
        return [iterator]
    inner = [
        each for part in gc.get_referents(iterator) for each in (part if type(part) is tuple else (part,))
    ]
    return [source for each in inner if hasattr(type(each), "__next__") for source in sources_of(each)]


def feeds_of(iterator: Any) -> List[Any]:
    """Returns the generators that a generator expression advances by one item for each of its own."""
    source = steady_source(iterator)
    return [feed for each in (() if source is None else sources_of(source)) if type(each) is GeneratorType
            for feed in (each, *feeds_of(each))]


def find_draws(source: Any) -> Tuple[List[Any], List[Any]]:
    """Returns what decides a loader's order: its own generators, and its samplers with an epoch."""
    owners = loaders.samplers_of(source) if issubclass(type(source), DataLoader) else []
    found = [own_dictionary(each).get("generator") for each in owners]
    return ([each for each in found if type(each) is torch.Generator],
            [each for each in owners if type(own_dictionary(each).get("epoch")) is int])


class Record:
    """The history of one iterator. `origin` is what iter() was called on, or a generator's call."""

    def __init__(self, iterator: Any, step: int, origin: Any = None) -> None:
        self.step, self.origin = step, origin
        self.ordinal = 0  # among the iterators of the same name that were met in that step
        self.name = getattr(iterator, "__qualname__", type(iterator).__name__)
        self.weak = weakref.ref(iterator) if type(iterator).__weakrefoffset__ else None
        self.strong = None if self.weak else iterator
        self.count = 0
        self.has_ended = False
        self.trains = False  # Steps end within its pulls, so it is a generator that place.py follows.
        self.number = next(_numbers)
        self.outer: Optional[int] = None  # the number of the record within whose pull its newest one was
        self.count_before_outer = 0
        self.outlives = False  # It has served several such records, or one that a restore may not advance.
        self.is_expression = is_expression(iterator)
        self.feeds: List["Record"] = []  # of feeds_of(), whose pulls no call of next() shows
        self.makers: List[Any] = []  # the records whose pull has made it, held weakly
        self.is_plain_loader = False  # DataLoader's own code has made it from `origin`.
        self.opening: Any = None  # the generators' states and the samplers' epochs before it was made
        self.notes: Dict[int, Any] = {}  # the states before each pull that changed them
        self.turn_states: Any = None  # of list_generators(), when a zip has come to this source
        self.epochs: Dict[int, List[Any]] = {}  # the epochs before each pull that found others
        self.generators: List[Any] = []  # of its loaders
        self.samplers: List[Any] = []  # those of its loaders that have an epoch
        self.fetches: Dict[int, int] = {}  # the batches that its pulls have loaded, by the dataset's id
        self.takers: List[int] = []  # of a loader's iterator: the records whose pull has taken its last batch
        self.loaders: Dict[int, Any] = {}  # the newest loader's iterator for each dataset, held weakly
        self.loader: Callable[[], Any] = lambda: None  # the newest of all
        self.loader_count = self.most_ahead = 0  # A wrapper holds fewer batches once the stream has ended.
        self.is_indexed = itertools.cycle not in map(type, sources_of(iterator))  # That keeps the batches.

    def get(self) -> Any:
        return self.weak() if self.weak else self.strong

    def list_generators(self) -> List[Any]:
        return [*generators.on_host(), *self.generators]

    def is_idle(self, fetching: List[Any]) -> bool:
        """Whether it is a source of the running pull that has had its turn, or waits for it."""
        iterator = self.get()
        if type(iterator) is GeneratorType:
            return not iterator.gi_running
        return loaders.is_loader_iterator(iterator) and not any(each is iterator for each in fetching)

    def meet_loader(self, iterator: Any) -> None:
        self.loader = self.loaders[id(iterator._dataset)] = weakref.ref(iterator)
        self.loader_count += 1
        self.is_indexed &= loaders.can_skip(iterator)
        if self.loader_count <= _MOST_NOTES:
            own_generators, samplers = find_draws(loaders.loader_of(iterator))
            self.generators += [each for each in own_generators if each not in self.generators]
            self.samplers += [each for each in samplers if not any(each is known for known in self.samplers)]

    def note(self, states: List[Any], opens: bool) -> None:
        """For the pull that has just been counted."""
        last = self.count - 1
        self.notes[last] = [opens, states]
        if all(last - back in self.notes for back in range(MOST_AHEAD + 2)):  # Each pull draws numbers.
            if not self.notes[last - MOST_AHEAD - 1][0]:
                del self.notes[last - MOST_AHEAD - 1]
        if len(self.notes) > _MOST_NOTES:
            del self.notes[next(iter(self.notes))]

    def note_epochs(self) -> None:
        epochs = [each.epoch for each in self.samplers]
        if not self.epochs or epochs != next(reversed(self.epochs.values())):
            self.epochs[self.count] = epochs
            if len(self.epochs) > _MOST_NOTES:
                del self.epochs[next(iter(self.epochs))]

    def ahead(self) -> Optional[int]:
        """How many batches the wrappers hold, or None unless one item is one batch."""
        leads = [count - self.count for count in self.fetches.values()]
        return max(leads) if leads and 0 <= min(leads) and max(leads) <= MOST_AHEAD else None
