"""Makes the light copies of a script's loops, and writes its snapshot when the member asks."""
import contextlib
import time
from typing import Any, Dict, Iterator, List, Optional, Set

import torch

from .._variables import memory
from .._variables.sight import undisturbed
from . import files, member, model, omissions, rewriting
from .place import Place
from .state import FORMAT, Copy, State
from .transfer import Transfer
from .updates import Updates

_LIGHT_SHARE, _LONG_TURN_S = 0.003, 2.0  # of the time for light copies; a longer turn always gets one


class Saver:
    def __init__(self, start: Any, where: Place, state: State, transfer: Transfer, updates: Updates) -> None:
        self.is_wanted = False  # A save is near.
        self._start, self._place, self._state, self._transfer = start, where, state, transfer
        self._updates, updates.before_update = updates, self.finish
        self._saving_ns: Optional[int] = None  # what the snapshot that is under way has cost
        self._step, self._has_gpu, self._has_frozen = 0, False, False
        self._begin_s, self._light_s = time.monotonic(), 0.0

    def copy_lightly(self, turn_s: Optional[float]) -> Optional[Copy]:
        """Short turns get a copy only if a save is near, or as long as such copies cost next to nothing."""
        begin_s = time.monotonic()
        if turn_s is not None and turn_s < _LONG_TURN_S and not self.is_wanted \
                and self._light_s > _LIGHT_SHARE * (begin_s - self._begin_s):
            return None
        with self._surviving(), undisturbed():
            copy = self._state.copy(self._place.stack[-1], True)[0]
            self._light_s += time.monotonic() - begin_s
            return copy
        return None

    @contextlib.contextmanager
    def _surviving(self) -> Iterator[None]:
        """A copy that fails must not end the training."""
        try:
            yield
        except Exception as error:
            self._start.warn(f"a copy of the script's state has failed: {type(error).__name__}: {error}")

    def _list_updated(self) -> Set[int]:
        tensors = [
            each
            for optimizer in self._updates.optimizers
            for group in optimizer.param_groups
            for weight in group["params"]
            for each in (weight, *optimizer.state.get(weight, {}).values())
        ]
        local = [getattr(each, "_local_tensor", each) for each in tensors if isinstance(each, torch.Tensor)]
        return {
            each.untyped_storage().data_ptr() for each in local if each.is_cuda and memory.has_storage(each)
        }

    def save(self, step: int, checks: Dict[str, Any], has_gpu: bool, waits: bool) -> None:
        """Answers the member's SAVE. `checks` go into the manifest. Unless `waits`, a GPU may go on copying."""
        begin_ns, is_under_way = time.monotonic_ns(), False
        self._step, self._has_gpu = step, has_gpu
        with self._surviving(), undisturbed():
            copy, capture = self._state.copy(self._place.stack[-1], False)
            tensors = model.index(capture, set(map(id, self._updates.weights())))
            if not self._has_frozen:
                begin_ns -= time.monotonic_ns()
                model.write_frozen(capture, tensors, self._start.run, self._start.rank, self._start.ranks)
                begin_ns, self._has_frozen = begin_ns + time.monotonic_ns(), True
            blobs = list(copy.blobs)
            manifest = {"format": FORMAT, "state": copy.tree, "place": _pack(self._place.describe(), blobs),
                        "chance": self._start.chance.record, "learned": sorted(rewriting.learned),
                        "model": tensors, **checks}
            self._start.snapshot.lay_out(manifest, files.note(step), [each.numel() for each in blobs])
            is_under_way = self._transfer.begin(blobs, self._list_updated() if has_gpu else None)
            self._saving_ns = time.monotonic_ns() - begin_ns
            for text in (*omissions.describe(capture), *files.warnings()):
                self._start.name_unsaved(text)
        if self._saving_ns is None:
            self._start.member.send(member.SAVED, step)
        elif waits or not is_under_way:
            self.finish()

    def finish(self) -> None:
        if self._saving_ns is not None:
            begin_ns, cost_ns, self._saving_ns = time.monotonic_ns(), self._saving_ns, None
            is_whole = self._transfer.finish()
            cost_ns += 0 if self._has_gpu else time.monotonic_ns() - begin_ns
            self._start.member.send(member.SAVED, self._step, cost_ns, is_whole)


def _pack(described: Dict[str, Any], blobs: List[Any]) -> Dict[str, Any]:
    """Replaces the light copies of a place by JSON, and appends their blobs."""
    def pack(copy: Optional[Copy]) -> Any:
        if not copy:
            return None
        blobs.extend(copy.blobs)
        return {"tree": copy.tree, "first": len(blobs) - len(copy.blobs), "count": len(copy.blobs)}

    for loop in described["loops"]:
        loop.update(
            top_copy=pack(loop["top_copy"]), exits={key: pack(each) for key, each in loop["exits"].items()}
        )
    return described
