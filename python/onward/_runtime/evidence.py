"""What a worker tells the launcher and other workers of a failure, by files in RUN/evidence.

src/launch/supervise/health.h weighs the evidence.
"""
import contextlib
import json
import os
import pathlib
import socket
import struct
import time
import zlib
from typing import Any, Callable, Dict, Optional, Set, Tuple

from . import local_rank

_MOST_TOLERATED = 3
_WRITER_S, SAVER_S = 5, 900  # in which another worker has written a few words, or the whole state


def _place(directory: str, name: str) -> str:
    with contextlib.suppress(FileExistsError):
        os.mkdir(os.path.join(directory, "evidence"), 0o755)
    return os.path.join(directory, "evidence", name)


def _open_own(path: str, flags: int) -> int:
    """The launcher acts on these files, so no other user may write them."""
    return os.open(path, flags, 0o644)


def _wait(is_over: Callable[[], Any], limit_s: float) -> None:
    deadline_s = time.monotonic() + limit_s
    while not is_over() and time.monotonic() < deadline_s:
        time.sleep(0.02)


def claim(directory: str, name: str, facts: Dict[str, Any]) -> None:
    """Makes a file, or raises FileExistsError. A reader may find it empty for a moment."""
    with open(_place(directory, name), "x", opener=_open_own) as file:
        file.write(json.dumps(facts))


def write(directory: str, name: str, facts: Dict[str, Any]) -> None:
    """Makes a whole file, or none."""
    draft = f".{os.urandom(8).hex()}"
    claim(directory, draft, facts)
    os.rename(_place(directory, draft), _place(directory, name))


def leave_last_step(directory: str, pack: Callable[[], Optional[Tuple[int, memoryview]]]) -> None:
    """Writes a step and its state for src/launch/supervise/last_step.h, or waits for its writer."""
    path, draft = _place(directory, "last_step"), _place(directory, "last_step.draft")
    try:
        file = open(draft, "xb", opener=_open_own)
    except FileExistsError:
        _wait(lambda: "last_step.draft" not in os.listdir(os.path.dirname(draft)), SAVER_S)
        return
    try:
        with file:
            if os.path.exists(path) or not (packed := pack()):
                return
            file.write(struct.pack("=q", packed[0]))
            file.write(packed[1])
        os.rename(draft, path)
    finally:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(draft)


def give(directory: str, kind: str, step: int, text: str, is_of_gpu: bool = False) -> None:
    """Accuses this host, or this process's GPU. `kind` is "kill", "failure" or "proof".

    The kind "program" withdraws the evidence of the step instead, and "gpu" only tells the process's GPU.
    After an "excuse" the death of this process counts against nobody.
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
                claim(directory, name, own)
                return False
            path = pathlib.Path(directory, "evidence", name)
            _wait(path.read_text, _WRITER_S)
            earlier = json.loads(path.read_text())
            if earlier["place"] == own["place"] or earlier["part"] == part:
                return bool(earlier["place"] != own["place"])
    except (OSError, ValueError, KeyError):
        return False  # This host may have lost its file server. The launcher bounds the losses in a step.
    return True
