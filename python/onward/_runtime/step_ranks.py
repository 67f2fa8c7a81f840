"""Tells which processes of this host are ranks of a job step. One rank may be the child of another."""
import contextlib
import os
import socket

FOLDER_VARIABLE = "ONWARD_JOB_STEP"


def _mark_of(process: int, kind: str = "rank") -> str:
    return os.path.join(os.environ[FOLDER_VARIABLE], f"{kind}.{socket.gethostname()}.{process}")


def mark_as_rank() -> None:
    os.close(os.open(_mark_of(os.getpid()), os.O_WRONLY | os.O_CREAT, 0o666))


def mark_training(is_training: bool) -> None:
    """The parent of a rank that fails with this mark waits to be killed (src/base/rank_mark.h)."""
    with contextlib.suppress(KeyError, OSError):
        mark = _mark_of(os.getpid(), "training")
        os.symlink(".", mark) if is_training else os.remove(mark)


def is_rank(process: int) -> bool:
    return FOLDER_VARIABLE in os.environ and os.path.exists(_mark_of(process))
