"""Loads the copies of a snapshot, as a new start comes to their places."""
import contextlib
import functools
import traceback
from typing import Any, Callable, Dict, Iterator, List, Optional

from .._variables.restore import Mismatch
from . import files, heads, model
from .data.iterators import Iterators
from .place import Loop, Place
from .spill import Spill
from .state import Copy, State
from .transfer import Transfer


class Restorer:
    def __init__(self, start: Any, where: Place, state: State, transfer: Transfer,
                 iterators: Iterators, spill: Spill) -> None:
        self._start, self._place, self._state, self._transfer = start, where, state, transfer
        self._iterators, self._spill = iterators, spill
        self._held: Optional[List[Any]] = None

    def settle(self) -> None:
        """A job that a repeated step has begun has to see the files of that step, and no later ones."""
        self._iterators.threads.settle()

    def hold_baseline(self) -> None:
        """The saved state may have kept an object of step 1, which this start drops as it skips."""
        if self._held is None:
            restore = self._state.open(self._place.stack[-1], Copy(self._start.manifest["state"], []))
            self._held = list(map(restore.base, range(len(self._start.manifest["state"]["paths"]))))

    def lose_way(self, text: str) -> None:
        self._start.differ(
            f"rank {self._start.rank} cannot come back to step {self._start.member.restored_step}: {text}"
        )

    @contextlib.contextmanager
    def _finding_way(self) -> Iterator[None]:
        try:
            yield
        except (Mismatch, ChildProcessError) as error:
            self.lose_way(str(error))
        except Exception as error:
            self._start.output.unmute()
            traceback.print_exc()
            self._start.member.fail_restore(f"loading raises {type(error).__name__}: {error}")

    def _unpack(self, packed: Dict[str, Any]) -> Copy:
        return Copy(packed["tree"], self._spill.keep([self._transfer.blob(packed["first"] + index)
                                                      for index in range(packed["count"])]))

    def _full_copy(self) -> Copy:
        return Copy(self._start.manifest["state"], self._transfer.restored())

    def skip(self, loop: Loop, copy: Any) -> None:
        assert loop.goal
        with self._finding_way():
            files.repeat_waypoint(None)
            pulls = self._state.read_pulls(loop, self._unpack(copy) if copy else self._full_copy())
            self._iterators.skip(loop, pulls, loop.goal["turn"])

    def load_top(self, copy: Any, head_copy: Any) -> None:
        def load_young_models() -> None:
            """The repeated step needs them, and only the full copy has them. Its other variables are from a
            later step, so no iterator may see those."""
            if copy["tree"].get("lacks_young_model"):
                self._state.load_variables(self._state.open(self._place.stack[-1], self._full_copy()), False)

        if self._place.end_head:
            self._place.end_head()
        self.load_waypoint(copy, load_young_models)
        if head_copy and head_copy["tree"]["calls"]:
            heads.load(self._place, self._unpack(head_copy),
                       functools.partial(self._load_models, self._place.stack[-1]))

    def _load_models(self, loop: Loop, copy: Copy) -> None:
        with self._finding_way():
            self._state.load_variables(self._state.open(loop, copy))

    def load_waypoint(self, copy: Any, prepare: Callable[[], None] = lambda: None) -> None:
        """The code behind a turn's top or a loop's end gets the variables and files that it had there."""
        with self._finding_way():
            files.repeat_waypoint(None)
            self._state.load(self._place.stack[-1], self._unpack(copy), prepare)
            files.repeat_waypoint(copy["tree"].get("waypoint"))

    def load(self) -> None:
        for loop in self._place.stack:  # These copies lie in the snapshot, which ends with the load.
            loop.top_copy = loop.top_copy and self._unpack(loop.top_copy)
            loop.head_copy = loop.head_copy and self._unpack(loop.head_copy)
            loop.exits = {key: copy and self._unpack(copy) for key, copy in loop.exits.items()}
        self.settle()
        with self._finding_way():
            files.arrive()
            restore = self._state.load(self._place.stack[-1], self._full_copy())
            others = {}
            for path, wanted, checksum in restore.other_constants():
                data = model.read_frozen(self._start.run, wanted)
                if data is None:
                    others[restore.name(path)] = checksum
                else:
                    restore.load_memory(path, data)
            edited = restore.edited_constants()
            drawn = self._start.doubts.list_drawn({restore.name(path): own for path, _, own in edited})
            self._start.doubts.judge_constants(others)
            for path, saved, _ in edited:
                if restore.name(path) in drawn:
                    restore.load_memory(path, saved)
            for kind in sorted(restore.unmade):
                self._start.doubts.refuse(f"the saved state has a {kind}, and onward cannot make one. "
                                          "onward.keep() in the script saves it by calls")
        for text in files.warnings():
            self._start.name_unsaved(text)
        self._iterators.loaders.stand_ins, self._held = None, None
        for table in self._state.baseline.tables if self._state.baseline else ():
            table.end_undoing()
