"""Keeps an error in onward's own code from the script (doc/developers/scripts.md, "Errors of onward").

Each hook belongs to a *part* of onward, and does its own work under that part's guard:

    with guard.FILES:                        # or @guard.FILES.guarded, for a whole function
        watch(file)
    guard.SAVING.around(hook, plain, item)   # calls hook(plain, item), which calls the script's plain(item)

The first error in a part is reported, and the script goes on.
"""
import contextlib
import functools
import os
import re
import traceback
from typing import Any, Callable, Dict, List, NamedTuple, Optional, TypeVar

from .._ranks import imports
from .._runtime import failure

Result = TypeVar("Result")
_PACKAGE = os.path.dirname(os.path.dirname(__file__)) + os.sep
_OF_GPU = re.compile(r"(CUDA|HIP) error")


class Fault(NamedTuple):
    """The first error in a part. A loading process sends this to its rank."""
    part: str
    summary: str
    traceback: str


parts: Dict[str, "Part"] = {}
_unheard: List[Fault] = []  # The preloader's imports come before any rank.
_hear: Callable[[Fault], None] = _unheard.append


def listen(hear: Callable[[Fault], None]) -> None:
    global _hear
    _hear = hear
    while _unheard:
        hear(_unheard.pop(0))


def _is_of_script(error: BaseException) -> bool:
    """Two errors of the script can surface anywhere: that of an earlier kernel on the GPU, and that of a
    signal handler. A handler is known by its argument, which is the interrupted frame."""
    frames = [frame for frame, _ in traceback.walk_tb(error.__traceback__)]
    for interrupted, frame in zip(frames, frames[1:]):
        if not frame.f_code.co_filename.startswith(_PACKAGE) and any(
                each is interrupted for value in frame.f_locals.values()
                for each in (value if type(value) is tuple else (value,))):
            return True
    return isinstance(error, RuntimeError) and bool(_OF_GPU.search(str(error)))


class _PlainCall:
    """The script's own operation, and its outcome. That operation must not happen twice."""
    is_made = False
    result: Any = None
    error: Optional[BaseException] = None

    def __init__(self, plain: Callable[..., Any]) -> None:
        self._plain = plain

    def __call__(self, /, *arguments: Any, **options: Any) -> Any:
        self.is_made = True
        try:
            self.result = self._plain(*arguments, **options)
        except BaseException as error:
            self.error = error
            raise
        return self.result


class Part:
    """`loss` says what the user loses with the part. `ends` are the parts that cannot work without it."""

    def __init__(self, name: str, loss: str, is_needed_to_restore: bool, *ends: "Part") -> None:
        self.name, self.loss, self.is_needed_to_restore, self._ends = name, loss, is_needed_to_restore, ends
        self.has_failed = False
        parts[name] = self

    def take(self, fault: Fault) -> None:
        if not self.has_failed:
            for each in (self, *self._ends):
                each.has_failed = True
            with contextlib.suppress(Exception):  # The report may need the part that has failed.
                _hear(fault)

    def _fail(self, error: BaseException) -> None:
        if not self.has_failed:
            facts = type(error), error, error.__traceback__
            self.take(Fault(self.name, failure.summary(*facts), "".join(traceback.format_exception(*facts))))

    def __enter__(self) -> None:
        pass

    def __exit__(self, kind: Any, error: Any, _trace: Any) -> bool:
        if kind is None or not isinstance(error, Exception) or _is_of_script(error):
            return False
        self._fail(error)
        return True

    def guarded(self, function: Callable[..., Result]) -> Callable[..., Optional[Result]]:
        """The function returns None after an error."""
        @functools.wraps(function)
        def call(*arguments: Any, **options: Any) -> Optional[Result]:
            with self:
                return function(*arguments, **options)
            return None

        return call

    def after_import(self, module: str, action: Callable[[Any], Any]) -> None:
        imports.after_import(module, self.guarded(action))

    def around(self, hook: Callable[..., Any], plain: Callable[..., Any], /, *arguments: Any,
               **options: Any) -> Any:
        """Whatever the hook does wrong, the script gets the outcome of one call of `plain`."""
        if self.has_failed:
            return plain(*arguments, **options)
        call, own_error = _PlainCall(plain), None
        try:
            try:
                return hook(call, *arguments, **options)
            except Exception as error:
                if error is call.error or _is_of_script(error):
                    raise
                own_error = error
            if call.error is not None:
                raise call.error
            return call.result if call.is_made else call(*arguments, **options)
        finally:
            # If both raise alike, the hook has only met the script's own mistake first.
            if own_error is not None and type(call.error) is not type(own_error):
                self._fail(own_error)
            call.error = own_error = None  # Their tracebacks hold this frame, and those of the script.

    def replace(self, owner: Any, name: str, hook: Callable[..., Any]) -> None:
        """Puts the hook around a function of a module or a class."""
        plain = getattr(owner, name)

        @functools.wraps(plain)
        def call(*arguments: Any, **options: Any) -> Any:
            return self.around(hook, plain, *arguments, **options)

        setattr(owner, name, call)


CHECK = Part("check", "a restore is no longer checked", False)
COPY = Part("copy", "that copy of its state is left out, and later copies may fail too", False)
SAVING = Part("saving", "no further state is saved, so a failure loses all later steps", True, CHECK, COPY)
LOOPS = Part("loops", "onward may not follow its loops, and then saves no state", True)
FILES = Part("files", "a restart may not put all of its files back", True)
CHANCE = Part("chance", "a restart may give it other seeds, times and names", True)
TRACKERS = Part("trackers", "after a restart a tracker may get another run, or values twice", False)
OUTPUT = Part("output", "a restart may print lines twice", False)
SIGNALS = Part("signals", "a batch system's signal may end it before its step is saved", False)
PRELOAD = Part("preload", "a restart has to import its libraries again", False)
