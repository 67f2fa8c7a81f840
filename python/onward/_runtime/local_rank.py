"""Numbers the processes of a task on one host, so that each can choose a GPU of its own.

A process holds its number by an abstract name of a Unix socket. The kernel frees that name however the
process ends, and the process that replaces it finds the number free. The socket takes no connections.

A broken GPU stays visible. So a process that ends by a fault of its GPU leaves a file in the run directory,
and later processes prefer the free GPU with the fewest such files.
"""
import collections
import contextlib
import errno
import hashlib
import os
import socket
import sys
from typing import Dict, List, Tuple

_MOST = 4096
_FAULTS, _INHERITED = "gpu-faults", "LOCAL_RANK_OF_ONWARD"
_claims: Dict[str, Tuple[int, socket.socket]] = {}  # by the run directory


def _preferred(directory: str) -> List[int]:
    try:
        faults = collections.Counter(name.rpartition(".")[0] for name in os.listdir(f"{directory}/{_FAULTS}"))
    except OSError:
        return []
    gpus = range(sys.modules["torch"].cuda.device_count() if "torch" in sys.modules else 0)
    return sorted(gpus, key=lambda number: faults[f"{socket.gethostname()}.{number}"])


def claim(directory: str) -> int:
    """This process's number in the task of `directory`: the lowest free one, unless its GPU has failed."""
    if is_inherited():
        number, descriptor = map(int, os.environ.pop(_INHERITED).split())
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
        os.environ[_INHERITED] = f"{number} {holder.fileno()}"


def is_inherited() -> bool:
    """Whether claim() has yet to take over from keep_over_exec()."""
    return _INHERITED in os.environ


def _release() -> None:
    for _, holder in _claims.values():
        holder.close()


os.register_at_fork(after_in_child=_release)  # The processes of a DataLoader outlive a killed worker.


def note_fault(text: str) -> None:
    """Records that the GPU of this process's number has failed."""
    for directory, (number, _) in _claims.items():
        with contextlib.suppress(OSError):  # Without the record the next process only tries the GPU again.
            os.makedirs(f"{directory}/{_FAULTS}", exist_ok=True)
            name = f"{socket.gethostname()}.{number}.{os.urandom(4).hex()}"
            with open(f"{directory}/{_FAULTS}/{name}", "w") as file:
                print(text, file=file)
