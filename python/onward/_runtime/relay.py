"""The functions of onward.h for a resident program: one that outlives mpirun, and loads no MPI.

A relay is the MPI member in the program's place, and makes the calls. The program declares its options and
arrays without one. At its first step it tells the keeper of its host, which then sends one relay after the
other. A relay may die at any moment. The rest of the step is then lost, as after the loss of a worker.
"""
import ctypes as C
import math
import os
import socket
import struct
import sys
import time
from typing import Any, Dict, List, NamedTuple, NoReturn, Optional, Tuple

from . import library, wire
from .signals import DeferredSignals

# Short vectors are copied through the stage. That is faster than to ask the relay for its buffer.
_SHORT_BYTES, _STAGE_BYTES, _LINE_BYTES = 1 << 18, 1 << 22, 64
_MOST_METRICS, _METRIC_NAME_BYTES, _MOST_BUSY_S = 8, 32, 30 * 24 * 3600  # the library's limits
_NOTICE_S = 60  # in which the launcher ends a program that needs MPI
_LAST_WORDS_BYTES = 512  # are kept free in the declaration, for give_up()
_PLACES = struct.Struct("=QQ")


def _pack(metrics: Dict[bytes, float]) -> bytes:
    return b"".join(struct.pack("=d", value) + name + b"\0" for name, value in metrics.items())


class _Array(NamedTuple):
    size: int
    initial: wire.Window
    own: int  # the address of the program's array


class Relay(library.Calls):
    """Has the functions of library.Library that the module calls. Their first argument is not used."""

    def __init__(self) -> None:
        self._number = int(os.environ.pop(library.PROGRAM_VARIABLE))  # Its children are not resident.
        self._address = os.environ["KEEPER_OF_ONWARD"]
        self._directory = os.path.join(os.environ["ONWARD_DIR"], os.environ["ONWARD_TASK"])
        # The exception of a program that starts beside a running task must not hide a later one of the task.
        is_late = "ONWARD_SPAWNED" in os.environ or os.environ.get("ONWARD_START", "1") != "1"
        self.incarnation = os.environ.get("ONWARD_INCARNATION", "0") + (".new" if is_late else "")
        self._signals = DeferredSignals()
        self._declaration = b""
        self._arrays: List[_Array] = []
        self._initial, self._exchange = wire.Memory(), wire.Memory()
        self._shared = wire.Exchange.from_address(self._exchange.grow(C.sizeof(wire.Exchange)).address)
        self._stage = self._exchange.grow(_STAGE_BYTES)
        self._keeper: Optional[wire.Link] = None  # from the first next() on
        self._relay: Optional[wire.Link] = None
        self._serial = 0
        self._text = b""
        self._end: Optional[wire.Message] = None
        self._give_up: Optional[bytes] = None
        self._metrics: Dict[bytes, float] = {}  # The newest of each name goes with each call of next().
        self._state: Optional[wire.Window] = None
        self._places = b""
        self._is_unwritten = False  # This step has yet to give its arrays to the relay.
        self._own_parts = range(0)
        self._vectors: Dict[int, wire.Window] = {}  # the relay's buffers for sums, by their inode
        self._sum_bytes = self._staged = 0
        self._is_short = True
        self._buffer: Optional[int] = None  # for the next contribution
        self._stand_in: Any = None  # the buffer of a sum that is lost
        # These are for a program that keeps its own state:
        self._place = wire.Place()  # in the exchange, from join() on
        self._save: Optional[library.Save] = None
        self._total: Optional[wire.Window] = None
        self._is_for_newcomer = False
        self._shard_calls = library.ShardCalls()

    @property
    def has_ended(self) -> bool:  # type: ignore[override]
        return self._end is not None

    def _refuse(self, code: int, text: str) -> int:
        self._text = text.encode()
        return code

    def text(self, _handle: Any) -> bytes:
        return self._text

    # ---- before the first step -------------------------------------------------------------------
    def _declare(self, *words: bytes) -> None:
        entry = b"".join(word.partition(b"\0")[0] + b"\0" for word in words)
        if len(self._declaration + entry) > wire.MOST_BYTES - _LAST_WORDS_BYTES and self._give_up is None:
            raise library.Error("the task has too many arrays, or too long settings", library.ERR_LIMIT)
        self._declaration += entry

    def open(self, settings: Dict[str, str], handle: library.Handle) -> None:
        if self._declaration:
            raise library.Error("onward is open in this process already", library.ERR_ORDER)
        self._look_for_mpi()
        self._settings = settings
        for name, value in settings.items():
            self._declare(b"set", name.encode(), value.encode())

    def is_controller(self, _handle: Any) -> bool:
        return False

    def run_directory(self, _handle: Any) -> bytes:
        return os.fsencode(self._directory)

    def protect(self, _handle: Any, name: bytes, own: int, kind: int, _count: int, extents: Any,
                _flags: int) -> int:
        if self._keeper:
            return self._refuse(library.ERR_ORDER, f"'{name.decode()}' comes after the first onward_next")
        size = library.WIDTHS[kind] * math.prod(extents)
        window = self._initial.grow(size)
        self._declare(b"array", name, " ".join(map(str, (window.place, size, kind, *extents))).encode())
        self._arrays.append(_Array(size, window, own))
        return library.OK

    def _look_for_mpi(self) -> None:
        if "mpi4py.MPI" in sys.modules:
            self.need_mpi("it has imported mpi4py")

    def need_mpi(self, reason: str) -> NoReturn:
        """Lets the launcher start the task again, with MPI processes, and waits to be killed."""
        link = wire.Link.connect(self._address)
        link.send(wire.HEAD.pack(wire.NEEDS_MPI, wire.VERSION, self._number, 0, 0) + reason.encode())
        time.sleep(_NOTICE_S)
        raise library.Error(f"the program has to be an MPI process: {reason}; expected ONWARD_RELAY=no",
                            library.ERR_ORDER)

    def _get_ready(self) -> wire.Link:
        self._look_for_mpi()
        if self._give_up is not None:
            self._declare(b"gave_up", b"", self._give_up)
        for each in self._arrays:
            C.memmove(each.initial.address, each.own, each.size)
        try:
            keeper = wire.Link.connect(self._address)
        except OSError:
            self._end_alone()
        head = wire.HEAD.pack(wire.READY, wire.VERSION, self._number, self._give_up is not None, 0)
        keeper.send(head + self._declaration, [self._exchange.fd, self._initial.fd])
        self._initial.close()
        return keeper

    # ---- relays ----------------------------------------------------------------------------------
    def _end_alone(self) -> NoReturn:
        """Without its keeper the program can get no relay."""
        os._exit(1)

    def _await_relay(self) -> None:
        self._keeper = self._keeper or self._get_ready()
        message = self._keeper.receive()
        if message is None:
            self._end_alone()
        if message.kind == wire.REFUSED:
            self._end = message._replace(code=library.ERR_GAVE_UP, a=1)
            return
        self._relay = wire.Link(socket.socket(fileno=message.fd))
        self.incarnation = os.environ["ONWARD_INCARNATION"] = str(message.a)
        self._signals.forget()
        self._shared.queued = 0
        self._close_vectors()

    def _tell(self, kind: int, a: int = 0, b: int = 0, content: bytes = b"") -> None:
        if self._relay:
            self._relay.send(wire.HEAD.pack(kind, 0, a, b, self._serial) + content)

    def _ask(self, kind: int, b: int = 0, content: bytes = b"", a: int = 0) -> Optional[wire.Message]:
        """None: the relay is gone. Skips the answer to a call that a signal handler's exception has left."""
        self._serial += 1
        self._tell(kind, a, b, content)
        while self._relay:
            answer = self._relay.receive()
            if answer is None or answer.kind == wire.END:
                self._relay.close()
                self._relay, self._end = None, answer
                break
            if answer.kind >= wire.SAVE:
                self._relay.send(*self._serve(answer))
                continue
            if answer.kind == wire.NEXT and answer.fd >= 0:
                self._map_state(answer.fd)
            if answer.serial == self._serial:
                return answer
        return None

    def _ask_code(self, kind: int, b: int = 0) -> int:
        return self._code_of(self._ask(kind, b))

    def _code_of(self, answer: Optional[wire.Message]) -> int:
        code = answer.code if answer else library.ERR_LOST
        if code < 0:
            self._text = answer.content if answer else b"the relay was lost; this step will be done again"
        if code == library.ERR_LOST:
            self._is_unwritten = False
        return code

    # ---- steps -----------------------------------------------------------------------------------
    def _map_state(self, fd: int) -> int:
        if self._state:
            self._state.close()
        self._state = wire.Window(fd, wire.identify(fd)[1]).keep_from_children()
        os.close(fd)
        return self._state.address

    def _find(self, number: int, is_next: bool) -> int:
        if not self._state:
            return self._arrays[number].initial.address
        place: int = _PLACES.unpack_from(self._places, number * _PLACES.size)[is_next]
        return self._state.address + place

    def next(self, handle: Any, role: Any) -> int:
        self._signals.begin_step()
        for number, (size, _, own) in enumerate(self._arrays if self._is_unwritten else ()):
            C.memmove(self._find(number, True), own, size)  # The relay commits all arrays.
        self._is_unwritten = False
        step, step_round = self._place.step, self._place.step_round
        while not self._end:
            if self._place.step > step or step_round == 0:  # A dead relay may have begun the next step.
                self._place.step_round = 0
            answer = self._ask_some_relay(wire.NEXT, 0, _pack(self._metrics))
            if self._is_outdated():
                return library.ERR_LOST
            if answer:
                self._take_role(answer, role._obj)
                return self._shard_calls.settle(answer.code)
        return self._shard_calls.settle(self._end.code)

    def _ask_some_relay(self, kind: int, b: int = 0, content: bytes = b"",
                        a: int = 0) -> Optional[wire.Message]:
        """As _ask(), but first waits for a relay if there is none."""
        self._shared.busy_until_s = 0
        if not self._relay:
            self._await_relay()
        if self._give_up is not None:  # again, since a change of the lineup forgets it
            self._tell(wire.GIVE_UP, library.ERR_GAVE_UP, 0, self._give_up)
        return self._ask(kind, b, content, a)

    def _take_role(self, answer: wire.Message, role: library.Role) -> None:
        (role.rank, role.size, role.first, role.count, role.step, role.epoch, role.changed,
         reloads) = wire.ROLE.unpack_from(answer.content)
        self._own_parts = range(role.first, role.first + role.count)
        self._places = answer.content[wire.ROLE.size:]
        if self._save and self._state and answer.kind == wire.NEXT:  # The program has loaded it.
            self._state.close()
            self._state = None
        if answer.code == library.STEP:
            self._is_unwritten = True
        for number, (size, _, own) in enumerate(self._arrays if reloads else ()):
            C.memmove(own, self._find(number, False), size)

    def ok(self, _handle: Any) -> bool:
        return not self._keeper or self._ask_code(wire.OK) > 0

    def poll(self, _handle: Any) -> bool:
        return not self._keeper or self._ask_code(wire.POLL) > 0

    def waiting(self, _handle: Any) -> bool:
        return not self._keeper or self._ask_code(wire.WAITING) > 0

    def discard(self, _handle: Any) -> int:
        if not self._keeper:
            return self._refuse(library.ERR_ORDER, "onward_discard: expected a call in a step")
        code = self._ask_code(wire.DISCARD)
        if code == library.OK:
            self._is_unwritten = False
        return library.OK if code == library.ERR_LOST else code

    def busy(self, _handle: Any, seconds: float) -> int:
        """The deadline is in shared memory, where the next relay finds it, too."""
        if not 0 <= seconds <= _MOST_BUSY_S:
            return self._refuse(library.ERR_ARGUMENT,
                                f"onward_busy: expected 0 to {_MOST_BUSY_S} seconds, got {seconds:g}")
        self._shared.busy_until_s = time.clock_gettime(time.CLOCK_MONOTONIC) + seconds
        self._tell(wire.BUSY)
        return library.OK

    def metric(self, _handle: Any, name: bytes, value: float) -> int:
        name = name.partition(b"\0")[0]
        if not 0 < len(name) < _METRIC_NAME_BYTES:
            return self._refuse(library.ERR_ARGUMENT,
                                f"onward_metric: the name has to have 1 to {_METRIC_NAME_BYTES - 1} bytes")
        if name not in self._metrics and len(self._metrics) == _MOST_METRICS:
            return self._refuse(library.ERR_LIMIT, f"onward_metric: more than {_MOST_METRICS} names")
        self._metrics[name] = value
        return library.OK

    def warn(self, _handle: Any, text: bytes) -> None:
        self._tell(wire.WARN, 0, 0, text)

    # ---- state on demand -------------------------------------------------------------------------
    def join(self, _handle: Any, save: library.Save, role: library.Role) -> Tuple[int, library.Arrival]:
        self._declare(b"keeps", b"", b"")
        window = self._exchange.grow(C.sizeof(wire.Place))
        C.memmove(window.address, C.addressof(self._place), C.sizeof(wire.Place))
        self._place, self._save = wire.Place.from_address(window.address), save
        self._shared.kept_place = window.place
        self._shared.total_place = self._stage.place  # until the first total
        return self.rejoin(role)

    def place(self) -> Any:
        return self._place

    def allow_rejoin(self, allows: bool) -> bool:
        self._place.rejoins = allows
        return self._place.round == 0 and not self._end

    def _is_outdated(self) -> bool:
        """A relay may die after it has found that, and before its answer."""
        return self._place.round == 0 and bool(self._place.rejoins)

    def rejoin(self, role: library.Role) -> Tuple[int, library.Arrival]:
        self._place.step_round = self._place.result_lineup = self._shared.queued = 0
        while not self._end:
            self._place.round = 0  # A dead relay may have had the state for this program.
            answer = self._ask_some_relay(wire.KEEP)
            if answer:
                self._take_role(answer, role)
                content = library.memory(self._map_state(answer.fd), answer.a) if answer.fd >= 0 else None
                return answer.code, library.Arrival(content, bool(wire.ROLE.unpack_from(answer.content)[-1]))
        return self._end.code, library.Arrival(None, False)

    def is_for_newcomer(self, _handle: Any) -> bool:
        return self._is_for_newcomer

    def _serve(self, request: wire.Message) -> Tuple[bytes, List[int]]:
        """Runs a callback for the relay. Returns the answer, and its descriptors."""
        if request.kind == wire.OFFER:
            offer = library.COffer()
            return wire.HEAD.pack(wire.OFFERED, 0, self._shard_calls.offer(offer), 0, 0) + bytes(offer), []
        if request.kind == wire.WRITE:
            room = wire.Window(request.fd, wire.identify(request.fd)[1]).keep_from_children()
            os.close(request.fd)
            place, = struct.unpack("=q", request.content)
            is_written = self._shard_calls.write(request.a, room.address + place)
            room.close()
            return wire.HEAD.pack(wire.WRITTEN, 0, is_written, 0, 0), []
        self._is_for_newcomer = bool(request.a)
        saved = self._save() if self._save else None
        head = wire.HEAD.pack(wire.SAVED, 0, saved.size if saved else 0, 0, 0)
        return head + _pack(saved.metrics if saved else {}), [saved.fd] if saved else []

    def keep_shards(self, _handle: Any, shards: library.Shards) -> None:
        self._shard_calls.use(shards)
        self._place.has_shards = 1

    def share_saving(self, _handle: Any, shares: bool) -> None:
        self._place.shares_saving = shares

    def saver(self, _handle: Any) -> Tuple[int, int]:
        return self._place.saver_rank, self._place.saver_count or 1

    def need_workers(self, _handle: Any, count: int) -> None:
        if not 0 < count < 1 << 31:
            raise library.Error(f"need_workers: expected at least 1, got {count}", library.ERR_ARGUMENT)
        self._place.least_workers = count

    def go_back(self, _handle: Any, text: str) -> NoReturn:
        sys.stdout.flush()
        sys.stderr.flush()
        while not self._end:
            self._ask_some_relay(wire.GO_BACK, 0, text.encode(errors="replace")[:255])
        os._exit(self._end.a)

    def _make_room_for_total(self, size: int) -> int:
        """Another worker may still ask for the total before, so a longer window begins with that."""
        old = self._total
        if old and old.size >= size:
            return old.address
        self._total = self._exchange.grow(size)
        if old:
            C.memmove(self._total.address, old.address, old.size)
        self._shared.total_place = self._total.place
        if old:
            old.free()
        return self._total.address

    def _end_round(self, kind: int, a: int, b: int, content: bytes, role: library.Role) -> int:
        """A relay may die after it has ended the round, and before its answer."""
        begun = self._place.round
        while not self._end:
            answer = self._ask_some_relay(kind, b, content, a)
            if answer and answer.code >= 0:
                self._take_role(answer, role)
            if answer:
                return self._code_of(answer)
            if self._is_outdated():
                return library.ERR_LOST
            if self._place.round > begun:
                self._place.has_turn = 0
                return library.OK
        return self._end.code or library.ERR_LOST

    def gather(self, _handle: Any, kind: int, length: int, role: library.Role) -> Tuple[int, int]:
        return self._gather(kind, length, b"", role)

    def gather_pieces(self, _handle: Any, kind: int, length: int, role: library.Role) -> Tuple[int, int]:
        return self._gather(kind, length, b"p", role)

    def _gather(self, kind: int, length: int, way: bytes, role: library.Role) -> Tuple[int, int]:
        address = self._make_room_for_total(length * library.WIDTHS[kind])
        code = self._end_round(wire.TOTAL, kind, length, way, role)
        if code == library.STEP:
            self._prepare_sum(kind, length)
        return code, address

    def take_turn(self, _handle: Any, result: bytes) -> Tuple[int, bytes]:
        code = self._end_round(wire.ONCE, 0, 0, result, library.Role())
        return code, C.string_at(self._place.result, self._place.result_bytes) if code == library.OK else b""

    def finish(self, _handle: Any) -> int:
        self._place.is_finished = 1
        return library.OK

    # ---- sums ------------------------------------------------------------------------------------
    def lend(self, size: int) -> Any:
        return self._exchange.lend(size) if size > _SHORT_BYTES else None

    def sum_begin(self, _handle: Any, kind: int, length: int) -> int:
        if not self._keeper:
            return self._refuse(library.ERR_ORDER, "onward_sum_begin was called outside of a step")
        self._prepare_sum(kind, length)
        self._queue(wire.SUM_BEGIN, kind, length)
        return library.OK

    def _prepare_sum(self, kind: int, length: int) -> None:
        self._sum_bytes, self._staged, self._buffer = length * library.WIDTHS[kind], 0, None
        count = len(self._own_parts)
        self._is_short = (self._sum_bytes <= _SHORT_BYTES and count < wire.MOST_QUEUED
                          and (self._sum_bytes + _LINE_BYTES) * count <= _STAGE_BYTES)
        self._shared.queued = 0

    def _queue(self, kind: int, a: int, b: int) -> None:
        if self._relay:
            shared = self._shared
            wire.HEAD.pack_into(shared.queue, shared.queued * wire.HEAD.size, kind, 0, a, b, 0)
            shared.queued += 1

    def _close_vectors(self) -> None:
        while self._vectors:
            self._vectors.popitem()[1].close()

    def _ask_buffer(self) -> int:
        answer = self._ask(wire.SUM_BUFFER)
        if not answer or answer.fd < 0:  # The end of the sum tells why.
            for each in self._vectors.values():
                if each.size >= self._sum_bytes:
                    return each.address
            self._stand_in = self._exchange.lend(self._sum_bytes)
            return C.addressof(self._stand_in)
        inode, size = wire.identify(answer.fd)
        if inode not in self._vectors:
            if any(each.size != size for each in self._vectors.values()):  # Longer ones replace all.
                self._close_vectors()
            self._vectors[inode] = wire.Window(answer.fd, size).keep_from_children()
        os.close(answer.fd)
        return self._vectors[inode].address + answer.a

    def sum_buffer(self, _handle: Any) -> int:
        if self._buffer is None:
            self._buffer = self._stage.address + self._staged if self._is_short else self._ask_buffer()
        return self._buffer

    def sum_add(self, handle: Any, part: int, address: int) -> int:
        if self._is_short and self._staged + self._sum_bytes > _STAGE_BYTES:
            return self._refuse(library.ERR_ORDER, f"onward_sum_add got part {part} after all of this worker")
        buffer = self.sum_buffer(handle)
        if address != buffer:
            C.memmove(buffer, address, self._sum_bytes)
        self._queue(wire.SUM_ADD, part, self._stage.place + self._staged if self._is_short else 0)
        self._buffer = self._stand_in = None
        self._staged += -(-self._sum_bytes // _LINE_BYTES) * _LINE_BYTES
        if not self._is_short and part + 1 in self._own_parts:
            self.sum_buffer(handle)  # lets the relay add while the numbers are in the cache
        return library.OK

    def sum_end(self, _handle: Any, address: int) -> int:
        place = self._exchange.find(address)
        if place is not None:
            return self._ask_code(wire.SUM_END, place)
        lent = self.lend(self._sum_bytes)
        total = self._stage.address if lent is None else C.addressof(lent)
        code = self._ask_code(wire.SUM_END, self._exchange.find(total) or self._stage.place)
        if code == library.OK:
            C.memmove(address, total, self._sum_bytes)
        return code

    # ---- the end ---------------------------------------------------------------------------------
    def give_up(self, _handle: Any, _code: int, text: bytes) -> None:
        self._give_up = text

    def close(self, _handle: Any) -> int:
        return self._end.code if self._end else library.ERR_ORDER

    def exit_code(self, _code: int) -> int:
        return self._end.a if self._end else 1
