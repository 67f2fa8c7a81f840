"""Runs in a child process that waits for a command: copies the variables of its running functions, and loads
them. A LookupError says why that cannot be done."""
import multiprocessing
import sys
from types import FunctionType, ModuleType
from typing import Any, Dict, List, Set

from ..._variables import compiled, fields, frames, functions
from ..._variables.baseline import Baseline
from ..._variables.ownership import is_own_module
from ..._variables.sight import undisturbed
from .. import files
from ..._variables.control_flow import ControlFlow
from ..data import packing
from ..state import is_of_onward


def _is_of_multiprocessing(frame: Any) -> bool:
    return str(frame.f_globals.get("__name__")).startswith("multiprocessing.")


def _list_frames(frame: Any) -> List[Any]:
    """A fork still has the frames of its parent, above _bootstrap()."""
    found = []
    while frame and not (frame.f_code.co_name == "_bootstrap" and _is_of_multiprocessing(frame)):
        found += [] if is_of_onward(frame) or _is_of_multiprocessing(frame) else [frame]
        frame = frame.f_back
    return found[::-1]


def _is_code(value: Any) -> bool:
    return issubclass(type(value), (type, FunctionType, ModuleType))


def _find_holders(running: List[Any], objects: List[Any]) -> Dict[str, Any]:
    """Returns the user's modules and classes that the child's code reaches, each with the names that count.
    A fork also has all of its parent's globals, such as the model, and those are not its state."""
    holders: Dict[str, Any] = {}
    waiting: List[Any] = [*running, *objects]
    seen: Set[int] = set()
    while waiting:
        each = waiting.pop()
        if id(each) in seen:
            continue
        seen.add(id(each))
        if any(each is frame for frame in running) or type(each) is FunctionType:
            code, named = (each.__code__, each.__globals__) if type(each) is FunctionType else \
                (each.f_code, each.f_globals)
            if is_own_module(sys.modules.get(named.get("__name__"))):
                used = functions.global_names(code) & named.keys()
                holders.setdefault(f"module {named['__name__']}", (named, set()))[1].update(
                    name for name in used if not _is_code(named[name]) and not name.startswith("__"))
                waiting += [named[name] for name in used]
        elif not issubclass(type(each), type):
            waiting.append(type(each))
        elif fields.is_own_class(each):
            holders[f"class {each.__qualname__}"] = each, set(fields.data_of_class(each))
            waiting += [*each.__bases__, *(getattr(inner, "__func__", getattr(inner, "fget", inner))
                                           for inner in vars(each).values())]
    return holders


class ChildState:
    """Each method takes the innermost frame. A child that has begun after step 1 has an empty baseline."""

    def __init__(self) -> None:
        self._baseline = Baseline({}, packing.ChildSight(), has_modules=False)
        self._holders: Dict[str, Any] = {}
        self._checked: Set[Any] = set()
        compiled.watch_draws()

    def _read(self, running: List[Any]) -> packing.Scopes:
        scopes = {f"{depth}:{each.f_code.co_name}": frames.read(each) for depth, each in enumerate(running)}
        if not self._holders:
            process = multiprocessing.current_process()  # A subclass keeps its state in its own fields.
            own = {name: each for name, each in vars(process).items()
                   if name not in vars(multiprocessing.Process()) and not name.startswith("_onward")}
            with undisturbed():
                reached = Baseline({**scopes, "process": own}, packing.ChildSight(), has_modules=False)
            objects = [process, *(each.get() for each in reached.entries)]
            self._holders = {"process": (vars(process), set(own)), **_find_holders(running, objects)}
        for name, (holder, names) in self._holders.items():
            named = holder if type(holder) is dict else vars(holder)
            scopes[name] = {each: named[each] for each in sorted(names) if each in named}
        return scopes

    @staticmethod
    def _describe_place(running: List[Any]) -> List[Any]:
        return [(each.f_code.co_name, each.f_lineno - each.f_code.co_firstlineno) for each in running]

    def begin(self, frame: Any, _data: None) -> None:
        scopes = self._read(_list_frames(frame))
        with undisturbed():
            self._baseline = Baseline(scopes, packing.ChildSight(), has_modules=False)
        self._first_objects = [each.get() for each in self._baseline.entries]  # as in data/worker.py

    def save(self, frame: Any, _data: None) -> Any:
        running = _list_frames(frame)
        for each in running:
            if (each.f_code, each.f_lasti) not in self._checked \
                    and ControlFlow(each.f_code).hides_position(each.f_lasti):
                raise LookupError(f"it waits within a `for` loop of {each.f_code.co_name}, and not a `while`")
            self._checked.add((each.f_code, each.f_lasti))
        files.flush()
        snapshot, capture = packing.pack(self._baseline, self._read(running))
        for name, omission in capture.uncopyable.items():
            raise LookupError(f"its {name[-80:]} {omission.why}")
        for name in (*(each.name() for each in capture.blind), *compiled.list_draws()):
            raise LookupError(f"its {name[-80:]} has state in compiled code")
        if not snapshot:
            raise LookupError("its state is too large")
        return self._describe_place(running), bool(self._baseline.roots), snapshot

    def load(self, frame: Any, saved: Any) -> None:
        running, (place, needs_baseline, snapshot) = _list_frames(frame), saved
        if list(map(tuple, place)) != self._describe_place(running) \
                or needs_baseline and not self._baseline.roots:
            raise LookupError("it waits at another place than in the first start")
        scopes = self._read(running)
        for kind in packing.load(self._baseline, snapshot, scopes).unmade:
            raise LookupError(f"onward cannot make its {kind}")
        for depth, each in enumerate(running):
            frames.write(each, scopes[f"{depth}:{each.f_code.co_name}"])
        for name, (holder, _) in self._holders.items():
            for key, value in scopes[name].items():
                holder.__setitem__(key, value) if type(holder) is dict else fields.write(holder, key, value)
