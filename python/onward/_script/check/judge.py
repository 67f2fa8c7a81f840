"""Decides what follows if a repeated step differs from its fingerprint (doc/developers/check.md).

A difference is a *suspicion* if step 1 has repeated in that aspect, and nothing has drifted since the
restore. The task then restores once more. Two attempts that agree with each other are a *proof*. Two careful
attempts that disagree show only that the script varies.
"""
import itertools
import math
import os
from typing import Any, Dict, List, Optional, Set, Tuple

import torch

from ..._torch import torch_private
from .. import files, guard, member, notes
from .fingerprints import Collector, Fingerprint

# For each aspect: its name, the words for a difference, and the aspects that cannot repeat without it.
_ASPECTS = {
    "indices": ("indices", "its sampler draws other indices", ("batch", "loss", "weights")),
    "batch": ("batches", "it has another batch", ("loss", "weights")),
    "rate": ("learning rates", "its learning rate is {new.rate:.9g}, and was {old.rate:.9g}", ("weights",)),
    "loss": ("losses", "its loss is {new.loss:.9g}, and was {old.loss:.9g}", ("weights",)),
    "weights": ("weights", "its weights or its optimizer's state have other values", ()),
}
# How far rounding can move a loss, with the same kernels and with others.
_SAME_KERNELS, _ROUNDED_DATA, _OTHER_KERNELS = 1e-5, 1e-4, 2e-2
_AGREEMENT = 1e-3  # Two attempts agree if their losses are closer than this share of their difference.


def _is_known(aspect: str, fingerprint: Fingerprint) -> bool:
    value = getattr(fingerprint, aspect)
    return value != 0 if aspect == "weights" else not math.isnan(value)


def find_differences(old: Fingerprint, new: Fingerprint) -> Dict[str, str]:
    return {aspect: text.format(old=old, new=new) for aspect, (_, text, _) in _ASPECTS.items()
            if getattr(old, aspect) != getattr(new, aspect)
            and _is_known(aspect, old) and _is_known(aspect, new)}


def _distance(old: Fingerprint, new: Fingerprint) -> float:
    """The relative difference of the losses; 0 if one is unknown."""
    if "loss" not in find_differences(old, new):
        return 0.0
    distance = abs(old.loss - new.loss) / max(abs(old.loss), abs(new.loss), 1e-3)
    return distance if math.isfinite(distance) else 1.0


def _has_other_data(old: Fingerprint, new: Fingerprint, rounding: float, has_other_outline: bool) -> bool:
    """Other indices alone come from a loader that draws further ahead, and another batch alone may come from
    rounding. An edited rate may reach a step's last loss."""
    found, distance = find_differences(old, new), _distance(old, new)
    signs = sum(("indices" in found, "batch" in found))
    if signs:
        has_other_gradient = not distance and "weights" in found and "rate" not in found
        return signs + has_other_outline > 1 or distance > _ROUNDED_DATA or has_other_gradient
    return distance > (0 if has_other_outline else rounding) and "rate" not in found


def _agree(old: Fingerprint, one: Fingerprint, other: Fingerprint, ignored: Set[str]) -> bool:
    """Whether two attempts differ from `old` in the same way. Kernels may vary in the last digits."""
    apart = find_differences(one, other).keys() - ignored
    is_rounding = apart <= {"loss", "weights"} and _distance(one, other) < _AGREEMENT * _distance(old, one)
    return one.step == other.step and (not apart or is_rounding)


def _describe_platform(has_peers: bool) -> List[Any]:
    """Returns what chooses the kernels, apart from the script. NCCL orders its sums by the hosts' links."""
    with files.suspended(), open("/proc/cpuinfo", errors="replace") as file:
        processor = [line for line in itertools.takewhile(str.strip, file)
                     if line.startswith(("model", "flags", "Features", "CPU part"))]
    gpu = torch.cuda.is_initialized() and [torch.cuda.get_device_name(), has_peers and os.uname().nodename]
    return [torch.__version__, torch.get_num_threads(), processor, gpu]


class Judge:
    """`start` is the Start of this rank."""

    def __init__(self, start: Any, collector: Collector) -> None:
        self.has_drifted = False  # The state may differ from that of the records, through no restore's fault.
        self._start, self._facts, self._collector = start, start.member.facts, collector
        self._varying: Set[str] = set()
        self._had_rounded = False  # The loss of step 1 has differed in its last digits.
        self._has_other_first_rate = False
        self._repeated_rates: List[Tuple[float, float]] = []  # as recorded, and as they are now
        self._attempt_path, self._first_attempt_path = map(start.own_file, ("attempt", "first_attempt"))
        self._varies_path, self._platforms_path = map(self._shared_note, ("varies", "has_other_platform"))
        if not self._facts["is_careful"]:
            notes.remove(self._attempt_path)

    def _shared_note(self, name: str) -> str:
        return os.path.join(self._start.run, "script", name)

    @guard.CHECK.guarded
    def note_platform(self) -> None:
        """Call this before the first gradient, which carries one rank's kernels to all others."""
        path, platform = self._start.own_file("platform"), _describe_platform(self._start.ranks > 1)
        if notes.read(path) != platform:
            if self._start.manifest:
                notes.write(self._platforms_path, True)
            notes.write(path, platform)

    def _may_change_kernels(self) -> bool:
        """A GPU's libraries and the compiler choose their kernels by what the process has computed before,
        unless the script has ruled that out."""
        if not self._collector.has_gpu or torch_private.has_compiled():
            return torch_private.has_compiled()
        return not torch.are_deterministic_algorithms_enabled() or torch.backends.cudnn.benchmark \
            or torch.is_deterministic_algorithms_warn_only_enabled() or os.path.exists(self._platforms_path)

    def compare_first_step(self, old: Fingerprint, new: Fingerprint, other_value: Optional[str]) -> None:
        """Nothing has been restored yet. So the setup has made other data, or the script varies by itself.
        `other_value` tells of a difference in the outline."""
        found, may_change_kernels = find_differences(old, new), self._may_change_kernels()
        rounding = _OTHER_KERNELS if may_change_kernels else _ROUNDED_DATA
        if _has_other_data(old, new, rounding, bool(other_value)):
            self._start.doubts.has_other_first_data = True
            if other_value or self._repeats_first_step(old, new, "first_step_varies"):
                self._start.doubts.refuse(
                    "the script's first step differs from that of the saved training, as after a change of "
                    f"its data, batch size, seed or loss: {other_value or next(iter(found.values()))}")
        elif found.keys() & {"loss", "weights"} and not self._start.may_be_edited and not may_change_kernels \
                and not notes.read(self._platforms_path):
            if self._repeats_first_step(old, new, "first_bits_vary"):
                self._start.doubts.refuse(
                    "the script's first step differs from that of the saved training, as after a change of a "
                    f"linked or private file, or of an installed package: {next(iter(found.values()))}")
        else:
            notes.remove(self._first_attempt_path)
        self._varying = {each for aspect in found for each in (aspect, *_ASPECTS[aspect][2])}
        self._had_rounded = 0 < _distance(old, new) < _SAME_KERNELS
        self._has_other_first_rate = "rate" in found and new.rate != 0
        if found:
            lost = [name for aspect, (name, _, _) in _ASPECTS.items() if aspect in self._varying]
            later = "" if "loss" in self._varying else ", and compares only the first loss behind it"
            self._start.warn(f"the script has other {lost[0]} when it repeats its step 1, before anything is "
                             f"restored. So onward cannot compare {', '.join(lost)} after a restore{later}")

    def _repeats_first_step(self, old: Fingerprint, new: Fingerprint, noise: str) -> bool:
        """Whether two starts have the same other step 1. Does not return in the first of those starts.
        The note `noise` spares later starts the attempt."""
        if self._start.doubts.are_accepted or notes.read(self._shared_note(noise)):
            return False
        edition, *before = notes.read(self._first_attempt_path) or [None]
        if edition != self._start.edition:
            notes.write(self._first_attempt_path, [self._start.edition, *new])
            self._start.start_again("the script's first step differs from that of the saved training: the "
                                    "script starts once more, to see whether it varies by itself")
        if _agree(old, Fingerprint(*before), new, set()):
            return True
        notes.write(self._shared_note(noise), True)
        notes.remove(self._first_attempt_path)
        return False

    def expect_new_rate(self) -> None:
        self._varying |= {"rate", "weights"}
        self._has_other_first_rate = False

    def end_repeating(self) -> None:
        """A script may compute its rate from the last one in its own code, where no edit reaches."""
        rates = self._repeated_rates
        if self._has_other_first_rate and rates and all(old == new for old, new in rates):
            self._start.doubts.refuse("the script has another learning rate in its first step, but the saved "
                                      f"state keeps the rate {rates[-1][0]:.6g}: that edit has no effect")

    def compare(self, old: Fingerprint, new: Fingerprint) -> None:
        """Does not return after a suspicion or a proof."""
        self._repeated_rates.append((old.rate, new.rate))
        found, distance = find_differences(old, new), _distance(old, new)
        held = {aspect: text for aspect, text in found.items() if aspect not in self._varying}
        difference = f"rank {self._start.rank} does not repeat step {new.step}: " + \
            next(iter((held or found).values()), "")
        may_change_kernels = self._may_change_kernels()
        is_exact = not self._varying and not may_change_kernels
        rounding = _OTHER_KERNELS if may_change_kernels or self.has_drifted else _SAME_KERNELS
        if not held and (self.has_drifted or not self._had_rounded or distance <= _OTHER_KERNELS):
            pass
        elif not is_exact and held.keys() <= {"loss", "weights"} and distance <= rounding:
            if not self.has_drifted:
                self._start.warn("the repeated steps agree up to rounding, and not to the bit: some kernels "
                                 "vary")
        elif self.has_drifted:
            self._go_on_without_proof(difference, "the steps before it have varied")
        elif not old.start and "batch" in held:
            self._go_on_without_proof(difference, "an earlier release did not save loading processes")
        elif self._start.doubts.are_accepted:
            self._give_up(difference)
        else:
            weights = self._collector.sum_weights() if is_exact else 0
            self._suspect(old, new._replace(weights=weights), difference)
        self.has_drifted |= bool(found or self._varying)
        if self._varying:
            self._varying.add("loss")

    def _give_up(self, warning: str) -> None:
        self._start.warn(warning)
        self._varying = set(_ASPECTS)

    def _go_on_without_proof(self, difference: str, reason: str) -> None:
        self._give_up(f"{difference}. That proves no wrong restore, since {reason}. The task goes on")

    def _suspect(self, old: Fingerprint, new: Fingerprint, difference: str) -> None:
        attempt = {"from": self._start.member.restored_step, "is_careful": self._facts["is_careful"],
                   "new": new}
        before = notes.read(self._attempt_path)
        before = before if before and before["from"] == attempt["from"] and "new" in before else {}
        is_proof = bool(before) and _agree(old, Fingerprint(*before["new"]), new, self._varying - {"loss"})
        if before.get("is_careful") and not is_proof:
            notes.write(self._varies_path, new.step)
        if notes.read(self._varies_path):
            self._give_up("the script varies by itself after its step 1: two restores of one state have "
                          "computed different steps. So onward cannot check a restore, and the task goes on")
            return
        notes.write(self._attempt_path, attempt)
        self._start.member.say(member.DIFFERS, difference, member.PROOF if is_proof else member.SUSPICION)
        self._start.member.await_end()
