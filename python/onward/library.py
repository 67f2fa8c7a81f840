"""Calls libonward by ctypes. Nothing is compiled, and the library is loaded by the first task.

A resident program never loads the library. It makes the same calls through a relay; see relay.py.
"""
import ctypes as C
import functools
import os
import pathlib
import sys
from typing import Any, Dict, Optional

NAME = "libonward.so.0"
PROGRAM_VARIABLE = "PROGRAM_OF_ONWARD"

# enum onward_verdict, enum onward_error and enum onward_type of onward.h.
DONE, STEP, FINISH = 0, 1, 2
OK, ERR_ARGUMENT, ERR_NO_FAULT_TOLERANCE, ERR_LOST, ERR_ORDER = 0, -1, -4, -5, -6
ERR_GAVE_UP, ERR_LIMIT = -17, -18
FLOAT, DOUBLE, INT32, INT64, UINT64, BYTE = range(1, 7)
REPLICATED = 1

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


_SIGNATURES = {
    "options_create": (C.c_void_p,),
    "options_destroy": (None, C.c_void_p),
    "set": (C.c_int, C.c_void_p, C.c_char_p, C.c_char_p),
    "start": (C.c_int, C.c_void_p, C.POINTER(Handle)),
    "is_controller": (C.c_bool, Handle),
    "control": (C.c_int, Handle),
    "protect": (C.c_int, Handle, C.c_char_p, C.c_void_p, C.c_int, C.c_int,
                C.POINTER(C.c_uint64), C.c_uint),
    "alloc": (C.c_int, Handle, C.c_char_p, C.c_int, C.c_int, C.POINTER(C.c_uint64), C.c_uint,
              C.POINTER(C.c_int)),
    "read": (C.c_void_p, Handle, C.c_int),
    "write": (C.c_void_p, Handle, C.c_int),
    "next": (C.c_int, Handle, C.POINTER(Role)),
    "ok": (C.c_bool, Handle),
    "sum_begin": (C.c_int, Handle, C.c_int, C.c_size_t),
    "sum_add": (C.c_int, Handle, C.c_uint32, C.c_void_p),
    "sum_buffer": (C.c_void_p, Handle),
    "sum_end": (C.c_int, Handle, C.c_void_p),
    "poll": (C.c_bool, Handle),
    "waiting": (C.c_bool, Handle),
    "verify_states_only": (None, Handle),
    "busy": (C.c_int, Handle, C.c_double),
    "share": (C.c_int, Handle, C.c_void_p, C.c_size_t),
    "discard": (C.c_int, Handle),
    "metric": (C.c_int, Handle, C.c_char_p, C.c_double),
    "give_up": (None, Handle, C.c_int, C.c_char_p),
    "run_directory": (C.c_char_p, Handle),
    "close": (C.c_int, Handle),
    "text": (C.c_char_p, Handle),
    "exit_code": (C.c_int, C.c_int),
}


def _find() -> str:
    """The path in ONWARD_LIBRARY, else the library installed with this module, else the loader's choice."""
    named = os.environ.get("ONWARD_LIBRARY")
    if named:
        return named
    # PREFIX/lib/python3.11/site-packages/onward, or python/onward of a source tree. Debian has a folder
    # below PREFIX/lib for each kind of machine.
    machine = getattr(sys.implementation, "_multiarch", "")
    for folder in pathlib.Path(__file__).resolve().parents[1:6]:
        for place in ("", "lib", "lib64", f"lib/{machine}", "build/.libs"):
            if (folder / place / NAME).exists():
                return str(folder / place / NAME)
    return NAME


def _load_mpi() -> None:
    """Makes MPI's symbols global, since its plugins look for them there."""
    try:
        C.CDLL("libmpi.so.40", mode=C.RTLD_GLOBAL)
    except OSError:
        pass  # the error of loading libonward names what is missing


class Calls:
    """The functions of onward.h without their prefix, and a few more."""

    incarnation: str  # names the file of an exception

    def __getattr__(self, name: str) -> Any:  # for type checkers; each function is an attribute
        raise AttributeError(name)

    def open(self, settings: Dict[str, str], handle: Handle) -> None:
        """Opens the task, or raises an Error."""
        raise NotImplementedError

    def need_mpi(self, reason: str) -> None:
        """Returns only in an MPI process."""

    def total(self, size: int) -> Any:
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
        _load_mpi()
        try:
            library = C.CDLL(path)
        except OSError as error:
            raise ImportError(f"cannot load {path}: {error}; expected the library of `make install', "
                              "or its path in ONWARD_LIBRARY") from None
        for name, (result, *arguments) in _SIGNATURES.items():
            try:
                function = getattr(library, "onward_" + name)
            except AttributeError:
                raise ImportError(f"{path} has no onward_{name}: it is older than this module") from None
            function.restype, function.argtypes = result, arguments
            setattr(self, name, function)

    def open(self, settings: Dict[str, str], handle: Handle) -> None:
        options = self.options_create()
        try:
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


@functools.lru_cache(maxsize=None)
def load() -> Calls:
    """The library, loaded once, or the relay of a program that a keeper has started."""
    if PROGRAM_VARIABLE not in os.environ:
        return Library()
    from .relay import Relay
    return Relay()
