"""The search for a trainer's variables, from the trainer's objects and the script's modules.

Every process takes its baseline just before the hooks of the training's beginning.
"""
from typing import Any, Callable, Container, Dict, Optional, Tuple

from .._steps.variables import Saved, Variables
from .._variables.sight import TrainerSight, undisturbed
from .._variables.watch import Watch
from .changes import Changes

Owners = Dict[str, Tuple[Any, Container[str]]]  # by name: an object, and the fields that the trainer keeps


class TrainerVariables(Variables):
    """Of one training. kept() gives the objects that task.keep() has, or will get."""

    def __init__(self, owners: Owners, changes: Changes, kept: Callable[[], Dict[str, Any]],
                 warn: Callable[[str], None]) -> None:
        self._changes = changes
        self._owners = {name: each for name, (each, _) in owners.items() if each is not None}
        self._start: Optional[Watch] = None
        sight = TrainerSight()
        sight.owners = {id(each): left_out for each, left_out in owners.values() if each is not None}
        super().__init__({"trainer": self._owners}, sight, lambda: [
            each for value in kept().values() for each in (value if type(value) is list else [value])
        ], warn, changes.doubt)

    def add_data(self, name: str, *parts: Any) -> None:
        """A loader, or what it is made of. A trainer may make it after the baseline, and again later."""
        with undisturbed():
            self._baseline.extend(f"data {name}", {str(number): each for number, each in enumerate(parts)})

    def note_start(self) -> None:
        """Is called as a step begins, so that an exception can leave the state before that step's hooks."""
        self._changes.settle()
        roots = {(name,): each for name, each in {**self._owners, "changes": self._changes.state}.items()}
        self._start = Watch(roots, self._changes.sight_of(self._sight.owners), False, self._start)

    def save_start(self) -> Saved:
        """The program cannot go on afterwards."""
        if self._start:
            self._start.rewind()
        self._changes.load(self._changes.state)
        return self.save()

    def check(self) -> None:
        """Looks for changes that the steps could not afford to look for."""
        self._changes.check_bulk()

    def save(self, is_light: bool = False) -> Saved:
        """A light copy has what decides the batches of a pass, and shares no memory with the program."""
        self._changes.settle()
        if not is_light:
            self.check()
        return self._pack(*self._capture(is_light, self._changes.state))

    def load(self, saved: Saved) -> None:
        self._changes.load(self._load(saved) or self._changes.state)
