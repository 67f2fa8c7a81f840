"""Records what training_step() or validation_step() does beside computing, and does it on every worker.

Such a step logs, updates metrics, and appends to lists of the module. A record has all of that for one rank,
and the step itself leaves no trace.
"""
import contextlib
import functools
import operator
from typing import Any, Dict, FrozenSet, Iterator, List, Optional, Tuple

import torch
import torchmetrics

from .._torch import torch_private
from ..trainers.attributes import replaced
from ..trainers.changes import Changes, have_equal_values
from ..trainers.session import Session
from . import metrics
from .private import pl

Record = Dict[str, Any]


@functools.lru_cache(maxsize=None)
def own_attributes() -> FrozenSet[str]:
    """The attributes that Lightning itself gives a module."""
    return frozenset((*vars(pl.LightningModule()), "log", "_hparams_initial", "_hparams_name")) \
        - {*torch_private.MODULE_TABLES}


def reduce_logged(values: List[Any], reduction: Any, shares: List[float]) -> Any:
    """Combines the values of self.log() by its reduce_fx."""
    function: Any = {"sum": sum, "min": min, "max": max}.get(getattr(reduction, "__name__", reduction))
    if function:
        return function(values)
    return sum(each * (share / sum(shares)) for each, share in zip(values, shares))


class Effects:
    """Of the steps of one module."""

    def __init__(self, module: pl.LightningModule, session: Session) -> None:
        self._module, self.metrics = module, metrics.find(module)
        self.changes = Changes(module, own_attributes(), lambda: session)

    @contextlib.contextmanager
    def recording(self, piece: Any, records_metrics: bool = True) -> Iterator[Record]:
        """The step runs within this. The record is complete afterwards."""
        recorded = self.metrics if records_metrics else {}
        with contextlib.ExitStack() as stack:
            record = stack.enter_context(self.changes.recording())
            record["logs"] = []
            record["items"] = next(pl.utilities.data._extract_batch_size(piece), None) or 1
            for each in recorded.values():
                stack.enter_context(replaced(each, **metrics.empty(each)))
            log = torch.compiler.disable(functools.partial(self._log, record))
            stack.enter_context(replaced(self._module, log=log))
            yield record
            record["metrics"] = {name: metrics.dump(each) for name, each in recorded.items()
                                 if each.update_count}

    def _log(self, record: Record, name: str, value: Any, prog_bar: bool = False,
             logger: Optional[bool] = None, on_step: Optional[bool] = None, on_epoch: Optional[bool] = None,
             reduce_fx: Any = "mean", **options: Any) -> None:
        options.update(prog_bar=prog_bar, logger=logger, on_step=on_step, on_epoch=on_epoch,
                       reduce_fx=getattr(reduce_fx, "__name__", reduce_fx))
        entry = {"name": name, "value": value, "options": options, "source": None}
        if isinstance(value, torchmetrics.Metric):
            path = next((path for path, each in self.metrics.items() if each is value), None)
            if path is None:
                raise ValueError(f"self.log({name!r}): expected a metric that is an attribute of the module")
            entry.update(value=None, source=(path, "object"))
        elif isinstance(value, torch.Tensor):
            matches: Any = operator.is_ if value.is_cuda else have_equal_values
            entry["value"] = value.detach().squeeze()
            entry["source"] = next(((path, cache) for path, each in self.metrics.items()
                                    for cache in ("_forward_cache", "_computed")
                                    if each.update_count and matches(getattr(each, cache), value)), None)
        record["logs"].append(entry)

    def find_obstacle(self, records: List[Record]) -> Optional[str]:
        """The name of a metric whose parts cannot be added."""
        return next((name for record in records for name in record["metrics"]
                     if not metrics.can_add(self.metrics[name])), None)

    def replay(self, records: List[Record]) -> None:
        """Does what the records of the ranks say."""
        for name in dict.fromkeys(name for each in records for name in each["metrics"]):
            metrics.add_parts(self.metrics[name],
                              [each["metrics"][name] for each in records if name in each["metrics"]])
        self.changes.apply_ranks(records)
        self._module.trainer._results.batch_size = records[0]["items"]
        calls: Dict[Tuple[str, int], List[Tuple[Any, float]]] = {}
        for record in records:
            names = [entry["name"] for entry in record["logs"]]
            for i, entry in enumerate(record["logs"]):
                calls.setdefault((names[i], names[:i].count(names[i])), []).append((entry, record["items"]))
        for (name, _), entries in calls.items():
            some, items = [each for each, _ in entries], [count for _, count in entries]
            if any(each is some[0] for each in records[0]["logs"]):
                self._replay_log(name, some, items)

    def _replay_log(self, name: str, entries: List[Record], items: List[float]) -> None:
        """Without sync_dist, the logs of torchrun have the value of rank 0."""
        options, source = dict(entries[0]["options"]), entries[0]["source"]
        entries = entries if options.get("sync_dist") and not options.get("rank_zero_only") else entries[:1]
        sizes = [each["options"].get("batch_size") or count for each, count in zip(entries, items)]
        if source and source[1] != "_forward_cache":
            value = self.metrics[source[0]] if source[1] == "object" else self.metrics[source[0]].compute()
        else:
            is_of_step = self._module.trainer.training if options["on_step"] is None else options["on_step"]
            value = reduce_logged([each["value"] for each in entries], options["reduce_fx"],
                                  [1] * len(sizes) if is_of_step else sizes)
        self._module.log(name, value, **{**options, "batch_size": sum(sizes)})
