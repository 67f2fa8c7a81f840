"""Lets the clocks go wrong in one run of a drill. A result that then differs depends on the time.

Two plain runs would not show that: they often agree in whole seconds.
"""
import functools
import time
from typing import Any, Optional

from ..unbound import Unbound

_RATE, _JUMP_S = 3, 71
_CLOCKS = ("time", "perf_counter", "monotonic", "process_time")

_jumped_s = 0


def _skew(name: str, per_second: int) -> None:
    plain = getattr(time, name)
    began = plain()

    def read() -> Any:
        return began + (plain() - began) * _RATE + _jumped_s * per_second

    setattr(time, name, functools.update_wrapper(Unbound(read), plain))


def begin(drill: Optional[str]) -> None:
    """Call this before the script's first line. `drill` is the member's fact of that name."""
    for name in _CLOCKS if drill and drill.startswith("skewed") else ():
        _skew(name, 1)
        _skew(f"{name}_ns", 10 ** 9)


def jump() -> None:
    global _jumped_s
    _jumped_s += _JUMP_S
