"""Makes the script's handlers of atexit a part of its state. A repeated setup registers its own again.

A library's handler comes back too, if it needs only the script's objects and plain values. Any other serves
the library's globals, which a new start sets up anew.
"""
import atexit
import sys
import traceback
from types import FrameType
from typing import Any, Callable, List

from .._variables.ownership import installed_package, is_own_file

calls: List[List[Any]] = []  # the function, arguments and options of each handler from a later step
library_calls: List[List[Any]] = []  # the same for the handlers of libraries
_restored: List[List[Any]] = []  # A library that sets itself up again must not get these twice.
_register, _unregister = atexit.register, atexit.unregister
_is_in_setup = True


def _run(call: List[Any]) -> None:
    if any(each is call for each in calls):
        call[0](*call[1], **call[2])


def _is_of_library(frame: FrameType) -> bool:
    """An import registers its handlers in each process. PyTorch's end its threads and workers."""
    return installed_package(frame.f_code.co_filename) not in (None, "torch") and not any(
        each.f_code.co_filename.startswith("<frozen importlib") for each, _ in traceback.walk_stack(frame))


def _identify(call: List[Any]) -> List[Any]:
    parts = (getattr(call[0], "__self__", None), *call[1], *call[2].values())
    return [getattr(call[0], "__code__", None) or id(call[0]),
            *(each if type(each) in (str, int) else id(each) for each in parts)]


def _take_equal(among: List[List[Any]], call: List[Any]) -> bool:
    found = [number for number, each in enumerate(among) if _identify(each) == _identify(call)]
    return bool(found and among.pop(found[0]))


def register(function: Callable[..., Any], /, *arguments: Any, **options: Any) -> Callable[..., Any]:
    call, frame = [function, arguments, options], sys._getframe(1)
    if not _is_in_setup and callable(function):
        if is_own_file(frame.f_code.co_filename):
            calls.append(call)
            _register(_run, call)
            return function
        if _is_of_library(frame):
            if _take_equal(_restored, call):
                return function
            library_calls.append(call)
    return _register(function, *arguments, **options)


def unregister(function: Callable[..., Any], /) -> None:
    for among in (calls, library_calls, _restored):
        among[:] = [each for each in among if each[0] != function]
    _unregister(function)


def install() -> None:
    vars(atexit).update(register=register, unregister=unregister)


def end_setup() -> None:
    global _is_in_setup
    _is_in_setup = False


def load(saved: List[List[Any]]) -> None:
    """Gets the handlers of libraries from a copy. The way to its place may have registered some."""
    present = list(library_calls)
    for call in saved:
        if not _take_equal(present, call):
            library_calls.append(call)
            _restored.append(call)
            _register(call[0], *call[1], **call[2])


def arrive() -> None:
    """Call this once the state is loaded."""
    _unregister(_run)
    for call in calls:
        _register(_run, call)
