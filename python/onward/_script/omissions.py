"""Puts into words what a copy lacks."""
from typing import List

from .._variables.capture import Capture


def describe(capture: Capture) -> List[str]:
    return [f"{name[-80:]} changes, and onward cannot copy a {kind}: a restart would miss that. "
            "onward.keep() in the script saves it, and onward.ignore() ends this warning"
            for name, kind in list(capture.uncopyable.items())[:8]]
