"""The clocks of a restored start. They go on from the copy, so time in a queue is no training time.

The script's own code and the package of its trainer read those clocks. Other libraries get the true time of
day, which they need to sign a request. Their stopwatches go on from the copy, too, since a copy may hold a
reading from another host.
"""
import importlib
import sys
import time
from typing import Any, Dict, List, Optional

from .._variables.ownership import is_own_file
from . import guard, place, rewriting

NAMES = ("time", "monotonic", "perf_counter")
_PLAIN = {name: getattr(time, name) for name in NAMES}
_offsets_s = dict.fromkeys(NAMES, 0.0)
trainers = rewriting.trainer_packages  # A restored start knows the packages that are really around a step.
was_read = False  # by the script's own code or its trainer; written.py resets this


def import_name(module: str, name: str) -> Any:
    return getattr(importlib.import_module(module), name)


def read() -> List[float]:
    return [_PLAIN[name]() + _offsets_s[name] for name in NAMES]


def go_on_from(readings: List[float]) -> None:
    _offsets_s.update({name: reading - _PLAIN[name]() for name, reading in zip(NAMES, readings)})


def go_on_from_one(function: str, reading: float) -> None:
    """A repeated setup has been given this result of that function of the module time."""
    name = function.removesuffix("_ns")
    _offsets_s[name] = (reading if name == function else reading / 1e9) - _PLAIN[name]()


def package_of(frame: Any) -> str:
    return str(frame.f_globals.get("__name__")).partition(".")[0]


def offset_s(name: str, caller: Any) -> float:
    """Returns what to add to a clock for the code in the frame `caller`."""
    global was_read
    package = package_of(caller)
    if is_own_file(caller.f_code.co_filename) or name == "time" and package in trainers:
        was_read = True
        return _offsets_s[name]
    if name == "time":
        return 0.0
    # A library's other threads time their waits by monotonic(), and those must not jump.
    return _offsets_s[name] if package != "onward" and (name == "perf_counter" or place.is_on()) else 0.0


class Clock:
    """Unlike a function, this does not become a method when a class stores it."""

    def __init__(self, name: str) -> None:
        self.__name__ = self.__qualname__ = name
        self._plain, self._clock = getattr(time, name), name.removesuffix("_ns")

    def __call__(self) -> Any:
        return self.read_for(sys._getframe(1))

    def read_for(self, caller: Any) -> Any:
        shift_s = 0.0
        with guard.CHANCE:
            shift_s = offset_s(self._clock, caller)
        return self._plain() + (shift_s if self._clock == self.__name__ else round(shift_s * 1e9))

    def __reduce__(self) -> Any:
        return import_name, ("time", self.__name__)


def install(began: Dict[str, float], packages: Optional[List[str]]) -> None:
    """The setup sees the time of the first start's setup."""
    global trainers
    trainers = trainers if packages is None else set(packages)
    go_on_from([began[name] for name in NAMES])
    for name in NAMES:
        for each in (name, f"{name}_ns"):
            setattr(time, each, Clock(each))
