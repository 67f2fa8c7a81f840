"""Calls to the launcher, through the keeper of this host, and the launcher's board of keys and values.

doc/developers/channel.md lists the calls. A task under a plain mpirun has no keeper. Each key of its board is
the file of that name in the run directory.
"""
import contextlib
import json
import math
import os
import time
from typing import Any, Callable, Dict, Iterator, Optional

from . import wire

REPETITION = "ONWARD_REPETITION"  # is set for a process that repeats the end of the script
_VARIABLE, _MOST_BYTES = "CHANNEL_OF_ONWARD", 1 << 17  # as in src/base/keeper_call.h
_LAUNCHER_S = 3600  # A launcher may be suspended, or another may be taking over.
_LOOK_S, _TURN_LOOK_S = 0.01, 0.1

Wanted = Optional[Callable[[], Any]]  # is called while the process waits, and ends that wait if it is false


def has_keeper() -> bool:
    """Whether this process runs under a launcher that takes calls."""
    return _VARIABLE in os.environ and ("ONWARD_INCARNATION" in os.environ or REPETITION in os.environ)


def _looks(limit_s: float, is_wanted: Wanted = None) -> Iterator[float]:
    """Yields how long the next look may wait: once, and again until the time is over."""
    deadline_s, look_s = time.monotonic() + limit_s, _LOOK_S if is_wanted else 1
    yield min(look_s, limit_s)
    while (left_s := deadline_s - time.monotonic()) > 0 and (not is_wanted or is_wanted()):
        yield min(look_s, left_s)


class Call:
    """One request, which counts although the call is closed early. Raises OSError without a keeper."""

    def __init__(self, kind: str, **fields: Any) -> None:
        request = json.dumps({"kind": kind, **fields}).encode()
        if len(request) > _MOST_BYTES - 1024:  # The keeper adds a few fields.
            raise OSError(f"a call of {len(request)} bytes to the launcher; expected less than {_MOST_BYTES}")
        self._link = wire.Link.connect(os.environ.get(_VARIABLE, ""))
        self._link.send(request)

    def wait(self, limit_s: float = _LAUNCHER_S, is_wanted: Wanted = None) -> Dict[str, Any]:
        """Returns the answer. Raises TimeoutError after limit_s, or once is_wanted() is false."""
        for look_s in _looks(limit_s, is_wanted):
            if (content := self._link.receive_bytes(_MOST_BYTES, look_s)) is None:
                continue
            answer: Dict[str, Any] = json.loads(content or '{"error": "the keeper of this host is gone"}')
            if "error" in answer:
                raise OSError(answer["error"])
            return answer
        raise TimeoutError(f"the launcher has not answered; expected that within {limit_s:g} s")

    def close(self) -> None:
        """Hangs up, which releases a held key."""
        self._link.close()


def ask(kind: str, limit_s: float = _LAUNCHER_S, is_wanted: Wanted = None, **fields: Any) -> Any:
    """Makes a call, and returns the value of its answer."""
    if not has_keeper():
        raise ConnectionError("the task has no launcher that takes calls")
    with contextlib.closing(Call(kind, **fields)) as call:
        return call.wait(limit_s, is_wanted)["value"]


# ---- the board: a value is a text that is not empty ----------------------------------------------
def _read_file(path: str) -> Optional[str]:
    with contextlib.suppress(FileNotFoundError):
        os.makedirs(os.path.dirname(path), 0o700, exist_ok=True)  # NFS would remember a missing folder,
        if os.path.basename(path) in os.listdir(os.path.dirname(path)):  # and forgets a missing file so.
            with open(path) as file:
                return file.read() or None
    return None


def _put_file(path: str, value: str, replaces: bool) -> None:
    os.makedirs(os.path.dirname(path), 0o700, exist_ok=True)
    draft = f"{path}.{os.urandom(8).hex()}" if replaces else path
    with contextlib.suppress(FileExistsError), open(draft, "x") as file:
        file.write(value)
    if replaces:
        os.replace(draft, path)


def get(directory: str, key: str, limit_s: float = 0, is_wanted: Wanted = None) -> Any:
    """Waits for a key, or returns None. Only this host is asked, which may learn of a key a moment late."""
    if has_keeper() and limit_s == 0:
        return ask("get", key=key)
    if has_keeper():
        with contextlib.suppress(TimeoutError):
            return ask("get", limit_s, is_wanted, key=key, waits=True)
        return None
    for _ in _looks(limit_s, is_wanted):
        if (value := _read_file(os.path.join(directory, key))) is not None:
            return value
        time.sleep(min(limit_s, _LOOK_S))
    return None


def put(directory: str, key: str, value: Optional[str], replaces: bool = False,
        is_wanted: Wanted = None) -> Any:
    """Returns the first value that any process has given for the key. A value of None only asks."""
    if has_keeper():
        return ask("put", _LAUNCHER_S, is_wanted, key=key, value=value, replaces=replaces)
    if value is not None:
        _put_file(os.path.join(directory, key), value, replaces)
    return get(directory, key, 0 if value is None else 5)  # The first writer may not have finished.


def hold(key: str, replaces: bool = False) -> Optional[Call]:
    """Asks for a key until the call is closed, or this process or its host is lost.

    wait()["own"] tells whether the call has got the key. None: without a keeper nothing can be held.
    """
    return Call("put", key=key, holds=True, replaces=replaces) if has_keeper() else None


def once(directory: str, key: str, work: Callable[[], None], limit_s: float = math.inf) -> bool:
    """One process runs work(), and the others wait for that. Returns whether this process ran it.

    Another one takes over if that process is lost or raises. Without a limit, --start-limit bounds the wait.
    """
    for turn, _ in enumerate(_looks(limit_s)):
        if get(directory, f"{key} done", _TURN_LOOK_S if turn else 0):
            return False
        if get(directory, key):
            continue
        with contextlib.closing(Call("put", key=key, holds=True)) as call:
            if call.wait()["own"] and not put(directory, f"{key} done", None):
                work()
                put(directory, f"{key} done", "yes")
                return True
    raise TimeoutError(f"another worker has not ended {key} in {limit_s:g} s")


@contextlib.contextmanager
def in_turn(key: str) -> Iterator[None]:
    """Lets one process at a time run the block. --start-limit bounds the wait."""
    while call := hold(key):
        with contextlib.closing(call):
            if (answer := call.wait())["own"]:
                yield
                return
        while ask("get", key=key) == answer["value"]:
            time.sleep(_TURN_LOOK_S)
    yield
