"""Collects the numbers of task.metric(), and reports their means at the end of each step."""
import contextlib
import json
import os
from typing import Dict, List

from .runtime import Runtime

FILE_NAME = "metrics.jsonl"


class Metrics:
    """`pending` has the numbers of the running step by their names."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime, self._file = runtime, -1
        self.pending: Dict[str, List[float]] = {}

    def report(self) -> None:
        """Gives the means to the launcher. The first worker also appends them to the task's file."""
        runtime = self._runtime
        means = {name: sum(values) / len(values) for name, values in self.pending.items()}
        self.pending.clear()
        if not means or runtime.is_lost:
            return
        for name, mean in means.items():
            runtime.metric(name, mean)
        if runtime.role.rank == 0 and runtime.is_launched:
            with contextlib.suppress(OSError):  # a full disk does not stop the training
                if self._file < 0:
                    flags = os.O_WRONLY | os.O_APPEND | os.O_CREAT | os.O_CLOEXEC
                    self._file = os.open(os.path.join(runtime.directory, FILE_NAME), flags, 0o644)
                os.write(self._file, (json.dumps({"step": runtime.role.step, **means}) + "\n").encode())
