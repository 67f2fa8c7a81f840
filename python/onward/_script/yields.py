"""What the generators and comprehensions that train call. rewriting.py knows this as `__onward_yields__`.

A loop that takes a generator's items is skipped with *stand-ins*: the generator yields its last item again,
and computes nothing. list(), sum() and other code of C hold what they have taken where no copy reaches. So
the generator's outermost loop keeps such items as state, and a new start yields them once it has them.
"""
import os
import sys
from typing import Any, Callable, Generator, Iterable, Iterator, List

from . import guard, place
from .place import Jump, Loop, Place

_HERE = os.path.dirname(__file__)
_MOST_ITEMS, _MOST_BYTES = 1 << 20, 1 << 28


class Handed:
    """`items` are state. The first `given` of them have reached the consumer in this start."""

    def __init__(self) -> None:
        self.items: List[Any] = []
        self.given = self.bytes = 0

    def take_backlog(self) -> List[Any]:
        backlog, self.given = self.items[self.given:], max(self.given, len(self.items))
        return backlog


class Yields:
    def __init__(self, where: Place, give_up: Callable[[str], None]) -> None:
        self._place, self._give_up = where, give_up

    def _keep(self, loop: Loop, item: Any) -> List[Any]:
        """Returns the items that the consumer is to get now."""
        handed = loop.handed = loop.handed or Handed()
        size = getattr(item, "nbytes", 0)
        handed.bytes += size if type(size) is int else 0
        if handed.bytes > _MOST_BYTES or len(handed.items) > _MOST_ITEMS:
            self._give_up(f"the generator of the loop {loop.site} has given a built-in function more items "
                          "than onward can keep; a `for` loop can take any number")
            return [*handed.take_backlog(), item]
        handed.items.append(item)
        return [] if self._place.way else handed.take_backlog()

    def _hand(self, item: Any, frame: Any) -> Generator[Any, Any, Any]:
        where = self._place
        frames = [frame]  # with those of the generators that pass the item on
        while frames[-1].f_back and frames[-1].f_back.f_code is Yields.delegate.__code__:
            frames.append(frames[-1].f_back.f_back)
        is_counted = bool(frames[-1].f_back and frames[-1].f_back.f_code.co_filename.startswith(_HERE))
        loops, trains, items, sent = [], False, [item], None
        with guard.SAVING:
            loops = where.suspend(frames, is_counted) if place.is_on() else []
            trains = bool(loops) and loops[0] in where.suspended
            if trains and not is_counted:
                items = self._keep(loops[0], item)
            elif trains and where.way and where.way.holds_item_back(where.stack):
                items = []
        del item, frame, frames  # The script alone decides how long they live.
        try:
            for index in range(len(items)):
                sent = yield items[index] if trains else items.pop()
            while trains and is_counted and where.is_skipping:
                yield items[0]
        finally:
            where.resume(loops)
        return sent

    def hand(self, item: Any) -> Generator[Any, Any, Any]:
        """Stands for `yield item`."""
        return self._hand(item, sys._getframe(1))

    def delegate(self, items: Iterable[Any]) -> Generator[Any, Any, Any]:
        """Stands for `yield from items`."""
        frame, iterator = sys._getframe().f_back, iter(items)
        go_on: Any = iterator.__next__
        given: Any = ()
        while True:
            try:
                handing = self._hand(go_on(*given), frame)
            except StopIteration as end:
                return end.value
            try:
                sent = yield from handing
                given = () if sent is None else (sent,)
                go_on = getattr(iterator, "send" if given else "__next__")
            except GeneratorExit:
                getattr(iterator, "close", int)()
                raise
            except BaseException as error:
                if not hasattr(iterator, "throw"):
                    raise
                go_on, given = iterator.throw, (error,)

    def backlog(self) -> List[Any]:
        """Follows a generator's loop, whose last items a new start may have got only at its end."""
        loop, self._place.ended = self._place.ended, None
        with guard.SAVING:
            return loop.handed.take_backlog() if loop and place.is_on() else []
        return []

    def generate(self, site: str, items: Any, turn: Callable[[Any], List[Any]]) -> Iterator[Any]:
        """Stands for one `for` of a comprehension. `turn` returns no or one iterable of results."""
        with self._place.enter(site):
            for item in self._place.over(items):
                try:
                    for results in turn(item):
                        yield from self.delegate(results)
                except Jump:
                    self._place.catch()
        yield from self.backlog()

    gather = {"ListComp": list, "SetComp": set, "DictComp": dict, "GeneratorExp": iter}
