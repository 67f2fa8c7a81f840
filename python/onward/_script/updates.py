"""Sees the gradients and the updates of a script, and finds loops around them that are not followed."""
import functools
import importlib
import inspect
import itertools
import weakref
from typing import Any, Callable, List, Optional, Set

import torch

from .._torch import torch_private
from . import guard, place, rewriting
from .._variables.control_flow import ControlFlow
from .graphs import Graphs
from .place import Loop, Place
from .state import is_of_onward, running_frames

_MOST_GRADIENTS = 1024  # After so many without a step of any optimizer, the script updates by hand.
_MOST_OUTSIDE_LOOPS, _MOST_LOOKS = 16, 4


def _is_in_other_loop(frame: Any, stack: List[Loop]) -> bool:
    """Whether a frame is in more loops than the followed ones."""
    flow, followed = ControlFlow(frame.f_code), [loop for loop in stack if loop.frame is frame]
    if not followed:
        return flow.is_in_loop(frame.f_lasti)
    return flow.count_for_loops(frame.f_lasti) > sum(loop.iterator is not None for loop in followed)


class Updates:
    def __init__(self, start: Any, where: Place, note_loss: Callable[[Any], None],
                 note_rates: Callable[[Any], None]) -> None:
        self.optimizers: Any = weakref.WeakSet()
        self.optimizers_made = 0
        self.rate: Any = None  # of the newest update
        self.before_update: Callable[[], None] = lambda: None
        self.before_first_gradient: List[Callable[[], Any]] = []
        self._start, self._place, self._note_loss, self._note_rates = start, where, note_loss, note_rates
        self._gradients = self._updates_seen = self._updates_outside_loops = 0
        self._seen_sites: Set[str] = set()  # of the innermost loops around gradients
        self._unfollowed: Optional[List[Any]] = None  # the frames in such loops at the last look
        self._looks_left = 0
        self._graphs = Graphs(where, lambda: self.before_update())
        self._hook()

    def weights(self) -> List[Any]:
        return [weight for optimizer in self.optimizers
                for group in getattr(optimizer, "param_groups", None) or ()
                for weight in group["params"]]

    def has_hooked_optimizer(self) -> bool:
        return not all(map(torch_private.has_lost_step_hooks, self.optimizers))

    def _hook(self) -> None:
        """Every way to a gradient ends in the engine of autograd, or leaves a level of its forward mode."""
        variable = torch.autograd.Variable
        engine_class: Any = type(variable._execution_engine)

        def run_backward(engine: Any, *arguments: Any, **options: Any) -> Any:
            if place.is_on():
                self._note_gradient(arguments[0] if arguments else options.get("tensors"))
            elif not place.is_compiling() and not self._place.shows_gradients:
                self._note_hidden_update()
            return engine_class.run_backward(engine, *arguments, **options)

        forward_mode: Any = importlib.import_module("torch.autograd.forward_ad")
        plain_exit = forward_mode.exit_dual_level

        @functools.wraps(plain_exit)
        def exit_dual_level(*arguments: Any, **options: Any) -> Any:
            if place.is_on() and not self.optimizers:
                self._note_gradient(None)
            return plain_exit(*arguments, **options)

        forward_mode.exit_dual_level = exit_dual_level
        variable._execution_engine = type("Engine", (engine_class,), {"run_backward": run_backward})()
        torch_private.watch_optimizers(guard.SAVING.guarded(self._note_optimizer))
        importlib.import_module("torch.optim.optimizer").register_optimizer_step_pre_hook(self._note_update)

    def _note_optimizer(self, optimizer: Any) -> None:
        self.optimizers.add(optimizer)
        self.optimizers_made += 1
        for loop in self._place.stack:
            loop.has_trials = True

    def _note_update(self, optimizer: Any, *_: Any) -> None:
        if place.is_on():
            if self._graphs.captured is not None:
                return self._graphs.defer(lambda: self._note_update(optimizer), is_update=True)
            self._prepare_update(optimizer)
        self._place.has_update = True

    @guard.SAVING.guarded
    def _prepare_update(self, optimizer: Any) -> None:
        self._gradients, self._place.updates_by_hand = 0, False
        self.optimizers.add(optimizer)
        self._note_rates(optimizer)
        self.before_update()
        if not self._place.shows_gradients:
            self._look_for_loops()
        self.rate = optimizer.param_groups[0].get("lr") if optimizer.param_groups else None

    @guard.SAVING.guarded
    def _note_gradient(self, loss: Any) -> None:
        if self._graphs.captured is not None:
            first = loss[0] if isinstance(loss, (list, tuple)) and loss else loss
            kept = first.detach() if isinstance(first, torch.Tensor) and first.numel() == 1 else None
            return self._graphs.defer(lambda: self._note_gradient(kept), is_update=False)
        self._look_for_loops()
        self._gradients += 1
        with guard.CHECK:
            self._note_loss(loss)
        self._place.count_updates()
        self._place.updates_by_hand = self._place.updates_by_hand or not self.has_hooked_optimizer() or \
            self._gradients > _MOST_GRADIENTS and self._place.stack[0].first_step_turn is None
        self._place.note_gradient()

    def _find_unfollowed(self) -> List[Any]:
        frames = running_frames(inspect.currentframe(), self._start.outermost_frame)
        if place.is_in_transform():
            frames = list(itertools.takewhile(lambda each: not torch_private.is_transform(each), frames))
        return [each for each in frames
                if rewriting.can_learn(each.f_code.co_filename) and not self._is_turn(each)
                and _is_in_other_loop(each, self._place.stack)]

    @staticmethod
    def _is_turn(frame: Any) -> bool:
        """Whether it is the function that rewriting.py makes of one turn of a comprehension."""
        if frame.f_code.co_name == "<listcomp>":
            frame = frame.f_back
        return frame.f_code.co_name == "<lambda>" and is_of_onward(frame.f_back)

    @guard.SAVING.guarded
    def _note_hidden_update(self) -> None:
        self._updates_outside_loops += 1
        if self._updates_outside_loops == _MOST_OUTSIDE_LOOPS:
            self._start.mark("unsaved")
            self._start.name_unsaved(
                "the script trains outside of any loop of its main thread, as in list(map(...)), so onward "
                "saves none of those steps. A `for` loop in the main thread avoids that")

    @guard.SAVING.guarded
    def _look_for_loops(self) -> None:
        """A loop that is still running at the gradient after an update has to be a followed one."""
        self._start.count_gradient()
        site = self._place.stack[-1].site
        has_updated, self._updates_seen = self._place.count_updates() > self._updates_seen, \
            self._place.count_updates()
        if has_updated and not site:
            self._note_hidden_update()
        if self._unfollowed is None:
            if site not in self._seen_sites:
                self._seen_sites.discard("")  # A later training may have no loop that is followed.
                while self.before_first_gradient:
                    self.before_first_gradient.pop(0)()
                self._seen_sites.add(site)
                self._unfollowed, self._looks_left = self._find_unfollowed(), _MOST_LOOKS
            return
        if not has_updated:
            return
        running = self._find_unfollowed()
        frames = [each for each in running if each in self._unfollowed]
        self._looks_left -= 1  # The first gradient may have come before the training, as in a first test.
        self._unfollowed = running if running and not frames and self._looks_left else None
        if not frames or self._place.is_on_the_way:
            return
        lessons = set().union(*(rewriting.name_lessons(each.f_code.co_filename, each.f_lineno)
                                for each in frames))
        if lessons - rewriting.learned:
            self._start.learn(lessons, sorted({each.f_code.co_filename for each in frames}))
        code = frames[0].f_code
        self._start.give_up(f"onward cannot follow the training loop in {code.co_name} ({code.co_filename}:"
                            f"{frames[0].f_lineno}), as in a coroutine or a compiled function")
