"""Finds the objects that a restore must not load in place, since a holder that it does not load keeps them.

A variable may hold a batch that itertools.cycle keeps too. The saved value of that variable is another batch.
An object that such a holder has by a name, as a generator has its dataset, is the same in each step.
"""
import collections
import gc
from types import CellType, FrameType, FunctionType, GeneratorType
from typing import Any, Dict, Iterable, List, Set, Tuple

import torch

from . import fields, frames, memory, protocol
from .baseline import Baseline, is_heavy
from .fields import is_a
from .rules import SCALARS, Kind, kind_of

_SOURCES = (torch.utils.data.Dataset, torch.utils.data.Sampler, torch.utils.data.DataLoader)
_OF_WORKERS = ("__next__", "__call__", "__exit__")  # An object with such a method is no data.


def _split_variables(frame: Any) -> Tuple[List[Any], List[Any]]:
    """Returns what a function was given, and its other variables."""
    code, variables = frame.f_code, frames.read(frame)
    given = {*code.co_varnames[:code.co_argcount + code.co_kwonlyargcount], *code.co_freevars}
    return ([each for name, each in variables.items() if name in given],
            [each for name, each in variables.items() if name not in given])


def _look_into(value: Any, given: Set[int]) -> Tuple[Iterable[Any], Iterable[Any]]:
    """Returns what an object holds by a name, and what it keeps as one of many."""
    kind, how = type(value), kind_of(type(value))
    if kind is GeneratorType:
        if value.gi_running or not value.gi_frame:  # A copy has the variables of a running function.
            return (), ()
        arguments, others = _split_variables(value.gi_frame)
        given.update(map(id, arguments))
        held = [each for part in gc.get_referents(value)
                for each in (gc.get_referents(part) if type(part) is FrameType else (part,))]
        return held, [each for each in others if is_a(each, torch.Tensor)]
    if how is Kind.ITERATOR or kind is CellType:
        return [*fields.read(value).values(), *protocol.referents(value)], ()
    if how is Kind.OPAQUE:
        return fields.read(value).values(), protocol.referents(value)
    if how is not Kind.OBJECT or kind is FunctionType or kind is dict and "__spec__" in value:
        return (), ()
    items = value if is_a(value, (set, frozenset)) else fields.items_of(value)
    return fields.read(value).values(), items or ()


def find(holders: Iterable[Any], running: Iterable[Any], baseline: Baseline) -> Dict[int, Any]:
    """Returns such objects by their ids, and their storages by their addresses. `running` are frames."""
    given = {id(each) for frame in running for each in _split_variables(frame)[0]}
    seen: Tuple[Dict[int, Any], Dict[int, Any]] = {}, {}  # what is held by a name, and what is kept
    pending = collections.deque((each, False) for each in holders)
    while pending:
        value, is_kept = pending.popleft()
        is_kept = is_kept and not (is_a(value, _SOURCES) or any(
            name in vars(each) for each in type(value).__mro__ for name in _OF_WORKERS))
        entry = baseline.find(value)
        if id(value) in seen[is_kept] or is_heavy(value) or entry and entry.kind is Kind.OBJECT:
            continue
        seen[is_kept][id(value)] = value
        try:
            named, items = map(list, _look_into(value, given))
        except Exception:  # An odd object, or a container that a thread changes
            continue
        pending += [(each, is_kept) for each in named if type(each) not in SCALARS]
        pending += [(each, True) for each in items if type(each) not in SCALARS]
    found = {key: each for key, each in seen[True].items() if key not in given}
    return {**found, **{place[0]: each for each in found.values() if is_a(each, torch.Tensor)
                        and not memory.is_overwritten(each) and (place := memory.geometry(each))}}
