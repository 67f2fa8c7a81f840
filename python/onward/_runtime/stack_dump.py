"""Lets the keeper ask for the stack of the main thread, as src/base/stack_dump.h describes."""
import ctypes
import faulthandler
import fcntl
import os
import signal

_FILE, _SIGNAL, _CLOSE_ON_EXEC = b"onward-stack", signal.SIGRTMAX - 9, 1


def offer() -> None:
    """faulthandler answers even while the thread is stuck in C, and holds the interpreter's lock."""
    if signal.getsignal(_SIGNAL) != signal.SIG_DFL:
        return
    file = ctypes.CDLL(None).memfd_create(_FILE, _CLOSE_ON_EXEC)  # conda's Python may lack os.memfd_create.
    if file >= 0:
        fcntl.fcntl(file, fcntl.F_SETFL, os.O_APPEND)
        faulthandler.register(_SIGNAL, file, all_threads=False)  # Running threads cannot be read safely.
