"""Numbers the processes of a task on one host, so that each can choose a GPU of its own.

A process holds its number by an abstract name of a Unix socket. The kernel frees that name however the
process ends, and the process that replaces it finds the number free. The socket takes no connections.
"""
import errno
import hashlib
import os
import socket
from typing import Tuple

_MOST = 4096


def claim(directory: str) -> Tuple[int, socket.socket]:
    """The lowest free number of the task in `directory`, and the socket that holds it while it is open."""
    task = hashlib.blake2b(os.fsencode(directory), digest_size=16).hexdigest()
    holder = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
    os.register_at_fork(after_in_child=holder.close)  # the processes of a DataLoader outlive a killed worker
    for number in range(_MOST):
        try:
            holder.bind(f"\0onward/{task}/{number}")
            return number, holder
        except OSError as error:
            if error.errno != errno.EADDRINUSE:
                raise
    raise OSError(errno.EADDRINUSE, f"local_rank: expected at most {_MOST} processes of a task on one host")
