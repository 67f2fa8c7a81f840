"""Makes the script's handlers of atexit a part of its state. A repeated setup registers its own again."""
import atexit
import sys
from typing import Any, Callable, List

from .._variables.ownership import is_own_file

calls: List[List[Any]] = []  # the function, arguments and options of each handler from a later step
_register, _unregister = atexit.register, atexit.unregister
_is_in_setup = True


def _run(call: List[Any]) -> None:
    if any(each is call for each in calls):
        call[0](*call[1], **call[2])


def register(function: Callable[..., Any], /, *arguments: Any, **options: Any) -> Callable[..., Any]:
    if _is_in_setup or not callable(function) or not is_own_file(sys._getframe(1).f_code.co_filename):
        return _register(function, *arguments, **options)
    calls.append([function, arguments, options])
    _register(_run, calls[-1])
    return function


def unregister(function: Callable[..., Any], /) -> None:
    calls[:] = [each for each in calls if each[0] != function]
    _unregister(function)


def install() -> None:
    vars(atexit).update(register=register, unregister=unregister)


def end_setup() -> None:
    global _is_in_setup
    _is_in_setup = False


def arrive() -> None:
    """Call this once the state is loaded."""
    _unregister(_run)
    for call in calls:
        _register(_run, call)
