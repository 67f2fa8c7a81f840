"""Ends each step of a script: notes or checks it, and asks the member whether to save."""
import zlib
from typing import Any, List, Optional

from .._variables.sight import undisturbed
from . import member
from .drill import Drill
from .fingerprints import Collector, Fingerprint, Journal, Judge
from .iterators import Iterators
from .place import Place
from .saving import Saver
from .state import State
from .updates import Updates


class Steps:
    """`start` is the Start of this rank."""

    def __init__(self, start: Any, where: Place, collector: Collector, iterators: Iterators, state: State,
                 updates: Updates, saver: Saver) -> None:
        self._start, self._place, self._member = start, where, start.member
        self._collector, self._journal, self._judge = collector, Journal(start.own_file("steps")), Judge()
        self._iterators, self._state, self._updates, self._saver = iterators, state, updates, saver
        self._drill = Drill(self._member.facts["drill"], start) if self._member.facts["drill"] else None
        self._first: Optional[List[Any]] = start.manifest and start.manifest["first_step"]
        self._is_comparing = False  # The steps since the restore are being repeated.

    def _end_fingerprint(self, waits: bool) -> List[Fingerprint]:
        self._iterators.step += 1
        self._iterators.forget_dead()
        return self._collector.end_step(self._iterators.step, self._updates.rate, self._start.output.sizes(), waits)

    def _end_setup(self) -> None:
        self._start.end_setup()
        with undisturbed():
            self._state.baseline = self._state.walk(self._place.stack[-1])
            if self._drill:
                self._drill.note_first_step(self._state.baseline)

    def end_step(self, can_save: bool) -> None:
        self._saver.finish()
        is_first, is_repeated = self._state.baseline is None, self._is_comparing
        complete = self._end_fingerprint(is_first or is_repeated)
        if is_first:
            self._first = list(complete[0])
            self._end_setup()
        if self._start.output.holds_back:
            self._start.output.unmute()
        if is_repeated:
            self._compare(complete[-1])
        else:
            for fingerprint in complete:
                self._journal.write(fingerprint)
        turns = zlib.crc32(repr([loop.turn for loop in self._place.stack]).encode())
        loss = complete[-1].loss if complete and complete[-1].loss == complete[-1].loss else None
        can_save &= not self._place.is_lost
        can_save &= not self._drill or self._drill.may_save(self._iterators.step)
        verdict, flag = self._member.end_step(self._iterators.step, turns, can_save, loss)
        self._saver.is_wanted = flag or verdict == member.SAVE
        if verdict == member.SAVE:
            self._saver.save(self._iterators.step, {"first_step": self._first}, self._collector.has_gpu, flag)
            if flag:
                self._member.hold(self._iterators.step)
        self._start.signals.end_step()
        if self._drill:
            if verdict == member.SAVE:
                self._drill.note_saved(self._iterators.step)
            with undisturbed():
                self._drill.end_step(self._iterators.step, lambda: self._state.walk(self._place.stack[-1]))

    def end(self, is_well: bool) -> None:
        """A last step that has left its loop by `break` has come to no top, and counts here."""
        self._saver.finish()
        if is_well and self._iterators.step > 0 and self._place.has_uncounted_update():
            self._member.end_step(self._iterators.step + 1, 0, False, None)
        if is_well:
            self._member.await_backlog()

    def end_training(self) -> None:
        """The script leaves the outermost loop that has had steps. Another training may follow."""

    def end_epoch(self) -> None:
        """The script leaves a loop that has had steps, within a loop that may go on."""

    def _check(self, old: Fingerprint, new: Fingerprint) -> None:
        difference = self._judge.compare(
            old, new, self._collector.has_gpu, self._iterators.loaders.has_random_workers
        )
        if difference and new.step == 1 and self._member.facts["is_unchecked"]:
            self._start.warn(f"rank {self._start.rank} does not repeat step 1: {difference}")
        elif difference:
            self._start.differ(f"rank {self._start.rank} does not repeat step {new.step}: {difference}")
            self._judge.give_up()
        while self._judge.remarks:
            self._start.warn(self._judge.remarks.pop())

    def end_repeated_step(self) -> None:
        fingerprint = self._end_fingerprint(True)[-1]
        if self._state.baseline is None and self._first:
            self._check(Fingerprint(*self._first), fingerprint)
            self._end_setup()

    def arrive(self) -> None:
        """The state is loaded."""
        self._is_comparing = True
        self._start.arrive()
        self._collector.forget()
        self._judge.arrive()
        self._member.send(member.ARRIVED)
        self._end_comparing_if_due()

    def _compare(self, new: Fingerprint) -> None:
        old = self._journal.read(new.step)
        if old:
            self._check(old, new)
        self._journal.write(
            new._replace(output_bytes=old.output_bytes, error_bytes=old.error_bytes) if old else new
        )
        self._end_comparing_if_due()

    def _end_comparing_if_due(self) -> None:
        step = self._iterators.step
        if self._journal.read(step + 1):
            return
        last, self._is_comparing = self._journal.read(step), False
        self._start.output.hold_back(
            [last.output_bytes, last.error_bytes] if last else self._start.output.sizes()
        )
        self._member.send(member.VERIFIED)
