"""Records what training_step() or validation_step() does beside computing, and does it on every worker.

Such a step logs, updates metrics, and appends to lists of the module. A record has all of that for one part
of a batch, and the step itself leaves no trace.
"""
import contextlib
import copy
import functools
from typing import Any, Callable, Dict, Iterator, List, Mapping, Optional, Sequence, Tuple

import lightning.pytorch as pl
import torch
import torchmetrics

from ..trainers import attributes
from . import metrics

Record = Dict[str, Any]
Path = Tuple[Any, ...]  # an attribute, and keys within it
_SMALL_TENSOR, _SMALL_DICT = 1 << 16, 256  # larger ones are taken for constants
_MISSING = object()


@functools.lru_cache(maxsize=None)
def own_attributes() -> Sequence[str]:
    """The attributes that Lightning itself gives a module."""
    return (*vars(pl.LightningModule()), "log", "_hparams", "_hparams_initial", "_hparams_name")


def _is_small_dict(value: Any) -> bool:
    return type(value) in attributes.DICTS and len(value) <= _SMALL_DICT


def _copy(value: Any) -> Any:
    if _is_small_dict(value):
        same_kind = copy.copy(value)
        same_kind.update({key: _copy(each) for key, each in value.items()})
        return same_kind
    if type(value) is torch.Tensor and value.numel() <= _SMALL_TENSOR and not value.requires_grad:
        return value.clone()
    return list(value) if type(value) is list else value


def _is_same(one: Any, other: Any) -> bool:
    if isinstance(one, torch.Tensor) and isinstance(other, torch.Tensor):
        return one is other or one.device == other.device and torch.equal(one.detach(), other.detach())
    return one is other or type(one) is type(other) and isinstance(one, (int, float, str)) and one == other


def _compare(old: Any, new: Any, path: Path, record: Record) -> None:
    before = [] if old is _MISSING else old
    if type(new) is list and type(before) is list and len(new) >= len(before) \
            and (not before or new[len(before) - 1] is before[-1]):
        if len(new) > len(before):
            record["appended"][path] = new[len(before):]
    elif _is_small_dict(old) and type(new) is type(old) and new.keys() >= old.keys():
        for key, each in new.items():
            _compare(old.get(key, _MISSING), each, (*path, key), record)
    elif not _is_same(old, new) and attributes.is_plain(new):
        record["changed"][path] = new


def merge(values: List[Any], shares: List[float]) -> Any:
    """What one process would have in place of the parts' values: the mean of numbers, or all rows."""
    first = values[0]
    if len(values) == 1:
        return first
    if isinstance(first, Mapping):
        return {key: merge([each[key] for each in values], shares) for key in first}
    if isinstance(first, (tuple, list)) and all(len(each) == len(first) for each in values) \
            and all(isinstance(each, (torch.Tensor, float)) for each in first):
        return type(first)(merge(list(column), shares) for column in zip(*values))
    if isinstance(first, list):
        return [item for each in values for item in each]
    if isinstance(first, torch.Tensor) and first.dim() > 0:
        return torch.cat(values) if all(each.shape[1:] == first.shape[1:] for each in values) else values
    if isinstance(first, int) or isinstance(first, torch.Tensor) and not first.is_floating_point():
        return sum(values)  # a count
    if isinstance(first, (float, torch.Tensor)) and not all(_is_same(each, first) for each in values):
        return sum(each * (share / sum(shares)) for each, share in zip(values, shares))
    return first


class Effects:
    """The state of a module at the beginning of one step."""

    def __init__(self, module: pl.LightningModule, found_metrics: Dict[str, Any]) -> None:
        self._module, self._metrics = module, found_metrics
        own = own_attributes()
        self._start = {name: value for name, value in vars(module).items() if name not in own}

    @contextlib.contextmanager
    def recording(self) -> Iterator[Record]:
        """The step runs within this. The record is complete afterwards."""
        record: Record = {"logs": [], "metrics": {}, "appended": {}, "changed": {}}
        own, outer = vars(self._module), dict(vars(self._module))
        states = {name: metrics.dump(each) for name, each in self._metrics.items()}
        for each in self._metrics.values():
            metrics.load(each, metrics.empty(each))
        own.update({name: _copy(value) for name, value in self._start.items()})
        own["log"] = torch.compiler.disable(functools.partial(self._log, record))
        try:
            yield record
        finally:
            for name, each in self._metrics.items():
                if each.update_count:
                    record["metrics"][name] = metrics.dump(each)
                metrics.load(each, states[name])
            for name in [name for name in own if name == "log" or name not in own_attributes()]:
                if name != "log":
                    _compare(self._start.get(name, _MISSING), own[name], (name,), record)
                # Any other object that the step has made is a cache of this worker.
                if name == "log" or isinstance(own[name], (list, dict)) or attributes.is_plain(own[name]):
                    del own[name]
                    own.update({name: outer[name]} if name in outer else {})

    def _log(self, record: Record, name: str, value: Any, prog_bar: bool = False,
             logger: Optional[bool] = None, on_step: Optional[bool] = None, on_epoch: Optional[bool] = None,
             reduce_fx: Any = "mean", **options: Any) -> None:
        options.update(prog_bar=prog_bar, logger=logger, on_step=on_step, on_epoch=on_epoch,
                       reduce_fx=getattr(reduce_fx, "__name__", reduce_fx))
        entry = {"name": name, "value": value, "options": options, "source": None}
        if isinstance(value, torchmetrics.Metric):
            path = next((path for path, each in self._metrics.items() if each is value), None)
            if path is None:
                raise ValueError(f"self.log({name!r}): expected a metric that is an attribute of the module")
            entry.update(value=None, source=(path, "object"))
        elif isinstance(value, torch.Tensor):
            entry["value"] = value.detach().squeeze()
            entry["source"] = next(((path, cache) for path, each in self._metrics.items()
                                    for cache in ("_forward_cache", "_computed")
                                    if each.update_count and _is_same(getattr(each, cache), value)), None)
        record["logs"].append(entry)

    def find_obstacle(self, records: List[Record]) -> Optional[str]:
        """The name of a metric whose parts cannot be added."""
        return next((name for record in records for name in record["metrics"]
                     if not metrics.can_add(self._metrics[name])), None)

    def replay(self, records: List[Record], shares: List[float],
               known: Callable[[str, List[Any]], Any] = lambda _name, _values: None) -> None:
        """Does what the records of one batch say. known(name, values) may give a logged value for it."""
        def having(kind: str, key: Any) -> Tuple[List[Any], List[float]]:
            return ([each[kind][key] for each in records if key in each[kind]],
                    [share for each, share in zip(records, shares) if key in each[kind]])

        for name in dict.fromkeys(name for each in records for name in each["metrics"]):
            metrics.add_parts(self._metrics[name], *having("metrics", name))
        for path in dict.fromkeys(path for each in records for path in each["appended"]):
            lists, weights = having("appended", path)
            is_one_each = all(len(each) == 1 for each in lists)
            self._owner(path).setdefault(path[-1], []).extend(
                [merge([each[0] for each in lists], weights)] if is_one_each else sum(lists, []))
        for path, value in (item for each in records for item in each["changed"].items()):
            self._owner(path)[path[-1]] = value
        calls: Dict[Tuple[str, int], List[Tuple[Any, float]]] = {}
        for record, share in zip(records, shares):
            names = [entry["name"] for entry in record["logs"]]
            for i, entry in enumerate(record["logs"]):
                calls.setdefault((names[i], names[:i].count(names[i])), []).append((entry, share))
        for (name, _), entries in calls.items():
            self._replay_log(name, [each for each, _ in entries], [share for _, share in entries], known)

    def _owner(self, path: Path) -> Any:
        return functools.reduce(lambda owner, key: owner[key], path[:-1], vars(self._module))

    def _replay_log(self, name: str, entries: List[Record], shares: List[float],
                    known: Callable[[str, List[Any]], Any]) -> None:
        options, source = dict(entries[0]["options"]), entries[0]["source"]
        values, reduction = [each["value"] for each in entries], options["reduce_fx"]
        if options.get("batch_size"):
            shares = [each["options"]["batch_size"] for each in entries]
            options["batch_size"] = sum(shares)
        if source and all(each["source"] == source for each in entries):
            metric = self._metrics[source[0]]
            value = metric if source[1] == "object" else metric.compute() if source[1] == "_computed" \
                else metric._forward_cache
        elif reduction in ("sum", "min", "max"):
            value = {"sum": sum, "min": min, "max": max}[reduction](values)  # type: ignore[operator]
        else:
            value = known(name, values)
            if value is None:
                is_constant = all(_is_same(each, values[0]) for each in values)
                value = values[0] if is_constant else merge([each * 1.0 for each in values], shares)
        self._module.log(name, value, **options)
