"""The state of a Lightning Trainer beside its module and optimizers.

Lightning's own checkpoint lacks some of it, such as the means of the running epoch. And a loop that has
loaded one takes other ways, which skip a scheduler or a validation.
"""
from typing import Any, Dict, List

import torch

from ..trainers import attributes
from ..trainers.variables import Owners
from . import metrics
from .effects import own_attributes
from .private import pl

_OF_CONNECTOR = ("_progress_bar_metrics", "_logged_metrics", "_callback_metrics", "_current_fx",
                 "_first_loop_iter")
_LOG_OPTIONS = ("fx", "name", "prog_bar", "logger", "on_step", "on_epoch", "enable_graph",
                "add_dataloader_idx", "metric_attribute")
_OF_RESULT = ("value", "cumulated_batch_size", "has_reset", "_forward_cache", "_computed", "_update_count")
_OF_PROCESS = ("_last_time_checked", "_start_time", "_end_time")  # times of this host's clock


class Progress:
    """An object for task.keep()."""

    def __init__(self, trainer: pl.Trainer, writing: Any, steps: Any) -> None:
        self._trainer, self._writing, self._steps = trainer, writing, steps
        self._loop = trainer.fit_loop.epoch_loop

    def _stateful(self) -> List[Any]:
        trainer, loop = self._trainer, self._loop
        return [trainer.fit_loop.epoch_progress, loop.batch_progress, loop.scheduler_progress,
                loop.automatic_optimization.optim_progress, loop.manual_optimization.optim_step_progress,
                loop.val_loop.batch_progress, self._writing, *self._callbacks(),
                *([trainer.datamodule] if trainer.datamodule else [])]

    def _callbacks(self) -> List[Any]:
        return [each for each in self._trainer.callbacks if not isinstance(each, pl.callbacks.ProgressBar)]

    def list_owners(self) -> Owners:
        """Where the search for the variables begins."""
        trainer = self._trainer
        return {"module": (trainer.lightning_module, own_attributes()),
                "datamodule": (trainer.datamodule, ("trainer",)),
                **{f"callback {number}": (each, _OF_PROCESS)
                   for number, each in enumerate(self._callbacks())}}

    def _counters(self) -> Dict[Any, Any]:
        return {self._trainer: ("should_stop", "accumulate_grad_batches"),
                self._trainer._logger_connector: _OF_CONNECTOR, self._loop: ("_batches_that_stepped",),
                self._trainer.fit_loop: ("_last_train_dl_reload_epoch",),
                self._loop.val_loop: ("_seen_batches_per_dataloader", "_has_run")}

    def state_dict(self) -> Dict[str, Any]:
        module = self._trainer.lightning_module
        return {"objects": [each.state_dict() for each in self._stateful()],
                "counters": [{name: getattr(owner, name) for name in names}
                             for owner, names in self._counters().items()],
                "steps": self._steps.state_dict(),
                "metrics": {name: metrics.dump(each) for name, each in metrics.find(module).items()},
                "results": [_dump_result(each) for each in self._loop._results.values()]}

    def load_state_dict(self, state: Dict[str, Any]) -> None:
        module = self._trainer.lightning_module
        attributes.load(module, state.get("module", {}))  # onward 0.4 has kept no other variables.
        self._steps.load_state_dict(state["steps"])
        for callback, each in zip(self._callbacks(), state.get("callbacks", ())):
            attributes.load(callback, each)
        for owner, each in zip(self._stateful(), state["objects"]):
            if each:
                owner.load_state_dict(each)
        for owner, each in zip(self._counters(), state["counters"]):
            attributes.load(owner, each)
        for name, metric in metrics.find(module).items():
            metrics.load(metric, state["metrics"][name])
        self._loop._results.clear()
        for each in state["results"]:
            self._load_result(each)

    def _load_result(self, state: Dict[str, Any]) -> None:
        options, results = state["options"], self._loop._results
        path = options["metric_attribute"]
        value = self._trainer.lightning_module.get_submodule(path) if path else torch.zeros(())
        results.log(value=value, batch_size=1, sync_dist_fn=self._trainer.strategy.reduce, **options)
        vars(results[f"{options['fx']}.{options['name']}"]).update(state["values"])

    def rewind_epoch(self) -> None:
        """A newcomer begins the others' epoch, which they have counted as begun."""
        progress = self._trainer.fit_loop.epoch_progress
        for counts in progress.total, progress.current:
            counts.ready = counts.started = counts.processed
        self._trainer._logger_connector.reset_results()


def _dump_result(result: Any) -> Dict[str, Any]:
    meta = result.meta
    options = {name: getattr(meta, name) for name in _LOG_OPTIONS}
    options.update(reduce_fx=meta.reduce_fx.__name__, rank_zero_only=meta.sync.rank_zero_only)
    return {"options": options, "values": {name: value for name, value in vars(result).items()
                                           if name in _OF_RESULT and not isinstance(value, torch.nn.Module)}}
