"""What a worker tells the launcher and other workers of a failure, by files in RUN/evidence.

src/launch/supervise/health.h weighs the evidence.
"""
import contextlib
import json
import os
import socket
import zlib
from typing import Any, Dict, Optional, Set

from . import local_rank

_MOST_TOLERATED = 3


def write(directory: str, name: str, facts: Dict[str, Any], is_exclusive: bool = False) -> None:
    """Makes a whole file, or none. With `is_exclusive` an existing one raises FileExistsError."""
    folder = os.path.join(directory, "evidence")
    with contextlib.suppress(FileExistsError):
        os.mkdir(folder)
    draft = os.path.join(folder, f".{os.urandom(8).hex()}")
    try:
        with open(draft, "w") as file:
            json.dump(facts, file)
        if is_exclusive:
            os.link(draft, os.path.join(folder, name))
        else:
            os.rename(draft, os.path.join(folder, name))
    finally:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(draft)


def give(directory: str, kind: str, step: int, text: str, is_of_gpu: bool = False) -> None:
    """Accuses this host, or this process's GPU. `kind` is "kill", "failure" or "proof".

    The kind "program" withdraws the evidence of the step instead.
    """
    facts = {"kind": kind, "step": step, "host": socket.gethostname(), "pid": os.getpid(),
             "text": "".join(each if each.isprintable() else "?" for each in text),
             **(local_rank.describe_gpu() if is_of_gpu else {})}
    with contextlib.suppress(OSError):  # The launcher then counts an unexplained death.
        write(directory, f"{os.urandom(8).hex()}.json", facts)


def _working_hosts(directory: str) -> Set[str]:
    with open(os.path.join(directory, "members.json")) as file:
        return {each["host"] for each in json.load(file)["members"]
                if each["role"] not in ("controller", "draining")}


def _name(failure: str, number: int) -> str:
    return f"{zlib.crc32(failure.encode(errors='replace')):08x}.{number}.raised"


def is_recorded(directory: str, failure: str) -> bool:
    """Whether any worker has called has_failed_alike() with this failure."""
    return os.path.exists(os.path.join(directory, "evidence", _name(failure, 0)))


def has_failed_alike(directory: str, failure: str, part: Optional[int], workers: int) -> bool:
    """Records a failure. Returns whether other hosts had it too, so that the program is at fault.

    One other host is enough if it failed in the same part. In other parts, up to half of the hosts may fail.
    With one host, each process counts as a host.
    """
    try:
        hosts = len(_working_hosts(directory))
        own = {"place": socket.gethostname() if hosts > 1 else os.getpid(), "part": part}
        for number in range(min(max((hosts if hosts > 1 else workers) // 2, 1), _MOST_TOLERATED)):
            name = _name(failure, number)
            with contextlib.suppress(FileExistsError):
                write(directory, name, own, is_exclusive=True)
                return False
            with open(os.path.join(directory, "evidence", name)) as file:
                earlier = json.load(file)
            if earlier["place"] == own["place"] or earlier["part"] == part:
                return bool(earlier["place"] != own["place"])
    except (OSError, ValueError, KeyError):
        return False  # This host may have lost its file server. The launcher bounds the losses in a step.
    return True
