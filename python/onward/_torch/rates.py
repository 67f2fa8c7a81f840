"""Lets an edited learning rate take effect, although a saved state has the optimizer's old one.

A *base rate* is the one that the program has given to a group of an optimizer. Schedules multiply it.
"""
import gc
import weakref
from typing import Any, Callable, Dict, List, Optional, Tuple

import torch

Bases = List[Optional[float]]  # of each group
_SCHEDULES = ("LRScheduler", "_LRScheduler", "ReduceLROnPlateau")


def list_groups(optimizer: Any) -> List[Dict[str, Any]]:
    return list(getattr(optimizer, "param_groups", None) or ())


def _list_schedules(optimizer: Any) -> List[Any]:
    """A schedule may have a wrapper of the optimizer, as under Accelerate."""
    kinds = tuple(each for name, each in vars(torch.optim.lr_scheduler).items() if name in _SCHEDULES)
    return [each for each in gc.get_objects() if issubclass(type(each), kinds)
            and getattr(vars(each).get("optimizer"), "param_groups", None) is optimizer.param_groups]


def _rebase(optimizer: Any, index: int, old: float, new: float) -> None:
    """Most schedules multiply the last rate. A cosine multiplies its distance from the floor."""
    group, schedules = list_groups(optimizer)[index], _list_schedules(optimizer)
    floor = max((vars(each).get("eta_min", 0) for each in schedules if each.last_epoch > 0), default=0)
    if group["lr"] != new and old != floor:  # A rate that the training has not changed is new already.
        group["lr"] = new if group["lr"] == old else \
            floor + (group["lr"] - floor) * (new - floor) / (old - floor)
    if group.get("initial_lr") == old:
        group["initial_lr"] = new
        for name in ("max_lr", "min_lr") if "min_lr" in group else ():  # of OneCycleLR
            group[name] *= new / old
    for named in map(vars, schedules):
        for name, rate in (("base_lrs", new), ("_last_lr", group["lr"])):
            if index < len(named.get(name, ())):
                named[name][index] = rate


def take_edits(optimizer: Any, olds: Bases, news: Bases) -> List[str]:
    """Call this once the state is loaded. Returns a text for each rate that the person has edited."""
    texts = []
    for index, (group, old, new) in enumerate(zip(list_groups(optimizer), olds, news)):
        if old and new is not None and old != new:
            _rebase(optimizer, index, old, new)
            texts.append(f"the learning rate {old:.6g} has been edited to {new:.6g}, so the task "
                         f"goes on with the rate {group['lr']:.6g}")
    return texts


def _read_bases(optimizer: Any) -> Bases:
    rates = [group.get("initial_lr", group.get("lr")) for group in list_groups(optimizer)]
    return [rate if isinstance(rate, (int, float)) else None for rate in rates]


class BaseRates:
    """Of the optimizers in a loop over task.steps()."""

    def __init__(self) -> None:
        self._known: Dict[int, Tuple[Callable[[], Any], Bases]] = {}  # by the optimizers' ids

    def _set(self, optimizer: Any, bases: Bases) -> None:
        """An optimizer may be any object with param_groups, and need not allow a weak reference."""
        find: Any = weakref.ref(optimizer) if type(optimizer).__weakrefoffset__ else lambda: optimizer
        self._known[id(optimizer)] = find, bases

    def note(self, optimizers: List[Any]) -> List[Bases]:
        """Returns the rates that each optimizer had at its first call, which comes before any load."""
        for each in optimizers:
            if id(each) not in self._known or self._known[id(each)][0]() is not each:
                self._set(each, _read_bases(each))
        return [self._known[id(each)][1] for each in optimizers]

    def load(self, optimizers: List[Any], saved: List[Bases], may_be_edited: bool) -> List[str]:
        """As take_edits(). Unless the program `may_be_edited`, the saved rates hold."""
        if not may_be_edited:
            for each, bases in zip(optimizers, saved):
                self._set(each, bases)
            return []
        return [text for each in zip(optimizers, saved, self.note(optimizers)) for text in take_edits(*each)]
