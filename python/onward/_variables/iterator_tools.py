"""Takes the common iterators of itertools apart. From Python 3.14 on they have no protocol for pickling.

Each function returns a call that makes an iterator with the same items to come. A copy names the functions
`make_...`, so they keep their names and their file.
"""
import ast
import collections
import ctypes
import gc
import itertools
import operator
import sys
from typing import Any, Callable, Dict, List


def make_cycle(kept: List[Any], source: Any, taken: int) -> Any:
    cycle = itertools.cycle(itertools.chain(list(kept), source))
    collections.deque(itertools.islice(cycle, taken), 0)
    return cycle


def make_chain(*sources: Any) -> Any:
    """The last source gives iterables. Before it may stand the iterator that has begun."""
    return itertools.chain.from_iterable(itertools.chain(sources[:-1], *sources[-1:]))


def _held(iterator: Any) -> List[Any]:
    return gc.get_referents(iterator)[1:]  # The first is the class.


def _numbers(iterator: Any, count: int) -> List[int]:
    """Returns the last words of the object."""
    words = ctypes.c_ssize_t * count
    return list(words.from_address(id(iterator) + type(iterator).__basicsize__ - ctypes.sizeof(words)))


def _split_count(count: Any) -> Any:
    return itertools.count, ast.literal_eval(repr(count)[len("count"):-1] + ",)")


def _split_repeat(repeat: Any) -> Any:
    left = operator.length_hint(repeat, -1)
    return itertools.repeat, (*_held(repeat), left) if left >= 0 else tuple(_held(repeat))


def _split_cycle(cycle: Any) -> Any:
    *source, kept = _held(cycle)
    return make_cycle, (kept, source[0], len(kept)) if source else (kept, (), *_numbers(cycle, 1))


def _split_slice(part: Any) -> Any:
    following, stop, step, taken = _numbers(part, 4)
    source = _held(part)
    return itertools.islice, (*source, following - taken, None if stop < 0 else max(stop - taken, 0), step) \
        if source else ((), 0)


def _split_by_arguments(iterator: Any) -> Any:
    """Such an iterator has no state beside its two arguments, of which the function comes first."""
    return type(iterator), tuple(sorted(_held(iterator), key=lambda each: hasattr(type(each), "__next__")))


SPLITTERS: Dict[Any, Callable[[Any], Any]] = {} if sys.version_info < (3, 14) else {
    itertools.count: _split_count, itertools.repeat: _split_repeat, itertools.cycle: _split_cycle,
    itertools.islice: _split_slice, itertools.chain: lambda chain: (make_chain, tuple(_held(chain)[::-1])),
    **dict.fromkeys((itertools.starmap, itertools.filterfalse, itertools.compress), _split_by_arguments),
}
