"""The script's end of the socket to its member. src/fixed_ranks/member/protocol.h describes the messages."""
import contextlib
import json
import os
import re
import select
import socket
import struct
import sys
import time
from typing import Any, Callable, Dict, Iterator, List, NoReturn, Optional, Tuple

from .._runtime.wire import HEAD, connect_to_own_user
from . import errors
from .files import libfiles
from .snapshot import TARGET, Target

VERSION = 3
WELCOME, GO, SAVE, WITNESS, STATE, PREPARE = range(1, 7)
ARRIVED, STEP, SAVED, ALIVE, WARNING, VERIFIED, DIFFERS, RESTART, FAILS, WITNESSED, ENDS = range(16, 27)
WEIGHTS, LAST, PREPARES = 28, 30, 31
ASKS, GOES_ON, ONLY_EXPORTS = range(3)  # the codes of LAST
BEHIND_LOOP = -2  # stands for the step of such a snapshot
IN_NEW_STEP, IN_REPEATED_SETUP, IN_RESTORE, ON_PURPOSE = range(4)  # where a script fails
PROOF, SUSPICION, REFUSAL = range(3)  # what a difference is
RUNS_AHEAD, CAN_SAVE, CANNOT_SAVE = range(3)
SAVED_NOTHING, SAVED_STATE, SAVED_TABLE, FOUND_NO_ROOM = range(4)
_TEXT_BYTES = 960

# A member may be held up by a slow disk, or by a rank that needs this one first.
_ANSWER_S = 10.0
_WELCOME_S, _HOLD_S, _STATE_S, _WRITING_S = 3600.0, 3600.0, 3600.0, 600.0


class Member:
    """Without its member, as when a script that never trained is stopped, all calls do nothing."""

    def __init__(self) -> None:
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self._socket.close()
        self._poll = select.poll()
        self.facts: Dict[str, Any] = {}
        self.restored_step, self.spill_descriptor, self.stage = 0, -1, IN_NEW_STEP
        self.take_file: Callable[[int], None] = lambda _: None  # of PREPARE; -1: no descriptor was left
        self._target: Optional[Target] = None
        self._state: Optional[Tuple[int, List[int]]] = None
        self._unanswered: Optional[int] = None
        self._is_writing = False  # The member is busy with a copy that takes longer than a step.
        self._patience_s = _ANSWER_S  # for a member that may still be busy with its newest copy

    def connect(self, address: str) -> None:
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as new:
            connect_to_own_user(new, address)
            self._socket = socket.socket(fileno=new.detach())
        self._socket.settimeout(_WELCOME_S)
        data, descriptors = self._receive(2)
        if not data:
            self.lose()
        kind, version, self.restored_step, _, _ = HEAD.unpack_from(data or bytes(HEAD.size))
        if (kind, version) != (WELCOME, VERSION):
            raise SystemExit(f"onward: {os.path.dirname(__file__)} is not of the release of onward-torchrun")
        self._socket.settimeout(None)
        self._poll.register(self._socket, select.POLLIN)
        self.facts.update(json.loads(data[HEAD.size:]))
        self.spill_descriptor, *self.preamble_descriptors = descriptors
        self.stage = IN_REPEATED_SETUP if self.restored_step else IN_NEW_STEP

    @property
    def is_connected(self) -> bool:
        return self._socket.fileno() >= 0

    def join(self) -> bool:
        """Call this once the script is known to train. Returns whether it has a member."""
        return self.is_connected

    def close(self) -> None:
        self._socket.close()

    def lose(self) -> None:
        """The member has closed the socket."""
        self.close()

    def end(self, exit_status: int) -> None:
        """The script has ended. Its runner tells the member."""

    def _receive(self, most_descriptors: int) -> Tuple[bytes, List[int]]:
        data, descriptors, _, _ = socket.recv_fds(self._socket, 4096, most_descriptors)
        for each in descriptors:
            os.set_inheritable(each, False)
        return data, descriptors

    @contextlib.contextmanager
    def target(self) -> Iterator[Target]:
        """Gives the files of the newest SAVE, and closes them afterwards."""
        target, self._target = self._target, None
        assert target
        try:
            yield target
        finally:
            os.close(target.descriptor)
            os.close(target.roles_descriptor)

    def send(self, kind: int, a: int = 0, b: int = 0, code: int = 0, data: bytes = b"") -> None:
        try:
            self._socket.send(HEAD.pack(kind, code, a, b, 0) + data, socket.MSG_NOSIGNAL)
        except OSError:
            self.lose()

    def say(self, kind: int, text: str, code: int = 0, a: int = 0, b: int = 0) -> None:
        data = text.encode(errors="replace")[:_TEXT_BYTES].decode(errors="ignore").encode()
        if kind == DIFFERS or (kind, code) == (FAILS, IN_RESTORE):
            libfiles.library.onward_files_fail_restore()
        self.send(kind, a, b, code, data)

    def name_unsaved(self, text: str) -> None:
        """Warns of something that a restart would miss. The task's status and last line repeat the text."""
        self.say(WARNING, text, 1)

    def tell_failure(self, exit_status: int) -> None:
        """Call this while the exception that ends the script is handled. The message may vary."""
        error = sys.exc_info()[1]
        stage = ON_PURPOSE if errors.is_debuggers_quit(error) else self.stage
        if isinstance(error, SystemExit) and error.__context__:  # as torch.multiprocessing ends a process
            error = error.__context__
        errors.release_missing_file(error)
        raised = f"{type(error).__name__}{errors.place(error)}"
        self.say(FAILS, f"the script raises {raised}\0{raised}", stage, exit_status, errors.cause(error))

    def fail_restore(self, text: str) -> NoReturn:
        """Ends this start after an error in onward's own code, which the script must not catch."""
        self.say(FAILS, re.sub(r" at 0x\w+", "", text), IN_RESTORE, 1)
        self.exit(1)

    def exit(self, exit_status: int) -> NoReturn:
        """Ends the process after FAILS, without the script's handlers."""
        os._exit(exit_status)

    def _await_answer(self, step: int, limit_s: float) -> Optional[Tuple[int, bool]]:
        end_s = time.monotonic() + limit_s
        while self._socket.fileno() >= 0 and self._poll.poll(max(0.0, end_s - time.monotonic()) * 1000):
            try:
                data, descriptors = self._receive(3)
                kind, code, answered, flag, _ = HEAD.unpack_from(data)
            except (OSError, struct.error):
                self.lose()
                break
            if kind == PREPARE:
                self.take_file(descriptors[0] if descriptors else -1)
                continue
            if kind == SAVE and answered == step != self._unanswered and len(descriptors) == 2:
                self._target = Target(*TARGET.unpack_from(data, HEAD.size), *descriptors)
            elif kind == STATE and len(descriptors) == 3:
                self._state = flag, descriptors
            else:
                for each in descriptors:
                    os.close(each)
            if answered == step:
                self._is_writing, self._patience_s = bool(code), _WRITING_S if code else _ANSWER_S
                return kind, bool(flag)
        return None

    def await_state(self) -> Tuple[int, List[int]]:
        """Returns where the restored part begins, and the files of STATE. The state may still travel."""
        if not self._state:
            self._await_answer(self.restored_step, _STATE_S)
        state, self._state = self._state, None
        return state or self.fail_restore("the saved state has not reached the script")

    def end_step(self, step: int, place: int, can_save: bool, loss: Optional[float]) -> Tuple[int, bool]:
        """Returns GO or SAVE, and that message's flag.

        A member that lags behind is waited for once it answers again. Otherwise quick steps would stay ahead
        of it for ever, and none of them could be saved.
        """
        if self._poll.poll(0):
            self.await_backlog()
        lags, self._is_writing = self._is_writing or self._unanswered is not None, False
        code = CANNOT_SAVE if not can_save else RUNS_AHEAD if lags else CAN_SAVE
        self.send(STEP, step, place, code, b"" if loss is None else struct.pack("d", loss))
        answer = None if lags else self._await_answer(step, _ANSWER_S)
        self._unanswered = None if answer else step
        if answer and answer[0] == SAVE and not self._target:  # The script has no descriptor left.
            self.send(SAVED, step)
            return GO, False
        if not answer and not lags:
            self.send(SAVED, step)
        return answer or (GO, False)

    def ask_behind_loop(self) -> bool:
        """Returns whether target() has the files for a snapshot of the training's end."""
        self.send(LAST, code=ASKS)
        answer = self._await_answer(BEHIND_LOOP, self._patience_s)
        self._unanswered = None if answer else BEHIND_LOOP
        return self._target is not None

    def await_backlog(self) -> None:
        """Call this before the end, too: a socket that closes with unread answers loses the last steps."""
        if self._unanswered is not None and self._await_answer(self._unanswered, _ANSWER_S):
            self._unanswered = None

    def hold(self, step: int) -> bool:
        """The task is to stop behind this step. Returns whether the script may compute witness steps."""
        return self._await_answer(step, _HOLD_S) == (WITNESS, False)

    def end_witness_steps(self) -> NoReturn:
        self.send(WITNESSED)
        self.await_end(_HOLD_S)

    def await_end(self, limit_s: float = _ANSWER_S) -> NoReturn:
        """The member is about to kill this process."""
        self._await_answer(-1, limit_s)
        os._exit(1)
