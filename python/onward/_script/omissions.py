"""Puts into words what a copy lacks."""
from typing import List

from .._variables.capture import Capture

_MOST = 8


def describe(capture: Capture) -> List[str]:
    """Tells of one object for each variable and class."""
    firsts = {(each.variable or name, each.kind): (name, each)
              for name, each in reversed(capture.uncopyable.items())}
    return [f"{name[-120:]} {each.why}: a restart would miss that. "
            + (f"{each.variable} is assigned in {each.lines}. " if each.lines else "")
            + "onward.keep(OBJECT, get, put) in the script's setup saves such state, and "
            "onward.ignore(OBJECT) ends this warning" for name, each in list(firsts.values())[::-1][:_MOST]]
