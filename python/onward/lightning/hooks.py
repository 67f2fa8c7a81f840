"""Lightning's calls of hooks, which every worker makes once, for the batches of all ranks."""
import contextlib
import dis
import functools
import inspect
from typing import Any, Callable, FrozenSet, List

import torch

from .._ranks import exchange
from .._ranks.world import world
from .._values import copies
from ..trainers.attributes import replaced
from ..trainers.beginnings import Answer, Beginnings
from ..trainers.session import Session
from . import metrics, rank_loaders, refusals
from .effects import Effects, reduce_logged
from .private import is_of_lightning, is_overridden, pl, rank_zero_only

_EPOCH_ENDS = ("on_train_epoch_end", "on_validation_epoch_end", "on_test_epoch_end")
_BEGINNINGS = ("on_fit_start", "on_train_start")
PLAYED = ("on_validation_batch_end", "on_test_batch_end")  # Each rank calls these of the module itself.
_CAREFUL_BATCHES = 4


def is_unloaded(batch: Any) -> bool:
    """Whether the batch of each rank will be loaded, and moved to the device, by itself."""
    return rank_loaders.as_one(batch) is not None


@functools.lru_cache(maxsize=None)
def _unread(function: Any) -> FrozenSet[int]:
    """The places of the arguments that a method does not look at."""
    code = inspect.unwrap(function).__code__
    used = {name for each in dis.get_instructions(code) if "FAST" in each.opname or "CLOSURE" in each.opname
            for name in (each.argval if isinstance(each.argval, tuple) else (each.argval,))}
    spec = inspect.getargs(code)
    return frozenset(at for at, name in enumerate([*spec.args[1:], *[spec.varargs] * 8]) if name not in used)


def _reads(owner: Any, name: str, place: int) -> bool:
    function = getattr(type(owner), name)
    return not is_of_lightning(function.__module__) and place not in _unread(function)


class Hooks:
    """During one fit(), validate() or test(). transfer(batch) moves a batch to the device."""

    def __init__(self, trainer: pl.Trainer, effects: Effects, transfer: Callable[[Any], Any],
                 session: Session, stack: contextlib.ExitStack) -> None:
        self._effects, self._transfer, self._warn, call = effects, transfer, session.warn, pl.trainer.call
        self._beginnings = Beginnings(session, [
            each for each in (trainer.lightning_module, *trainer.callbacks) if trainer.state.fn == "fit"
            and not all(is_of_lightning(getattr(type(each), name).__module__) for name in _BEGINNINGS)])
        stack.enter_context(replaced(call, **{
            name: functools.partial(method, getattr(call, name)) for name, method in (
                ("_call_lightning_module_hook", self._of_module), ("_call_callback_hooks", self._of_callback),
                ("_call_lightning_datamodule_hook", self._of_module))}))

    def _of_module(self, call: Any, trainer: pl.Trainer, name: str, *arguments: Any, **options: Any) -> Any:
        run, module = functools.partial(call, trainer, name, **options), trainer.lightning_module
        if name == "on_before_batch_transfer" and is_unloaded(arguments[0]):
            return arguments[0]
        if name in _BEGINNINGS and is_overridden(name, module):
            return self._begin(module, run)
        if name in PLAYED:
            return None
        if name in _EPOCH_ENDS and is_overridden(name, module):
            return self._lead(module, run)
        return self._with_batch(run, name, [module], 0, list(arguments))

    def _of_callback(self, call: Any, trainer: pl.Trainer, name: str, *arguments: Any, **options: Any) -> Any:
        run = functools.partial(call, trainer, name, **options)
        if name in _BEGINNINGS:
            with contextlib.ExitStack() as stack:
                for each in (each for each in trainer.callbacks if is_overridden(name, each, pl.Callback)):
                    stack.enter_context(replaced(each, **{
                        name: functools.partial(self._begin, each, getattr(each, name))}))
                return run(*arguments)
        if name in ("on_train_batch_start", "on_train_batch_end", *_EPOCH_ENDS, "on_train_end"):
            self._beginnings.follow_role()
        return self._with_batch(run, name, trainer.callbacks, 2, list(arguments))

    def _begin(self, owner: Any, hook: Callable[..., Any], *arguments: Any) -> Any:
        def call() -> Any:
            with replaced(rank_zero_only, rank=Answer(rank_zero_only.rank)):
                return hook(*arguments)

        return self._beginnings.call(owner, call)

    def _with_batch(self, run: Any, name: str, owners: List[Any], first: int, arguments: List[Any]) -> Any:
        """A hook around a batch gets that of rank 0, if it looks at it."""
        place = {"batch_start": 0, "batch_end": 1}.get(name.split("_", 2)[-1])
        if place is None or not any(_reads(each, name, first + at) for each in owners for at in {0, place}):
            return run(*arguments)
        batch, before = rank_loaders.as_one(arguments[place]), None
        if batch is not None and any(_reads(each, name, first + place) for each in owners):
            arguments[place] = self._transfer(batch.load(0))
            before = copies.clone(arguments[0]) if place == 0 and arguments[1] < _CAREFUL_BATCHES else None

        def refuse(call: str, _value: Any) -> List[Any]:
            refusals.refuse({f"{call} in {name}()": True}, "that call in the step")
            return []

        counts = [each.update_count for each in self._effects.metrics.values()]
        with world.playing(None, refuse):
            result = run(*arguments)
        is_changed = before is not None and not copies.are_equal(before, arguments[0])
        refusals.refuse({f"a change of the batch in {name}()": is_changed}, "on_after_batch_transfer()")
        if any(each.update_count > old for each, old in zip(self._effects.metrics.values(), counts)):
            self._warn(f"{name}() updates a metric with the batch of rank 0 alone; the step sees all ranks")
        return result

    def _lead(self, module: pl.LightningModule, run: Callable[[], Any]) -> Any:
        """The end of an epoch may gather what each rank has appended or counted."""
        changes, found, log = self._effects.changes, self._effects.metrics.values(), module.log
        changes.begin()
        states = copies.clone([metrics.dump(each) for each in found]) if changes.ranks_differ else []

        def log_of_all(name: str, value: Any, *arguments: Any, **options: Any) -> None:
            if options.get("sync_dist") and not options.get("rank_zero_only") \
                    and not isinstance(value, torch.nn.Module):
                values = world.all_gather(f"self.log({name!r})", value)
                value = reduce_logged(values, options.get("reduce_fx", "mean"), [1] * len(values))
            if world.played is None:
                log(name, value, *arguments, **options)

        def rehearse(_rank: int) -> None:
            with contextlib.ExitStack() as stack:
                stack.enter_context(replaced(module, _current_fx_name=module._current_fx_name))
                stack.enter_context(replaced(pl.utilities.rank_zero_only, rank=1))
                for each, state in zip(found, states):
                    stack.enter_context(replaced(each, **copies.clone(state)))
                stack.enter_context(changes.recording())
                run()

        with replaced(module, log=_Picklable(log_of_all, log)):
            return exchange.lead(run, rehearse) if changes.ranks_differ else run()


class _Picklable:
    """Stands in for a method of a module that a hook may save or copy."""

    def __init__(self, function: Callable[..., Any], method: Any) -> None:
        self._function, self._method = function, method

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        return self._function(*arguments, **options)

    def __reduce__(self) -> Any:
        return self._method.__reduce__()
