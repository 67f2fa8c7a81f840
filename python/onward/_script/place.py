"""Where a script is: the loops that it is in. way.py decides how a new start comes back to such a place.

A *site* is a loop in the source, and an *entry* one execution of it. The *top* of a turn lies before the loop
takes its next item or tests its condition. A *step* ends at the first top after an update, in a loop that has
computed a gradient. Such a loop must have shown once that it goes on behind an update, so that a loop over
micro-batches does not count. Until then it is *doubted*, and its step ends once the next turn has begun.

The loops of a generator leave the stack while it is suspended. A step that a generator has computed ends in
the generator's own loop, where all variables are in running frames.
"""
import contextlib
import inspect
import itertools
import sys
import threading
import time
from typing import Any, Callable, ContextManager, Dict, Iterator, List, Optional, Set, Tuple

from . import guard, way
from .way import Action, Course, Event, Way

_MOST_EXITS = 64
_MOST_COUNTED_IN_SETUP = 64  # items of one loop; a wrapper has shown by then how many batches it holds

_main_thread: Optional[int] = None


def _never() -> bool:
    return False


is_compiling = _never  # PyTorch's own function takes this place, which torch.compile folds to True.


def is_on() -> bool:
    return not is_compiling() and threading.get_ident() == _main_thread


is_in_transform = _never  # PyTorch's own function takes this place, too.


def follows_loops() -> bool:
    """No step can end within a function that torch.func transforms: its tensors exist only there."""
    return is_on() and not is_in_transform()


def switch(on: bool) -> None:
    global _main_thread
    _main_thread = threading.get_ident() if on else None


def _is_signal(error: Any) -> bool:
    """Scripts and trainers end a training by exceptions of their own. Python and PyTorch raise failures."""
    package = str(type(error).__module__).partition(".")[0]
    return isinstance(error, StopIteration) or isinstance(error, Exception) \
        and package not in ("builtins", "torch") and not isinstance(error, (OSError, RuntimeError))


class Jump(BaseException):
    """Leaves the body of a loop in a new start."""


class Loop:
    """One entry of a loop. `goal` describes the same entry at the place that this start heads for."""
    iterator: Any = None
    pulls: Any = None  # how items are taken from the iterator; None: it is of a plain container
    course = Course.STRAY
    goal: Any = None
    top_copy: Any = None  # a light copy from the top of this turn
    head_copy: Any = None  # the weights that this turn has used before its first step
    handed: Any = None  # yields.py: the items that a generator's loop has given to code of C
    delegating_ids: Tuple[int, ...] = ()  # of the frames that pass its items on with `yield from`
    raised: Optional[Exception] = None  # the signal that has ended the loop
    first_step_turn: Optional[int] = None
    has_gradient = has_inner_steps = is_doubted = False
    is_counted = False  # A range or a comparison ends the loop, so an edit can give it further turns.
    is_in_turn = False  # The loop has not come to its next top.
    is_cut_short = False  # The newest loop with steps in it has not run out.
    has_trials = False  # An optimizer was made in it, so its turns are trainings of their own.
    turn = last_step_turn = -1
    steps_before = optimizers_before = 0  # when the loop began, and when this turn did
    unsaved_steps = most_unsaved_steps = 0  # for lack of a light copy: in this turn, and in an earlier one
    top_s = unsaved_s = 0.0

    def __init__(self, place: "Place", site: str, entry: int, frame: Any) -> None:
        self.site, self.entry, self.frame, self.place = site, entry, frame, place
        self.updates_before = self.updates_outside = place.count_updates()  # when it began, and last went on
        self.entries: Dict[str, int] = {}  # of the loops in this turn
        self.exits: Dict[str, Any] = {}  # copies from the ends of those that have trained

    @property
    def key(self) -> str:
        return f"{self.site}/{self.entry}"

    def has_run_out(self) -> bool:
        """Whether it and its inner loops have ended at a top, right behind the newest step."""
        is_generator = self.frame.f_code.co_flags & inspect.CO_GENERATOR
        return not (self.is_in_turn or self.is_cut_short or is_generator) \
            and self.turn == self.last_step_turn + 1

    def __enter__(self) -> "Loop":
        return self

    def __exit__(self, _kind: Any, error: Any, _trace: Any) -> None:
        """A new start leaves a finished training as the first start did, since other code may follow."""
        with guard.SAVING:
            self.place.leave(self, error)
        raised, self.raised = self.raised, None
        if raised is not None and error is None:
            raise raised


class Place:
    """The object `__onward__` of rewriting.py."""
    Jump = Jump

    def __init__(self, show_life: Callable[[], None], saved: Optional[Dict[str, Any]]) -> None:
        self.counted: Callable[[Any], Any] = lambda function: function
        self._follow: Callable[[Loop, Any], None] = lambda loop, items: None
        self._count_steps: Callable[[], int] = int
        self.is_lost = False  # The training has a loop that is not followed.
        self.has_update = False  # Compiled code can set a flag, but would be compiled anew for a counter.
        self.updates_by_hand = False  # No optimizer shows the updates, so each gradient counts as one.
        self.has_new_gradient = False
        self.end_head: Optional[Callable[[], None]] = None  # is called as the next step begins
        self.suspended: Dict[Loop, int] = {}  # the loops of generators that train, with the updates so far
        self.way = Way(saved) if saved else None
        self._show_life = show_life
        self._step_sites: Set[str] = set()
        self._early_sites: Set[str] = set()  # Another loop trains behind these, in the same turn.
        self._ended_sites: Set[str] = set()  # Their first end has shown whether they are early.
        self._lasting_sites: Set[str] = set()  # The generator of such a loop yields to another loop.
        self._updates = self._counted_updates = 0
        self.shows_gradients = False  # Without autograd, or in compiled code, an update stands for one.
        self._is_skipping = False
        self.ended: Optional[Loop] = None  # the newest loop that has handed out items
        self.stack = [Loop(self, "", 0, None)]
        self.stack[0].turn, self.stack[0].course = 0, Course.THERE
        if self.way:
            self.stack[0].goal, self.stack[0].exits = self.way.goals[0], self.way.goals[0]["exits"]

    def attach(self, steps: Any, saver: Any, restorer: Any, iterators: Any) -> None:
        """No loop can train before PyTorch is imported, which these parts need."""
        self._steps, self._saver, self._restorer, self._iterators = steps, saver, restorer, iterators
        self._follow, self.counted = iterators.follow, iterators.counted
        self._count_steps = lambda: iterators.step

    @property
    def is_on_the_way(self) -> bool:
        return self.way is not None

    @property
    def is_skipping(self) -> bool:
        return self._is_skipping

    @property
    def step(self) -> int:
        return self._count_steps()

    def has_steps(self, site: str) -> bool:
        """Whether steps have ended in a loop of this site, in any start."""
        return site in self._step_sites or self.way is not None and site in self.way.saved["step_sites"]

    def count_updates(self) -> int:
        if self.has_update or self.updates_by_hand and self.has_new_gradient:
            if not self.shows_gradients:
                self._mark_stack()
            self.has_update = self.has_new_gradient = False
            self._updates += 1
        return self._updates

    def has_uncounted_update(self) -> bool:
        return self.count_updates() > self._counted_updates

    def note_gradient(self) -> None:
        self.has_new_gradient = self.shows_gradients = True
        self._mark_stack()

    def _mark_stack(self) -> None:
        for loop in self.stack:
            loop.has_gradient = True
        if self.end_head:
            self.end_head()

    def describe(self) -> Dict[str, Any]:
        """The copies stay in the result as they are."""
        names = ("key", "turn", "top_copy", "head_copy", "exits", "first_step_turn", "has_inner_steps",
                 "entries")
        return {"loops": [{name: getattr(loop, name) for name in names} for loop in self.stack],
                "step_sites": sorted(self._step_sites), "early_sites": sorted(self._early_sites),
                "lasting_sites": sorted(self._lasting_sites), "updates_by_hand": self.updates_by_hand}

    # ---- called by the script. Another thread may go on with a generator, and must change nothing here.

    def enter(self, site: str) -> ContextManager[Any]:
        with guard.SAVING:
            if is_on():
                entries = self.stack[-1].entries
                entries[site] = entries.get(site, -1) + 1
                loop = Loop(self, site, entries[site], sys._getframe(1))
                loop.steps_before = self._count_steps()
                self.stack.append(loop)
                if self.way:
                    self.way.aim(self.stack)
                return loop
        return contextlib.nullcontext()

    def over(self, items: Any) -> Iterator[Any]:
        loop = self.stack[-1]
        if not is_on() or loop.iterator is not None:  # After an error in enter(), that is the outer loop.
            return iter(items)
        loop.iterator = iter(items)
        with guard.SAVING:
            is_bar = str(type(items).__module__).startswith("tqdm.")
            loop.is_counted = type(vars(items).get("iterable") if is_bar else items) is range
            self._follow(loop, items)
        return self._turns(loop)

    def _turns(self, loop: Loop) -> Iterator[Any]:
        while self.top():
            try:
                box = [guard.SAVING.around(loop.pulls.take, next, loop.iterator) if loop.pulls
                       else next(loop.iterator)]
            except StopIteration:
                return
            except Jump:  # The loop's generator has computed a step.
                self.catch()
                continue
            if not ((loop.is_doubted or self.end_head) and self.begin()):
                loop.is_in_turn = True
                yield box.pop()  # The script alone decides how long the item lives.

    def through(self, items: Any) -> Iterator[Any]:
        """Counts what a loop that does not train takes from an iterator. Each start repeats the setup, so a
        restore needs no count of all its items."""
        iterator, pulls = iter(items), None
        with guard.SAVING:
            loop = Loop(self, "", 0, None)
            loop.iterator = iterator
            self._follow(loop, items)
            pulls = loop.pulls
        if not pulls:
            return iterator
        is_setup = len(self.stack) == 1 and self._count_steps() == 0
        turns = range(_MOST_COUNTED_IN_SETUP) if is_setup else itertools.count()
        # A StopIteration ends a map. The chain then meets that end once more, as any iterator has to allow.
        counted = map(lambda _: guard.SAVING.around(loop.pulls.take, next, iterator), turns)
        return itertools.chain(counted, iterator) if is_setup else counted

    def top(self) -> bool:
        """Returns False if the loop is to end here."""
        if not is_on():
            return True
        loop = self.stack[-1]
        loop.turn, loop.is_in_turn = loop.turn + 1, False
        if loop.entries:
            loop.entries, loop.exits = {}, {}
        with guard.SAVING:
            self._show_life()
        if loop.has_gradient or self.has_update or self.way:
            with guard.SAVING:
                return self._pass_top(loop)
        return True

    def _pass_top(self, loop: Loop) -> bool:
        is_step = self.count_updates() > max(self._counted_updates, loop.updates_before) \
            and loop.has_gradient and self._updates not in self.suspended.values()
        loop.is_doubted = is_step and loop.site not in self._step_sites and not way.is_chosen(loop)
        if self.way:
            return self._steer(loop, is_step and not loop.is_doubted)
        if is_step and not loop.is_doubted:
            self._note_step(loop)
        if loop.has_inner_steps:
            turn_s, loop.top_s = time.monotonic() - loop.top_s, time.monotonic()
            with guard.SAVING:  # The other ranks' members wait for this rank's step.
                self._saver.copy_top(loop, turn_s)
        if is_step and not loop.is_doubted:
            unreachable = [each for each in self.stack[1:-1] if not self._can_reach(each)]
            if unreachable:
                with guard.SAVING:
                    self._saver.note_unreachable(unreachable[0])
            self._steps.end_step(not unreachable)
        return True

    @guard.SAVING.guarded
    def begin(self, is_counted: bool = False) -> bool:
        """The loop goes on with another turn. Returns True if a new start has to drop that turn."""
        if not is_on():
            return False
        loop = self.stack[-1]
        loop.is_in_turn, loop.is_counted = True, loop.is_counted or is_counted
        if self.end_head and not loop.has_inner_steps and self.has_steps(loop.site):
            self.end_head()
        if not loop.is_doubted:
            return False
        self._step_sites.add(loop.site)
        self._note_step(loop)
        if not self.way:
            self._steps.end_step(False)
            return False
        self._end_repeated_step(loop)
        return way.is_chosen(loop)

    @guard.SAVING.guarded
    def catch(self) -> None:
        if not self.way or self.way.find_target(self.stack) is not self.stack[-1]:
            raise Jump

    def leave(self, loop: Loop, error: Any) -> None:
        if self.stack[-1] is not loop:
            return
        try:
            if self.end_head and loop.has_inner_steps:
                self.end_head()
            loop.raised = error if _is_signal(error) and not loop.goal else None
            if error is loop.raised and is_on() and (loop.first_step_turn is not None or loop.goal):
                self._end_training(loop, self.stack[-2])
        finally:
            self.stack.pop()
            self.ended = loop if loop.handed else None
            loop.frame = loop.iterator = loop.pulls = None

    # ---- generators

    def suspend(self, frames: List[Any], is_lasting: bool) -> List[Loop]:
        """Takes the loops of generators' frames from the stack. `is_lasting`: a loop takes its items."""
        first = len(self.stack)
        while self.stack[first - 1].frame in frames:
            first -= 1
        loops = self.stack[first:]
        if loops and (self.count_updates() > loops[0].updates_outside
                      or loops[0].first_step_turn is not None):
            self.suspended[loops[0]] = self._updates
            self._lasting_sites.update(loop.site for loop in loops if is_lasting)
            for loop in loops:
                loop.delegating_ids = tuple(map(id, frames))
        del self.stack[first:]
        return loops

    @guard.SAVING.guarded
    def resume(self, loops: List[Loop]) -> None:
        """A generator that has trained skips at once to a saved place in it. A further step would meet its
        old item with the variables of a later turn, which the script has never done."""
        skips = is_on() and self.way and loops and loops[-1].first_step_turn is not None \
            and self.way.holds_item_back(self.stack) and not self.has_uncounted_update()
        for loop in loops:
            self.suspended.pop(loop, None)
            if is_on():
                loop.updates_outside = self.count_updates()
                self.stack.append(loop)
                if self.way:
                    self.way.aim(self.stack)
        if skips and self.way:
            self.way.choose(self.stack)

    # ---- the first time

    def _note_step(self, loop: Loop) -> None:
        self._counted_updates = self._updates
        self._iterators.note_step()
        for each in self.stack:
            each.is_doubted = False
            each.has_inner_steps |= each is not loop
            each.last_step_turn = each.turn - (each is loop)
            if each.first_step_turn is None:
                each.first_step_turn = each.turn
            if each.exits and each is not loop:
                self._early_sites.update(key.rpartition("/")[0] for key in each.exits)

    @staticmethod
    def _can_reach(loop: Loop) -> bool:
        return (loop.top_copy is not None or loop.first_step_turn == loop.turn) and all(loop.exits.values())

    def _end_training(self, loop: Loop, parent: Loop) -> None:
        if self.way:
            self._carry_out(loop, way.advance(loop, Event.END))
            return
        is_outermost = parent is self.stack[0]
        parent.is_cut_short = not loop.has_run_out()
        if is_outermost:
            for record in loop.pulls.records[:1] if loop.pulls else ():
                record.has_ended = False  # A longer range goes on from here.
            self._steps.end_training(loop.is_counted and not (loop.has_trials or parent.is_cut_short))
        else:
            self._steps.end_epoch()
        is_wanted = is_outermost or loop.site in self._early_sites or loop.site not in self._ended_sites
        self._ended_sites.add(loop.site)
        parent.exits[loop.key] = self._saver.copy_exit(is_outermost, is_wanted)
        if len(parent.exits) > _MOST_EXITS:
            del parent.exits[next(iter(parent.exits))]

    # ---- on the way back

    def _jump(self, current: Loop) -> None:
        assert self.way
        if self.way.find_target(self.stack) not in (None, current):
            raise Jump

    def _end_repeated_step(self, loop: Loop) -> None:
        assert self.way
        self._restorer.settle()
        self._steps.end_repeated_step()
        self._restorer.hold_baseline()
        self.way.choose(self.stack)
        self._jump(loop)

    def _steer(self, loop: Loop, is_step: bool) -> bool:
        if self._is_skipping:  # A loop of a generator that is being skipped has no say.
            return True
        if is_step and not way.is_chosen(loop):
            self._note_step(loop)
            self._end_repeated_step(loop)
        self._jump(loop)
        event = Event.TOP
        if loop.goal and loop.turn == loop.goal["turn"]:
            has_trained = loop.has_gradient and self.stack[0].first_step_turn is not None
            event = Event.GOAL_TOP if has_trained else Event.EARLY_GOAL_TOP
        return self._carry_out(loop, way.advance(loop, event))

    def _carry_out(self, loop: Loop, action: Action) -> bool:
        """Returns False if the loop is to end."""
        if action is Action.LOAD_TURN:
            self._load_turn(loop)
        elif action is Action.LOAD_EXIT:
            parent = self.stack[-2]
            copy = parent.goal["exits"].get(loop.key) if parent.course is Course.THERE else None
            if copy:
                self._restorer.load_waypoint(copy)
        elif action is Action.FAIL_SHORT:
            self._restorer.lose_way(f"the loop {loop.site} ends after {loop.turn} turns, and the saved "
                                    f"state is from its turn {loop.goal['turn']}")
        elif action is Action.FAIL_PAST:
            self._restorer.lose_way(f"the loop {loop.site} has passed its turn {loop.goal['turn']} without "
                                    "entering the loop that the saved state is from")
        return action is not Action.LEAVE

    def _load_turn(self, loop: Loop) -> None:
        assert self.way
        goal, is_last = loop.goal, loop.goal is self.way.goals[-1]
        self._is_skipping = True
        if loop.iterator is not None and (is_last or goal["top_copy"] or loop.turn < goal["turn"]):
            self._restorer.skip(loop, None if is_last else goal["top_copy"])
        loop.turn, loop.is_doubted = goal["turn"], False
        if is_last:
            self._arrive()
        elif goal["top_copy"]:
            self._restorer.load_top(goal["top_copy"], goal.get("head_copy"))
        self._is_skipping, self._counted_updates = False, self.count_updates()

    def _arrive(self) -> None:
        assert self.way
        saved = self.way.saved
        for loop, goal in zip(self.stack, self.way.goals):
            vars(loop).update({name: each for name, each in goal.items() if name != "key"})
            loop.last_step_turn, loop.is_cut_short = loop.turn - (loop is self.stack[-1]), False
        self._restorer.load()
        for loop in self.stack:
            loop.goal, loop.course = None, Course.STRAY
        self._step_sites, self._early_sites = set(saved["step_sites"]), set(saved["early_sites"])
        self._lasting_sites = set(saved.get("lasting_sites", ()))
        self.updates_by_hand, self.way = saved["updates_by_hand"], None
        self._steps.arrive()
