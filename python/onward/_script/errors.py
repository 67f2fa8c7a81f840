"""Describes the exception that ends a script, so that the launcher can tell a bug from an outage."""
import contextlib
import errno
import hashlib
import io
import os
import re
import socket
import sys
import traceback
from typing import Iterator, Optional

from .._runtime import failure, first_versions
from .._variables import ownership
from .files import libfiles

_OF_DEVICE, _OF_PEER = -1, -2  # as in src/fixed_ranks/member/protocol.h
_SIGNS_OF_COLLECTIVE = re.compile(r"(?<![\w/-])NCCL(?![\w/-])")  # of a sick peer, and no path
_SIGNS_OF_FULL_GPU = re.compile(r"(CUDA|HIP|XPU|MPS backend)( error:)? out of memory")
_SIGNS_OF_TIMEOUT = re.compile(r"Timed out waiting \d+ms for|collective operation timeout")
_MOST_CAUSES = 16


def place(error: Optional[BaseException]) -> str:
    """Names the innermost line of the user's own files, or else of any file but onward's."""
    frames = traceback.extract_tb(error.__traceback__ if error else None)
    own = [each for each in frames if ownership.is_own_file(each.filename)]
    return f" in {own[-1].filename}:{own[-1].lineno}" if own else failure.place_in_program(error)


def _chain(error: Optional[BaseException]) -> Iterator[BaseException]:
    for _ in range(_MOST_CAUSES):
        if error is None:
            return
        yield error
        error = error.__cause__ or error.__context__


def is_debuggers_quit(error: Optional[BaseException]) -> bool:
    """pdb raises BdbQuit, which a framework may wrap. From Python 3.14 on it calls sys.exit()."""
    for each in _chain(error):
        modules = [frame.f_globals.get("__name__") for frame, _ in traceback.walk_tb(each.__traceback__)]
        if type(each).__name__ == "BdbQuit" or isinstance(each, SystemExit) and "pdb" in modules[-2:]:
            return True
    return False


def _errno_of(error: BaseException) -> int:
    """A DataLoader, and many clients of services, pass on only the text of an error."""
    if isinstance(error, socket.gaierror):
        return errno.EHOSTUNREACH if error.errno == socket.EAI_AGAIN else 0
    if isinstance(error, OSError) and isinstance(error.errno, int) and error.errno in errno.errorcode:
        return error.errno
    if isinstance(error, (TimeoutError, socket.timeout)):
        return errno.ETIMEDOUT
    found = re.search(r"\[Errno (\d{1,3})\]", str(error))
    return int(found[1]) if found else 0


def _may_be_of_host(error: BaseException) -> bool:
    """A full GPU and a kernel's assertion repeat on any host that gets the same batch."""
    text = str(error)
    if type(error).__name__ == "OutOfMemoryError" or _SIGNS_OF_FULL_GPU.search(text):
        return False
    return failure.is_of_worker(error) or bool(failure.SIGNS_OF_GPU.search(text)
                                               or _SIGNS_OF_COLLECTIVE.search(text))


def cause(error: Optional[BaseException]) -> int:
    """Returns the errno behind the exception, _OF_DEVICE, _OF_PEER, or 0.

    torch.save reports a full disk without its errno, which only the followed calls have seen.
    """
    with contextlib.suppress(Exception):  # The script's exception may have any __str__.
        if error and _SIGNS_OF_TIMEOUT.search(str(error)):
            return _OF_PEER
        if error and _may_be_of_host(error):
            return _OF_DEVICE
        for each in _chain(error):
            if number := _errno_of(each):
                return number
    seen = libfiles.take_error()
    return 0 if seen == errno.ENOENT else seen  # Each import looks for files that are missing.


def release_missing_file(error: Optional[BaseException]) -> None:
    """A first version would carry the next start through its setup, and an outage would look like a bug."""
    for each in _chain(error):
        if isinstance(each, FileNotFoundError):
            first_versions.release(each.filename)


def _is_new(run: str, error: BaseException) -> bool:
    """Keeps the traceback in the run directory. The launcher empties that folder as it begins."""
    lines = traceback.format_exception(type(error), error, error.__traceback__)
    name = hashlib.sha256(re.sub(r"0x\w+", "", "".join(lines)).encode(errors="replace")).hexdigest()[:16]
    folder = os.path.join(run, "logs", "tracebacks")
    try:
        os.makedirs(folder, exist_ok=True)
        with open(os.path.join(folder, name), "x", errors="replace") as file:
            file.writelines(lines)
    except FileExistsError:
        return False
    except OSError:
        pass  # Each rank then prints its own.
    return True


def show(run: str, error: BaseException) -> None:
    """Prints the traceback, unless another rank or start has printed it. The script's hook always runs."""
    with libfiles.suspended():
        is_new = _is_new(run, error)
    with contextlib.nullcontext() if is_new else contextlib.redirect_stderr(io.StringIO()):
        with first_versions.ReadingCode():
            sys.excepthook(type(error), error, error.__traceback__)
