"""One start of one rank, from before the script's first line to its end. Nothing here imports PyTorch."""
import builtins
import contextlib
import functools
import errno
import json
import os
import sys
import time
import types
import zlib
from typing import Any, List, NoReturn, Set

from .._runtime import first_versions, stack_dump, tested
from .._variables import children, choices
from . import exit_calls, files, guard, member, notes, place, preload, rewriting
from .chance import Chance
from .check import drill_clock
from .children import line, producers
from .doubts import Doubts
from .output import Output, flush
from .signals import Signals
from .snapshot import Snapshot, read_preamble
from .trackers import Trackers
from .yields import Yields

_LEAST_TORCH = (2, 1)
_ALIVE_S = 1.0  # between two signs of life
_REFUSED = 2  # the exit status for a wrong input


def _hide_from_compiler(eval_frame: Any) -> None:
    """If torch.compile gives up on a function with a loop, it must not compile onward's calls there."""
    def skip(code: types.CodeType) -> None:
        eval_frame.skip_code(code)
        for each in code.co_consts:
            if isinstance(each, types.CodeType):
                skip(each)

    for name, module in list(sys.modules.items()):
        for value in list(vars(module).values()) if name.startswith(__package__) else ():
            for each in vars(value).values() if isinstance(value, type) else (value,):
                code = getattr(getattr(each, "fget", getattr(each, "__func__", each)), "__code__", None)
                if isinstance(code, types.CodeType) and code.co_filename.startswith(
                    os.path.dirname(__file__)
                ):
                    skip(code)


class Start:
    outermost_frame: Any = None  # of onward, right above the script
    manifest: Any = None  # of the saved state, until that is loaded
    training: Any = None
    edition = 0  # differs after each start that a person has begun

    def __init__(self, own_member: member.Member, run: str) -> None:
        self.member, self.run, facts = own_member, run, own_member.facts
        self.rank, self.ranks = facts["rank"], facts["ranks"]
        self.name = str(facts.get("name", self.rank))  # A process of a job step may not know its rank yet.
        self.output = Output(os.path.join(run, "logs", f"rank-{self.rank}.repeated"),
                             [self.own_file("stdout"), self.own_file("stderr")])
        self._process = os.getpid()
        self._said: Set[str] = set()
        self._alive_s = 0.0
        self.snapshot, self.doubts = Snapshot(), Doubts(self)
        self.manifest, record = read_preamble(*self.member.preamble_descriptors) \
            if self.member.restored_step > 0 else (None, None)
        self.doubts.admit(self.manifest or {})
        self.place = place.Place(self.show_life, self.manifest and self.manifest["place"])
        self.signals = Signals()
        guard.listen(self._give_up_part)
        if self.rank == 0 and (doubt := tested.doubt_python()):
            self.warn(doubt)
        with guard.SAVING:
            self._hook_script(record)

    def _hook_script(self, record: Any) -> None:
        run, facts = self.run, self.member.facts
        os.makedirs(os.path.join(run, "script"), 0o700, exist_ok=True)
        self.edition = first_versions.find_edition(run)
        self.may_be_edited = (self.manifest or {}).get("edition", self.edition) != self.edition
        rewriting.learned.update(rewriting.read_learned(run), (self.manifest or {}).get("learned", ()))
        if self.manifest:
            rewriting.note_saved(self.manifest["place"])
        self.imports = preload.Recorder()
        self.trackers = Trackers(self.own_file("trackers"))
        self.trackers.is_on_the_way = bool(self.manifest)
        drill_clock.begin(self.member.facts["drill"])
        self.chance = Chance(self.manifest["chance"] if self.manifest else self._read_shared_chance())
        choices.is_used = True
        children.own_folders = (os.path.join(os.path.realpath(run), ""),)
        stack_dump.offer()
        exit_calls.install()
        number = facts["start"]
        lesson = os.path.join(run, "script", f"relearned.{facts.get('previous', number - 1)}")
        goes_back = os.path.exists(lesson) and self.member.is_connected
        self._gradients = self._shown_gradients = 0  # The start before has printed its lines up to there.
        self._hides_prepared = notes.read(self._prepared_note())
        try:
            files.begin(run, self.rank, self.ranks, number, record, seed=self.chance.record["seed"],
                        name=self.name, candidate=facts.get("candidate", ""),
                        goes_back=goes_back,
                        is_careful=facts["is_careful"] or os.path.exists(self.own_file("failed"))
                        or bool(self._hides_prepared))
        except files.libfiles.ChangedInput as error:
            self._refuse(str(error), "a file has changed")
        except OSError as error:
            if error.errno != errno.ENOSPC or not self.manifest:
                raise
            # The launcher waits for room, as after the script's own write to a full disk.
            self.member.say(member.FAILS, str(error.strerror), member.IN_REPEATED_SETUP, 1, errno.ENOSPC)
            self.member.exit(1)
        if self.manifest:
            self.doubts.begin_setup()
            self.signals.begin()
            self.output.mute()
        elif goes_back:
            self._shown_gradients = notes.read(self.own_file("shown_gradients")) or 1
            self.output.mute()
        vars(builtins).update(__onward__=self.place, __onward_on__=place.follows_loops,
                              __onward_yields__=Yields(self.place, self.give_up))
        os.register_at_fork(after_in_child=self._leave_child)
        place.switch(True)
        guard.SAVING.after_import("multiprocessing.process", line.hook)
        guard.SAVING.after_import("multiprocessing.queues", functools.partial(producers.hook, self.show_life))
        guard.SAVING.after_import("torch", self._begin_training)

    def _refuse(self, text: str, cause: str) -> NoReturn:
        self.output.write(text)
        self.member.say(member.FAILS, cause, member.ON_PURPOSE, _REFUSED)
        self.member.exit(_REFUSED)

    def own_file(self, name: str) -> str:
        return os.path.join(self.run, "script", f"{name}.{self.name}")

    @guard.SAVING.guarded
    def mark(self, name: str) -> None:
        """Tells the launcher whether a start without a state may follow (src/base/job_step.h)."""
        with files.suspended(), contextlib.suppress(OSError):
            os.symlink(".", os.path.join(self.run, "start-marks", name))

    def _shared_chance(self) -> str:
        return os.path.join(os.path.dirname(self.run), f"chance.{self.name}")

    def _read_shared_chance(self) -> Any:
        """All runs of a drill get the seeds and the clock of the first. So does a parent of ranks."""
        return notes.read(self._shared_chance() if self.member.facts["drill"] else self.own_file("chance"))

    @guard.SAVING.guarded
    def prepare_spawn(self) -> None:
        """The script starts a process that may be a rank. Each start repeats the script so far."""
        if self.member.is_connected:
            return
        notes.write(self._shared_chance() if self.member.facts["drill"] else self.own_file("chance"),
                    self.chance.record)
        for path in list(files.written())[:1]:
            if os.path.isfile(path):
                self.name_unsaved(f"{sys.argv[0]} writes {path} before it starts its processes, and does so "
                                  "again after each failure. A write by rank 0 would be undone")

    def join(self) -> bool:
        """The script trains. Returns whether its state can be saved."""
        if not self.member.join():
            self.place.is_lost = True
            return False
        self.rank, self.ranks = self.member.facts["rank"], self.member.facts["ranks"]
        return True

    def end_setup(self) -> None:
        self.join()
        self.chance.end()
        exit_calls.end_setup()
        self.signals.begin()
        self.imports.end(self.run, self.rank)
        if self.member.facts["drill"]:
            with files.suspended(), open(self._shared_chance(), "w") as file:
                json.dump(self.chance.record, file)
        try:
            files.end_setup()
        except files.libfiles.ChangedInput as error:
            self._refuse(str(error), "an input has changed")

    def _prepared_note(self) -> str:
        return os.path.join(self.run, "script", "hides_prepared")

    def doubt_setup(self) -> None:
        """The repeated setup has differed. It may have left out random draws, along with the work on data
        that it has found prepared. The next start does that work again, and later ones do if that helps."""
        if self._hides_prepared is None and files.has_prepared():
            notes.write(self._prepared_note(), True)
            self.start_again("the script's setup differs when it finds its data prepared: the script starts "
                             "once more, and prepares them again")
        if self._hides_prepared:
            notes.write(self._prepared_note(), False)

    def arrive(self) -> None:
        self.manifest, self.trackers.is_on_the_way, self.snapshot.restored = None, False, []
        exit_calls.arrive()
        with contextlib.suppress(OSError):
            os.remove(self.own_file("failed"))

    def _leave_child(self) -> None:
        place.switch(False)
        self.member.close()

    def _begin_training(self, torch: Any) -> None:
        self.mark("may_train")
        if tuple(int(each) for each in torch.__version__.split(".")[:2]) < _LEAST_TORCH:
            self.warn(f"PyTorch {torch.__version__} is too old, so no state is saved; expected 2.1 or later")
            self.mark("unsaved")
            return
        from .._torch import torch_private
        from . import training
        place.is_compiling = torch_private.find_is_compiling()
        place.is_in_transform = torch_private.find_is_in_transform()
        self.training = training.begin(self, self.place)
        guard.SAVING.after_import(torch_private.COMPILER, lambda each: _hide_from_compiler(each.eval_frame))

    def warn(self, text: str) -> None:
        if text not in self._said:
            self._said.add(text)
            self.member.say(member.WARNING, text)

    def name_unsaved(self, text: str) -> None:
        """Warns of something that is not saved. Doubts.lack() is for what makes a restore wrong."""
        if text not in self._said:
            self._said.add(text)
            self.member.name_unsaved(text)

    def show_life(self) -> None:
        if place.is_on() and time.monotonic() > self._alive_s:
            self._alive_s = time.monotonic() + _ALIVE_S
            self.member.send(member.ALIVE)

    def give_up(self, reason: str) -> None:
        if not self.place.is_lost:
            self.place.is_lost = True
            self.mark("unsaved")
            self.name_unsaved(f"{guard.SAVING.loss}: {reason}")

    def _keep_traceback(self, fault: guard.Fault) -> str:
        """Ranks with the same error share one file, and so give the same warning."""
        path = os.path.join(self.run, "logs", f"onward-error.{zlib.crc32(fault.summary.encode()):08x}")
        with files.suspended(), contextlib.suppress(OSError), open(path, "x", errors="replace") as file:
            file.write(f"Python {sys.version}\n{fault.traceback}")
        return path

    def _give_up_part(self, fault: guard.Fault) -> None:
        part = guard.parts[fault.part]
        cause = f"onward's own code has raised {fault.summary}"
        place_of_traceback = f"Please report this, with the traceback in {self._keep_traceback(fault)}"
        text = f"{cause}. The script goes on, but {part.loss}. {place_of_traceback}"
        if os.getpid() != self._process:
            self.output.write(f"warning: {text}")
            return
        if self.manifest and part.is_needed_to_restore and part.name not in self.manifest.get("given_up", ()):
            self.member.fail_restore(f"{cause}. {place_of_traceback}")
        # Without the loops no further copy is made, and the earlier ones are whole.
        (self.name_unsaved if part in (guard.SAVING, guard.LOOPS) else
         self.doubts.lack if part.is_needed_to_restore else self.warn)(text)
        if self.training:
            self.training.end_witness_steps()
        if part is guard.SAVING:
            self.place.is_lost = True
            self.output.unmute()

    def count_gradient(self) -> None:
        self._gradients += 1
        if self._gradients == self._shown_gradients:
            self.output.unmute()

    def learn(self, lessons: Set[str], paths: List[str]) -> None:
        """Starts the task again, with the loops of these files followed."""
        if self.place.is_lost or not self.join():
            return
        flush()
        notes.write(self.own_file("shown_gradients"), max(self._gradients, self._shown_gradients))
        with open(self.own_file("learned"), "w") as file:
            json.dump(sorted({*rewriting.learned, *lessons}), file)
        open(os.path.join(self.run, "script", f"relearned.{self.member.facts['start']}"), "w").close()
        self.start_again(f"the training loop is in {', '.join(paths)}: the script starts once more, so that "
                         "onward can follow that loop")

    def start_again(self, reason: str) -> None:
        if self.member.is_connected:
            self.member.say(member.RESTART, reason)
            self.member.await_end()

    def differ(self, text: str) -> None:
        """Ends this start, which has lost its way to the saved place."""
        self.output.unmute()
        self.member.say(member.DIFFERS, text)
        self.member.await_end()

    def end(self, exit_status: int) -> None:
        if os.getpid() != self._process:
            return
        with guard.SAVING:
            self._end_training(exit_status)
        if exit_status == 0 and self.signals.has_dropped_stop:
            self.member.send(member.ENDS)
        with guard.SIGNALS:
            self.signals.end()
        with guard.SAVING:
            place.switch(False)
        self.member.end(exit_status)

    def _end_training(self, exit_status: int) -> None:
        is_well = exit_status == 0
        if self.training:
            self.training.end_witness_steps()
        if not is_well:
            self.member.tell_failure(exit_status)
        was_on_the_way = self.place.is_on_the_way
        if was_on_the_way and is_well:
            self.differ(
                f"rank {self.rank} has ended without coming to step {self.member.restored_step} again"
            )
        self.output.unmute()
        if was_on_the_way:
            files.fail_restore()
            with contextlib.suppress(OSError):
                open(self.own_file("failed"), "w").close()
            self.output.write(
                f"rank {self.rank} has failed on its way back to step {self.member.restored_step}; "
                f"its output until then is in {self.run}/logs/rank-{self.rank}.repeated"
            )
        elif self.training:
            self.training.end(is_well)
            if is_well:
                files.end()
                for text in files.warnings():
                    self.warn(text)
