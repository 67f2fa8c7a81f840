"""The way of a new start back to a saved place, as a state machine without effects. place.py has the words.

A new start computes one step in each loop that it enters, so that all lazy things exist. After that step the
outermost loop that is not at its goal is *chosen*: the script drops the running turn, and that loop ends or
skips at its next top.
"""
import enum
from typing import Any, Dict, List, Optional, Tuple


class Course(enum.Enum):
    """The state of one loop."""
    STRAY = "the saved place is not in this loop"
    LEAVING = "a stray loop that has been chosen"
    BEHIND = "the saved place is in a later turn"
    SKIPPING = "a loop that is behind, and has been chosen"
    THERE = "the saved place is in this turn"


class Event(enum.Enum):
    TOP = "of another turn than the goal's"
    GOAL_TOP = "of the goal's turn"
    EARLY_GOAL_TOP = "the same, before the loop has trained: the turns so far have all run"
    GOAL_RESUMED = "the loop's generator goes on within the goal's turn"
    CHOSEN = "a step has ended"
    END = "the loop has ended"


class Action(enum.Enum):
    RUN = "the script goes on"
    LEAVE = "the loop ends at this top"
    LOAD_TURN = "skip to the goal's turn, and load the copy from its top"
    LOAD_EXIT = "load the copy from the loop's end"
    FAIL_SHORT = "the loop has too few turns"
    FAIL_PAST = "the goal's turn has not entered the next loop"


_TRANSITIONS: Dict[Tuple[Course, Event], Tuple[Course, Action]] = {
    (Course.STRAY, Event.TOP): (Course.STRAY, Action.RUN),
    (Course.STRAY, Event.CHOSEN): (Course.LEAVING, Action.RUN),
    (Course.STRAY, Event.END): (Course.STRAY, Action.LOAD_EXIT),
    (Course.LEAVING, Event.TOP): (Course.LEAVING, Action.LEAVE),
    (Course.LEAVING, Event.CHOSEN): (Course.LEAVING, Action.RUN),
    (Course.LEAVING, Event.END): (Course.LEAVING, Action.LOAD_EXIT),
    (Course.BEHIND, Event.TOP): (Course.BEHIND, Action.RUN),
    (Course.BEHIND, Event.GOAL_TOP): (Course.THERE, Action.LOAD_TURN),
    (Course.BEHIND, Event.EARLY_GOAL_TOP): (Course.THERE, Action.RUN),
    (Course.BEHIND, Event.GOAL_RESUMED): (Course.THERE, Action.RUN),
    (Course.BEHIND, Event.CHOSEN): (Course.SKIPPING, Action.RUN),
    (Course.BEHIND, Event.END): (Course.BEHIND, Action.FAIL_SHORT),
    (Course.SKIPPING, Event.TOP): (Course.THERE, Action.LOAD_TURN),
    (Course.SKIPPING, Event.GOAL_TOP): (Course.THERE, Action.LOAD_TURN),
    (Course.SKIPPING, Event.CHOSEN): (Course.SKIPPING, Action.RUN),
    (Course.SKIPPING, Event.END): (Course.SKIPPING, Action.FAIL_SHORT),
    (Course.THERE, Event.TOP): (Course.THERE, Action.FAIL_PAST),
    (Course.THERE, Event.END): (Course.THERE, Action.FAIL_PAST),
}
_CHOSEN = (Course.LEAVING, Course.SKIPPING)


def advance(loop: Any, event: Event) -> Action:
    loop.course, action = _TRANSITIONS[loop.course, event]
    return action


def is_chosen(loop: Any) -> bool:
    return loop.course in _CHOSEN


class Way:
    """`saved` is what Place.describe() gave. Each method takes the stack of the running loops."""

    def __init__(self, saved: Dict[str, Any]) -> None:
        self.saved = saved
        self.goals: List[Dict[str, Any]] = saved["loops"]
        self._lasting_sites = set(saved.get("lasting_sites", ()))

    def aim(self, stack: List[Any]) -> None:
        """Gives the innermost loop its goal, if the saved place is in it."""
        loop, depth = stack[-1], len(stack) - 1
        if loop.course is Course.STRAY and stack[-2].course is Course.THERE and depth < len(self.goals) \
                and self.goals[depth]["key"] == loop.key:
            loop.course, loop.goal = Course.BEHIND, self.goals[depth]
            if loop.turn == loop.goal["turn"] and depth + 1 < len(self.goals):
                advance(loop, Event.GOAL_RESUMED)

    def choose(self, stack: List[Any]) -> None:
        """A step has ended."""
        for loop in stack:
            if loop.course is not Course.THERE:
                advance(loop, Event.CHOSEN)
                break
        barrier = self._find_barrier(stack)
        if barrier is not None and barrier + 1 < len(stack):
            advance(stack[barrier + 1], Event.CHOSEN)

    def _find_barrier(self, stack: List[Any]) -> Optional[int]:
        """A jump out of a generator would end it. So a generator that has to last goes on until it yields.
        One that the chosen loop drains with `yield from` would end in this turn anyway."""
        chosen = next(filter(is_chosen, stack), None)
        return max((depth for depth, loop in enumerate(stack) if chosen and depth > stack.index(chosen)
                    and loop.site in self._lasting_sites and loop.frame is not chosen.frame
                    and id(chosen.frame) not in loop.delegating_ids), default=None)

    def find_target(self, stack: List[Any]) -> Any:
        """Returns the loop at whose next top the script has to go on, or None."""
        return next(filter(is_chosen, stack[(self._find_barrier(stack) or 0) + 1:]), None)

    def holds_item_back(self, stack: List[Any]) -> bool:
        """Whether a generator's item would take the innermost loop past the turn that the place is in."""
        return stack[-1].course is Course.THERE and len(stack) < len(self.goals) and \
            self.goals[len(stack)]["key"].rpartition("/")[0] in self._lasting_sites
