"""Puts into words what a copy lacks."""
from typing import List

from .._variables.capture import Capture

_MOST = 8


def describe(capture: Capture, has_state: bool) -> List[str]:
    """Tells of one object for each variable and class, among those with state or those without."""
    firsts = {(each.variable or name, each.kind): (name, each)
              for name, each in reversed(capture.uncopyable.items()) if each.has_state == has_state}
    return [f"{name[-120:]} {each.why}. "
            + (f"{each.variable} is assigned in {each.lines}. " if each.lines else "")
            + "onward.keep(OBJECT, get, put) in the script's setup saves such state, and "
            "onward.ignore(OBJECT) says that it does not matter"
            for name, each in list(firsts.values())[::-1][:_MOST]]
