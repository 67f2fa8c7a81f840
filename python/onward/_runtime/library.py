"""Calls libonward by ctypes. Nothing is compiled, and the library is loaded by the first task.

A resident program never loads the library. It makes the same calls through a relay; see relay.py.
"""
import ctypes as C
import importlib.util
import os
import pathlib
import sys
from typing import Any, Callable, Dict, List, NamedTuple, NoReturn, Optional, Protocol, Tuple

NAME = "libonward.so.0"
PROGRAM_VARIABLE = "PROGRAM_OF_ONWARD"

# enum onward_verdict, enum onward_error and enum onward_type of onward.h.
DONE, STEP, FINISH = 0, 1, 2
OK, ERR_ARGUMENT, ERR_NO_FAULT_TOLERANCE, ERR_LOST, ERR_ORDER = 0, -1, -4, -5, -6
ERR_GAVE_UP, ERR_LIMIT = -17, -18
FLOAT, DOUBLE, INT32, INT64, UINT64, BYTE = range(1, 7)
WIDTHS = {FLOAT: 4, DOUBLE: 8, INT32: 4, INT64: 8, UINT64: 8, BYTE: 1}
REPLICATED = 1
UNTIL_FINISH = 999999999
MOST_RESULT_BYTES = 65000
MOST_MIRRORS = 63

Handle = C.c_void_p


class Error(RuntimeError):
    """A call of libonward failed; `code` is its enum onward_error."""

    def __init__(self, text: str, code: int) -> None:
        super().__init__(text)
        self.code = code


class Role(C.Structure):
    """struct onward_role: what this worker is in the current lineup."""

    comm: Optional[int]
    rank: int
    size: int
    first: int
    count: int
    step: int
    epoch: int
    changed: bool
    _fields_ = [("comm", C.c_void_p), ("rank", C.c_int), ("size", C.c_int),
                ("first", C.c_uint32), ("count", C.c_uint32), ("step", C.c_int64),
                ("epoch", C.c_int64), ("changed", C.c_bool)]


class Saved(NamedTuple):
    """A program's state as bytes, in a file in memory."""

    fd: int
    address: int
    size: int
    metrics: Dict[bytes, float]  # describe the state


class Arrival(NamedTuple):
    """struct onward_state. `content` is valid until the next step begins."""

    content: Optional[memoryview]
    is_stored: bool


class _State(C.Structure):
    _fields_ = [("bytes", C.c_void_p), ("size", C.c_size_t), ("is_stored", C.c_bool), ("role", Role)]


Save = Callable[[], Optional[Saved]]  # None: saving failed
_CSave = C.CFUNCTYPE(C.c_void_p, C.c_void_p, C.POINTER(C.c_size_t))


class Offer(NamedTuple):
    """What a worker has of the shards. A newcomer offers a count of 0."""

    count: int  # type: ignore[assignment]
    shard_bytes: int
    own: Optional[int]
    mirrored: List[int]


class Shards(Protocol):
    """For Calls.keep_shards(). The methods run inside of Calls.next(), and must not communicate."""

    def offer(self) -> Offer:
        """Is called on every worker at a checkpoint."""

    def write(self, shard: int, room: memoryview) -> None:
        """Fills `room` with an offered shard. The room is valid only during this call."""


class COffer(C.Structure):
    """struct onward_offer."""

    _fields_ = [("shard_bytes", C.c_uint64), ("count", C.c_uint32), ("own", C.c_int32),
                ("mirror_count", C.c_uint32), ("mirrored", C.c_uint32 * MOST_MIRRORS)]


_COfferShards = C.CFUNCTYPE(C.c_bool, C.c_void_p, C.POINTER(COffer))
_CWriteShard = C.CFUNCTYPE(C.c_bool, C.c_void_p, C.c_uint32, C.c_void_p)


class ShardCalls:
    """Calls the program's Shards for the library. An exception waits until the library has returned."""

    def __init__(self) -> None:
        self.shards: Optional[Shards] = None
        self._shard_bytes = 0
        self._error: Optional[Exception] = None

    def use(self, shards: Shards) -> None:
        """Fails now, and not at the first resume, if the shards could not be read again."""
        if not importlib.util.find_spec("h5py"):
            raise ImportError("a sharded state is read from its checkpoints with h5py; expected it installed")
        self.shards = shards

    def offer(self, result: COffer) -> bool:
        """onward_offer_shards."""
        try:
            offer = self.shards.offer() if self.shards else Offer(0, 0, None, [])
            if len(offer.mirrored) > MOST_MIRRORS:
                raise ValueError(f"{len(offer.mirrored)} mirrors of shards, expected at most {MOST_MIRRORS}")
            result.count, result.own = offer.count, -1 if offer.own is None else offer.own
            result.shard_bytes = self._shard_bytes = offer.shard_bytes
            result.mirror_count = len(offer.mirrored)
            result.mirrored[:len(offer.mirrored)] = offer.mirrored
        except Exception as error:
            self._error = error
        return self._error is None

    def write(self, shard: int, address: int) -> bool:
        """onward_write_shard."""
        assert self.shards
        try:
            self.shards.write(shard, memory(address, self._shard_bytes))
        except Exception as error:
            self._error = error
        return self._error is None

    def settle(self, code: int) -> int:
        """Returns the library's result, or raises the exception of a callback."""
        error, self._error = self._error, None
        if error:
            raise error
        return code


def memory(address: int, size: int) -> memoryview:
    """The bytes at an address."""
    return memoryview((C.c_char * size).from_address(address)).cast("B")


_SIGNATURES = {
    "options_create": (C.c_void_p,),
    "options_destroy": (None, C.c_void_p),
    "set": (C.c_int, C.c_void_p, C.c_char_p, C.c_char_p),
    "start": (C.c_int, C.c_void_p, C.POINTER(Handle)),
    "is_controller": (C.c_bool, Handle),
    "control": (C.c_int, Handle),
    "protect": (C.c_int, Handle, C.c_char_p, C.c_void_p, C.c_int, C.c_int,
                C.POINTER(C.c_uint64), C.c_uint),
    "next": (C.c_int, Handle, C.POINTER(Role)),
    "keep": (C.c_int, Handle, _CSave, C.c_void_p, C.POINTER(_State)),
    "total": (C.c_int, Handle, C.c_int, C.c_size_t, C.POINTER(Role), C.POINTER(C.c_void_p)),
    "total_piecewise": (C.c_int, Handle, C.c_int, C.c_size_t, C.POINTER(Role), C.POINTER(C.c_void_p)),
    "once": (C.c_int, Handle, C.POINTER(C.c_void_p), C.POINTER(C.c_size_t)),
    "is_for_newcomer": (C.c_bool, Handle),
    "share_saving": (None, Handle, C.c_bool),
    "finish": (C.c_int, Handle),
    "warn": (None, Handle, C.c_char_p),
    "ok": (C.c_bool, Handle),
    "sum_begin": (C.c_int, Handle, C.c_int, C.c_size_t),
    "sum_add": (C.c_int, Handle, C.c_uint32, C.c_void_p),
    "sum_buffer": (C.c_void_p, Handle),
    "sum_end": (C.c_int, Handle, C.c_void_p),
    "poll": (C.c_bool, Handle),
    "waiting": (C.c_bool, Handle),
    "busy": (C.c_int, Handle, C.c_double),
    "discard": (C.c_int, Handle),
    "metric": (C.c_int, Handle, C.c_char_p, C.c_double),
    "give_up": (None, Handle, C.c_int, C.c_char_p),
    "run_directory": (C.c_char_p, Handle),
    "close": (C.c_int, Handle),
    "text": (C.c_char_p, Handle),
    "exit_code": (C.c_int, C.c_int),
    # Library has methods of these names:
    "_keep_shards": (C.c_int, Handle, _COfferShards, _CWriteShard, C.c_void_p),
    "_need_workers": (C.c_int, Handle, C.c_int),
    "_saver": (None, Handle, C.POINTER(C.c_uint32), C.POINTER(C.c_uint32)),
    "_go_back": (None, Handle, C.c_char_p),
}


def _find() -> str:
    """The path in ONWARD_LIBRARY, else the library installed with this module, else the loader's choice."""
    named = os.environ.get("ONWARD_LIBRARY")
    if named:
        return named
    # PREFIX/lib/python3.11/site-packages/onward, or python/onward of a source tree. Debian has a folder
    # below PREFIX/lib for each kind of machine. After `pip install -e` the library is in the environment.
    machine = getattr(sys.implementation, "_multiarch", "")
    module = pathlib.Path(__file__).resolve()
    owners = (0, os.geteuid(), module.stat().st_uid)  # A parent may be shared, as /tmp is.
    for folder in (*module.parents[2:7], pathlib.Path(sys.prefix)):
        for place in ("", "lib", "lib64", f"lib/{machine}", "build/.libs"):
            path = folder / place / NAME
            if path.exists() and all(each.lstat().st_uid in owners
                                     for each in (path, path.parent, path.resolve())):
                return str(path)
    return NAME


def _load_mpi() -> None:
    """Makes MPI's symbols global, since its plugins look for them there.

    Call it after libonward is loaded: the name then finds libonward's own MPI, and not the system's."""
    try:
        C.CDLL("libmpi.so.40", mode=C.RTLD_GLOBAL)
    except OSError:
        pass  # libonward has an MPI of another name


class Calls:
    """The functions of onward.h without their prefix, and a few more."""

    incarnation: str  # names the file of an exception
    is_launched = True  # False: the program runs alone
    asks_for_state = True  # False: there are neither newcomers nor checkpoints
    has_ended = False  # True: an error code is that of the whole task, and not of this program's call
    _settings: Dict[str, str] = {}  # of open()

    def __getattr__(self, name: str) -> Any:  # for type checkers; each function is an attribute
        raise AttributeError(name)

    def open(self, settings: Dict[str, str], handle: Handle) -> None:
        """Opens the task, or raises an Error."""
        raise NotImplementedError

    def need_mpi(self, reason: str) -> None:
        """Returns only in an MPI process."""

    def join(self, handle: Handle, save: Save, role: Role) -> Tuple[int, Arrival]:
        """onward_keep."""
        raise NotImplementedError

    def gather(self, handle: Handle, kind: int, length: int, role: Role) -> Tuple[int, int]:
        """onward_total. Returns its result, and the address of the total."""
        raise NotImplementedError

    def gather_pieces(self, handle: Handle, kind: int, length: int, role: Role) -> Tuple[int, int]:
        """onward_total_piecewise."""
        return self.gather(handle, kind, length, role)

    def take_turn(self, handle: Handle, result: bytes) -> Tuple[int, bytes]:
        """onward_once."""
        raise NotImplementedError

    def keep_shards(self, handle: Handle, shards: Shards) -> None:
        """onward_keep_shards. A later call replaces `shards`."""

    def need_workers(self, handle: Handle, count: int) -> None:
        """onward_need_workers."""
        raise NotImplementedError

    def go_back(self, handle: Handle, text: str) -> NoReturn:
        """onward_go_back."""
        raise NotImplementedError

    def saver(self, handle: Handle) -> Tuple[int, int]:
        """onward_saver."""
        return 0, 1

    def setting(self, _handle: Handle, name: str) -> str:
        """The value from Task(...), else that of the flag or of ONWARD_NAME. "": the default holds."""
        return self._settings.get(name) or os.environ.get("ONWARD_" + name.upper()) or ""

    def abandon_round(self) -> bool:
        """Forgets a round that the program has left. False: other workers are in it, so that cannot be."""
        return False

    def place(self) -> Any:
        """The wire.Place of a resident program, or else None."""
        return None

    def allow_rejoin(self, allows: bool) -> bool:
        """Lets the next calls return if this worker is outdated. Returns whether it is."""
        return False

    def rejoin(self, role: Role) -> Tuple[int, Arrival]:
        """join() for an outdated worker."""
        raise NotImplementedError

    def lend(self, size: int) -> Any:
        """A buffer into which sum_end() writes without a copy. None: any memory is as good."""
        return None

    def check(self, code: int, handle: Optional[Handle] = None) -> None:
        """Raises an Error with the library's text if a call failed."""
        if code < 0:
            raise Error(self.text(handle).decode(errors="replace"), code)


class Library(Calls):
    """The functions of libonward, each with its types."""

    def __init__(self) -> None:
        self.incarnation = os.environ.get("ONWARD_INCARNATION", "0")
        path = _find()
        try:
            library = C.CDLL(path)
        except OSError as error:
            raise ImportError(f"cannot load {path}: {error}; expected an installed onward, "
                              "or its library's path in ONWARD_LIBRARY") from None
        _load_mpi()
        for name, (result, *arguments) in _SIGNATURES.items():
            try:
                function = getattr(library, "onward_" + name.lstrip("_"))
            except AttributeError:
                raise ImportError(f"{path} has no onward_{name.lstrip('_')}: it is older than this "
                                  "module") from None
            function.restype, function.argtypes = result, arguments
            setattr(self, name, function)
        self._shard_calls = ShardCalls()

    def open(self, settings: Dict[str, str], handle: Handle) -> None:
        self._settings, settings = settings, dict(settings)
        if "verify" in settings:  # struct onward_options has no such field.
            os.environ["ONWARD_VERIFY"] = settings.pop("verify")
        options = self.options_create()
        try:
            self.check(self.set(options, b"adapts", b"kept"))
            for name, value in settings.items():
                self.check(self.set(options, name.encode(), value.encode()))
            self.check(self.start(options, C.byref(handle)))
        except Error as error:
            if "ONWARD_SPAWNED" in os.environ or error.code != ERR_NO_FAULT_TOLERANCE and \
                    "OMPI_COMM_WORLD_SIZE" in os.environ:
                raise
            raise Error(f"{error}; expected a start by `onward run --elastic -n 4 -- python3 "
                        f"{os.path.basename(sys.argv[0])}'", error.code) from None
        finally:
            self.options_destroy(options)

    def join(self, handle: Handle, save: Save, role: Role) -> Tuple[int, Arrival]:
        def call_back(_context: Any, size: Any) -> Optional[int]:
            saved = save()
            if saved is None:
                return None
            for name, value in saved.metrics.items():
                self.metric(handle, name, value)
            size[0] = saved.size
            return saved.address

        self._save, state = _CSave(call_back), _State()
        verdict = self.keep(handle, self._save, None, C.byref(state))
        C.pointer(role)[0] = state.role
        return verdict, Arrival(memory(state.bytes, state.size) if state.bytes else None, state.is_stored)

    def gather(self, handle: Handle, kind: int, length: int, role: Role) -> Tuple[int, int]:
        total = C.c_void_p()
        return self.total(handle, kind, length, C.byref(role), C.byref(total)), total.value or 0

    def gather_pieces(self, handle: Handle, kind: int, length: int, role: Role) -> Tuple[int, int]:
        total = C.c_void_p()
        return self.total_piecewise(handle, kind, length, C.byref(role), C.byref(total)), total.value or 0

    def take_turn(self, handle: Handle, result: bytes) -> Tuple[int, bytes]:
        address, size = C.cast(C.c_char_p(result), C.c_void_p), C.c_size_t(len(result))
        code = self.once(handle, C.byref(address), C.byref(size))
        return code, C.string_at(address, size.value) if code == OK else b""

    def keep_shards(self, handle: Handle, shards: Shards) -> None:
        calls = self._shard_calls
        is_first = calls.shards is None
        calls.use(shards)
        if not is_first:
            return
        self._callbacks = (_COfferShards(lambda _, offer: calls.offer(offer.contents)),
                           _CWriteShard(lambda _, shard, address: calls.write(shard, address)))
        self.check(self._keep_shards(handle, *self._callbacks, None), handle)
        plain_next: Any = getattr(self, "next")
        setattr(self, "next", lambda *arguments: calls.settle(plain_next(*arguments)))

    def saver(self, handle: Handle) -> Tuple[int, int]:
        rank, count = C.c_uint32(), C.c_uint32()
        self._saver(handle, C.byref(rank), C.byref(count))
        return rank.value, count.value

    def need_workers(self, handle: Handle, count: int) -> None:
        self.check(self._need_workers(handle, count), handle)

    def go_back(self, handle: Handle, text: str) -> NoReturn:
        sys.stdout.flush()
        sys.stderr.flush()
        self._go_back(handle, text.encode(errors="replace"))
        raise AssertionError("onward_go_back has returned")
