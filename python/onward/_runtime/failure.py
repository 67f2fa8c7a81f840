"""Reports the exception that ended the program."""
import contextlib
import ctypes
import dis
import errno
import gc
import io
import os
import pathlib
import re
import shlex
import sys
import traceback
import types
from typing import Any, Callable, Dict, Iterator, NoReturn, Optional, Type

_PACKAGE = os.path.dirname(os.path.dirname(__file__)) + os.sep
_SIGNS_OF_WORKER = ("DataLoader worker (pid", "out of memory", "can't allocate memory", "RESOURCE_EXHAUSTED")
# CUDA's texts for faults of the hardware or its driver. An illegal address or an assertion is the program's.
SIGNS_OF_GPU = re.compile(r"(CUDA|HIP) error: .*(uncorrectable|unspecified launch failure|unknown error|"
                          r"busy or unavailable|launch timed out|hardware error|system not yet initialized)")


def summary(kind: Type[BaseException], error: BaseException, trace: Optional[types.TracebackType]) -> str:
    """The exception and its place in one line, which the launcher prints at the end."""
    frames = traceback.extract_tb(trace)
    place = f" ({os.path.basename(frames[-1].filename)}, line {frames[-1].lineno})" if frames else ""
    lines = [each.strip() for each in str(error).strip().splitlines() if each.strip()]
    if len(lines) > 1 and lines[1].startswith("Original Traceback"):  # of a loading process
        lines = lines[-1:]
    text = kind.__name__ + (": " + " ".join(lines[:1 + lines[0].endswith(":")]) if lines else "")
    return (text if len(text) <= 200 else f"{text[:120]} ... {text[-75:]}") + place


def place_in_program(error: Optional[BaseException]) -> str:
    """The innermost frame outside of onward, whose hooks lie around such calls as backward()."""
    frames = traceback.extract_tb(error.__traceback__ if error else None)
    return next((f" in {each.filename}:{each.lineno}" for each in reversed(frames)
                 if not each.filename.startswith(_PACKAGE)), "")


def _watch_exit_codes(note: Callable[[SystemExit], None]) -> None:
    """Python calls no hook for the SystemExit that ends it, but reads its code. This replaces that field."""
    field = vars(SystemExit)["code"]

    def read(error: SystemExit) -> Any:
        if sys._getframe().f_back is None:
            note(error)
        return field.__get__(error)

    gc.get_referents(vars(SystemExit))[0]["code"] = property(read, field.__set__)
    ctypes.pythonapi.PyType_Modified(ctypes.py_object(SystemExit))


class ExitWatch:
    """Learns of an exit with a failure. Python tells its functions at exit nothing of the status."""

    def __init__(self) -> None:
        self._status: Any = None
        self.handled: Optional[BaseException] = None  # A framework may turn an exception into sys.exit(1).
        sys.exit = _exit  # type: ignore[assignment]
        _watch_exit_codes(self._note)

    def _note(self, error: SystemExit) -> None:
        self._status, self.handled = error.code, error.__context__

    def failure(self) -> Optional[str]:
        """At exit: describes the call, unless it meant success."""
        return None if self._status in (None, 0) else f"sys.exit({self._status!r})"


def _exit(status: Any = None) -> NoReturn:
    """Before Python 3.12 the built-in function makes no object that _watch_exit_codes() could see."""
    raise SystemExit(status)


def _describe_other_way() -> str:
    words = pathlib.Path("/proc/self/cmdline").read_bytes().split(b"\0")[:-1]
    is_module = b"-m" in words[:len(words) - len(sys.argv) + 1]
    script = map(os.fsdecode, words[-len(sys.argv) - is_module:])
    return shlex.join(["onward", "torchrun", "--nproc-per-node", os.environ["ONWARD_RANKS"], *script])


def tell_other_way(error: BaseException) -> None:
    """After a refusal under `onward run --ranks'."""
    if "ONWARD_RANKS" in os.environ and is_refusal(error):
        tell(f"onward: --ranks has refused this script. It runs unchanged as\n    {_describe_other_way()}\n")


class Whereabouts:
    """Where the program was when it raised. By the time of the excepthook its loops are closed."""

    def __init__(self) -> None:
        self.part: Optional[int] = None
        self.is_in_round: Callable[[], bool] = bool  # Another worker repeats the work of a round.
        self._is_in_loop = False
        self._left_at: Dict[int, int] = {}  # the line of each frame, by its id

    def enter_step(self) -> None:
        """Is called before the program gets a batch."""
        self._is_in_loop = True

    def leave_loop(self) -> None:
        """Is called however the loop ends."""
        self._is_in_loop = False
        self._left_at = {id(frame): line for frame, line in traceback.walk_stack(sys._getframe(1))
                         if not frame.f_code.co_filename.startswith(_PACKAGE)}

    def was_in_loop(self, error: BaseException) -> bool:
        """Whether the exception has ended the loop over steps. After `break' its frame has moved on.

        The outer frames tell nothing, since a framework may catch the exception and raise it elsewhere.
        """
        same = [self._left_at[id(frame)] == line for frame, line in traceback.walk_tb(error.__traceback__)
                if id(frame) in self._left_at]
        return self._is_in_loop or bool(same) and same[-1]


def is_refusal(error: BaseException) -> bool:
    """Whether onward itself has raised it, to tell a mistake of the program."""
    trace = error.__traceback__
    while trace and trace.tb_next:
        trace = trace.tb_next
    return bool(trace and trace.tb_frame.f_code.co_filename.startswith(_PACKAGE)
                and dis.opname[trace.tb_frame.f_code.co_code[trace.tb_lasti]] == "RAISE_VARARGS")


def signature(error: BaseException) -> str:
    """Is the same on workers that fail alike, whatever their data."""
    last = [(each.filename, each.lineno) for each in traceback.extract_tb(error.__traceback__, -1)]
    return f"{type(error).__name__} {last}"


class AfterExitFunctions:
    """An argument for atexit.register(). Python drops those when all functions at exit have run."""

    action: Optional[Callable[[], None]] = None

    def __del__(self) -> None:
        if self.action:
            self.action()


def is_of_file_system(error: BaseException) -> bool:
    """Whether another host may well read the file. A DataLoader passes on only the text of an error."""
    numbers = (errno.ESTALE, errno.EIO, errno.ENOTCONN, errno.ETIMEDOUT, errno.ESHUTDOWN, errno.EHOSTDOWN)
    return isinstance(error, OSError) and any(f"[Errno {each}]" in str(error) for each in numbers)


def is_of_gpu(error: BaseException) -> bool:
    """Whether the GPU has failed. Such a fault stays, so CUDA can be asked after a vague error of cuBLAS."""
    torch = sys.modules.get("torch")
    try:
        if torch and torch.cuda.is_initialized() and not SIGNS_OF_GPU.search(str(error)):
            torch.cuda.current_stream().query()
    except RuntimeError as lasting:
        error = lasting
    return bool(SIGNS_OF_GPU.search(str(error)))


def is_of_worker(error: BaseException) -> bool:
    """Whether the cause lies in this process or its host, so that another worker may well succeed."""
    if isinstance(error, (ConnectionError, EOFError, FileNotFoundError)):  # from a dead loading process
        files = [frame.filename for frame in traceback.extract_tb(error.__traceback__)]
        return any(each.endswith("dataloader.py") for each in files) and "multiprocessing" in files[-1]
    return (isinstance(error, MemoryError) or type(error).__name__ == "OutOfMemoryError"
            or isinstance(error, RuntimeError) and any(sign in str(error) for sign in _SIGNS_OF_WORKER))


def tell(text: str) -> None:
    """Writes to the standard error of the process, whatever sys.stderr is."""
    with contextlib.suppress(OSError, ValueError):
        sys.stdout.flush()
        os.write(2, text.encode(errors="replace"))


@contextlib.contextmanager
def uncaptured() -> Iterator[None]:
    """torch.distributed collects what an excepthook prints until the hook returns, which ours never does."""
    text = io.StringIO()
    with contextlib.redirect_stderr(text):
        yield
    tell(text.getvalue())


def is_first(directory: str, start: str, kind: Type[BaseException], error: BaseException,
             trace: Optional[types.TracebackType]) -> bool:
    """Writes the traceback to the run directory. False: another worker has done so since the task started.

    Mostly all workers raise the same exception at once, and one traceback is enough.
    """
    try:
        os.makedirs(os.path.join(directory, "logs"), exist_ok=True)
        with open(os.path.join(directory, "logs", f"exception.{start}"), "x") as file:
            file.write("".join(traceback.format_exception(kind, error, trace)))
    except FileExistsError:
        return False
    except OSError:
        pass  # where the directory cannot be written, each worker prints its own
    return True
