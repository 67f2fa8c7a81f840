"""Says whether a copy lacks anything of a running child process.

A child of multiprocessing may give its state on its line (_script/children). Any other child of the setup is
a *helper* if nothing of it can reach the training, as with a tracker's uploader. A new start makes it again.
"""
import contextlib
import os
import re
import socket
import stat
import struct
from typing import Any, Iterator, List, Optional, Set, Tuple

from .._runtime.step_ranks import is_rank

RUNNING = "is a running child process, whose state onward cannot copy"
# These take the script's values over a socket, and send nothing back that a training uses.
_TRACKERS = re.compile(r"\b(wandb|tensorboard|mlflow|aim|comet|clearml|neptune|swanlab|nvidia-smi)\b")
# These are locks, devices, and onward's copies.
_NOT_OF_SCRIPT = re.compile(
    r"^/dev/(?!shm/(?!sem\.)|zero)|^/memfd:onward|/onward\.\w{6} \(deleted\)|/i\d+\.r\d+\.\d+\.snapshot")
_OF_DESCRIPTORS = re.compile(r"/pymp-|listener-\d")  # A queue's reader fetches a tensor's descriptor there.
_TENSOR_OF = re.compile(r"/torch_(\d+)_")  # the process that has made some shared memory
own_folders: Tuple[str, ...] = ()  # A fork inherits onward's open files in these.


def line_of(process: Any) -> Any:
    return vars(process).get("_onward_line")


def _list_family(pid: int) -> List[int]:
    family = [pid]
    for each in family:
        with contextlib.suppress(OSError), open(f"/proc/{each}/task/{each}/children") as file:
            family += map(int, file.read().split())
    return family


def _list_descriptors(pid: int) -> Iterator[Any]:
    for name in os.listdir(f"/proc/{pid}/fd"):
        with contextlib.suppress(OSError):
            yield name, os.stat(f"/proc/{pid}/fd/{name}")


def _list_sockets(pid: int) -> Set[int]:
    return {status.st_ino for _, status in _list_descriptors(pid) if stat.S_ISSOCK(status.st_mode)}


def _is_connected(family: List[int]) -> bool:
    """Whether this process has a socket whose other end belongs to the family."""
    own = _list_sockets(os.getpid())
    theirs = set().union(*map(_list_sockets, family)) - own
    ends = {}
    for table in ("tcp", "tcp6"):
        with contextlib.suppress(OSError), open(f"/proc/self/net/{table}") as file:
            ends.update({(row[1][-4:], row[2][-4:]): int(row[9]) for row in map(str.split, list(file)[1:])})
    for name, status in _list_descriptors(os.getpid()):
        with contextlib.suppress(OSError):
            if stat.S_ISSOCK(status.st_mode):
                with socket.socket(fileno=os.dup(int(name))) as each:
                    peer, = struct.unpack("i", each.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 4))
                    if peer in family and not _OF_DESCRIPTORS.search(str(each.getpeername())):
                        return True
    return any(inode in own and ends.get((remote, local)) in theirs
               for (local, remote), inode in ends.items())


def _is_of_script(path: str) -> bool:
    return not (path.startswith(own_folders) or _NOT_OF_SCRIPT.search(path))


def _shares_memory(pid: int) -> bool:
    """A tensor that a child has made is an item on its way through a queue."""
    own = [str(os.getpid())]
    with open(f"/proc/{pid}/maps", errors="replace") as file:
        return any(row[1] == "rw-s" and _is_of_script(row[-1]) and (_TENSOR_OF.findall(row[-1]) or own) == own
                   for row in (line.split(None, 5) for line in file))


def _writes_file(pid: int) -> bool:
    """A file that the child only appends to follows the state by itself, and so do the job's logs."""
    logs = [os.fstat(each) for each in (1, 2)]
    for name, status in _list_descriptors(pid):
        if stat.S_ISREG(status.st_mode) and not any(os.path.samestat(status, each) for each in logs) \
                and _is_of_script(os.readlink(f"/proc/{pid}/fd/{name}")):
            with open(f"/proc/{pid}/fdinfo/{name}") as file:
                flags = int(file.read().split()[3], 8)
            if flags & os.O_ACCMODE and not flags & os.O_APPEND:
                return True
    return False


def _is_helper(pid: int, listens: bool, speaks: bool) -> bool:
    try:
        family = _list_family(pid)
        return not (speaks or _is_connected(family) or any(map(_shares_memory, family))
                    or listens and any(map(_writes_file, family)))
    except OSError:  # A process has ended meanwhile, or belongs to another user.
        return False


def complain_of_command(child: Any, is_young: bool) -> Optional[str]:
    if child.poll() is not None or is_rank(child.pid):
        return None
    words = child.args.split() if isinstance(child.args, str) else \
        child.args if isinstance(child.args, (list, tuple)) else ()
    if not is_young and (any(_TRACKERS.match(os.path.basename(str(each))) for each in words[:3])
                         or _is_helper(child.pid, bool(child.stdin), bool(child.stdout or child.stderr))):
        return None
    return RUNNING


def is_running(process: Any) -> bool:
    """A fork has the objects of its parent's children, too."""
    return bool(not process._closed and process._popen and process._parent_pid == os.getpid()
                and process.is_alive() and not is_rank(process.pid))


def complain_of_process(process: Any, is_young: bool) -> Optional[str]:
    """Leaves the child's snapshot on its line."""
    line = line_of(process)
    if line:
        line.snapshot = None
        taken = not is_young and process._parent_pid == os.getpid() and line.count_taken()
        if taken and (not is_running(process) or _is_helper(process.pid, False, False)):
            line.snapshot = {"taken": taken}
            return None
    if not is_running(process):
        return None
    if not line:
        return RUNNING
    line.snapshot, reason = line.ask("save")
    if not reason or not is_young and _is_helper(
            process.pid, "listens" in line.habits, "speaks" in line.habits or bool(line.filled)):
        return None
    return f"{RUNNING}, since {reason}"
