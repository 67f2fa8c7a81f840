"""Prepares the process for a trainer, before the program makes its model: the GPU, seeds, and MPI."""
import contextlib
import functools
import json
import os
import re
import socket
import tempfile
from typing import Any, Dict, Iterator, List, Optional

import torch

from .._runtime import local_rank
from .._values import seeds

_hidden: Dict[str, str] = {}
_holders: List[socket.socket] = []


def directory() -> Optional[str]:
    """The run directory, or None for a program that runs alone."""
    names = "ONWARD_DIR", "ONWARD_TASK", "ONWARD_INCARNATION"
    if not all(name in os.environ for name in names):
        return None
    return os.path.join(os.environ["ONWARD_DIR"], os.environ["ONWARD_TASK"])


@functools.lru_cache(maxsize=None)
def prepare() -> None:
    """Runs when the program imports a trainer's module."""
    if torch.initial_seed() >= 1 << 32:  # PyTorch has drawn its own seed, so each worker has another.
        seeds.plant(0)
        torch.manual_seed(0)  # also for a GPU that is not yet in use
    # Accelerate would take the ranks of mpirun for its own, and wait for a process group.
    for name in [name for name in os.environ if name.startswith("OMPI_COMM_WORLD_")]:
        _hidden[name] = os.environ.pop(name)
    if not torch.cuda.is_initialized() and torch.cuda.device_count() > 1:
        _choose_gpu(torch.cuda.device_count())


def _choose_gpu(count: int) -> None:
    """A trainer takes all GPUs that it sees, so each worker sees one."""
    folder, number = directory(), 0
    if folder:
        number = local_rank.claim(folder)
    visible = os.environ.get("CUDA_VISIBLE_DEVICES")
    names = visible.split(",") if visible else list(map(str, range(count)))
    os.environ["CUDA_VISIBLE_DEVICES"] = names[number % count]


@contextlib.contextmanager
def mpi_shown() -> Iterator[None]:
    """Gives back the variables of mpirun, for the start of the library."""
    os.environ.update(_hidden)
    try:
        yield
    finally:
        for name in _hidden:
            os.environ.pop(name, None)


def agree(name: str, value: Any) -> Any:
    """Returns the value that the first process of the task has given under this name, also after a resume.

    The workers need not have met, so a newcomer makes nobody wait.
    """
    folder = directory()
    if folder is None:
        return value
    os.makedirs(os.path.join(folder, "trainer"), exist_ok=True)
    path = os.path.join(folder, "trainer", f"{name}.json")
    if not os.path.exists(path):
        with tempfile.NamedTemporaryFile("w", dir=os.path.dirname(path)) as file:
            json.dump(value, file)
            file.flush()
            os.fsync(file.fileno())
            os.chmod(file.name, 0o644)
            with contextlib.suppress(FileExistsError):
                os.link(file.name, path)
    with open(path) as agreed:
        return json.load(agreed)


@functools.lru_cache(maxsize=None)
def is_first() -> bool:
    """Whether this process is the task's first to ask, for a write before the workers have met."""
    token = os.urandom(8).hex()
    return bool(agree("first", token) == token)


def first_workers() -> int:
    """The number of workers that the task was started with."""
    folder = directory()
    if folder is None:
        return 1
    with open(os.path.join(folder, "task.yaml"), errors="replace") as file:
        found = re.search(r"^workers: (\d+)$", file.read(), re.MULTILINE)
    return max(int(found[1]), 1) if found else 1
