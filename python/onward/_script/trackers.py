"""Gives a task one run of each tracker, with each value once.

TensorBoard writes files, which follow the state. MLflow and Weights & Biases cannot take a value back. Their
calls are numbered instead, and a new start drops those that an earlier one has made.
"""
import functools
import json
import os
import struct
from typing import Any, Callable, Dict

from . import files, guard, place

_COUNT = struct.Struct("<q")
_MLFLOW_CALLS = ("log_batch", "log_metric", "log_param", "log_inputs", "log_artifact", "log_artifacts",
                 "set_tag", "set_terminated")
_WANDB_CALLS = ("log", "log_artifact")


class Trackers:
    """`path` begins with the number of calls made, and goes on with the IDs of the runs, as JSON."""

    def __init__(self, path: str) -> None:
        self.counts = {"calls": 0, "mlflow": 0, "wandb": 0}  # These are part of the state.
        self.is_on_the_way = False
        self._descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o666)
        stored = os.pread(self._descriptor, os.fstat(self._descriptor).st_size, 0)
        self._made = _COUNT.unpack_from(stored)[0] if len(stored) >= _COUNT.size else 0
        self._before_run: Callable[[], None] = lambda: None
        self._runs: Dict[str, Any] = json.loads(stored[_COUNT.size:] or "{}")
        self._is_inside = False
        for module in ("tensorboard.summary.writer.event_file_writer", "tensorboardX.event_file_writer"):
            guard.FILES.after_import(module, self._hook_tensorboard)
        guard.TRACKERS.after_import("mlflow.tracking.client", self._hook_mlflow)
        guard.TRACKERS.after_import("wandb", self._hook_wandb)

    def arrive(self, rewound: int) -> None:
        """`rewound` is the first start after the newest `onward resume --from`, or 0. The user has given up
        the steps behind that checkpoint, so their calls are made anew."""
        if rewound > self._runs.get("rewound", 0):
            self._made = self.counts["calls"]
            self._note_run("rewound", rewound)

    def mute(self, before_run: Callable[[], None]) -> None:
        """Drops all further calls. The opening of a run cannot be dropped, and calls `before_run` first."""
        self.is_on_the_way, self._before_run = True, before_run

    @staticmethod
    def _hook_tensorboard(module: Any) -> None:
        plain = module.EventFileWriter.__init__

        @functools.wraps(plain)
        def begin(writer: Any, *arguments: Any, **options: Any) -> None:
            plain(writer, *arguments, **options)
            with guard.FILES:
                files.watch(writer)

        module.EventFileWriter.__init__ = begin

    def _call_once(self, plain: Any, /, *arguments: Any, **options: Any) -> Any:
        if self._is_inside or not place.is_on():
            return plain(*arguments, **options)
        self.counts["calls"] += 1
        if self.is_on_the_way or self.counts["calls"] <= self._made:
            return None
        self._is_inside = True
        try:
            return plain(*arguments, **options)
        finally:
            self._is_inside, self._made = False, self.counts["calls"]
            os.pwrite(self._descriptor, _COUNT.pack(self._made), 0)

    def _next_run(self, tracker: str) -> str:
        self._before_run()
        self.counts[tracker] += 1
        return f"{tracker} {self.counts[tracker]}"

    def _note_run(self, key: str, identity: Any) -> None:
        self._runs[key] = identity
        os.pwrite(self._descriptor, _COUNT.pack(self._made) + json.dumps(self._runs).encode(), 0)

    def _hook_mlflow(self, module: Any) -> None:
        def create_run(plain: Any, own: Any, /, *arguments: Any, **options: Any) -> Any:
            key = self._next_run("mlflow")
            if key in self._runs:
                own.update_run(self._runs[key], status="RUNNING")
                return own.get_run(self._runs[key])
            run = plain(own, *arguments, **options)
            self._note_run(key, run.info.run_id)
            return run

        client = module.MlflowClient
        guard.TRACKERS.replace(client, "create_run", create_run)
        for name in _MLFLOW_CALLS:
            if hasattr(client, name):
                guard.TRACKERS.replace(client, name, self._call_once)

    def _hook_wandb(self, wandb: Any) -> None:
        def init(plain: Any, /, *arguments: Any, **options: Any) -> Any:
            if wandb.run is not None and not options.get("reinit"):
                return plain(*arguments, **options)
            key = self._next_run("wandb")
            if key in self._runs:
                options.update(id=self._runs[key], resume="allow")
            run = plain(*arguments, **options)
            self._note_run(key, run.id)
            return run

        guard.TRACKERS.replace(wandb, "init", init)
        for name in _WANDB_CALLS:
            guard.TRACKERS.replace(wandb.sdk.wandb_run.Run, name, self._call_once)
