"""Lets a new writer begin the user's callbacks as the main process.

A callback often opens its log when the training begins, and only on the main process. So a worker that
becomes the writer calls such a hook again. The second call only adds what the first has left out.
"""
import builtins
import contextlib
import ctypes
import io
import os
from typing import Any, Callable, Dict, Iterator, List, Set, Tuple

from .._ranks.world import FRAMEWORKS, world
from .._values import seeds
from .._variables import watch
from .._variables.ownership import own_modules
from .._variables.sight import StepSight, package_of
from .._variables.watch import Note, Watch
from .attributes import replaced
from .session import Session
from .writer import writer


class Answer(int):
    """A trainer's flag or number that says who is the main process. It counts who looks at it."""

    def __bool__(self) -> bool:
        return self != 0

    def __eq__(self, other: Any) -> Any:
        world.main_questions += 1
        return int(self) == other

    def __ne__(self, other: Any) -> Any:
        return not self == other

    __hash__ = int.__hash__


def _open_in_memory(*_: Any) -> int:
    """conda's Python may lack os.memfd_create."""
    return int(ctypes.CDLL(None).memfd_create(b"spared", 1))  # MFD_CLOEXEC


@contextlib.contextmanager
def sparing_files() -> Iterator[None]:
    """Within this no file is removed, emptied, or given its head again. A file that stays open appends."""
    plain: Any = io.open
    opened: List[Tuple[Any, str]] = []

    def open_spared(path: Any, mode: str = "r", *arguments: Any, **options: Any) -> Any:
        if isinstance(path, int) or not set(mode) & set("wax") or not os.path.isfile(path) \
                or not os.path.getsize(path):
            return plain(path, mode, *arguments, **options)
        file = plain(path, mode, *arguments, **{**options, "opener": _open_in_memory})
        opened.append((file, os.path.abspath(path)))
        return file

    def spare(*_: Any, **__: Any) -> None:
        pass

    try:
        with replaced(builtins, open=open_spared), replaced(io, open=open_spared), \
                replaced(os, remove=spare, unlink=spare, rmdir=spare):
            yield
    finally:
        for file, path in (each for each in opened if not each[0].closed):
            file.flush()
            with plain(path, "a+b") as real:
                os.dup2(real.fileno(), file.fileno(), inheritable=False)


class Beginnings:
    """Of one training. `owners` have the hooks, and none of those has run yet."""

    def __init__(self, session: Session, owners: List[Any]) -> None:
        self._session, self._sight = session, StepSight()
        self._sight.ignored = set(map(id, seeds.global_generators()))
        self._sight.owners = {id(each): () for each in owners if package_of(type(each)) not in FRAMEWORKS}
        self._roots: Dict[Any, Any] = {(id(each),): each for each in owners if id(each) in self._sight.owners}
        self._first = self._watch() if self._roots else None
        self._calls: List[Tuple[Any, Callable[[], Any]]] = []

    def _watch(self) -> Watch:
        modules = {(name,): each for name, each in own_modules().items()}
        return Watch({**self._roots, **modules}, self._sight, True)

    def call(self, owner: Any, hook: Callable[[], Any]) -> Any:
        """The first call of a hook. A newcomer is no main process yet, and will get another's variables."""
        is_arriving, questions = self._session.task.step_loop.is_arriving, world.main_questions
        if self._session.is_writer and not is_arriving or id(owner) not in self._sight.owners:
            return hook()
        with sparing_files() if is_arriving else contextlib.nullcontext():
            result = hook()
        if world.main_questions > questions:
            self._calls.append((owner, hook))
        return result

    def follow_role(self) -> None:
        """Is called between the later hooks of the training."""
        session = self._session
        if self._calls and session.is_writer and not session.task.step_loop.is_arriving:
            assert self._first
            used = {(id(note.value), key) for _, note in self._first.changed() for key in _changed_keys(note)}
            while self._calls:
                self._repeat(*self._calls.pop(0), self._first, used)
        if not self._calls:
            self._first = None

    def _repeat(self, owner: Any, hook: Callable[[], Any], first: Watch, used: Set[Tuple[int, Any]]) -> None:
        """Only a variable that still has its first value takes a new one."""
        model = self._session.task.step_loop.model()
        now, generators, counts = self._watch(), seeds.snapshot(), model.count_changes()
        self._session.announce_work()
        with sparing_files(), replaced(writer, is_working=True):
            hook()
        seeds.restore(generators)
        changed = now.changed()
        if counts != model.count_changes() or not all(note.can_undo() for _, note in changed):
            raise ValueError(f"{type(owner).__name__} changes weights as the training begins, and has to "
                             "begin again on the new main process; expected two callbacks for those jobs")
        for _, note in changed:
            for key, old, _new in list(note.differences()):
                if not first.find(note.value) or (id(note.value), key) in used:
                    watch.put(note.value, key, old)


def _changed_keys(note: Note) -> List[Any]:
    return [key for key, _, _ in note.differences()] if note.can_undo() else [watch.CONTENTS]
