"""Numbers the processes of a task on one host, so that each can choose a GPU of its own.

A process holds its number by an abstract name of a Unix socket. The kernel frees that name however the
process ends, and the process that replaces it finds the number free. The socket takes no connections.

A broken GPU stays visible. So a process prefers the free GPU with the least evidence in health.json.
"""
import errno
import hashlib
import json
import os
import socket
import sys
from typing import Dict, List, Tuple

_MOST = 4096
_INHERITED = "LOCAL_RANK_OF_ONWARD"
_claims: Dict[str, Tuple[int, socket.socket]] = {}  # by the run directory
gpus = 0  # on this host, if this process has been shown only its own


def _count_gpus() -> int:
    return gpus or (sys.modules["torch"].cuda.device_count() if "torch" in sys.modules else 0)


def _host_numbers() -> List[int]:
    """The host's own numbers of the visible GPUs. On a shared node Slurm numbers each job's GPUs from 0."""
    given = (os.environ.get("SLURM_STEP_GPUS") or os.environ.get("SLURM_JOB_GPUS") or "").split(",")
    count = _count_gpus()
    return list(map(int, given) if len(given) == count and all(map(str.isdigit, given)) else range(count))


def _preferred(directory: str) -> List[int]:
    try:
        with open(os.path.join(directory, "health.json")) as file:
            doubts = {each["gpu"]: (bool(each["quarantined"]), float(each["score"]))
                      for each in json.load(file)["suspects"]
                      if each["host"] == socket.gethostname() and each["gpu"] >= 0}
    except (OSError, ValueError, KeyError, TypeError):
        return []
    numbers = _host_numbers() if doubts else []
    return sorted(range(len(numbers)), key=lambda index: doubts.get(numbers[index], (False, 0)))


class LocalRank(int):
    """Marks a number that belongs to its process. A newcomer's variable keeps its own."""

    def __reduce__(self) -> Tuple[type, Tuple[int]]:
        return int, (int(self),)


def claim(directory: str) -> int:
    """This process's number in the task of `directory`: the lowest free one, unless its GPU has failed."""
    global gpus
    if is_inherited():
        number, descriptor, gpus = map(int, os.environ.pop(_INHERITED).split())
        _claims[directory] = number, socket.socket(fileno=descriptor)
        os.set_inheritable(descriptor, False)
    if directory in _claims:
        return _claims[directory][0]
    task = hashlib.blake2b(os.fsencode(directory), digest_size=16).hexdigest()
    holder = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    for number in (*_preferred(directory), *range(_MOST)):
        try:
            holder.bind(f"\0onward/{task}/{number}")
            _claims[directory] = number, holder
            return number
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
    raise OSError(errno.EADDRINUSE, f"local_rank: expected at most {_MOST} processes of a task on one host")


def keep_over_exec() -> None:
    """Lets the program that this process is about to execute have the same number."""
    for number, holder in _claims.values():
        holder.set_inheritable(True)
        os.environ[_INHERITED] = f"{number} {holder.fileno()} {gpus}"


def is_inherited() -> bool:
    """Whether claim() has yet to take over from keep_over_exec()."""
    return _INHERITED in os.environ


def _release() -> None:
    for _, holder in _claims.values():
        holder.close()


os.register_at_fork(after_in_child=_release)  # The processes of a DataLoader outlive a killed worker.


def describe_gpu() -> Dict[str, int]:
    """The host's number of this process's GPU, and how many the task has there. Empty: it has chosen none."""
    numbers = _host_numbers() if _claims else []
    index = next((index for index, _ in _claims.values()), 0)
    return {"gpu": numbers[index % len(numbers)], "gpus": len(numbers)} if numbers else {}
