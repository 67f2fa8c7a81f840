"""Makes the light copies of a script's loops, and writes its snapshot when the member asks."""
import contextlib
import errno
import json
import os
import struct
import time
from typing import Any, Dict, Iterator, List, Optional, Set

import torch

from .._variables import memory
from .._variables.concurrency import is_at_work
from .._variables.sight import undisturbed
from . import files, guard, heads, member, model, notes, omissions, rewriting
from .data.threads import Threads
from .place import Loop, Place
from .snapshot import Target
from .spill import LARGE_BYTES, Spill
from .state import FORMAT, Copy, State
from .transfer import Transfer
from .updates import Updates

_LIGHT_SHARE, _LONG_TURN_S = 0.003, 2.0  # of the time for light copies; a longer turn gets one all the same
_LONG_TURN_SHARE = 0.02  # unless that takes more than this share of it
_FREE_S, _FREE_FOR_TRIALS_S = 1.0, 30.0  # for light copies, on top of their share
_MOST_UNSAVED_TURNS, _MOST_UNSAVED_STEPS = 30, 16  # A turn without its copy may last as so many long ones.
_MOST_WHOLE_EXITS = 4
_WAYPOINTS_OF_STEP = 1024
_JOB_S = 900.0  # A copy that lacks a running job does not displace a whole one for so long.


class Saver:
    def __init__(self, start: Any, where: Place, state: State, transfer: Transfer, updates: Updates,
                 threads: Threads, spill: Spill) -> None:
        self.is_wanted = False  # A save is near.
        self._start, self._place, self._state, self._transfer = start, where, state, transfer
        self._updates, updates.before_update = updates, self.finish
        self._saving_ns: Optional[int] = None  # what the snapshot that is under way has cost
        self._step, self._has_frozen, self._has_begun_frozen = 0, False, False
        self.noted_step: int = start.member.restored_step  # The files take one note for each step.
        self.lacks: List[str] = []  # of the newest snapshot
        self._threads, self._spill = threads, spill
        self._begin_s, self._light_s, self._top_s = time.monotonic(), 0.0, 0.0
        self._long_turn_note = os.path.join(start.run, "script", "long_turn")
        self._long_turn_step: int = notes.read(self._long_turn_note) or 0
        self._noted_s = -1.0
        self._jobs: List[Any] = []  # for whose sake the last copy was left out
        self._whole_s = time.monotonic()  # of the newest copy that lacked nothing

    def awaits_job(self) -> bool:
        self._jobs = list(filter(is_at_work, self._jobs)) if time.monotonic() < self._whole_s + _JOB_S else []
        return bool(self._jobs)

    @contextlib.contextmanager
    def _copying_top(self, loop: Loop) -> Iterator[None]:
        """Counts the time. A turn whose copy has failed cannot be saved."""
        begin_s, is_done = time.monotonic(), False
        with guard.COPY, undisturbed():
            yield
            is_done = True
        loop.top_copy = loop.top_copy if is_done else None
        self._light_s += time.monotonic() - begin_s
        self._top_s += time.monotonic() - begin_s

    def _is_constant(self, storage: Any) -> bool:
        before = self._state.baseline and self._state.baseline.checksums.get(storage._cdata)
        return bool(before) and memory.checksum(memory.storage_bytes(storage)) == before

    def _can_afford(self, loop: Loop) -> bool:
        """A turn that has made an optimizer is a trial, and says nothing about the length of the next one."""
        free_s = _FREE_FOR_TRIALS_S if self._updates.optimizers_made > loop.optimizers_before else _FREE_S
        return self._place.step <= self._long_turn_step \
            or self._light_s <= free_s + _LIGHT_SHARE * (time.monotonic() - self._begin_s)

    def note_unreachable(self, loop: Loop) -> None:
        """A step cannot be saved, since this turn of the loop was taken for a short one. If the turn lasts,
        it is begun again. The next start then makes all light copies up to here."""
        if not loop.top_s and not loop.top_copy and loop.first_step_turn != loop.turn:
            return  # The loop has had no inner steps before this turn, so no start would copy its top.
        if not loop.unsaved_steps:
            loop.unsaved_s = time.monotonic()
        loop.unsaved_steps += 1
        turn_s = time.monotonic() - loop.unsaved_s
        if turn_s < self._find_long_turn_s() or guard.COPY.has_failed or self._place.is_lost:
            return
        if self._noted_s != loop.unsaved_s:  # A stop or a failure may come first.
            notes.write(self._long_turn_note, self._place.step)
            self._noted_s = loop.unsaved_s
        if turn_s > _MOST_UNSAVED_TURNS * self._find_long_turn_s() \
                and loop.unsaved_steps > _MOST_UNSAVED_STEPS + 2 * loop.most_unsaved_steps:
            self._start.start_again(f"a long turn of the loop {loop.site} has followed short ones: the "
                                    "script starts once more, so that onward can save that turn")

    def _find_long_turn_s(self) -> float:
        return max(_LONG_TURN_S, self._top_s / _LONG_TURN_SHARE)

    def _pass_waypoint(self, copy: Copy, is_exit: bool) -> Copy:
        copy.tree["waypoint"] = files.pass_waypoint(
            self._place.step * _WAYPOINTS_OF_STEP + 2 * len(self._place.stack) + is_exit)
        return copy

    def _list_waypoints(self) -> List[Dict[str, Any]]:
        return [copy.tree["waypoint"] for loop in self._place.stack
                for copy in (loop.top_copy, *loop.exits.values()) if copy and "waypoint" in copy.tree]

    def copy_top(self, loop: Loop, turn_s: float) -> None:
        """Short turns get a copy only if a save is near, or as long as such copies cost next to nothing."""
        if self._place.end_head:
            self._place.end_head()
        loop.most_unsaved_steps, loop.unsaved_steps = max(loop.most_unsaved_steps, loop.unsaved_steps), 0
        is_wanted = self.is_wanted or self._can_afford(loop)
        loop.top_copy, loop.head_copy, loop.optimizers_before = None, None, self._updates.optimizers_made
        if not self._place.suspended:  # The loops of a generator have waypoints, too.
            files.drop_waypoints(self._list_waypoints())
        if turn_s < self._find_long_turn_s() and not is_wanted:
            return
        self._top_s = 0.0
        with self._copying_top(loop):
            loop.top_copy = self._pass_waypoint(self._state.copy(loop, True)[0], False)
            loop.head_copy = heads.note(self._place, lambda: self._copy_models(loop), self._is_constant,
                                        lambda: self._copying_top(loop))

    def _list_optimizer_states(self) -> Set[int]:
        assert self._state.baseline
        states = [vars(each).get("state") for each in self._updates.optimizers]
        return {id(each) for each in states if self._state.baseline.find(each)}

    def _copy_models(self, loop: Loop) -> Copy:
        copy, capture = self._state.copy(loop, True, self._list_optimizer_states(), has_models=True)
        if loop.top_copy:
            loop.top_copy.tree["lacks_young_model"] |= capture.lacks_young_model
        return copy

    def copy_exit(self, is_outermost: bool, is_wanted: bool) -> Optional[Copy]:
        """The code between two trainings may export the model, or make data or a teacher of it. So the copy
        from a training's end has the weights, and lacks only the state of step 1's optimizers."""
        if not is_wanted and not self._can_afford(self._place.stack[-2]):
            return None
        begin_s = time.monotonic()
        is_light = not is_outermost or len(self._place.stack[0].exits) >= _MOST_WHOLE_EXITS
        with guard.COPY, undisturbed():
            copy = self._state.copy(self._place.stack[-1], is_light, self._list_optimizer_states())[0]
            self._pass_waypoint(copy, True)
            self._light_s += 0.0 if is_wanted else time.monotonic() - begin_s
            return copy if is_light else Copy(copy.tree, self._spill.keep(copy.blobs))
        return None

    def _list_updated(self) -> Set[int]:
        tensors = [
            each
            for optimizer in self._updates.optimizers
            for group in optimizer.param_groups
            for weight in group["params"]
            for each in (weight, *optimizer.state.get(weight, {}).values())
        ]
        local = [getattr(each, "_local_tensor", each) for each in tensors if isinstance(each, torch.Tensor)]
        return {
            each.untyped_storage().data_ptr() for each in local if each.is_cuda and memory.has_storage(each)
        }

    def save(self, step: int, checks: Dict[str, Any], has_gpu: bool, waits: bool) -> None:
        """Answers the member's SAVE. `checks` go into the manifest. Unless `waits`, a GPU copies on."""
        self._step = step
        code: Optional[int] = member.SAVED_NOTHING
        with guard.SAVING, self._start.member.target() as target:
            code = self._write(target, step, checks, has_gpu, waits)
        if code is not None and self._saving_ns is None:
            self._start.member.send(member.SAVED, step, code=code)

    def save_behind_loop(self, step: int, checks: Dict[str, Any], has_gpu: bool, obstacle: str) -> None:
        """No failure leads back to this snapshot, so the user need not hear what it lacks."""
        self._step = member.BEHIND_LOOP
        with guard.SAVING, self._start.member.target() as target:
            self._write(target, step, checks, has_gpu, True, [obstacle] if obstacle else [])

    def _write(self, target: Target, step: int, checks: Dict[str, Any], has_gpu: bool, waits: bool,
               last_lacks: Optional[List[str]] = None) -> Optional[int]:
        """Returns the answer for the member, or None if finish() gives one."""
        self._transfer.background.join()
        is_last = last_lacks is not None
        begin_ns, is_under_way = time.monotonic_ns(), False
        running = self._threads.settle()
        if running is None:
            return member.SAVED_NOTHING
        with guard.COPY, undisturbed():
            copy, capture = self._state.copy(self._place.stack[-1], False)
            jobs = [each.job for each in capture.uncopyable.values() if each.has_state]
            self._jobs = jobs if None not in jobs and not self._start.doubts.are_accepted else []
            if capture.is_untimely or self._jobs and time.monotonic() < self._whole_s + _JOB_S:
                if not is_last:
                    return member.SAVED_NOTHING
                last_lacks = ["work of the script was still under way"]
            lacks = self.lacks = self._start.doubts.list_lacks(
                [*(last_lacks or ()), *omissions.describe(capture, True), *self._describe_running(running)],
                is_last)
            self._whole_s = self._whole_s if lacks else time.monotonic()
            weights = list(self._updates.weights())
            models = model.index(capture, set(map(id, weights)))
            self._start.member.send(member.WEIGHTS, data=model.mark_weights(capture, weights))
            if not self._has_frozen:
                begin_ns -= time.monotonic_ns()
                if not self._write_frozen(capture, models, bool(target.may_be_put_off)):
                    return member.SAVED_NOTHING
                begin_ns, self._has_frozen = begin_ns + time.monotonic_ns(), True
            self._start.chance.note_trainers(list(capture.frames.values()))
            blobs = list(copy.blobs)
            manifest = {"format": FORMAT, "state": copy.tree, "place": _pack(self._place.describe(), blobs),
                        "chance": self._start.chance.record, "learned": sorted(rewriting.learned),
                        **models, **checks, "lacks": lacks,
                        "given_up": [name for name, each in guard.parts.items() if each.has_failed]}
            head = json.dumps(manifest, separators=(",", ":"), check_circular=False).encode()
            self.noted_step = step
            texts = head, files.note(step, self._list_waypoints())
            updated = self._list_updated() if has_gpu else set()
            try:
                is_under_way = self._transfer.begin(target, texts, blobs, updated)
            except OSError as error:
                if error.errno not in (errno.ENOSPC, errno.EDQUOT):
                    raise
                return member.FOUND_NO_ROOM
            self._saving_ns = time.monotonic_ns() - begin_ns - self._transfer.once_ns
            for text in () if is_last else (*omissions.describe(capture, False), *files.warnings()):
                self._start.name_unsaved(text)
        if self._saving_ns is None:
            return member.SAVED_NOTHING
        if waits or not is_under_way:
            self.finish()
        return None

    def _write_frozen(self, capture: Any, models: Dict[str, Any], may_be_put_off: bool) -> bool:
        """Returns False if a thread has begun to write them. The next snapshot writes what is missing."""
        start = self._start
        unwritten = model.list_unwritten(capture, models, start.run, start.rank, start.ranks)
        is_small = sum(data.numel() for _, data in unwritten) < LARGE_BYTES
        if is_small or self._has_begun_frozen or not may_be_put_off:
            model.write_frozen(unwritten, start.run)
            return True
        self._has_begun_frozen = True
        start.member.send(member.PREPARES, code=1)
        self._transfer.background.begin(
            lambda: model.write_frozen(unwritten, start.run, self._transfer.read_beside_steps),
            lambda: start.member.send(member.PREPARES))
        return False

    def end(self) -> None:
        self.finish()
        self._transfer.background.end()
        self._spill.background.end()

    def _describe_running(self, threads: List[str]) -> List[str]:
        generators = [f"the generator with the loop {loop.site} trains by turns with another loop"
                      for loop in self._place.suspended if loop.first_step_turn is not None]
        return [*(f"{each} keeps running beside the training, and onward cannot copy where it is. A thread "
                  "comes back if it only fills a queue.Queue for the loop, or waits on one"
                  for each in threads),
                *(f"{each}, and onward cannot copy where it is. Move its variables into an object"
                  for each in generators)]

    def finish(self) -> None:
        if self._saving_ns is not None:
            cost_ns, self._saving_ns, transfer = self._saving_ns, None, self._transfer
            code = member.SAVED_NOTHING
            with guard.COPY:
                if transfer.finish():
                    code = member.SAVED_STATE if transfer.has_bytes else member.SAVED_TABLE
            self._start.member.send(member.SAVED, self._step, cost_ns + transfer.waited_ns, code,
                                    struct.pack("<Q", transfer.pinned_bytes))


def _pack(described: Dict[str, Any], blobs: List[Any]) -> Dict[str, Any]:
    """Replaces the light copies of a place by JSON, and appends their blobs."""
    def pack(copy: Optional[Copy]) -> Any:
        if not copy:
            return None
        blobs.extend(copy.blobs)
        return {"tree": copy.tree, "first": len(blobs) - len(copy.blobs), "count": len(copy.blobs)}

    for loop in described["loops"]:
        loop.update(top_copy=pack(loop["top_copy"]), head_copy=pack(loop["head_copy"]),
                    exits={key: pack(each) for key, each in loop["exits"].items()})
    return described
