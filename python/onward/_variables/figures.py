"""The open figures of pyplot, which a script draws into without holding them in a variable."""
import importlib
import sys
from typing import Any, Iterable, List

from . import choices

MODULE = "matplotlib.pyplot"
MOST = 20  # matplotlib itself warns of more.


def _is_followed() -> bool:
    return MODULE in sys.modules and not any(
        id(sys.modules[each]) in choices.ignored for each in (MODULE, "matplotlib"))


def read() -> List[Any]:
    """Returns the figures' managers, the current one last."""
    return list(sys.modules["matplotlib._pylab_helpers"].Gcf.figs.values()) if _is_followed() else []


def write(managers: List[Any]) -> None:
    if managers:
        importlib.import_module(MODULE)
    if _is_followed():
        table = sys.modules["matplotlib._pylab_helpers"].Gcf.figs
        table.clear()
        table.update((each.num, each) for each in managers if each is not None)


def link_transforms(objects: Iterable[Any]) -> None:
    """A transform knows its parents by their addresses, and a loaded one has those of another process."""
    kind = getattr(sys.modules.get("matplotlib.transforms"), "TransformNode", None)
    for child in [each for each in objects if issubclass(type(each), kind)] if kind else ():
        parents = [each() for each in child._parents.values() if each]
        child._parents.clear()
        for parent in (each for each in parents if each is not None):
            parent.set_children(child)
