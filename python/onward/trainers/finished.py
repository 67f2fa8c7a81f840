"""Keeps the result of each finished training, for a process that runs the script later.

That is a newcomer on its way to a later training, or a repetition of the script's end after a lost writer.
"""
import contextlib
import os
import pathlib
import subprocess
import sys
from typing import Any, Dict, Tuple

import torch

from .._runtime.library import PROGRAM_VARIABLE
from .._steps import parcels
from .._values import packing, seeds
from . import process

_OF_WORKER = ("ONWARD_INCARNATION", PROGRAM_VARIABLE, "ONWARD_INJECT", "OMPI_COMM_WORLD_", "SLURM_STEP_NUM_")
Result = Tuple[Dict[str, Any], torch.Tensor]  # the weights, and all else as bytes


def _path(number: int) -> str:
    return process.path(f"training{number}.pt")


def collect(model: torch.nn.Module, rest: Any, variables: Any) -> Result:
    """The base of an adapter is left out, since the script loads it again."""
    frozen = {name for name, each in model.named_parameters(remove_duplicate=False)
              if not each.requires_grad} if hasattr(model, "peft_config") else set()
    weights = {name: each for name, each in model.state_dict().items() if name not in frozen}
    packed = parcels.wrap((rest, seeds.snapshot(), variables))
    return weights, torch.frombuffer(bytearray(packed), dtype=torch.uint8)


def save(number: int, result: Result) -> None:
    """Writes a result of collect(), whose tensors are whole."""
    partial = pathlib.Path(_path(number) + ".partial")
    try:
        torch.save(result, partial)
        partial.replace(_path(number))
    finally:
        partial.unlink(missing_ok=True)


def exists(number: int) -> bool:
    """Whether save() has succeeded."""
    return os.path.exists(_path(number))


def remove(number: int) -> None:
    """Frees the room."""
    with contextlib.suppress(FileNotFoundError):
        os.unlink(_path(number))


def load(number: int, model: torch.nn.Module, like: Any) -> Tuple[Any, Any]:
    """Returns `rest`, which may have objects of the classes in `like`, and the variables."""
    if not process.directory() or not exists(number):
        raise RuntimeError(f"the task is past training {number} of this script, and its result is not kept; "
                           f"expected trainer/training{number}.pt in the run directory")
    weights, packed = torch.load(_path(number), map_location="cpu", weights_only=True)
    is_empty = any(each.is_meta for each in model.parameters())
    model.load_state_dict(weights, not hasattr(model, "peft_config"), **{"assign": True} if is_empty else {})
    rest, generators, *more = packing.unpack(packed.numpy().data, process.allowed_classes(like), True)
    seeds.restore(generators)
    return rest, more[0] if more else None  # onward 0.4 has kept no variables.


def repeat_script() -> int:
    """Runs the script again as one process, in which each training only loads its result."""
    words = pathlib.Path("/proc/self/cmdline").read_bytes().split(b"\0")[1:-1]
    environment = {name: value for name, value in os.environ.items() if not name.startswith(_OF_WORKER)}
    if torch.cuda.is_initialized():
        torch.cuda.empty_cache()
    return subprocess.call([sys.executable, *map(os.fsdecode, words)], cwd=process.FIRST_DIRECTORY,
                           env={**environment, process.REPETITION: "yes"}, stdin=subprocess.DEVNULL)
