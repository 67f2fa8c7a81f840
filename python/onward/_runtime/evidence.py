"""What a worker tells the launcher and other workers of a failure.

src/launch/supervise/health.h weighs the evidence.
"""
import contextlib
import json
import os
import socket
import struct
import zlib
from typing import Any, Callable, Dict, Optional, Set, Tuple, Union

from . import channel, first_versions, local_rank

_MOST_TOLERATED, _MOST_DISMISSALS = 3, 2
_ANSWER_S, SAVER_S = 2, 900  # in which the launcher has answered, and a worker has written the whole state


def _replace(directory: str, name: str, *pieces: Union[bytes, memoryview]) -> None:
    """The launcher acts on the files in RUN/evidence, so no other user may write them."""
    os.makedirs(os.path.join(directory, "evidence"), 0o700, exist_ok=True)
    path = os.path.join(directory, "evidence", name)
    try:
        with open(f"{path}.draft", "wb", opener=lambda draft, flags: os.open(draft, flags, 0o644)) as file:
            file.writelines(pieces)
        os.rename(f"{path}.draft", path)
    finally:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(f"{path}.draft")


def write(directory: str, name: str, facts: Dict[str, Any]) -> None:
    """Makes a whole record, or none. Only one worker may write it."""
    _replace(directory, name, json.dumps(facts).encode())


def claim(directory: str, name: str, facts: Dict[str, Any]) -> None:
    """Raises FileExistsError unless this is the first claim of the name."""
    own = json.dumps([facts, os.urandom(8).hex()])
    if channel.put(directory, f"evidence/{name}", own) != own:
        raise FileExistsError(name)


def leave_last_step(directory: str, pack: Callable[[], Optional[Tuple[int, memoryview]]]) -> None:
    """Writes a step and its state for src/launch/supervise/last_step.h, or waits for its writer."""
    def save() -> None:
        if packed := pack():
            _replace(directory, "last_step", struct.pack("=q", packed[0]), packed[1])

    if channel.has_keeper():
        channel.once(directory, f"last_step {os.environ.get('ONWARD_INCARNATION')}", save, SAVER_S)


def note_refusal(directory: str) -> None:
    """Lets the launcher take back a start that has done no step (src/cli/start/refused_start.h)."""
    with contextlib.suppress(OSError):
        open(os.path.join(directory, "refused"), "w").close()


def give(_directory: str, kind: str, step: int, text: str, is_of_gpu: bool = False) -> None:
    """Accuses this host, or this process's GPU. `kind` is "kill", "failure" or "proof".

    The kind "program" withdraws the evidence of the step instead, and "gpu" only tells the process's GPU.
    After an "excuse" the death of this process counts against nobody. The call waits for the launcher, which
    must have the evidence before it hears of that death.
    """
    facts = {"kind": kind, "step": step, "host": socket.gethostname(), "pid": os.getpid(),
             "text": "".join(each if each.isprintable() else "?" for each in text),
             **(local_rank.describe_gpu() if is_of_gpu else {})}
    with contextlib.suppress(OSError):  # The launcher then counts an unexplained death.
        channel.ask("evidence", 0 if kind == "gpu" else _ANSWER_S, facts=facts)


def _working_hosts(directory: str) -> Set[str]:
    with open(os.path.join(directory, "members.json")) as file:
        return {each["host"] for each in json.load(file)["members"]
                if each["role"] not in ("controller", "draining")}


def _name(failure: str, number: int) -> str:
    return f"evidence/{zlib.crc32(failure.encode(errors='replace')):08x}.{number}.raised"


def is_recorded(directory: str, failure: str) -> bool:
    """Whether any worker has called has_failed_alike() with this failure."""
    try:
        return channel.put(directory, _name(failure, 0), None) is not None
    except OSError:
        return False


def _name_dismissal(directory: str, number: int) -> str:
    """A person's start may have fixed the program, and counts anew."""
    return f"dismissed.{first_versions.find_edition(directory)}.{number}"


def note_dismissal(directory: str) -> None:
    """A newcomer has failed its proof."""
    for number in range(_MOST_DISMISSALS):
        with contextlib.suppress(OSError):
            return claim(directory, _name_dismissal(directory, number), {})


def bars_successors(directory: str) -> bool:
    """One dismissal may be due to a faulty processor. Further ones show that the setup is the cause."""
    try:
        name = _name_dismissal(directory, _MOST_DISMISSALS - 1)
        return channel.put(directory, f"evidence/{name}", None) is not None
    except OSError:
        return False


def has_failed_alike(directory: str, failure: str, part: Optional[int], workers: int) -> bool:
    """Records a failure. Returns whether other hosts had it too, so that the program is at fault.

    One other host is enough if it failed in the same part. In other parts, up to half of the hosts may fail.
    With one host, each process counts as a host.
    """
    try:
        hosts = len(_working_hosts(directory))
        own = {"place": socket.gethostname() if hosts > 1 else os.getpid(), "part": part,
               "token": os.urandom(8).hex()}
        for number in range(min(max((hosts if hosts > 1 else workers) // 2, 1), _MOST_TOLERATED)):
            earlier = json.loads(channel.put(directory, _name(failure, number), json.dumps(own)))
            if earlier["place"] == own["place"] or earlier["part"] == part:
                return bool(earlier["place"] != own["place"])
    except (OSError, ValueError, KeyError, TypeError):
        return False  # This host may have lost its network. The launcher bounds the losses in a step.
    return True
