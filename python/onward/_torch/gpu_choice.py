"""Lets a process see one GPU of its host, since a trainer takes all that it sees."""
import os
import sys
from typing import Optional

import torch

from .._runtime import failure, local_rank
from .._runtime.runtime import Runtime
from . import torch_private

# Of MPI's processes the first leads the others. It runs the script up to the trainer, but needs no GPU.
IS_CONTROLLER = os.environ.get("OMPI_COMM_WORLD_RANK") == "0" and "ONWARD_SPAWNED" not in os.environ


def _narrow(name: str, number: int) -> str:
    """The entry of a list of visible GPUs. Without a list, all are visible."""
    return os.environ[name].split(",")[number] if os.environ.get(name) else str(number)


def show_only(number: int, is_amd: bool) -> None:
    """AMD's two lists filter one after the other, and PyTorch may count either."""
    inner = "HIP_VISIBLE_DEVICES" \
        if is_amd and "HIP_VISIBLE_DEVICES" in os.environ else "CUDA_VISIBLE_DEVICES"
    chosen = _narrow(inner, number)
    if is_amd and "ROCR_VISIBLE_DEVICES" in os.environ:
        # Slurm gives both lists the same entries.
        is_same = os.environ.get(inner) == os.environ["ROCR_VISIBLE_DEVICES"]
        os.environ["ROCR_VISIBLE_DEVICES"] = _narrow("ROCR_VISIBLE_DEVICES",
                                                     number if is_same else int(chosen))
        chosen = "0"
    os.environ[inner] = os.environ["CUDA_VISIBLE_DEVICES"] = chosen


def _start_again() -> None:
    failure.tell("onward: the program asked CUDA for its GPUs before it imported onward's trainer, so it "
                 "starts again with one GPU. Import the trainer first to save that time\n")
    local_rank.keep_over_exec()
    with open("/proc/self/cmdline", "rb") as file:
        os.execv(sys.executable, [os.fsencode(sys.executable), *file.read().split(b"\0")[1:-1]])


def choose(run_directory: Optional[str]) -> None:
    """`run_directory` is None for a program that runs alone."""
    count = torch.cuda.device_count()
    if count > 1 or local_rank.is_inherited():
        local_rank.gpus = count
        number = local_rank.claim(run_directory) if run_directory and not IS_CONTROLLER else 0
        show_only(number % count, torch.version.hip is not None)
        # The driver reads the variables once, and torch.cuda.is_available() is enough for that.
        can_start_again = count > 1 and run_directory and not Runtime.has_opened
        if can_start_again and torch_private.count_gpus_of_driver() > 1:
            _start_again()
