"""Lets each writer of a training log to one run of MLflow and of Weights & Biases."""
import contextlib
import os
import sys
from typing import Any, Dict, Iterator

from . import process


def _find_runs() -> Dict[str, Any]:
    mlflow, wandb = sys.modules.get("mlflow"), sys.modules.get("wandb")
    return {"MLFLOW_RUN_ID": mlflow and mlflow.active_run() and mlflow.active_run().info.run_id,
            "WANDB_RUN_ID": wandb and wandb.run and wandb.run.id}


@contextlib.contextmanager
def continuing(training: int) -> Iterator[None]:
    """A writer opens its runs within this. The first one's are noted for those after it."""
    noted = {name: process.agree(f"{name}.{training}", None) for name in _find_runs()}
    noted["WANDB_RESUME"] = noted["WANDB_RUN_ID"] and "allow"
    added = {name: value for name, value in noted.items() if value and name not in os.environ}
    os.environ.update(added)
    try:
        yield
    finally:
        for name in added:
            os.environ.pop(name, None)
    for name, run in _find_runs().items():
        process.agree(f"{name}.{training}", run)
