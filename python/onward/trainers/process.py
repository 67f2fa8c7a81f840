"""Prepares the process for a trainer, before the program makes its model: the GPU, seeds, and MPI."""
import collections
import contextlib
import functools
import hashlib
import itertools
import json
import os
import re
import sys
import types
from typing import Any, Dict, Iterator, Optional, Union

from .._ranks.world import FRAMEWORKS
from .._runtime import channel
from .._runtime.library import PROGRAM_VARIABLE
from .._values import seeds, tree
from .._variables import choices

REPETITION = channel.REPETITION
FIRST_DIRECTORY = os.getcwd()
LOGGER_NUMBERS = itertools.count()  # for both names of Lightning
_calls: "collections.Counter[str]" = collections.Counter()
_hidden: Dict[str, str] = {}


def directory() -> Optional[str]:
    """The run directory, or None for a program that runs alone."""
    names = "ONWARD_DIR", "ONWARD_TASK", REPETITION if REPETITION in os.environ else "ONWARD_INCARNATION"
    if not all(name in os.environ for name in names):
        return None
    return os.path.join(os.environ["ONWARD_DIR"], os.environ["ONWARD_TASK"])


@functools.lru_cache(maxsize=None)
def prepare() -> None:
    """Runs when the program imports a trainer's module."""
    import torch  # --ranks imports this module in any Python.

    from .._torch import gpu_choice
    gpu_choice.choose(directory())
    choices.is_used = True
    if torch.initial_seed() >= 1 << 32:  # PyTorch has drawn its own seed, so each worker has another.
        seeds.plant(0)
        torch.manual_seed(0)  # also for a GPU that is not yet in use
    # Accelerate would take the ranks of mpirun for its own, and wait for a process group.
    for name in [name for name in os.environ if name.startswith("OMPI_COMM_WORLD_")]:
        _hidden[name] = os.environ.pop(name)


@contextlib.contextmanager
def mpi_shown() -> Iterator[None]:
    """Gives back the variables of mpirun, for the start of the library."""
    os.environ.update(_hidden)
    try:
        yield
    finally:
        for name in _hidden:
            os.environ.pop(name, None)


def path(name: str) -> str:
    """A file that the trainers of all workers share."""
    folder = os.path.join(directory() or "", "trainer")
    os.makedirs(folder, 0o700, exist_ok=True)
    return os.path.join(folder, name)


def script_frame() -> types.FrameType:
    """The innermost running frame that is of no framework."""
    frame, passed = sys._getframe(1), (*FRAMEWORKS, "contextlib", "functools")
    while frame.f_back and frame.f_globals.get("__name__", "").partition(".")[0] in passed:
        frame = frame.f_back
    return frame


def script_line() -> str:
    """Names the line of that frame."""
    frame = script_frame()
    return f"{os.path.basename(frame.f_code.co_filename)}, line {frame.f_lineno}"


def count_call(site: str) -> str:
    """A key that is the same for the n-th call at a site in every worker."""
    _calls[site] += 1
    name = f"{os.path.basename(sys.argv[0])} {site} {_calls[site]}"
    return hashlib.blake2b(os.fsencode(name), digest_size=8).hexdigest()


def allowed_classes(like: Any = None) -> Union[bool, tree.Names]:
    """What such a file may have in pickled form: harmless classes, and those in the program's own `like`."""
    return os.environ.get("ONWARD_PICKLED") == "yes" or tree.classes_in(tree.plain(like, lambda *_: 0))


def agree(name: str, value: Any) -> Any:
    """Returns the value that the first process of the task has given under this name, also after a resume.

    The workers need not have met, so a newcomer makes nobody wait. A value of None only asks.
    """
    if (folder := directory()) is None:
        return value
    agreed = channel.put(folder, f"trainer/{name}.json", None if value is None else json.dumps(value))
    return None if agreed is None else json.loads(agreed)


@functools.lru_cache(maxsize=None)
def is_first() -> bool:
    """Whether this process is the task's first to ask, for a write before the workers have met."""
    token = os.urandom(8).hex()
    return bool(agree("first", token) == token)


def token_of_first() -> Optional[str]:
    """Names this program if it will most likely play rank 0, and belongs to the launcher's first start."""
    if os.environ.get("ONWARD_START", "1") != "1":
        return None
    if os.environ.get("OMPI_COMM_WORLD_RANK", "1") != "1":  # Rank 0 of MPI is the controller.
        return None
    host, program = os.environ.get("ONWARD_KEPT", "").partition("/")[0], os.environ.get(PROGRAM_VARIABLE)
    first_host = os.environ.get("ONWARD_HOST_NAMES", "").partition("=")[0] or host
    is_first_program = program is None or (host, program) == (first_host, "1")
    return f"{host} {program or os.getpid()}" if is_first_program else None


def agree_on_folder(name: str, folder: Any) -> Any:
    """The first process's folder, as for one with the time in its name. A project may have moved since."""
    if folder is None or "://" in str(folder):
        return folder
    key = count_call(f"{name} {script_line()}")
    base, agreed = agree(f"folder.{key}", [os.getcwd(), os.path.abspath(folder)])
    return agreed if agreed != os.path.abspath(folder) and os.path.isdir(base) else folder


def first_workers() -> int:
    """The number of workers that the task was started with."""
    folder = directory()
    if folder is None:
        return 1
    with open(os.path.join(folder, "task.yaml"), errors="replace") as file:
        found = re.search(r"^workers: (\d+)$", file.read(), re.MULTILINE)
    return int(found[1] if found else 0) or int(os.environ.get("ONWARD_FIRST_WORKERS", "1"))
