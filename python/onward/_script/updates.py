"""Sees the gradients and the updates of a script, and finds loops around them that are not followed."""
import dis
import functools
import importlib
import inspect
import weakref
from typing import Any, Callable, List, Optional

import torch

from . import place, rewriting
from .place import Place
from .state import running_frames

_MOST_GRADIENTS = 1024  # After so many without a step of any optimizer, the script updates by hand.


def _is_in_loop(frame: Any) -> bool:
    return any(each.opcode in (*dis.hasjrel, *dis.hasjabs) and each.argval <= frame.f_lasti <= each.offset
               for each in dis.get_instructions(frame.f_code))


class Updates:
    def __init__(self, start: Any, where: Place, note_loss: Callable[[Any], None]) -> None:
        self.optimizers: Any = weakref.WeakSet()
        self.rate: Any = None  # of the newest update
        self.before_update: Callable[[], None] = lambda: None
        self._start, self._place, self._note_loss = start, where, note_loss
        self._gradients = 0
        self._unfollowed: Optional[List[Any]] = None  # the frames in such loops at the first gradient
        self._has_looked = bool(start.manifest)
        self._hook()

    def weights(self) -> List[Any]:
        return [weight for optimizer in self.optimizers for group in optimizer.param_groups
                for weight in group["params"]]

    def _hook(self) -> None:
        def watched(plain: Any, first: str) -> Any:
            @functools.wraps(plain)
            def differentiate(*arguments: Any, **options: Any) -> Any:
                if place.is_on():
                    self._note_gradient(arguments[0] if arguments else options.get(first))
                return plain(*arguments, **options)
            return differentiate

        plain_init = torch.optim.Optimizer.__init__

        @functools.wraps(plain_init)
        def init(optimizer: Any, *arguments: Any, **options: Any) -> None:
            plain_init(optimizer, *arguments, **options)
            self.optimizers.add(optimizer)

        torch.autograd.backward = watched(torch.autograd.backward, "tensors")
        torch.autograd.grad = watched(torch.autograd.grad, "outputs")
        torch.optim.Optimizer.__init__ = init
        importlib.import_module("torch.optim.optimizer").register_optimizer_step_pre_hook(self._note_update)

    def _note_update(self, optimizer: Any, *_: Any) -> None:
        self._place.has_update = True
        if place.is_on():
            self.before_update()
            self.optimizers.add(optimizer)
            self._gradients, self._place.updates_by_hand = 0, False
            self.rate = optimizer.param_groups[0].get("lr") if optimizer.param_groups else None

    def _note_gradient(self, loss: Any) -> None:
        if not self._has_looked and not self._place.is_on_the_way:
            self._look_for_loops()
        self._gradients += 1
        self._note_loss(loss)
        self._place.count_updates()
        self._place.updates_by_hand = not self.optimizers or \
            self._gradients > _MOST_GRADIENTS and self._place.stack[0].first_step_turn is None or self._place.updates_by_hand
        self._place.note_gradient()

    def _look_for_loops(self) -> None:
        """A loop that is still running at the gradient after an update has to be a followed one."""
        if self._unfollowed is not None and not self._place.count_updates():
            return
        followed = {loop.frame for loop in self._place.stack}
        frames = [
            each
            for each in running_frames(inspect.currentframe(), self._start.outermost_frame)
            if each not in followed and rewriting.can_learn(each.f_code.co_filename) and _is_in_loop(each)
        ]
        if self._unfollowed is None:
            self._unfollowed = frames
            return
        frames, self._unfollowed, self._has_looked = (
            [each for each in frames if each in self._unfollowed],
            [],
            True,
        )
        paths = sorted({each.f_code.co_filename for each in frames} - rewriting.followed - rewriting.learned)
        if paths:
            self._start.learn(paths)
        if frames:
            code = frames[0].f_code
            self._start.warn(
                f"no state is saved, and a failure begins anew: onward cannot follow the training loop "
                f"in {code.co_name} ({code.co_filename}), as in a generator or a compiled function"
            )
            self._place.is_lost = True
