"""Sees the updates of a script, saves its state when the member asks, and restores it in a new start."""
import contextlib
import dis
import functools
import importlib
import inspect
import time
import weakref
import zlib
from typing import Any, Dict, Iterator, List, Optional, Set

import torch

from .._variables import memory
from .._variables.restore import Mismatch
from .._variables.sight import undisturbed
from . import files, member, model, place, rewriting
from .drill import Drill
from .fingerprints import Collector, Fingerprint, Journal, Judge
from .iterators import Iterators
from .place import Loop, Place
from .snapshot import FIRST_DATA
from .state import Copy, State, running_frames
from .transfer import Transfer

_FORMAT = 1
_LIGHT_SHARE, _LONG_TURN_S = 0.003, 2.0  # of the time for light copies; a longer turn always gets one
_MOST_GRADIENTS = 1024  # After so many without a step of any optimizer, the script updates by hand.


def _is_in_loop(frame: Any) -> bool:
    return any(each.opcode in (*dis.hasjrel, *dis.hasjabs) and each.argval <= frame.f_lasti <= each.offset
               for each in dis.get_instructions(frame.f_code))


class Training:
    """The listener of place.py. `start` is the Start of this rank."""

    def __init__(self, start: Any, where: Place) -> None:
        self._start, self._place, self._member = start, where, start.member
        self._collector, self._journal, self._judge = Collector(), Journal(start.own_file("steps")), Judge()
        self._iterators = Iterators(self._collector.note_batch, self._collector.note_indices,
                                    self._tell, start.show_life)
        self._state = State(self._iterators, lambda: start.outermost_frame)
        self._transfer = Transfer(start.snapshot)
        self._drill = Drill(self._member.facts["drill"], start) if self._member.facts["drill"] else None
        self._optimizers: Any = weakref.WeakSet()
        self._rate: Any = None
        self._gradients = 0
        self._unfollowed: Optional[List[Any]] = None  # the frames in such loops at the first gradient
        self._first: Optional[List[Any]] = start.manifest and start.manifest["first_step"]
        self._is_comparing = False  # The steps since the restore are being repeated.
        self._saving_ns: Optional[int] = None  # what the snapshot that is under way has cost
        self._is_wanted = self._has_frozen = self._has_looked = False
        self._begin_s, self._light_s = time.monotonic(), 0.0
        if start.manifest and start.manifest["format"] != _FORMAT:
            raise SystemExit(
                f"onward: the saved state has format {start.manifest['format']}; expected {_FORMAT}"
            )
        if start.manifest and not self._member.facts["is_careful"]:
            self._iterators.loaders.stand_ins = {}
        where.attach(self, self._iterators.follow, self._iterators.counted)
        self._hook()

    def _tell(self, text: str) -> None:
        if self._start.rank == 0:
            self._start.output.write(text)

    # ---- gradients and updates

    def _hook(self) -> None:
        def watched(plain: Any, first: str) -> Any:
            @functools.wraps(plain)
            def differentiate(*arguments: Any, **options: Any) -> Any:
                if place.is_on():
                    self._note_gradient(arguments[0] if arguments else options.get(first))
                return plain(*arguments, **options)
            return differentiate

        plain_init = torch.optim.Optimizer.__init__

        @functools.wraps(plain_init)
        def init(optimizer: Any, *arguments: Any, **options: Any) -> None:
            plain_init(optimizer, *arguments, **options)
            self._optimizers.add(optimizer)

        torch.autograd.backward = watched(torch.autograd.backward, "tensors")
        torch.autograd.grad = watched(torch.autograd.grad, "outputs")
        torch.optim.Optimizer.__init__ = init
        importlib.import_module("torch.optim.optimizer").register_optimizer_step_pre_hook(self._note_update)

    def _note_update(self, optimizer: Any, *_: Any) -> None:
        self._place.has_update = True
        if place.is_on():
            self._finish_saving()
            self._optimizers.add(optimizer)
            self._gradients, self._place.updates_by_hand = 0, False
            self._rate = optimizer.param_groups[0].get("lr") if optimizer.param_groups else None

    def _note_gradient(self, loss: Any) -> None:
        if not self._has_looked and not self._place.is_on_the_way:
            self._look_for_loops()
        self._gradients += 1
        self._collector.note_loss(loss)
        self._place.count_updates()
        self._place.updates_by_hand = not self._optimizers or \
            self._gradients > _MOST_GRADIENTS and self._iterators.step == 0 or self._place.updates_by_hand
        self._place.note_gradient()

    def _look_for_loops(self) -> None:
        """A loop that is still running at the gradient after an update has to be a followed one."""
        if self._unfollowed is not None and not self._place.count_updates():
            return
        followed = {loop.frame for loop in self._place.stack}
        frames = [
            each
            for each in running_frames(inspect.currentframe(), self._start.outermost_frame)
            if each not in followed and rewriting.can_learn(each.f_code.co_filename) and _is_in_loop(each)
        ]
        if self._unfollowed is None:
            self._unfollowed = frames
            return
        frames, self._unfollowed, self._has_looked = (
            [each for each in frames if each in self._unfollowed],
            [],
            True,
        )
        paths = sorted({each.f_code.co_filename for each in frames} - rewriting.followed - rewriting.learned)
        if paths:
            self._start.learn(paths)
        if frames:
            code = frames[0].f_code
            self._start.warn(
                f"no state is saved, and a failure begins anew: onward cannot follow the training loop "
                f"in {code.co_name} ({code.co_filename}), as in a generator or a compiled function"
            )
            self._place.is_lost = True

    # ---- steps

    def _counts(self) -> Dict[str, Any]:
        return {"step": self._iterators.step, "trackers": self._start.trackers.counts}

    def _end_fingerprint(self, waits: bool) -> List[Fingerprint]:
        self._iterators.step += 1
        self._iterators.forget_dead()
        return self._collector.end_step(self._iterators.step, self._rate, self._start.output.sizes(), waits)

    def _end_setup(self) -> None:
        self._start.end_setup()
        with undisturbed():
            self._state.baseline = self._state.walk(self._place.stack[-1])
            if self._drill:
                self._drill.note_first_step(self._state.baseline)

    def end_step(self, can_save: bool) -> None:
        self._finish_saving()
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
        self._is_wanted = flag or verdict == member.SAVE
        if verdict == member.SAVE:
            self._save(holds=flag)
        self._start.signals.end_step()
        if self._drill:
            if verdict == member.SAVE:
                self._drill.note_saved(self._iterators.step)
            with undisturbed():
                self._drill.end_step(self._iterators.step, lambda: self._state.walk(self._place.stack[-1]))

    def end(self, is_well: bool) -> None:
        """A last step that has left its loop by `break` has come to no top, and counts here."""
        self._finish_saving()
        if is_well and self._iterators.step > 0 and self._place.has_uncounted_update():
            self._member.end_step(self._iterators.step + 1, 0, False, None)
        if is_well:
            self._member.await_backlog()

    # ---- saving

    def copy_lightly(self, turn_s: Optional[float]) -> Optional[Copy]:
        """Short turns get a copy only if a save is near, or as long as such copies cost next to nothing."""
        begin_s = time.monotonic()
        if turn_s is not None and turn_s < _LONG_TURN_S and not self._is_wanted \
                and self._light_s > _LIGHT_SHARE * (begin_s - self._begin_s):
            return None
        with self._surviving(), undisturbed():
            copy = self._state.copy(self._place.stack[-1], True, self._counts())[0]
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
            for optimizer in self._optimizers
            for group in optimizer.param_groups
            for weight in group["params"]
            for each in (weight, *optimizer.state.get(weight, {}).values())
        ]
        local = [getattr(each, "_local_tensor", each) for each in tensors if isinstance(each, torch.Tensor)]
        return {
            each.untyped_storage().data_ptr() for each in local if each.is_cuda and memory.has_storage(each)
        }

    def _save(self, holds: bool) -> None:
        begin_ns, is_under_way = time.monotonic_ns(), False
        with self._surviving(), undisturbed():
            copy, capture = self._state.copy(self._place.stack[-1], False, self._counts())
            tensors = model.index(
                capture,
                {
                    id(weight)
                    for optimizer in self._optimizers
                    for group in optimizer.param_groups
                    for weight in group["params"]
                },
            )
            if not self._has_frozen:
                begin_ns -= time.monotonic_ns()
                model.write_frozen(capture, tensors, self._start.run, self._start.rank, self._start.ranks)
                begin_ns, self._has_frozen = begin_ns + time.monotonic_ns(), True
            blobs = list(copy.blobs)
            manifest = {"format": _FORMAT, "state": copy.tree, "place": _pack(self._place.describe(), blobs),
                        "chance": self._start.chance.record, "learned": sorted(rewriting.learned),
                        "first_step": self._first, "model": tensors}
            self._start.snapshot.lay_out(
                manifest, files.note(self._iterators.step), [each.numel() for each in blobs]
            )
            is_under_way = self._transfer.begin(
                blobs, self._list_updated() if self._collector.has_gpu else None
            )
            self._saving_ns = time.monotonic_ns() - begin_ns
            self._name_omissions(capture.uncopyable)
        if self._saving_ns is None:
            self._member.send(member.SAVED, self._iterators.step)
        elif holds or not is_under_way:
            self._finish_saving()
        if holds:
            self._member.hold(self._iterators.step)

    def _finish_saving(self) -> None:
        if self._saving_ns is not None:
            begin_ns, cost_ns, self._saving_ns = time.monotonic_ns(), self._saving_ns, None
            is_whole = self._transfer.finish()
            cost_ns += 0 if self._collector.has_gpu else time.monotonic_ns() - begin_ns
            self._member.send(member.SAVED, self._iterators.step, cost_ns, is_whole)

    def _name_omissions(self, uncopyable: Dict[str, str]) -> None:
        for name, kind in list(uncopyable.items())[:8]:
            self._start.warn(
                f"{name[-80:]} changes, and onward cannot copy a {kind}: a restart would miss that. "
                "onward.keep() in the script saves it, and onward.ignore() ends this warning"
            )
        for text in files.warnings():
            self._start.warn(text)

    # ---- restoring

    def lose_way(self, text: str) -> None:
        self._start.differ(
            f"rank {self._start.rank} cannot come back to step {self._member.restored_step}: {text}"
        )

    @contextlib.contextmanager
    def _finding_way(self) -> Iterator[None]:
        try:
            yield
        except Mismatch as error:
            self.lose_way(str(error))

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

    def _unpack(self, packed: Dict[str, Any]) -> Copy:
        return Copy(packed["tree"], [self._transfer.blob(packed["first"] + index).clone()
                                     for index in range(packed["count"])])

    def _full_copy(self) -> Copy:
        return Copy(
            self._start.manifest["state"],
            [self._transfer.blob(index) for index in range(len(self._start.snapshot.table) - FIRST_DATA)],
        )

    def skip(self, loop: Loop, copy: Any) -> None:
        assert loop.goal
        pulls = self._state.open(self._unpack(copy) if copy else self._full_copy())[1]["pulls"]
        with self._finding_way():
            self._iterators.skip(loop, pulls, loop.goal["turn"])

    def _take_counts(self, counts: Dict[str, Any]) -> None:
        self._iterators.step = counts["step"]
        self._start.trackers.counts.update(counts["trackers"])

    def load_lightly(self, copy: Any) -> None:
        with self._finding_way():
            self._take_counts(self._state.load(self._place.stack[-1], self._unpack(copy))[1])

    def arrive(self) -> None:
        for loop in self._place.stack:  # The next snapshot overwrites the memory that these copies are in.
            loop.top_copy = loop.top_copy and self._unpack(loop.top_copy)
            loop.exits = {key: copy and self._unpack(copy) for key, copy in loop.exits.items()}
        files.arrive()
        with self._finding_way():
            restore, counts = self._state.load(self._place.stack[-1], self._full_copy())
            for path, checksum in restore.other_constants().items():
                data = model.read_frozen(self._start.run, checksum)
                if data is None:
                    self._start.warn(f"{restore.name(path)[-120:]} has other values than in the first start, "
                                     "although the training has not changed it")
                else:
                    restore.load_memory(path, data)
            for kind in sorted(restore.unmade):
                self._start.warn(f"the saved state has a {kind}, and onward cannot make one: the script goes "
                                 "on without it. onward.keep() in the script saves it by calls")
        self._take_counts(counts)
        self._name_omissions({})
        self._iterators.loaders.stand_ins, self._is_comparing, self._has_looked = None, True, True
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
