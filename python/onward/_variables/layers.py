"""Lets each rank of a script's own loop find the user's layers as the step found them."""
from typing import Any, List, Optional

from .._ranks.world import FRAMEWORKS
from .._values import seeds
from .sight import StepSight, package_of
from .watch import Roots, Watch, put


class Layers:
    """Lives for one split(). `generators` are seeded for each part, and stay as they are.

    `earlier` had the same modules.
    """

    def __init__(self, modules: List[Any], generators: List[Any], earlier: Optional["Layers"]) -> None:
        self._sight: StepSight = earlier._sight if earlier else StepSight()
        self._sight.ignored = set(map(id, (*generators, *seeds.global_generators())))
        self._roots: Roots = earlier._roots if earlier else {
            (number,): each for number, each in enumerate(modules)
            if package_of(type(each)) not in FRAMEWORKS}
        self._watch: Watch = Watch(self._roots, self._sight, False, earlier._watch if earlier else None)

    def undo(self) -> None:
        """An object that is no data is the worker's cache, and stays."""
        for _, note in self._watch.changed():
            for key, old, new in list(note.differences()) if note.can_undo() else ():
                if self._sight.is_data(new):
                    put(note.value, key, old)
            note.renew()
