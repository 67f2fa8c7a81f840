"""The states of torchmetrics: each part begins with empty ones, and all workers add them up afterwards."""
import functools
from typing import Any, Dict, List

import torch
import torchmetrics
from torchmetrics.utilities.data import dim_zero_cat, dim_zero_max, dim_zero_min, dim_zero_sum

State = Dict[str, Any]
_COUNTERS = ("_update_count", "_forward_cache", "_computed")
_REDUCTIONS = {dim_zero_sum: torch.add, dim_zero_max: torch.maximum, dim_zero_min: torch.minimum,
               dim_zero_cat: lambda left, right: torch.cat([left, right])}


def find(module: torch.nn.Module) -> Dict[str, Any]:
    """The metrics within a module, by their names."""
    return {name: each for name, each in module.named_modules() if isinstance(each, torchmetrics.Metric)}


def dump(metric: Any) -> State:
    """All that update(), forward() and compute() change."""
    return {name: getattr(metric, name) for name in (*metric._defaults, *_COUNTERS)}


def load(metric: Any, state: State) -> None:
    """The reverse of dump()."""
    vars(metric).update(state)


def empty(metric: Any) -> State:
    """The state after reset(). That call would clear the lists of the state before."""
    defaults = {name: [] if isinstance(each, list) else each.to(metric.device, copy=True)
                for name, each in metric._defaults.items()}
    return {**defaults, "_update_count": 0, "_forward_cache": None, "_computed": None}


def can_add(metric: Any) -> bool:
    """Whether two states of it give that of both their data. A correlation's do not."""
    return all(isinstance(default, list) or metric._reductions[name] in _REDUCTIONS
               for name, default in metric._defaults.items())


def _add(metric: Any, left: State, right: State) -> State:
    return {name: left[name] + right[name] if isinstance(default, list) else
            _REDUCTIONS[metric._reductions[name]](left[name], right[name])
            for name, default in metric._defaults.items()}


def add_parts(metric: Any, parts: List[State]) -> None:
    """Updates the metric by the states that the parts of one batch have left."""
    before, batch = dump(metric), functools.reduce(functools.partial(_add, metric), parts)
    of_batch = before["_forward_cache"]
    if parts[0]["_forward_cache"] is not None and not metric.dist_sync_on_step:
        of_batch = parts[0]["_forward_cache"]
    elif parts[0]["_forward_cache"] is not None:
        load(metric, {**batch, "_update_count": 1, "_computed": None})
        of_batch = metric.compute()
    load(metric, {**_add(metric, before, batch), "_forward_cache": of_batch, "_computed": None,
                  "_update_count": before["_update_count"] + parts[0]["_update_count"]})
