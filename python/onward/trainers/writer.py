"""Which process is the writer, and how the others wait for it outside of a training.

There the workers may not have met, and a script may make a call on its main process alone. So they meet in
files of the run directory. The writer holds a lock, which tells the others that it is alive.
"""
import contextlib
import dis
import errno
import fcntl
import sys
import time
import types
from typing import IO, Any, Callable, Optional

from .._ranks.world import world
from .._runtime.runtime import BUSY_S
from .._steps import parcels
from .._values import packing
from . import process

BARRIER = "a barrier"  # The main process may call it on another line than the others.
# The beginnings of the functions' names. The last two are of the decorators of Lightning and Accelerate.
_QUESTIONS = ("is_", "should_", "on_", "compare_rank", "__bool__", "wrapped_fn", "_inner")
_PAUSE_S = 0.02
_START_S = 60  # by which the writer may start later than this process


def _asks_itself(frame: types.FrameType) -> bool:
    """Whether the script's frame asks for the main process, and not a framework that it has called."""
    inner = sys._getframe(1)
    while inner.f_back and inner.f_back is not frame:
        inner = inner.f_back
    is_of_accelerate = inner.f_globals.get("__name__") == "accelerate.accelerator"  # as accelerator.save()
    return inner.f_code.co_name.startswith((*_QUESTIONS, "save") if is_of_accelerate else _QUESTIONS)


def _stores_result(frame: types.FrameType) -> bool:
    """Whether the frame is at a line such as `is_main = rank == 0'."""
    later = (each.opname for each in dis.get_instructions(frame.f_code) if each.offset > frame.f_lasti)
    return next(later, "").startswith("STORE_")


def _try_lock(file: IO[bytes], kind: int) -> Optional[bool]:
    """None: the file system has no locks."""
    try:
        fcntl.lockf(file, kind | fcntl.LOCK_NB)
    except OSError as error:
        return False if error.errno in (errno.EACCES, errno.EAGAIN) else None
    return True


class Writer:
    """A process has one of these."""

    def __init__(self) -> None:
        self._is_chosen: Optional[bool] = None
        self._lock: Optional[IO[bytes]] = None
        self._patience = time.monotonic() + _START_S
        self.is_working = False  # on something that only the writer does
        self.is_in_trainer = self.has_trained = False
        self.has_skipped_work = False  # The script has left its end to another process.

    def _lock_file(self) -> IO[bytes]:
        self._lock = self._lock or open(process.path("writer.lock"), "a+b")
        return self._lock

    @property
    def is_chosen(self) -> bool:
        """Until the workers have met, the writer is the first program of a launch that asks."""
        if self._is_chosen is None:
            self.choose(True)  # No other process must see the claim before the lock.
            self.choose(process.is_first_of_launch())
        return bool(self._is_chosen)

    def choose(self, is_writer: bool) -> None:
        """Gives this process the role, or takes it away."""
        if is_writer != self._is_chosen and process.directory():
            with contextlib.suppress(OSError):  # a file system without locks
                fcntl.lockf(self._lock_file(), fcntl.LOCK_SH if is_writer else fcntl.LOCK_UN)
        self._is_chosen = is_writer

    def answer(self) -> bool:
        """`is_chosen` for the script. A script of onward 0.3 may prepare its files on every worker."""
        if not world.size and self._is_chosen is None:
            return True
        if not self.is_chosen and not self.is_in_trainer and not self.has_skipped_work:
            frame = process.script_frame()
            self.has_skipped_work = _asks_itself(frame) and (self.has_trained or _stores_result(frame))
        return self.is_chosen

    def _is_gone(self, has_loss: Optional[bool]) -> bool:
        if has_loss is None and not process.has_first_of_launch() and time.monotonic() < self._patience:
            return False
        is_free = _try_lock(self._lock_file(), fcntl.LOCK_EX)
        if is_free:
            fcntl.lockf(self._lock_file(), fcntl.LOCK_UN)
        return bool(is_free if has_loss is None else has_loss and is_free is not False)

    def do(self, work: Callable[[], Any], has_loss: Callable[[], Optional[bool]] = lambda: None,
           site: str = "") -> Any:
        """The writer calls work(). Any other worker that comes here waits, and gets the result.

        If the writer is gone, one that waits takes its place. has_loss() is None until the workers have met.
        The calls of one `site` are matched in their order. By default that is the script's line.
        """
        if self.is_working or not process.directory():
            return work()
        site = site or process.script_line()
        path, limit = process.path(f"done.{process.count_call(site)}"), time.monotonic() + BUSY_S
        while time.monotonic() < limit:
            with open(path, "a+b") as file:  # NFS shows what others wrote only to a new open().
                if _try_lock(file, fcntl.LOCK_EX) is not False:
                    file.seek(0)
                    content = file.read()
                    if self.is_chosen or not content and self._is_gone(has_loss()):
                        return self._work(work, file)
                    if content:
                        return packing.unpack(memoryview(bytearray(content)), process.allowed_classes(), True)
            time.sleep(_PAUSE_S)
        raise TimeoutError(f"the main process has not passed {site} in {BUSY_S} s; expected that call on it")

    def _work(self, work: Callable[[], Any], file: IO[bytes]) -> Any:
        self.choose(True)
        self.is_working = True
        try:
            result = work()
        finally:
            self.is_working = False
        file.truncate(0)
        file.write(parcels.wrap(result))
        return result


writer = Writer()


def install() -> None:
    """Answers for the writer until there is a task."""
    world.is_writer, world.share = writer.answer, lambda value: writer.do(lambda: value, site=BARRIER)
    world.write = writer.do
