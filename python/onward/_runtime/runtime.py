"""The one typed interface to the library, to a relay, or to the stand-in of a program that runs alone.

Handles, addresses and error codes end here. Other rooms see memoryviews and exceptions.
"""
import array
import ctypes as C
import functools
import os
import signal
import sys
import threading
import time
from typing import Any, Callable, Dict, List, NoReturn, Optional, Sequence, Tuple, cast

from . import evidence, failure, first_versions, library, stack_dump, wire
from .detour import Detour
from .library import BYTE, DOUBLE, FINISH, FLOAT, INT32, INT64, STEP, UINT64, WIDTHS, Arrival, Error, Offer

__all__ = ["BUSY_S", "BYTE", "DOUBLE", "FINISH", "FLOAT", "INT32", "INT64", "MOST_RESULT_BYTES", "STEP",
           "UINT64", "WIDTHS", "Allocate", "Arrival", "Error", "Offer", "Runtime", "Vector", "clear"]

BUSY_S = 3600  # for the code between two loops over steps, such as validation
MOST_RESULT_BYTES = library.MOST_RESULT_BYTES
_NOTICE_S = 2  # in which the library learns of a loss that a connection of the program has noticed
_FORMATS = {FLOAT: "f", DOUBLE: "d", BYTE: "B"}

Vector = Any  # a memoryview of floats or doubles. Older type checkers know only those of integers.
Allocate = Callable[[int], memoryview]
# Gets an Allocate, and whether a newcomer is the receiver. Returns the state's size, and metrics about it.
Save = Callable[[Allocate, bool], Tuple[int, Dict[bytes, float]]]


@functools.lru_cache(maxsize=256)
def _view(address: int, kind: int, length: int) -> Vector:
    """The same memory gives the same object, so callers can remember their own views by its id()."""
    memory: Any = library.memory(address, length * WIDTHS[kind])
    return memory.cast(_FORMATS[kind])


def _address(values: Any) -> int:
    """`values` is a memoryview, an array of NumPy, or a tensor on the host. All are contiguous."""
    if isinstance(values, memoryview):
        return C.addressof((C.c_char * 0).from_buffer(values))
    return values.data_ptr() if hasattr(values, "data_ptr") else values.ctypes.data


def clear(vector: Vector) -> Vector:
    """Fills a memoryview with zeros, and returns it."""
    C.memset(_address(vector), 0, vector.nbytes)
    return vector


class _Locked:
    """Makes each call of `calls` under a lock."""

    def __init__(self, calls: library.Calls, lock: Any) -> None:
        self._calls, self._lock = calls, lock

    def __getattr__(self, name: str) -> Any:
        def locked(*arguments: Any) -> Any:
            with self._lock:
                return getattr(self._calls, name)(*arguments)

        if not callable(getattr(self._calls, name)):
            return getattr(self._calls, name)
        setattr(self, name, locked)
        return locked


class Runtime:
    """An open task. A process that leads the workers never returns from the constructor."""

    has_opened = False  # any task in this process

    def __init__(self, calls: library.Calls, settings: Dict[str, str]) -> None:
        self.lock = threading.RLock()  # A LossWatch calls from a thread of its own.
        self._calls, self._handle = cast(library.Calls, _Locked(calls, self.lock)), library.Handle()
        self._is_waiting = False
        self.role = library.Role(rank=-1)
        # Then "steps", "final" (behind the loop) and "ended"; or "forward" in the loop over task.steps().
        self.phase = "start"
        self.is_lost = False  # a worker was lost in this step, which will be discarded
        self.is_joining = False  # other workers have the state, and this one has not reached their step
        self.is_loading = False  # the same for a state from a checkpoint
        self.is_summing = False  # between begin_sum() and end_sum()
        self.protected: List[Any] = []  # The library uses these arrays until the task is closed.
        self._kind = self._length = 0  # of the running sum
        self._saved: Optional[wire.Memory] = None
        self._save_error: Optional[Exception] = None
        self.may_detour: Callable[[], bool] = bool  # whether the running round could be done alone
        self._settings = settings
        Runtime.has_opened = True
        if calls.is_launched:
            stack_dump.offer()
        calls.open(settings, self._handle)
        if calls.is_controller(self._handle):
            calls.control(self._handle)
            self.leave()

    def _check(self, code: int) -> None:
        self._calls.check(code, self._handle)

    # ---- facts -----------------------------------------------------------------------------------
    @property
    def is_launched(self) -> bool:
        """False: the program runs alone."""
        return self._calls.is_launched

    @property
    def asks_for_state(self) -> bool:
        """Whether a newcomer or a checkpoint may need the program's state."""
        return self._calls.asks_for_state

    @property
    def incarnation(self) -> str:
        """Names the start of mpirun."""
        return self._calls.incarnation

    @property
    def directory(self) -> str:
        """The run directory."""
        return os.fsdecode(self._calls.run_directory(self._handle))

    @property
    def own_parts(self) -> range:
        """The parts that this worker has to add to the running sum."""
        return range(self.role.first, self.role.first + self.role.count)

    def setting(self, name: str) -> str:
        """The value from Task(...), else that of the flag or of ONWARD_NAME. "": the default holds."""
        return self._calls.setting(self._handle, name)

    def verify_every_steps(self, auto_steps: int) -> int:
        """The distance of the checks of --verify. 0: there are none."""
        setting = self.setting("verify")
        return int(setting) if setting.isdigit() else 0 if setting == "off" else auto_steps

    def communicator(self) -> Any:
        """The workers as an mpi4py communicator."""
        self._calls.need_mpi("it uses task.comm")
        from mpi4py import MPI  # type: ignore[import]
        comm = MPI.Intracomm()
        C.c_void_p.from_address(MPI._addressof(comm)).value = self.role.comm
        return comm

    # ---- losses ----------------------------------------------------------------------------------
    def ok(self) -> bool:
        """Whether no loss is known in this step or round."""
        return bool(self._calls.ok(self._handle))

    def poll(self) -> bool:
        """ok(), after a look for news. It also ends what waiting() has said."""
        self._is_waiting = False
        return bool(self._calls.poll(self._handle))

    def waiting(self) -> bool:
        """As poll(), and tells the launcher that this worker waits for others, and does not hang."""
        self._is_waiting = True
        return bool(self._calls.waiting(self._handle))

    def end_waiting(self) -> None:
        """poll(), unless that was called since waiting(). A needless call would cancel busy()."""
        if self._is_waiting:
            self.poll()

    def await_loss(self) -> bool:
        """After an error of a connection: whether the cause is a loss, or a step that a worker discarded."""
        limit = time.monotonic() + _NOTICE_S
        while self.poll() and time.monotonic() < limit:
            time.sleep(0.002)
        return not self.ok()

    def discard(self) -> None:
        """Lets all workers repeat this step or round. Raises an Error if MPI has no fault tolerance."""
        self._check(self._calls.discard(self._handle))

    # ---- words to the launcher -------------------------------------------------------------------
    def busy(self, seconds: float = BUSY_S) -> None:
        """Says that this worker does not hang in the next `seconds`."""
        self._check(self._calls.busy(self._handle, seconds))

    def warn(self, text: str) -> None:
        """Writes a line to the event log, which the launcher shows."""
        self._calls.warn(self._handle, text.encode(errors="replace")[:255])

    def metric(self, name: str, value: float) -> None:
        """Gives a number to the lines of progress."""
        self._check(self._calls.metric(self._handle, name.encode(), value))

    def need_workers(self, count: int) -> None:
        """No smaller lineup will be formed."""
        self._calls.need_workers(self._handle, count)

    # ---- state in the library's arrays -----------------------------------------------------------
    def protect(self, name: str, values: Any, kind: int, extents: Sequence[int]) -> None:
        """Makes an array of NumPy a part of the state."""
        self._check(self._calls.protect(self._handle, name.encode(), _address(values), kind, len(extents),
                                        (C.c_uint64 * len(extents))(*extents), library.REPLICATED))
        self.protected.append(values)

    def next(self) -> int:
        """Ends the step, and waits for the next. Returns an enum onward_verdict, or a negative error."""
        self.is_lost = self.is_summing = False
        first_versions.end_setup()
        return self._calls.next(self._handle, C.byref(self.role))

    # ---- sums ------------------------------------------------------------------------------------
    def lend(self, size_bytes: int) -> Any:
        """A buffer into which end_sum() writes without a copy. None: any memory is as good."""
        return self._calls.lend(size_bytes)

    def begin_sum(self, kind: int, length: int) -> None:
        """Begins a sum in a step that a loss discards."""
        self._check(self._calls.sum_begin(self._handle, kind, length))
        self._kind, self._length, self.is_summing = kind, length, True

    def contribution(self) -> Vector:
        """The vector in which the next part's numbers are built. add() takes it without a copy."""
        address = self._calls.sum_buffer(self._handle)
        if not address:
            raise MemoryError(f"no memory for the sum of {self._length} numbers")
        return _view(address, self._kind, self._length)

    def add(self, part: int, values: Any) -> None:
        """Adds a part's vector, array or tensor to the running sum."""
        self._check(self._calls.sum_add(self._handle, part, _address(values)))

    def end_sum(self, total: Any) -> bool:
        """Fills an array or a tensor with the total. False: a worker was lost."""
        self.is_summing = False
        code = self._calls.sum_end(self._handle, _address(total))
        if code == library.ERR_LOST:
            self.is_lost = True
        else:
            self._check(code)
        return not self.is_lost

    # ---- state on demand (doc/developers/kept.md) ------------------------------------------------
    def _drop_saved(self) -> None:
        if self._saved:
            self._saved.close()
        self._saved = None

    def _save(self, save: Save) -> Optional[library.Saved]:
        """The library calls this. An exception has to wait until the library has returned."""
        self._drop_saved()
        memory = self._saved = wire.Memory()
        try:
            size, metrics = save(lambda size: library.memory(memory.grow(size).address, size),
                                 self._calls.is_for_newcomer(self._handle))
        except Exception as error:
            self._save_error = error
            return None
        return library.Saved(memory.fd, memory.windows[0].address, size, metrics)

    def _settle(self, code: int) -> int:
        """Returns the result of a call, unless the task has ended. No code of the program runs then."""
        self._drop_saved()
        error, self._save_error = self._save_error, None
        if error:
            raise error
        if code in (library.ERR_ARGUMENT, library.ERR_ORDER) and not self._calls.has_ended:
            self._check(code)
        if code < 0:
            self.leave()
        return code

    def join(self, save: Save) -> Arrival:
        """Waits until this process is a worker. A process that is never needed ends here."""
        self.phase = "forward"
        verdict, arrival = self._calls.join(self._handle, lambda: self._save(save), self.role)
        if self._settle(verdict) != STEP:
            self.leave()
        self.is_joining = arrival.content is not None and not arrival.is_stored
        self.is_loading = arrival.is_stored
        return arrival

    @property
    def is_behind(self) -> bool:
        """Whether this worker has to rejoin(). A step that it has begun, it first ends alone."""
        return isinstance(cast(object, self._calls), Detour)

    def rejoin(self) -> Arrival:
        """Waits for the state of the workers that have gone ahead."""
        self._calls, self.is_joining = cast(Detour, self._calls).calls, True
        verdict, arrival = self._calls.rejoin(self.role)
        if self._settle(verdict) != STEP:
            self.leave()
        return arrival

    @property
    def begins_with_meeting(self) -> bool:
        """After go_forward(): whether a newcomer or new shares may have come. All workers find the same."""
        place = self._calls.place()
        return place is None or bool(place.meeting_round == place.round)

    @property
    def can_set_step(self) -> bool:
        """Whether set_step() works."""
        return self._calls.place() is not None

    def set_step(self, step: int) -> None:
        """Drops the running step, and makes an earlier one the next. A new lineup tells the controller."""
        self._calls.discard(self._handle)  # This fails only if the lineup changes anyway.
        place = self._calls.place()
        place.step_round, place.step = 0, step

    def keep_shards(self, shards: library.Shards) -> None:
        """Lets checkpoints ask `shards` for the state that no worker holds whole."""
        self._calls.keep_shards(self._handle, shards)

    def share_saving(self, shares: bool) -> None:
        """Says whether a checkpoint asks every worker for its state."""
        self._calls.share_saving(self._handle, shares)

    def saver(self) -> Tuple[int, int]:
        """While the state is saved: this worker's number among the writers, and their count."""
        return self._calls.saver(self._handle)

    def _has_fallen_behind(self) -> bool:
        """Ends what allow_rejoin() has allowed, and begins the detour of an outdated worker."""
        if self.is_behind or not self._calls.allow_rejoin(False):
            return False
        detour = Detour(self._calls, int(self._settings["subtask_count"]), self.leave_outdated)
        self._calls = cast(library.Calls, detour)
        return True

    def go_forward(self, may_rejoin: bool = False) -> int:
        """next() after join(). It returns no error. With `may_rejoin`, see `is_behind` afterwards."""
        self._calls.allow_rejoin(may_rejoin)
        verdict = self.next()
        return library.DONE if self._has_fallen_behind() else self._settle(verdict)

    def total(self, kind: int, length: int, is_piecewise: bool = False) -> Optional[Vector]:
        """The total of a round. None: this worker has to add() its `own_parts`, and to ask again."""
        self._calls.allow_rejoin(self.may_detour())
        gather = self._calls.gather_pieces if is_piecewise else self._calls.gather
        code, address = gather(self._handle, kind, length, self.role)
        if self._has_fallen_behind():
            return self.total(kind, length)
        self._kind, self._length = kind, length
        return _view(address, kind, length) if self._settle(code) == library.OK else None

    def sum_over_workers(self, length: int, numbers: Callable[[], Sequence[float]]) -> List[float]:
        """A whole round. Each attempt calls numbers(), and fills them up with zeros."""
        while (total := self.total(DOUBLE, length)) is None:
            own = array.array("d", numbers())
            for part in self.own_parts:
                vector = clear(self.contribution())
                if part == self.role.first:
                    vector[:len(own)] = own
                self.add(part, vector)
        return total.tolist()

    def once(self, work: Callable[[], bytes]) -> bytes:
        """A round in which one worker calls `work`. All get the result."""
        code, result = self._calls.take_turn(self._handle, b"")
        if self._settle(code) == STEP:
            code, result = self._calls.take_turn(self._handle, work())
            self._settle(code)
        return result

    def abandon_round(self) -> bool:
        """Forgets a round that the program has left. False: other workers are in it, so that cannot be."""
        return self._calls.abandon_round()

    # ---- the end ---------------------------------------------------------------------------------
    def finish(self) -> None:
        """Makes this step the last."""
        self._calls.finish(self._handle)

    def close(self) -> int:
        """Closes the task, and returns an enum onward_error."""
        self.phase = "ended"
        return self._calls.close(self._handle)

    def leave(self) -> NoReturn:
        """Ends this process with the exit status of the task. No code of the program runs any more."""
        status = self._calls.exit_code(self.close())
        sys.stdout.flush()
        sys.stderr.flush()
        os._exit(status)

    def drop_out(self, text: str) -> None:
        """Ends this worker alone. The other workers learn only of a process that is killed."""
        failure.tell(f"onward: worker {self.role.rank} ends, and counts as lost: {text}\n")
        os.kill(os.getpid(), signal.SIGKILL)

    def retire(self, text: str) -> None:
        """As drop_out(), for a reason that is no evidence against this host."""
        evidence.give(self.directory, "excuse", self.role.step, text)
        self.drop_out(text)

    def leave_outdated(self, text: str) -> None:
        """Ends a resident program that cannot catch up. Its relay then reports no loss."""
        self._calls.place().rejoins = wire.LEAVES
        failure.tell(f"onward: worker {self.role.rank} ends: {text}\n")
        os.kill(os.getpid(), signal.SIGKILL)

    def give_up(self, text: str, is_refusal: bool = False) -> NoReturn:
        """Ends the task as failed, unless this start has only found that it cannot use the stored state."""
        if self.is_joining:  # The script may have been edited. That must not end a healthy training.
            self.drop_out(text)
        if self.is_launched and (is_refusal or self.is_loading or self.phase == "start"):
            evidence.note_refusal(self.directory)
        self._calls.give_up(self._handle, library.ERR_GAVE_UP, text.encode(errors="replace")[:255])
        while self.next() > 0:
            pass
        self.leave()

    def go_back(self, text: str) -> NoReturn:
        """Ends all programs. The task goes on from its newest checkpoint."""
        self._calls.go_back(self._handle, text)
