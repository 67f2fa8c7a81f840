"""Keeps what a training changes beside the values of task.keep(), for newcomers and checkpoints.

It is the search of `onward torchrun`, narrowed to data (sight.TrainerSight). Every process takes its baseline
at the same point of the program. A subclass says where the search begins.
"""
import itertools
import json
from typing import Any, Callable, Dict, Iterable, List, Optional, Set, Tuple

import torch

from .._torch import torch_private
from .._torch.model import Model
from .._values import seeds
from .._variables import choices, frames
from .._variables.baseline import Baseline
from .._variables.capture import Capture
from .._variables.restore import Mismatch, Restore
from .._variables.sight import TrainerSight, undisturbed

Saved = Dict[str, Any]
Scopes = Dict[str, Dict[str, Any]]  # the variables of each running function
_SMALL_BYTES = 1 << 16  # Such blobs are packed as one.
_MOST_LACKS = 8


class Variables:
    """Of one training. kept() lists the objects that task.keep() has, or will get.

    warn(text) tells the user what a copy lacks, and doubt(text) that such a copy was loaded.
    """
    restore_class = Restore

    def __init__(self, scopes: Scopes, sight: TrainerSight, kept: Callable[[], List[Any]],
                 warn: Callable[[str], None], doubt: Callable[[str], None]) -> None:
        self._sight, self._kept, self._warn, self._doubt = sight, kept, warn, doubt
        weights = {str(number): each for number, each in enumerate(self._leave_out_kept().parameters)}
        with undisturbed():
            self._baseline = Baseline({**scopes,
                                       "onward.keep": {str(i): each for i, each in enumerate(choices.kept)},
                                       "weights": weights}, sight)

    def _leave_out_kept(self, baseline: Optional[Baseline] = None) -> Model:
        """Only the attributes of a kept module are searched, and only if each process has had it in time."""
        kept = [each for each in self._kept()
                if id(each) not in self._sight.owners or isinstance(each, torch.nn.Module)]
        model = Model(kept)
        left = [*model.parameters, *map(torch_private.parameter_table, model.modules),
                *(tensor for each in model.modules for _, tensor, _ in torch_private.own_tensors(each)),
                *(each for each in kept if not isinstance(each, torch.nn.Module)
                  or baseline and not baseline.find(each)), *seeds.global_generators()]
        self._sight.ignored = {id(each) for each in left if each is not None}
        return model

    def _capture(self, is_light: bool, own: Any = None, scopes: Optional[Scopes] = None,
                 dead: Optional[Set[Tuple[str, str]]] = None) -> Tuple[Dict[str, Any], Capture]:
        """`own` is the state of the subclass. `dead` has the scopes and names of variables to leave out."""
        self._leave_out_kept(self._baseline)
        extra = None if is_light else [own, *(get() for get, _ in choices.kept_by_calls)]
        capture = Capture(self._baseline, lambda _iterator: None, is_light)
        capture.dead = dead or ()
        with undisturbed():
            return capture.run(scopes or {}, extra), capture

    def _pack(self, tree: Dict[str, Any], capture: Capture, more_lacks: Iterable[str] = ()) -> Saved:
        with undisturbed():
            small = [each.cpu() for each in capture.blobs if len(each) < _SMALL_BYTES]
            saved = {"tree": json.dumps(tree, separators=(",", ":")), "sizes": list(map(len, capture.blobs)),
                     "small": torch.cat(small) if small else None,
                     "large": [each.cpu() for each in capture.blobs if len(each) >= _SMALL_BYTES]}
        missed = (f"{name[-80:]} changes, and onward cannot copy a {each.kind}: a new worker would miss "
                  "that. onward.keep() in the script saves it, and onward.ignore() ends this warning"
                  for name, each in capture.uncopyable.items()
                  if "." in name or each.kind != "builtins.function")  # A global function is a late import.
        lacks = list(itertools.islice(itertools.chain(missed, more_lacks), _MOST_LACKS))
        for text in lacks:
            self._warn(text)
        return {**saved, "lack": lacks[0]} if lacks else saved

    def _load(self, saved: Saved, running: Optional[Dict[str, Any]] = None) -> Any:
        """`running` has the frame of each scope. Returns the state of the subclass, or None."""
        if "lack" in saved:
            self._doubt(saved["lack"])
        sizes = [size for size in saved["sizes"] if size < _SMALL_BYTES]
        small, large = iter(saved["small"].split(sizes) if sizes else ()), iter(saved["large"])
        blobs = [next(small).clone() if size < _SMALL_BYTES else next(large) for size in saved["sizes"]]
        tree, running = json.loads(saved["tree"]), running or {}
        self._leave_out_kept(self._baseline)
        restore = self.restore_class(self._baseline, tree, blobs.__getitem__)
        with undisturbed():
            try:
                restore.load_memories(is_strict=False)
            except Mismatch as error:
                raise ValueError(f"{error}; expected the script that the task began with") from None
            scopes = {name: frames.read(frame) for name, frame in running.items()}
            restore.load_objects(scopes, goes_back=True)
            own, *kept = restore.value(tree["extra"]) or [None]
        for name, frame in running.items():
            frames.write(frame, scopes[name])
        for (_, put), state in zip(choices.kept_by_calls, kept):
            put(state)
        return own
