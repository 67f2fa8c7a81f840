"""The search for the variables of a program's own loop, from its modules and its running functions.

The baseline is taken as the first loop over task.epochs() or task.steps() begins. A copy leaves out each
variable that the program will assign before it reads it, such as the activations of the last step.
"""
import collections
import functools
import sys
import types
from typing import Any, Dict, Iterator, List, NamedTuple, Optional, Set, Tuple

import torch

from .._runtime.doubts import Doubts
from .._runtime.local_rank import LocalRank
from .._torch.model import Model
from .._values import seeds
from .._variables import choices, fields, frames, memory, ownership, protocol, rules
from .._variables.baseline import LONG, describe_opaque
from .._variables.control_flow import is_dead
from .._variables.fields import ABSENT, is_a
from .._variables.kept import Kept
from .._variables.restore import Restore
from .._variables.rows import find_row
from .._variables.rules import Kind
from .._variables.sight import TrainerSight
from .._variables.watch import Watch, size_of
from .loop import Loop
from .variables import Saved, Scopes, Variables

_DEEPEST = 3  # as in `self.nets["judge"]'
_MOST_CONSTANT_BYTES, _MOST_OBJECTS = 16 << 20, 50000  # of a state that can be undone
_PLAIN = (dict, list, tuple, collections.OrderedDict)
_adopt_project = functools.lru_cache(maxsize=None)(ownership.adopt_project)


class _Running(NamedTuple):
    """The program's own code on the stack. A scope has the name that another process would give it."""

    functions: Dict[str, Any]  # the frame of each scope
    live: Scopes  # of those functions, and of the running modules
    dead: Set[Tuple[str, str]]  # scopes and names


def _find_running() -> _Running:
    stack: List[Any] = []
    frame: Any = sys._getframe()
    while frame:
        if frame.f_code is Loop.__next__.__code__:  # Code that the loop itself has called is no part of it.
            stack.clear()
        stack += [frame] if ownership.is_own_module(sys.modules.get(frame.f_globals.get("__name__"))) else []
        frame = frame.f_back
    found = _Running({}, {}, set())
    for frame in reversed(stack):
        is_module = frame.f_code.co_name == "<module>"
        scope = frame.f_globals["__name__"] if is_module else f"{len(found.functions)}:{frame.f_code.co_name}"
        found.functions.update({} if is_module else {scope: frame})
        named = fields.read(sys.modules[scope]) if is_module else frames.read(frame)
        dead = {name for name in named if is_dead(frame.f_code, frame.f_lasti, name)}
        found.live[scope] = {name: each for name, each in named.items() if name not in dead}
        found.dead.update((scope, name) for name in dead)
    return found


def _walk(running: _Running) -> Iterator[Tuple[str, Any]]:
    """Yields the live variables with their names, and what short containers and own objects in them hold."""
    queue = [(name, each, 1) for named in running.live.values() for name, each in named.items()]
    seen = set(choices.ignored)
    for name, value, depth in queue:
        kind = type(value)
        if kind in rules.SCALARS or id(value) in seen:
            continue
        seen.add(id(value))
        yield name, value
        inner: Any = ()
        if kind in _PLAIN and len(value) <= LONG:
            inner = value.items() if isinstance(value, dict) else enumerate(value)
        elif kind is types.SimpleNamespace or fields.is_own_class(kind) \
                and not is_a(value, (torch.nn.Module, torch.utils.data.Dataset, torch.utils.data.Sampler)):
            inner = fields.read(value).items()
        queue += [(f"{name}.{key}", each, depth + 1) for key, each in inner
                  if depth < _DEEPEST and fields.is_name(key)]


def keep_trained(kept: Kept) -> None:
    """Keeps what split() has to know of, if the program has not: it sums the gradients of the optimizers'
    models, merges their buffers, and seeds the generators."""
    _adopt_project()
    found, known = dict(_walk(_find_running())), {id(each) for each in kept.walk()}
    known.update(map(id, (*Model(kept.objects()).modules, *seeds.global_generators())))
    new = {name: each for name, each in found.items() if id(each) not in known and (
        is_a(each, (torch.optim.Optimizer, torch.nn.Module)) or rules.inherits(type(each), "GradScaler")
        or find_row(rules.GENERATORS, type(each)) and TrainerSight().kind(each) is Kind.CALLS
        and seeds.is_generator(each))}
    modules = [each for each in new.values() if is_a(each, torch.nn.Module)]
    trained = set(map(id, Model([*kept.objects(), *new.values()]).optimized))
    trained -= {id(each) for module in Model(kept.objects()).modules for each in module.parameters(False)}
    inner = {id(each) for module in modules for each in module.modules() if each is not module}
    for name, each in new.items():
        if is_a(each, torch.nn.Module):
            is_needed = id(each) not in inner and not trained.isdisjoint(map(id, each.parameters()))
        else:  # The program may have kept a wrapper of this optimizer.
            is_needed = all(one.param_groups is not getattr(each, "param_groups", None)
                            for one in kept.objects() if hasattr(one, "param_groups"))
        if is_needed:
            kept.add_found(name, each)


class _LoopSight(TrainerSight):
    def kind(self, value: Any, is_new: bool = False) -> Kind:
        """A newcomer has defined the functions itself, and has a local rank of its own."""
        if type(value) is LocalRank or is_new and type(value) is types.FunctionType:
            return Kind.ALONE
        return super().kind(value, is_new)


class _LoopRestore(Restore):
    def _storage(self, node: List[Any], live: Any) -> Any:
        """The tensor that a variable has now may be a part of the loop's data, and is not overwritten."""
        return super()._storage(node, None)


def _name_gpu() -> str:
    return f'"cuda:{torch.cuda.current_device()}"' if torch.cuda.is_initialized() else ""


class LoopVariables(Variables):
    """Of a program with its own loop over task.steps()."""
    restore_class = _LoopRestore

    def __init__(self, kept: Kept, doubts: Doubts) -> None:
        running = _find_running()
        super().__init__({name: frames.read(frame) for name, frame in running.functions.items()},
                         _LoopSight(), lambda: list(kept.walk()), doubts.warn, doubts.record)
        for entry in self._baseline.entries:  # PyTorch cannot swap a tensor that has a weak reference.
            if is_a(entry.get(), torch.Tensor) and (entry.kind is Kind.ALONE or entry.is_heavy):
                entry.strong, entry.weak = entry.get(), None
        self._data: Any = None  # of the running pass
        self._iterators: Dict[int, Tuple[Any, Any]] = {}  # with the first fingerprint of each, by their ids
        self._start: Optional[Tuple[_Running, Watch]] = None
        self._earlier: Optional[Watch] = None
        self._list_advanced(running)

    def _list_advanced(self, running: _Running) -> List[str]:
        """Describes the iterators from which the program takes items itself. No copy has their places."""
        found = {name: each for name, each in _walk(running) if self._sight.kind(each) is Kind.ITERATOR}
        of_data = protocol.sources_of([self._data]) if found else {}
        first, self._iterators, texts = self._iterators, {}, []
        for name, each in found.items():
            if id(each) in of_data or getattr(each, "gi_running", False) \
                    or any(type(one) is Loop for one in protocol.sources_of([each]).values()):
                continue
            mark = protocol.fingerprint(each, self._baseline.find)
            self._iterators[id(each)] = first.get(id(each), (each, mark))
            if self._iterators[id(each)][1] != mark:
                texts.append(f"the loop takes items from {name[-60:]}, and a new worker would miss its "
                             "place; expected it in the data, as in task.steps(zip(first, second)), or "
                             "onward.ignore() on it")
        return texts

    def begin_pass(self, data: Any) -> None:
        """A newcomer reads `data` up to the others' batch, and so advances the iterators behind it."""
        self._data = data
        self._list_advanced(_find_running())

    def refuse_uncopyable(self, model: Model) -> None:
        """Raises a ValueError if the steps so far have changed something that onward cannot follow."""
        running, summed = _find_running(), set(map(id, model.parameters))
        self._leave_out_kept(self._baseline)
        texts = self._list_advanced(running)
        texts += [f"{name} trains parameters whose gradients are not summed; expected it in task.keep(), "
                  "or onward.ignore() on it"
                  for name, each in _walk(running) if is_a(each, torch.optim.Optimizer)
                  and not summed.issuperset(map(id, Model([each]).optimized))]
        texts += [f"the loop changes {each.name()}, and onward cannot copy a {each.type.__name__}; expected "
                  "task.keep() or onward.keep() on it, or onward.ignore() if no result depends on it"
                  for each in self._baseline.entries if each.kind is Kind.OPAQUE and each.get() is not ABSENT
                  and not self._baseline.is_ignored(each) and describe_opaque(each.get()) != each.mark]
        if texts:
            raise ValueError(texts[0])

    def note_start(self) -> None:
        """Is called as a step begins, so that an exception can leave the state before that step."""
        running = _find_running()
        roots = {**ownership.own_modules(), **{name: dict(each) for name, each in running.live.items()}}
        self._start = running, Watch({(name,): each for name, each in roots.items()}, self._sight, False,
                                     self._earlier, can_undo_large=False)

    def forget_start(self) -> None:
        """Lets go of the values that the step may replace. The costly notes of long containers stay."""
        if self._start:
            self._earlier = watch = self._start[1]
            watch.notes = {key: each for key, each in watch.notes.items() if len(each[1].children) > LONG}
        self._start = None

    def save_start(self) -> Optional[Saved]:
        """None: that state is gone. The program cannot go on afterwards."""
        if not self._start or not all(note.can_undo() for _, note in self._start[1].changed()):
            return None
        running, watch = self._start
        watch.rewind()
        for name in running.live.keys() - running.functions.keys():
            vars(sys.modules[name]).update(running.live[name])
        return self._save(running, False)

    def _save(self, running: _Running, is_light: bool, has_constants: bool = False) -> Saved:
        scopes = {name: running.live[name] for name in running.functions}
        tree, capture = self._capture(is_light, None, scopes, running.dead)
        if has_constants:
            constants = [(entry, memory.array_bytes(entry.get()) if data is None else data)
                         for entry, data, _ in capture.constants.values()]
            tree["memories"] += [[capture.path(entry), len(capture.blobs) + number]
                                 for number, (entry, _) in enumerate(constants)]
            capture.blobs += [data for _, data in constants]
        lacks = [] if is_light else self._list_advanced(running)
        return {**self._pack(tree, capture, lacks), "gpu": _name_gpu()}

    def save(self, is_light: bool = False) -> Saved:
        """A light copy has what decides the batches of a pass, and shares no memory with the program."""
        return self._save(_find_running(), is_light)

    def save_for_undoing(self) -> Saved:
        """For this process, which may yet change what is constant so far. Raises MemoryError if too large."""
        self._leave_out_kept(self._baseline)
        tensors = [each.get() for each in self._baseline.entries
                   if each.kind in (Kind.TENSOR, Kind.ARRAY) and not self._baseline.is_ignored(each)]
        if len(self._baseline.entries) > _MOST_OBJECTS \
                or sum(size_of(each) for each in tensors if each is not ABSENT) > _MOST_CONSTANT_BYTES:
            raise MemoryError
        return self._save(_find_running(), False, has_constants=True)

    def load(self, saved: Saved) -> None:
        """Tensors, devices and texts that name the sender's GPU get this worker's."""
        if saved["gpu"] and _name_gpu():
            saved = {**saved, "tree": saved["tree"].replace(saved["gpu"], _name_gpu())}
        self._load(saved, _find_running().functions)
