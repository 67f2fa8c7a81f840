"""Which process is the writer, and how the others wait for it outside of a training.

There the workers may not have met, and a script may make a call on its main process alone. So they meet on
the launcher's board. The writer holds a key there, which tells the others that it is alive.
"""
import base64
import dis
import os
import pathlib
import sys
import time
import types
from typing import Any, Callable, Optional

from .._ranks.world import world
from .._runtime import channel
from .._runtime.runtime import BUSY_S
from .._steps import parcels
from .._values import packing
from . import process

BARRIER = "a barrier"  # The main process may call it on another line than the others.
# The beginnings of the functions' names. The last two are of the decorators of Lightning and Accelerate.
_QUESTIONS = ("is_", "should_", "on_", "compare_rank", "__bool__", "wrapped_fn", "_inner")
_KEY, _IN_FILE = "writer", "in a file"
_MOST_BYTES = 4096  # of a result on the board
_LOOK_S = 0.1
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
    later = (each.opname for each in dis.get_instructions(frame.f_code)
             if each.offset > frame.f_lasti and each.opname != "EXTENDED_ARG")
    return next(later, "").startswith("STORE_")


def _first_key() -> str:
    """A board of files outlasts a resume."""
    return "first" if channel.has_keeper() else f"trainer/first.{os.environ.get('ONWARD_INCARNATION')}"


def _publish(directory: str, name: str, result: Any) -> None:
    content = parcels.wrap(result)
    if len(content) > _MOST_BYTES:
        draft = pathlib.Path(process.path(f"result.{name}.{os.urandom(8).hex()}"))
        draft.write_bytes(content)
        draft.replace(process.path(f"result.{name}"))
    text = _IN_FILE if len(content) > _MOST_BYTES else base64.b64encode(content).decode()
    channel.put(directory, f"trainer/passed.{name}", text)


def _unpack(name: str, text: str) -> Any:
    content = pathlib.Path(process.path(f"result.{name}")).read_bytes() if text == _IN_FILE \
        else base64.b64decode(text)
    return packing.unpack(memoryview(bytearray(content)), process.allowed_classes(), True)


class Writer:
    """A process has one of these."""

    def __init__(self) -> None:
        self._is_chosen: Optional[bool] = None
        self._hold: Optional[channel.Call] = None
        self._patience = time.monotonic() + _START_S
        self.is_working = False  # on something that only the writer does
        self.is_in_trainer = self.has_trained = False
        self.has_skipped_work = False  # The script has left its end to another process.

    @property
    def is_chosen(self) -> bool:
        """Until the workers have met, the writer is the first program of a launch that asks."""
        if self._is_chosen is None:
            directory, token = process.directory(), process.token_of_first()
            if process.REPETITION in os.environ or not (directory and token):
                self._is_chosen = process.REPETITION in os.environ or token is not None
            else:
                self._is_chosen = self._claim(directory, token)
        return self._is_chosen

    def _claim(self, directory: str, token: str) -> bool:
        """Only the holder makes the claim, so no other process sees a claim without a living writer.

        A child of the writer has the same token, and leaves the key to its parent.
        """
        if channel.put(directory, _first_key(), None) not in (None, token):
            return False
        self._hold = channel.hold(_KEY)
        is_holder = not self._hold or self._hold.wait()["own"]
        is_first = bool(channel.put(directory, _first_key(), token if is_holder else None) == token)
        if not is_first:
            self.choose(False)
        return is_first

    def choose(self, is_writer: bool) -> None:
        """Gives this process the role, or takes it away."""
        if is_writer and not self._is_chosen and process.directory():
            self._hold = channel.hold(_KEY, replaces=True)
        elif not is_writer and self._hold:
            self._hold.close()
            self._hold = None
        self._is_chosen = is_writer

    def answer(self) -> bool:
        """`is_chosen` for the script."""
        if not self.is_chosen and not self.is_in_trainer and not self.has_skipped_work:
            frame = process.script_frame()
            self.has_skipped_work = _asks_itself(frame) and (self.has_trained or _stores_result(frame))
        return self.is_chosen

    def _takes_over(self, directory: str, key: str, has_loss: Optional[bool]) -> bool:
        """Of all workers that miss the writer, the launcher lets one take its place."""
        if has_loss is False or not channel.has_keeper():
            return bool(has_loss)
        is_early = has_loss is None and time.monotonic() < self._patience
        if is_early and not channel.get(directory, _first_key()) or channel.get(directory, _KEY):
            return False
        self._hold, self._is_chosen = channel.hold(_KEY), True
        try:  # The writer may have passed, and then ended.
            is_own = bool(self._hold and self._hold.wait()["own"]) and not channel.put(directory, key, None)
        except BaseException:
            self.choose(False)
            raise
        self.choose(is_own)
        return is_own

    def do(self, work: Callable[[], Any], has_loss: Callable[[], Optional[bool]] = lambda: None,
           site: str = "") -> Any:
        """The writer calls work(). Any other worker that comes here waits, and gets the result.

        If the writer is gone, one that waits takes its place. has_loss() is None until the workers have met,
        and --start-limit then bounds the wait. The calls of one `site` are matched in their order. By
        default that is the script's line.
        """
        if self.is_working or not (directory := process.directory()):
            return work()
        site = site or process.script_line()
        name, limit = process.count_call(site), time.monotonic() + BUSY_S
        key = f"trainer/passed.{name}"
        while not self.is_chosen:
            if text := channel.get(directory, key, _LOOK_S):
                return _unpack(name, text)
            if self._takes_over(directory, key, loss := has_loss()):
                break
            if time.monotonic() > limit and (loss is not None or not channel.has_keeper()):
                raise TimeoutError(f"the main process has not passed {site} in {BUSY_S} s; expected that "
                                   "call on it")
        self.choose(True)
        self.is_working = True
        try:
            result = work()
        finally:
            self.is_working = False
        _publish(directory, name, result)
        return result


writer = Writer()


def install() -> None:
    """Answers for the writer until there is a task."""
    world.is_writer, world.share = writer.answer, lambda value: writer.do(lambda: value, site=BARRIER)
    world.write = writer.do
