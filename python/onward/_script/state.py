"""Copies and loads all that a script has at the top of a loop: variables, iterators, chance and time."""
import functools
import multiprocessing
import os
import time
from typing import Any, Callable, Collection, Dict, List, NamedTuple, Optional, Set, Tuple

from .._variables import children, choices, frames
from .._variables.baseline import Baseline
from .._variables.capture import Capture
from .._variables.fields import ABSENT
from .._variables.restore import Restore
from .._variables.sight import Sight, undisturbed
from .._variables.control_flow import is_dead
from . import clocks, exit_calls, files
from .data import generators
from .data.iterators import Iterators
from .place import Loop
from .yields import Handed

FORMAT = 3  # of the manifest
_CHILDREN = "0:children"  # the scope of the processes that no variable holds
_HERE = os.path.dirname(__file__)


class Copy(NamedTuple):
    tree: Dict[str, Any]
    blobs: List[Any]  # tensors of bytes


def is_of_onward(frame: Any) -> bool:
    return bool(frame.f_code.co_filename.startswith(_HERE))


def running_frames(innermost: Any, outermost: Any) -> List[Any]:
    """Returns the script's frames, from its top down."""
    found = []
    while innermost is not None and innermost is not outermost:
        found += [] if is_of_onward(innermost) else [innermost]
        innermost = innermost.f_back
    return found[::-1]


class State:
    """`start` is the Start of this rank."""

    def __init__(self, start: Any, iterators: Iterators) -> None:
        self.baseline: Optional[Baseline] = None
        self._start, self._iterators = start, iterators
        # The copy of an earlier release has a path to each record.
        self._has_tables = not start.manifest or start.manifest["state"].get("has_tables", False)
        self._uncopyable: Set[Tuple[str, str]] = set()  # scopes and variables
        self._unnamed: Dict[str, Any] = {}
        self._sizes: Dict[str, int] = {}  # of the files that compiled code had open at the last copy
        iterators.is_of_baseline = lambda iterator: self.baseline and self.baseline.find(iterator)
        iterators.loaders.list_shared = lambda: self.baseline.list_shared() if self.baseline else []

    def _functions(self, loop: Loop) -> Dict[str, Any]:
        """A module's variables are its globals, which the baseline finds by itself."""
        running = [each for each in running_frames(loop.frame, self._start.outermost_frame)
                   if each.f_code.co_name != "<module>"]
        return {**{f"{depth}:{frame.f_code.co_name}": frame for depth, frame in enumerate(running)},
                **self._iterators.threads.find_servants()}

    def _scopes(self, functions: Dict[str, Any]) -> Dict[str, Dict[str, Any]]:
        return {"0:onward.keep": {f"kept{index}": each for index, each in enumerate(choices.kept)},
                "0:atexit": {"exit_calls": exit_calls.calls},
                **({_CHILDREN: dict(self._unnamed)} if self._unnamed else {}),
                **{name: frames.read(frame) for name, frame in functions.items()}}

    def walk(self, loop: Loop) -> Baseline:
        is_first = not self.baseline  # The drill walks again.
        self._iterators.threads.settle(has_jobs=False)
        try:
            baseline = Baseline(self._scopes(self._functions(loop)), Sight(), has_tables=self._has_tables,
                                can_undo=bool(self._start.manifest))
            started = sorted(filter(children.line_of, multiprocessing.active_children() if is_first else ()),
                             key=lambda each: each._identity)
            unnamed = [each for each in started if not baseline.find(each) and children.is_running(each)]
            if unnamed:
                self._unnamed = {f"child{number}": each for number, each in enumerate(unnamed, 1)}
                baseline.extend(_CHILDREN, self._unnamed)
            for each in filter(baseline.find, started):
                children.line_of(each).ask("begin")
            return baseline
        except Exception as error:
            self._start.give_up(f"the search of the variables has failed: {type(error).__name__}: {error}")
            return Baseline({}, Sight(), has_modules=False)

    def copy(self, loop: Loop, is_light: bool, left_out: Collection[int] = (),
             has_models: bool = False) -> Tuple[Copy, Capture]:
        """A variable that cannot be copied does not matter if the script never reads its value again. But
        another variable may reach the same objects, which only a copy without the first one shows."""
        known = set(self._uncopyable)
        copy, capture = self._copy(loop, is_light, left_out, has_models)
        self._uncopyable.update((each.scope, each.variable) for each in capture.uncopyable.values()
                                if each.job is None)
        is_final = not self._list_dead(loop, self._uncopyable - known)
        return (copy, capture) if is_final else self._copy(loop, is_light, left_out, has_models)

    def _list_dead(self, loop: Loop, variables: Set[Tuple[str, str]]) -> Set[Tuple[str, str]]:
        if not variables:
            return set()
        running = {**self._functions(loop), **{
            each.f_globals.get("__name__"): each
            for each in running_frames(loop.frame, self._start.outermost_frame)
            if each.f_code.co_name == "<module>"}}
        return {(scope, name) for scope, name in variables
                if scope in running and is_dead(running[scope].f_code, running[scope].f_lasti, name)}

    def _copy(self, loop: Loop, is_light: bool, left_out: Collection[int],
              has_models: bool) -> Tuple[Copy, Capture]:
        assert self.baseline
        functions = self._functions(loop)
        describe = functools.partial(self._iterators.describe, loop.place.stack)
        capture = Capture(self.baseline, describe, is_light, functions, left_out)
        capture.dead = self._list_dead(loop, self._uncopyable)
        # Loading processes keep the data that they were forked with, and no later load reaches them.
        capture.has_data, capture.has_models = self._iterators.loaders.has_workers, has_models
        extra = {"generators": generators.read(generators.everywhere()), "rnns": generators.read_rnns(),
                 "clocks": clocks.read(),
                 "counts": {"step": self._iterators.step, "met": self._iterators.met,
                            "trackers": self._start.trackers.counts},
                 "kept": [] if is_light else [get() for get, _ in choices.kept_by_calls],
                 "raised": loop.raised,
                 "handed": [each.handed and each.handed.items for each in loop.place.stack]}
        capture.replayed = functools.partial(self._iterators.list_replayed, loop.place.stack)
        tree = capture.run(self._scopes(functions), extra)
        if capture.blind:
            older_sizes, self._sizes = self._sizes, files.list_foreign()
            capture.name_blind([each.frame for each in loop.place.stack], self._sizes, older_sizes)
        tree["pulls"] = capture.node(loop.pulls and self._iterators.describe_record(loop.pulls.records[0]))
        tree["library_exits"] = [] if is_light else capture.describe_calls(exit_calls.library_calls)
        # The loops of a suspended generator have earlier copies, and no iterator can go back to those.
        tree["leaves_iterators"] = is_light and bool(loop.place.suspended)
        return Copy(tree, capture.blobs), capture

    def open(self, loop: Loop, copy: Copy) -> Restore:
        assert self.baseline
        restore = Restore(self.baseline, copy.tree, copy.blobs.__getitem__, self._functions(loop))
        restore.takes_edits = self._start.may_be_edited
        restore.replayed = functools.partial(self._iterators.list_replayed, loop.place.stack, True)
        restore.of_loops = [each.iterator for each in loop.place.stack if each.iterator is not None]
        return restore

    def read_pulls(self, loop: Loop, copy: Copy) -> Any:
        """Returns the place of the loop's own iterator, as Iterators.describe_record() gave it."""
        restore = self.open(loop, copy)
        return restore.value(copy.tree["pulls"]) if "pulls" in copy.tree else \
            restore.value(copy.tree["extra"])["pulls"]

    def load_variables(self, restore: Restore, has_memories: bool = True) -> None:
        self._iterators.threads.settle()
        with undisturbed():
            if has_memories:
                restore.load_memories()
            scopes = self._scopes(restore.frames)
            restore.load_objects(scopes)
        for name, frame in restore.frames.items():
            frames.write(frame, scopes[name])

    def _load_iterators(self, restore: Restore, tree: Dict[str, Any], prepare: Callable[[], None]) -> None:
        """Iterators that go on are advanced before the load, as that changes variables. Others are made again
        from the loaded variables, which are then loaded once more."""
        iterators, nodes = self._iterators, [] if tree.get("leaves_iterators") else tree["iterators"]
        places = [restore.value(node["place"]) for node in nodes]
        found = [iterators.find_again(saved, restore.base(node["path"]))
                 for node, saved in zip(nodes, places)]
        missing = {number for number, each in enumerate(found) if each is ABSENT}
        nested = [number for number, saved in enumerate(places) if saved["is_nested"]]
        outer = [number for number in range(len(places)) if number not in nested]

        def move(numbers: List[int], how: Callable[[Any, Any], None]) -> None:
            for number in numbers:
                if found[number] is ABSENT:
                    origin = restore.value(nodes[number]["origin"])
                    found[number] = iterators.make_again(places[number], origin)
                if found[number] is not ABSENT:
                    how(restore.iterators.setdefault(number, found[number]), places[number])

        late_outer = [each for each in outer if each in missing]
        late_nested = [each for each in nested if each in missing or late_outer]
        move([each for each in nested if each not in missing], iterators.approach)
        move([each for each in outer + nested if each not in late_outer + late_nested], iterators.advance)
        prepare()
        self.load_variables(restore)
        move([each for each in nested if each in missing], iterators.approach)
        move(late_outer + late_nested, iterators.advance)
        if any(found[each] is not ABSENT for each in late_outer + late_nested):
            self.load_variables(restore)

    def load(self, loop: Loop, copy: Copy, prepare: Callable[[], None] = lambda: None) -> Restore:
        """`prepare` is called between the iterators that go on and the variables."""
        iterators, restore = self._iterators, self.open(loop, copy)
        self._load_iterators(restore, copy.tree, prepare)
        extra = restore.value(copy.tree["extra"])
        for (_, put), kept in zip(choices.kept_by_calls, extra["kept"]):
            put(kept)
        while iterators.pending:
            iterators.pending.pop(0)()
        for each, items in zip(loop.place.stack, extra.get("handed", ())):
            if items:
                each.handed = each.handed or Handed()
                each.handed.items = items
        loop.raised = extra.get("raised")
        exit_calls.load(list(map(restore.value, copy.tree.get("library_exits", ()))))
        generators.write(generators.everywhere(), extra["generators"])
        generators.write_rnns(extra.get("rnns", ()))
        began = self._start.chance.record["began"]  # A copy of format 1 has no clocks.
        clocks.go_on_from(extra.get("clocks") or [began[name] + time.time() - began["time"]
                                                  for name in clocks.NAMES])
        iterators.step, iterators.met = extra["counts"]["step"], extra["counts"].get("met", [0, {}])
        self._start.trackers.counts.update(extra["counts"]["trackers"])
        return restore
