"""Ends each step of a script: notes or checks it, and asks the member whether to save.

A start is in one *phase* at a time. _TRANSITIONS leads from phase to phase, and _PHASES says what each one
does with a step. doc/developers/check.md describes the whole.
"""
import contextlib
import enum
import math
import zlib
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Tuple

from .._variables.sight import undisturbed
from . import files, guard, member
from .check import outline
from .check.drill import Drill
from .check.fingerprints import Collector, Fingerprint
from .check.journal import Journal
from .check.judge import Judge, find_differences
from .check.written import Written
from .data import generators
from .data.iterators import Iterators
from .doubts import describe_constant
from .edits import Edits
from .place import Place
from .saving import Saver
from .state import State
from .updates import Updates

_WITNESS_STEPS = 3
_LEFT_EARLY = "the script had left its training loop, and no start can come back to that place"


class Phase(enum.Enum):
    SETUP = enum.auto()  # Nothing is restored, and step 1 has not ended.
    REPEATED_SETUP = enum.auto()  # The same, in a start that is going to restore.
    ON_THE_WAY = enum.auto()  # The script heads for the saved place. Its steps do not count.
    REPEATING = enum.auto()  # The state is loaded, and the journal has the running step.
    TRAINING = enum.auto()
    WITNESSING = enum.auto()  # The task stops, and the running step has no effect. No phase follows.


class Event(enum.Enum):
    FIRST_STEP = enum.auto()
    ARRIVAL = enum.auto()
    LAST_RECORD = enum.auto()
    STOP = enum.auto()


_TRANSITIONS: Dict[Tuple[Phase, Event], Phase] = {
    (Phase.SETUP,          Event.FIRST_STEP):  Phase.TRAINING,
    (Phase.REPEATED_SETUP, Event.FIRST_STEP):  Phase.ON_THE_WAY,
    (Phase.ON_THE_WAY,     Event.ARRIVAL):     Phase.REPEATING,
    (Phase.REPEATING,      Event.LAST_RECORD): Phase.TRAINING,
    (Phase.REPEATING,      Event.STOP):        Phase.WITNESSING,
    (Phase.TRAINING,       Event.STOP):        Phase.WITNESSING,
}


class Row(NamedTuple):
    take: Callable[["Steps", Fingerprint], None]  # what becomes of a step's fingerprint
    go_on: Callable[["Steps"], None]  # what follows a step, also if the check has been given up
    is_attentive: bool  # A step waits for its loss, and can sum its weights.
    stage: int  # what an exception of the script means to the member


class Steps:
    """`start` is the Start of this rank."""

    def __init__(self, start: Any, where: Place, collector: Collector, iterators: Iterators, state: State,
                 updates: Updates, saver: Saver, edits: Edits) -> None:
        self._start, self._place, self._member = start, where, start.member
        self._collector, self._edits = collector, edits
        self._journal = Journal(start.own_file("journal"), start.own_file("steps"))
        self._judge, self._written = Judge(start, collector), Written(start)
        self._iterators, self._state, self._updates, self._saver = iterators, state, updates, saver
        self._drill = Drill(start, collector, self._walk) if self._member.facts["drill"] else None
        self._number, self._rewound = self._member.facts["start"], self._member.facts.get("rewound", 0)
        self._first: Optional[List[Any]] = start.manifest and start.manifest["first_step"]
        self._first_draws: Optional[int] = start.manifest and start.manifest.get("first_draws")
        self._outline: Dict[str, int] = start.manifest.get("outline", {}) if start.manifest else {}
        self._lists: Optional[outline.Lists] = None
        self._repeated_first: Optional[Fingerprint] = None
        self._interrupted_step = 0  # The earlier start has begun this step, and has left no record of it.
        self._history: int = start.manifest.get("history", 0) if start.manifest else self._number
        self._restored_history, self._stopped_step = self._history, 0
        self._last_updates = -1  # So many had been made when a training last ended.
        self._phase = Phase.REPEATED_SETUP if start.manifest else Phase.SETUP
        updates.before_first_gradient.append(self._judge.note_platform)
        collector.has_optimizers = updates.has_hooked_optimizer
        if start.manifest and not self._first:  # The first start has given up the check, and has said so.
            guard.CHECK.has_failed = True

    def _go(self, event: Event) -> None:
        self._phase = _TRANSITIONS[self._phase, event]
        self._collector.is_attentive = _PHASES[self._phase].is_attentive
        self._member.stage = _PHASES[self._phase].stage

    def _walk(self) -> Any:
        return self._state.walk(self._place.stack[-1])

    # ---- called by the place

    def end_step(self, can_save: bool) -> None:
        with guard.SAVING:
            self._saver.finish()
            if self._start.output.holds_back:
                self._start.output.unmute()
        loss = self._take_step()
        if self._phase is not Phase.WITNESSING:
            self._ask_member(can_save, loss)

    def end_repeated_step(self) -> None:
        self._take_step()

    def arrive(self) -> None:
        """The state is loaded."""
        step = self._iterators.step
        self._go(Event.ARRIVAL)
        with guard.CHECK, undisturbed():
            baseline = self._state.baseline
            for name in self._lists.take_unrestored(baseline) if self._lists and baseline else ():
                if self._start.doubts.has_other_first_data:
                    self._start.doubts.refuse(describe_constant(name))
        self._edits.take(self._start.manifest)
        if self._edits.has_new_rate:
            self._judge.expect_new_rate()
        self._start.arrive()
        self._start.trackers.arrive(self._rewound)
        self._collector.begin_step()
        following = self._journal.read(step + 1)
        is_checked = following and following.history == self._history and not guard.CHECK.has_failed
        self._member.send(member.ARRIVED, code=int(not is_checked))
        with guard.CHECK:
            self._written.expect([step, self._history], self._sizes_after(step))
        files.libfiles.repeat_steps(True)
        self._prepare_repeat()

    def end_training(self, can_go_on: bool) -> None:
        """The script leaves the outermost loop that has had steps. Another training may follow.

        `can_go_on`: the script is at the top of a turn, which a higher count would have begun.
        """
        self.end_witness_steps()
        if self._wants_last():
            self._save_last(can_go_on)
        files.libfiles.repeat_steps(self._phase is Phase.REPEATING)
        if self._drill:
            self._drill.end_training()

    def _wants_last(self) -> bool:
        return bool(self._member.facts.get("wants_last", True)) and not (self._drill or self._place.is_lost)

    def _save_last(self, can_go_on: bool) -> None:
        """See src/fixed_ranks/member/last_snapshot.h."""
        self._saver.finish()
        step = self._iterators.step + self._place.has_uncounted_update()
        if step > self._saver.noted_step and self._member.ask_behind_loop():
            self._saver.save_behind_loop(step, self._describe_checks(), self._collector.has_gpu,
                                         "" if can_go_on else _LEFT_EARLY)
        self._last_updates = self._place.count_updates()
        self._member.send(member.LAST, step, self._sum_turns(),
                          member.GOES_ON if can_go_on and not self._saver.lacks else member.ONLY_EXPORTS)

    def end_epoch(self) -> None:
        """The script leaves a loop that has had steps, within a loop that may go on."""
        if self._drill:
            self._drill.end_epoch()

    def end_witness_steps(self) -> None:
        """Does not return in a witness step. Call this before anything that the task must not do twice."""
        if self._phase is Phase.WITNESSING:
            self._member.end_witness_steps()

    def end(self, is_well: bool) -> None:
        """A last step that has left its loop by `break` has come to no top, and counts here."""
        self._saver.end()
        self._state.baseline = None  # Python would never finalize the objects in the lists that it holds.
        if not is_well:
            return
        step = self._iterators.step + (self._iterators.step > 0 and self._place.has_uncounted_update())
        if step and self._wants_last() and self._place.count_updates() != self._last_updates:
            self._member.send(member.LAST, code=member.ONLY_EXPORTS)  # No snapshot has the last weights.
        if step > self._iterators.step:
            self._member.end_step(step, 0, False, None)
        following = self._journal.read(step + 1)
        if self._phase is Phase.REPEATING and following and following.history == self._history:
            self._start.doubts.record_unless_timed(
                f"the script ends after step {step}, but went on from there before the restore")
        self._member.await_backlog()
        if self._drill:
            self._drill.end(step)

    # ---- every step

    def _take_step(self) -> Optional[float]:
        """Returns the newest loss that is known."""
        self._iterators.step += 1
        if self._iterators.step == self._interrupted_step:
            files.libfiles.repeat_steps(False)
        loss = None
        with guard.CHECK:
            if not guard.CHECK.has_failed:
                self._collector.end_step(self._iterators.step, self._updates.rate, self._start.output.sizes())
                loss = self._take_fingerprints(self._collector.is_attentive)
            self._collector.begin_step()
        with guard.SAVING:
            self._iterators.forget_dead()
            _PHASES[self._phase].go_on(self)
        return loss

    def _take_fingerprints(self, waits: bool) -> Optional[float]:
        loss = math.nan
        for fingerprint in self._collector.take(waits):
            _PHASES[self._phase].take(self, fingerprint)
            loss = fingerprint.loss
        return None if math.isnan(loss) else loss

    def _sum_turns(self) -> int:
        return zlib.crc32(repr([loop.turn for loop in self._place.stack]).encode())

    def _describe_checks(self) -> Dict[str, Any]:
        return {"first_step": self._first, "first_draws": self._first_draws, "history": self._history,
                "outline": self._outline, "lists": self._lists.sums if self._lists else {},
                **self._edits.describe()}

    def _ask_member(self, can_save: bool, loss: Optional[float]) -> None:
        step = self._iterators.step
        can_save &= not self._place.is_lost and not self._saver.awaits_job() and step > self._saver.noted_step
        can_save &= not self._drill or self._drill.may_save(step)
        verdict, flag = self._member.end_step(step, self._sum_turns(), can_save, loss)
        self._saver.is_wanted = flag or verdict == member.SAVE
        if verdict == member.SAVE:
            self._saver.save(step, self._describe_checks(), self._collector.has_gpu, flag)
            if flag and self._member.hold(step):
                self._begin_witness_steps()
                return
        self._start.signals.end_step()
        if self._drill:
            self._drill.end_step(step, verdict == member.SAVE)

    def _note(self, new: Fingerprint) -> None:
        self._journal.write(Fingerprint(*new[:8], self._history, self._number))

    # ---- step 1

    def _end_setup(self) -> None:
        self._go(Event.FIRST_STEP)
        self._start.end_setup()
        with undisturbed():
            baseline = self._state.baseline = self._walk()
            if self._drill:
                self._drill.note_first_step(baseline)
            old, self._outline = self._outline, outline.make(baseline)
        with guard.CHECK:
            with undisturbed():
                self._lists = outline.Lists(baseline, (self._start.manifest or {}).get("lists", {}))
            if self._repeated_first:
                self._edits.refuse_other_settings()
                self._judge.compare_first_step(Fingerprint(*self._first or ()), self._repeated_first,
                                               outline.find_difference(old, self._outline))
                self._first = list(self._repeated_first)  # Later copies are held to an accepted edit.

    def _note_first(self, new: Fingerprint) -> None:
        self._first = list(new._replace(weights=self._collector.sum_weights()))
        self._first_draws = generators.checksum()
        self._note(new)

    def _compare_first(self, new: Fingerprint) -> None:
        old = Fingerprint(*self._first or ())
        self._repeated_first = new._replace(weights=old.weights and self._collector.sum_weights())
        old_draws, self._first_draws = self._first_draws, generators.checksum()
        found = find_differences(old, self._repeated_first)
        if found and "rate" not in found or old_draws not in (None, self._first_draws):
            self._start.doubt_setup()

    # ---- repeated steps

    def _was_shown(self, old: Optional[Fingerprint]) -> bool:
        """After `onward resume --from` the user expects to see the steps again."""
        return old is not None and not old.is_witness and old.start >= self._rewound

    def _sizes_after(self, step: int) -> List[int]:
        old = self._journal.read(step)
        if old and self._was_shown(old):
            return [old.output_bytes, old.error_bytes]
        return list(self._start.output.sizes())

    def _compare(self, new: Fingerprint) -> None:
        old = self._journal.read(new.step)
        if old and old.history == self._restored_history:
            new = new._replace(weights=old.weights and self._collector.sum_weights())
            self._judge.compare(old, new)
        if self._judge.has_drifted:
            self._history = self._number
        else:
            with contextlib.suppress(OSError):  # A full disk is the script's to find.
                self._written.compare(new.step)
        sizes = self._sizes_after(new.step)
        self._note(new._replace(output_bytes=sizes[0], error_bytes=sizes[1]))

    def _prepare_repeat(self) -> None:
        step = self._iterators.step
        following = self._journal.read(step + 1)
        if not self._was_shown(following):
            self._start.output.hold_back(self._sizes_after(step))
        if not following:
            self._interrupted_step = step + 1
            self._judge.end_repeating()
            self._go(Event.LAST_RECORD)
            self._member.send(member.VERIFIED)
        elif following.history != self._history:  # This state has never passed that step.
            self._member.stage = member.IN_NEW_STEP

    # ---- witness steps

    def _begin_witness_steps(self) -> None:
        with guard.CHECK:
            self._take_fingerprints(True)
        self._stopped_step = self._iterators.step
        self._go(Event.STOP)
        try:
            self._start.output.divert()
            self._start.trackers.mute(self.end_witness_steps)
            files.detach()
            files.written()
        except OSError:  # The steps could have effects, so there are none.
            self.end_witness_steps()

    def _witness(self, new: Fingerprint) -> None:
        old = self._journal.read(new.step)
        new = new._replace(weights=self._collector.sum_weights(), history=self._history, is_witness=True)
        if old and self._was_shown(old):
            new = new._replace(output_bytes=old.output_bytes, error_bytes=old.error_bytes, start=old.start,
                               is_witness=False)
        if not old or old.history != self._history:  # An older record of this history is the better witness.
            self._journal.write(new._replace(start=new.start or self._number))
        with contextlib.suppress(OSError):
            self._written.note([self._stopped_step, self._history], new.step)

    def _count_witness(self) -> None:
        if self._iterators.step == self._stopped_step + _WITNESS_STEPS:
            self.end_witness_steps()


def _nothing(*_: Any) -> None:
    pass


_PHASES = {
    Phase.SETUP:          Row(Steps._note_first,    Steps._end_setup,      True,  member.IN_NEW_STEP),
    Phase.REPEATED_SETUP: Row(Steps._compare_first, Steps._end_setup,      True,  member.IN_REPEATED_SETUP),
    Phase.ON_THE_WAY:     Row(_nothing,             _nothing,              True,  member.IN_RESTORE),
    Phase.REPEATING:      Row(Steps._compare,       Steps._prepare_repeat, True,  member.IN_RESTORE),
    Phase.TRAINING:       Row(Steps._note,          _nothing,              False, member.IN_NEW_STEP),
    Phase.WITNESSING:     Row(Steps._witness,       Steps._count_witness,  True,  member.IN_NEW_STEP),
}
