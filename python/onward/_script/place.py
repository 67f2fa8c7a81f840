"""Where a script is: the loops that it is in. Also steers a new start back to such a place.

A *site* is a loop in the source, and an *entry* one execution of it. The *top* of a turn lies before the loop
takes its next item or tests its condition. A *step* ends at the first top after an update, in a loop that has
computed a gradient. Such a loop must have shown once that it goes on behind an update, so that a loop over
micro-batches does not count.

A new start computes one step in each loop that it enters, so that all lazy things exist. It then leaves the
loops that had ended, and skips to the right turn of the others, from the outermost inward.
"""
import sys
import threading
import time
from typing import Any, Callable, Dict, Iterator, List, Optional, Protocol, Set

_ALIVE_S = 1.0
_MOST_EXITS = 64

_main_thread: Optional[int] = None


def _never() -> bool:
    return False


is_compiling = _never  # PyTorch's own function takes this place, which torch.compile folds to True.


def is_on() -> bool:
    return not is_compiling() and threading.get_ident() == _main_thread


def switch(on: bool) -> None:
    global _main_thread
    _main_thread = threading.get_ident() if on else None


class Jump(BaseException):
    """Leaves the body of a loop in a new start."""


class Loop:
    """One entry of a loop. `goal` describes the same entry at the place that this start heads for."""
    iterator: Any = None
    pulls: Any = None  # how items are taken from the iterator; None: it is of a plain container
    goal: Optional[Dict[str, Any]] = None
    top_copy: Any = None  # a light copy from the top of this turn
    first_step_turn: Optional[int] = None
    has_gradient = has_inner_steps = skips = leaves = is_doubted = False
    turn = -1
    top_s = 0.0

    def __init__(self, place: "Place", site: str, entry: int, frame: Any) -> None:
        self.site, self.entry, self.frame, self._place = site, entry, frame, place
        self.updates_before = place.count_updates()
        self.entries: Dict[str, int] = {}  # of the loops in this turn
        self.exits: Dict[str, Any] = {}  # light copies from the ends of those that have trained

    @property
    def key(self) -> str:
        return f"{self.site}/{self.entry}"

    def __enter__(self) -> None:
        pass

    def __exit__(self, error: Any, *_: Any) -> None:
        self._place.leave(self, error)


class Listener(Protocol):
    def end_step(self, can_save: bool) -> None: ...
    def end_repeated_step(self) -> None: ...
    def copy_lightly(self, turn_s: Optional[float]) -> Any: ...
    def load_lightly(self, copy: Any) -> None: ...
    def skip(self, loop: Loop, copy: Any) -> None: ...
    def arrive(self) -> None: ...
    def lose_way(self, text: str) -> None: ...


class Place:
    """The object `__onward__` of rewriting.py."""
    Jump = Jump

    _listener: Listener

    def __init__(self, show_life: Callable[[], None], saved: Optional[Dict[str, Any]]) -> None:
        self.counted: Callable[[Any], Any] = lambda function: function
        self._follow: Callable[[Loop, Any], None] = lambda loop, items: setattr(loop, "iterator", iter(items))
        self.is_lost = False  # The training has a loop that is not followed.
        self.has_update = False  # Compiled code can set a flag, but would be compiled anew for a counter.
        self.updates_by_hand = False  # No optimizer shows the updates, so each gradient counts as one.
        self.has_new_gradient = False
        self._show_life, self._saved = show_life, saved
        self._goals: List[Dict[str, Any]] = saved["loops"] if saved else []
        self._step_sites: Set[str] = set()
        self._early_sites: Set[str] = set()  # Another loop trains behind these, in the same turn.
        self._updates = self._counted_updates = 0
        self._target: Optional[Loop] = None
        self._alive_s = 0.0
        self.stack = [Loop(self, "", 0, None)]
        self.stack[0].turn = 0
        if saved:
            self.stack[0].goal, self.stack[0].exits = self._goals[0], self._goals[0]["exits"]

    def attach(self, steps: Any, saver: Any, restorer: Any, iterators: Any) -> None:
        """No loop can train before PyTorch is imported, which the listener needs."""
        self._listener, self._saver, self._restorer = steps, saver, restorer
        self._follow, self.counted = iterators.follow, iterators.counted

    @property
    def is_on_the_way(self) -> bool:
        return bool(self._goals)

    def count_updates(self) -> int:
        if self.has_update or self.updates_by_hand and self.has_new_gradient:
            self.has_update = self.has_new_gradient = False
            self._updates += 1
        return self._updates

    def has_uncounted_update(self) -> bool:
        return self.count_updates() > self._counted_updates

    def note_gradient(self) -> None:
        self.has_new_gradient = True
        for loop in self.stack:
            loop.has_gradient = True

    def describe(self) -> Dict[str, Any]:
        """The light copies stay in the result as they are."""
        loops = [{"key": loop.key, "turn": loop.turn, "top_copy": loop.top_copy, "exits": loop.exits,
                  "first_step_turn": loop.first_step_turn, "has_inner_steps": loop.has_inner_steps,
                  "entries": loop.entries} for loop in self.stack]
        return {
            "loops": loops,
            "step_sites": sorted(self._step_sites),
            "early_sites": sorted(self._early_sites),
            "updates_by_hand": self.updates_by_hand,
        }

    # ---- called by the script

    def enter(self, site: str) -> Loop:
        parent = self.stack[-1]
        entry = parent.entries[site] = parent.entries.get(site, -1) + 1
        loop = Loop(self, site, entry, sys._getframe(1))
        depth = len(self.stack)
        if parent.goal and parent.turn == parent.goal["turn"] and depth < len(self._goals) \
                and self._goals[depth]["key"] == loop.key:
            loop.goal = self._goals[depth]
        self.stack.append(loop)
        return loop

    def over(self, items: Any) -> Iterator[Any]:
        loop = self.stack[-1]
        self._follow(loop, items)
        return self._turns(loop)

    def _turns(self, loop: Loop) -> Iterator[Any]:
        while self.top():
            try:
                box = [loop.pulls.take(loop.iterator) if loop.pulls else next(loop.iterator)]
            except StopIteration:
                return
            if not (loop.is_doubted and self.begin()):
                yield box.pop()  # The script alone decides how long the item lives.

    def top(self) -> bool:
        """Returns False if the loop is to end here."""
        loop = self.stack[-1]
        loop.turn += 1
        if loop.entries:
            loop.entries, loop.exits = {}, {}
        if time.monotonic() > self._alive_s:
            self._alive_s = time.monotonic() + _ALIVE_S
            self._show_life()
        if not loop.has_gradient or not is_on():
            return True
        is_step = self.count_updates() > max(self._counted_updates, loop.updates_before)
        loop.is_doubted = is_step and loop.site not in self._step_sites and not (loop.skips or loop.leaves)
        if self._goals:
            return self._steer(loop, is_step and not loop.is_doubted)
        if loop.has_inner_steps:
            turn_s, loop.top_s = time.monotonic() - loop.top_s, time.monotonic()
            loop.top_copy = self._saver.copy_lightly(turn_s)
        if is_step and not loop.is_doubted:
            self._note_step(loop)
            self._listener.end_step(all(map(self._can_reach, self.stack[1:-1])))
        return True

    def begin(self) -> bool:
        """The loop goes on with another turn. Returns True if a new start has to drop that turn."""
        loop = self.stack[-1]
        if not loop.is_doubted:
            return False
        loop.is_doubted = False
        self._step_sites.add(loop.site)
        self._note_step(loop)
        if not self._goals:
            self._listener.end_step(False)
            return False
        self._listener.end_repeated_step()
        return self._choose_target(loop)

    def catch(self) -> None:
        if self.stack[-1] is not self._target:
            raise Jump

    def leave(self, loop: Loop, error: Any) -> None:
        parent = self.stack[-2]
        try:
            if loop.first_step_turn is not None and error is None and is_on():
                self._end_training(loop, parent)
        finally:
            self.stack.pop()
            loop.frame = loop.iterator = loop.pulls = None

    # ---- the first time

    def _note_step(self, loop: Loop) -> None:
        self._counted_updates = self._updates
        for each in self.stack:
            each.has_inner_steps |= each is not loop
            if each.first_step_turn is None:
                each.first_step_turn = each.turn
            if each.exits and each is not loop:
                self._early_sites.update(key.rpartition("/")[0] for key in each.exits)

    @staticmethod
    def _can_reach(loop: Loop) -> bool:
        return loop.top_copy is not None or loop.first_step_turn == loop.turn

    def _end_training(self, loop: Loop, parent: Loop) -> None:
        if self._goals:
            if loop.goal:
                self._restorer.lose_way(f"the loop {loop.site} ends after {loop.turn} turns, and the saved "
                                        f"state is from its turn {loop.goal['turn']}")
            copy = parent.goal["exits"].get(loop.key) if parent.goal else None
            if copy:
                self._restorer.load_lightly(copy)
            return
        if parent is self.stack[0]:
            self._listener.end_training()
        else:
            self._listener.end_epoch()
        is_wanted = parent is self.stack[0] or loop.site in self._early_sites
        parent.exits[loop.key] = self._saver.copy_lightly(None) if is_wanted else None
        if len(parent.exits) > _MOST_EXITS:
            del parent.exits[next(iter(parent.exits))]

    # ---- on the way back

    def _choose_target(self, current: Loop) -> bool:
        """Finds the outermost loop that is not where it should be. Returns True if that is `current`."""
        for loop in self.stack[1:]:
            if loop.goal and loop.turn == loop.goal["turn"]:
                continue
            if loop.goal and loop.turn > loop.goal["turn"]:
                self._restorer.lose_way(
                    f"the loop {loop.site} has passed its turn {loop.goal['turn']} without "
                    "entering the loop that the saved state is from"
                )
            loop.skips, loop.leaves, self._target = bool(loop.goal), not loop.goal, loop
            if loop is not current:
                raise Jump
            return True
        return False

    def _steer(self, loop: Loop, is_step: bool) -> bool:
        if is_step and not (loop.skips or loop.leaves):
            self._note_step(loop)
            self._listener.end_repeated_step()
            self._choose_target(loop)
        goal = loop.goal
        if loop.is_doubted and self.stack[0].first_step_turn is None:
            return True  # The first step ends behind the top, as in the first start.
        if loop.leaves or not goal or not (loop.skips or loop.turn == goal["turn"]):
            return not loop.leaves
        self._counted_updates, loop.is_doubted = self._updates, False
        if loop.skips and loop.iterator is not None:
            self._restorer.skip(loop, None if goal is self._goals[-1] else goal["top_copy"])
        loop.skips, loop.turn, loop.top_copy = False, goal["turn"], goal["top_copy"]
        if goal is self._goals[-1]:
            self._arrive()
        elif loop.top_copy:
            self._restorer.load_lightly(loop.top_copy)
        return True

    def _arrive(self) -> None:
        assert self._saved
        for loop, goal in zip(self.stack, self._goals):
            vars(loop).update(
                {name: goal[name] for name in ("exits", "entries", "first_step_turn", "has_inner_steps")}
            )
            loop.goal = None
        self._step_sites, self._early_sites = set(self._saved["step_sites"]), set(self._saved["early_sites"])
        self.updates_by_hand, self._goals = self._saved["updates_by_hand"], []
        self._restorer.load()
        self._listener.arrive()
