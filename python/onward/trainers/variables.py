"""Keeps what a training changes beside its model and optimizer, for newcomers and checkpoints.

It is the search of `onward torchrun`, from the trainer's objects and the script's modules. Every process
takes its baseline just before the hooks of the training's beginning.
"""
import itertools
import json
from typing import Any, Callable, Container, Dict, Optional, Tuple

import torch

from .._torch import torch_private
from .._torch.model import Model
from .._values import seeds
from .._variables import choices
from .._variables.baseline import Baseline
from .._variables.capture import Capture
from .._variables.restore import Mismatch, Restore
from .._variables.sight import TrainerSight, undisturbed
from .._variables.watch import Watch
from .changes import Changes

Saved = Dict[str, Any]
Owners = Dict[str, Tuple[Any, Container[str]]]  # by name: an object, and the fields that the trainer keeps
_SMALL_BYTES = 1 << 16  # Such blobs are packed as one.


class Variables:
    """Of one training. kept() gives the objects that task.keep() has, or will get."""

    def __init__(self, owners: Owners, changes: Changes, kept: Callable[[], Dict[str, Any]],
                 warn: Callable[[str], None]) -> None:
        self._changes, self._kept, self._warn = changes, kept, warn
        self._owners = {name: each for name, (each, _) in owners.items() if each is not None}
        self._sight = TrainerSight()
        self._sight.owners = {id(each): left_out for each, left_out in owners.values() if each is not None}
        self._start: Optional[Watch] = None
        weights = {str(number): each for number, each in enumerate(self._leave_out_kept().parameters)}
        with undisturbed():
            self._baseline = Baseline({"trainer": self._owners,
                                       "onward.keep": {str(i): each for i, each in enumerate(choices.kept)},
                                       "weights": weights}, self._sight)

    def _leave_out_kept(self, baseline: Optional[Baseline] = None) -> Model:
        """Only the attributes of a kept module are searched, and only if each process has had it in time."""
        kept = [each for value in self._kept().values()
                for each in (value if type(value) is list else [value])
                if id(each) not in self._sight.owners or isinstance(each, torch.nn.Module)]
        model = Model(kept)
        left = [*model.parameters, *map(torch_private.parameter_table, model.modules),
                *(tensor for each in model.modules for _, tensor, _ in torch_private.own_tensors(each)),
                *(each for each in kept if not isinstance(each, torch.nn.Module)
                  or baseline and not baseline.find(each)), *seeds.global_generators()]
        self._sight.ignored = {id(each) for each in left if each is not None}
        return model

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
        self._leave_out_kept(self._baseline)
        extra = None if is_light else [self._changes.state, *(get() for get, _ in choices.kept_by_calls)]
        capture = Capture(self._baseline, lambda _iterator: None, is_light)
        with undisturbed():
            tree = capture.run({}, extra)
            small = [each.cpu() for each in capture.blobs if len(each) < _SMALL_BYTES]
            saved = {"tree": json.dumps(tree, separators=(",", ":")), "sizes": list(map(len, capture.blobs)),
                     "small": torch.cat(small) if small else None,
                     "large": [each.cpu() for each in capture.blobs if len(each) >= _SMALL_BYTES]}
        missed = {name: each.kind for name, each in capture.uncopyable.items()
                  if "." in name or each.kind != "builtins.function"}  # A global function is a late import.
        lacks = [f"{name[-80:]} changes, and onward cannot copy a {kind}: a new worker would miss that. "
                 "onward.keep() in the script saves it, and onward.ignore() ends this warning"
                 for name, kind in itertools.islice(missed.items(), 8)]
        for text in lacks:
            self._warn(text)
        return {**saved, "lack": lacks[0]} if lacks else saved

    def load(self, saved: Saved) -> None:
        if "lack" in saved:
            self._changes.doubt(saved["lack"])
        sizes = [size for size in saved["sizes"] if size < _SMALL_BYTES]
        small, large = iter(saved["small"].split(sizes) if sizes else ()), iter(saved["large"])
        blobs = [next(small).clone() if size < _SMALL_BYTES else next(large) for size in saved["sizes"]]
        tree = json.loads(saved["tree"])
        self._leave_out_kept(self._baseline)
        restore = Restore(self._baseline, tree, blobs.__getitem__)
        with undisturbed():
            try:
                restore.load_memories(is_strict=False)
            except Mismatch as error:
                raise ValueError(f"{error}; expected the script that the task began with") from None
            restore.load_objects({}, goes_back=True)
            of_changes, *kept = restore.value(tree["extra"]) or [self._changes.state]
        for (_, put), state in zip(choices.kept_by_calls, kept):
            put(state)
        self._changes.load(of_changes)
