"""Copies and loads all that a script has at the top of a loop: variables, iterators and random generators."""
import ctypes
import sys
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Tuple

from .._variables import choices
from .._variables.baseline import Baseline
from .._variables.capture import Capture
from .._variables.fields import ABSENT
from .._variables.restore import Restore
from .._variables.sight import Sight, undisturbed
from . import generators
from .iterators import Iterators
from .place import Loop

FORMAT = 1  # of the manifest
_HAS_LIVE_LOCALS = sys.version_info >= (3, 13)  # Before, f_locals is a copy that has to be written back.


class Copy(NamedTuple):
    tree: Dict[str, Any]
    blobs: List[Any]  # tensors of bytes


def running_frames(innermost: Any, outermost: Any) -> List[Any]:
    """Returns the script's frames, from its top down."""
    frames = []
    while innermost is not None and innermost is not outermost:
        frames.append(innermost)
        innermost = innermost.f_back
    return frames[::-1]


class State:
    def __init__(self, iterators: Iterators, outermost_frame: Callable[[], Any],
                 tracker_counts: Dict[str, int]) -> None:
        self.baseline: Optional[Baseline] = None
        self._iterators, self._outermost_frame = iterators, outermost_frame
        self._tracker_counts = tracker_counts

    def _functions(self, loop: Loop) -> Dict[str, Any]:
        """A module's variables are its globals, which the baseline finds by itself."""
        frames = [each for each in running_frames(loop.frame, self._outermost_frame())
                  if each.f_code.co_name != "<module>"]
        return {f"{depth}:{frame.f_code.co_name}": frame for depth, frame in enumerate(frames)}

    def _scopes(self, loop: Loop) -> Dict[str, Dict[str, Any]]:
        scopes = {"0:onward.keep": {f"kept{index}": each for index, each in enumerate(choices.kept)}}
        for name, frame in self._functions(loop).items():
            variables = frame.f_locals
            scopes[name] = dict(variables)
            if not _HAS_LIVE_LOCALS and sys.gettrace() is None:
                variables.clear()  # The frame's copy would keep this step's tensors alive.
        return scopes

    def walk(self, loop: Loop) -> Baseline:
        return Baseline(self._scopes(loop), Sight())

    def copy(self, loop: Loop, is_light: bool) -> Tuple[Copy, Capture]:
        assert self.baseline
        capture = Capture(self.baseline, self._iterators.describe, is_light, self._functions(loop))
        counts = {"step": self._iterators.step, "trackers": self._tracker_counts}
        extra = {"generators": generators.read(generators.everywhere()), "counts": counts,
                 "kept": [] if is_light else [get() for get, _ in choices.kept_by_calls],
                 "pulls": self._iterators.describe_record(loop.pulls.records[0]) if loop.pulls else None}
        return Copy(capture.run(self._scopes(loop), extra), capture.blobs), capture

    def open(self, loop: Loop, copy: Copy) -> Tuple[Restore, Dict[str, Any]]:
        """Returns the means to load a copy, and what it has beside the variables."""
        assert self.baseline
        restore = Restore(self.baseline, copy.tree, copy.blobs.__getitem__, self._functions(loop))
        return restore, restore.value(copy.tree["extra"])

    def _load_variables(self, loop: Loop, restore: Restore) -> None:
        scopes = self._scopes(loop)
        restore.load_objects(scopes)
        for name, frame in self._functions(loop).items():
            variables = frame.f_locals
            for variable, value in scopes[name].items():
                variables[variable] = value
            if not _HAS_LIVE_LOCALS:
                ctypes.pythonapi.PyFrame_LocalsToFast(ctypes.py_object(frame), 0)
        self._scopes(loop)

    def load(self, loop: Loop, copy: Copy) -> Restore:
        """Iterators that go on are advanced before the load, as that changes variables. Others are made again
        from the loaded variables, which are then loaded once more."""
        iterators, (restore, extra) = self._iterators, self.open(loop, copy)
        to_make = []
        for number, node in enumerate(copy.tree["iterators"]):
            saved = restore.value(node["place"])
            iterator = iterators.find_again(saved, restore.base(node["path"]))
            if iterator is ABSENT:
                to_make.append((number, saved, node["origin"]))
            else:
                iterators.advance(restore.iterators.setdefault(number, iterator), saved)
        with undisturbed():
            restore.load_memories()
            self._load_variables(loop, restore)
        for number, saved, origin in to_make:
            iterator = iterators.make_again(saved, restore.value(origin))
            if iterator is not ABSENT:
                iterators.advance(restore.iterators.setdefault(number, iterator), saved)
        if to_make:
            with undisturbed():
                restore.load_memories()
                self._load_variables(loop, restore)
        for (_, put), kept in zip(choices.kept_by_calls, extra["kept"]):
            put(kept)
        while iterators.pending:
            iterators.pending.pop(0)()
        generators.write(generators.everywhere(), extra["generators"])
        iterators.step = extra["counts"]["step"]
        self._tracker_counts.update(extra["counts"]["trackers"])
        return restore
