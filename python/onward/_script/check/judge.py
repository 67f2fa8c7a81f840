"""Decides what follows if a repeated step differs from its fingerprint (doc/developers/check.md).

A difference is a *doubt* if step 1 has repeated in that aspect, and nothing has drifted since the restore.
The task then restores once more. Two attempts that agree with each other are a *proof*. Two careful attempts
that disagree show only that the script varies.
"""
import math
import os
from typing import Any, Callable, Dict, Set

from ..._torch import torch_private
from .. import member, notes
from .fingerprints import Fingerprint

# For each aspect: its name, the words for a difference, and the aspects that cannot repeat without it.
_ASPECTS = {
    "indices": ("indices", "its sampler draws other indices", ("batch", "loss", "weights")),
    "batch": ("batches", "it has another batch", ("loss", "weights")),
    "rate": ("learning rates", "its learning rate is {new.rate:.9g}, and was {old.rate:.9g}", ("weights",)),
    "loss": ("losses", "its loss is {new.loss:.9g}, and was {old.loss:.9g}", ("weights",)),
    "weights": ("weights", "its weights or its optimizer's state have other values", ()),
}
# How far rounding can move a loss, with the same kernels and with others.
_SAME_KERNELS, _OTHER_KERNELS = 1e-5, 2e-2


def _is_known(aspect: str, fingerprint: Fingerprint) -> bool:
    value = getattr(fingerprint, aspect)
    return value != 0 if aspect == "weights" else not math.isnan(value)


def _find_differences(old: Fingerprint, new: Fingerprint) -> Dict[str, str]:
    return {aspect: text.format(old=old, new=new) for aspect, (_, text, _) in _ASPECTS.items()
            if getattr(old, aspect) != getattr(new, aspect)
            and _is_known(aspect, old) and _is_known(aspect, new)}


def _distance(old: Fingerprint, new: Fingerprint) -> float:
    """The relative difference of the losses; 0 if one is unknown."""
    if "loss" not in _find_differences(old, new):
        return 0.0
    distance = abs(old.loss - new.loss) / max(abs(old.loss), abs(new.loss), 1e-3)
    return distance if math.isfinite(distance) else 1.0


class Judge:
    """`start` is the Start of this rank."""

    def __init__(self, start: Any, sum_weights: Callable[[], int]) -> None:
        self.has_drifted = False  # The state may differ from that of the records, through no restore's fault.
        self._start, self._facts, self._sum_weights = start, start.member.facts, sum_weights
        self._varying: Set[str] = set()
        self._had_rounded = False  # The loss of step 1 has differed in its last digits.
        self._attempt_path = start.own_file("attempt")
        self._varies_path = os.path.join(start.run, "script", "varies")
        if not self._facts["is_careful"]:
            notes.remove(self._attempt_path)

    def compare_first_step(self, old: Fingerprint, new: Fingerprint, has_same_draws: bool) -> None:
        """Nothing has been restored yet, so a difference says only how exactly the script repeats itself."""
        found = _find_differences(old, new)
        if found or not has_same_draws:
            self._start.doubt_setup()
        self._varying = {each for aspect in found for each in (aspect, *_ASPECTS[aspect][2])}
        self._had_rounded = 0 < _distance(old, new) < _SAME_KERNELS
        if found:
            lost = [name for aspect, (name, _, _) in _ASPECTS.items() if aspect in self._varying]
            later = "" if "loss" in self._varying else ", and compares only the first loss behind it"
            if "rate" in found:
                later += ". If you have edited the rate, print it: StepLR and its like keep the saved one"
            self._start.warn(f"the script has other {lost[0]} when it repeats its step 1, before anything is "
                             f"restored. So onward cannot compare {', '.join(lost)} after a restore{later}")

    def compare(self, old: Fingerprint, new: Fingerprint, has_gpu: bool) -> None:
        """Does not return after a doubt or a proof."""
        found, distance = _find_differences(old, new), _distance(old, new)
        held = {aspect: text for aspect, text in found.items() if aspect not in self._varying}
        difference = f"rank {self._start.rank} does not repeat step {new.step}: " + \
            next(iter((held or found).values()), "")
        # A GPU's libraries and the compiler choose their kernels by what the process has computed before.
        may_change_kernels = has_gpu or torch_private.has_compiled()
        is_exact = not self._varying and not may_change_kernels
        rounding = _OTHER_KERNELS if may_change_kernels or self.has_drifted else _SAME_KERNELS
        if not held:
            if not self.has_drifted and self._had_rounded and distance > _OTHER_KERNELS:
                self._go_on_without_proof(difference, "the loss of step 1 has varied too, if only slightly")
        elif not is_exact and held.keys() <= {"loss", "weights"} and distance <= rounding:
            if not self.has_drifted:
                self._start.warn("the repeated steps agree up to rounding, and not to the bit: some kernels "
                                 "vary")
        elif self.has_drifted:
            self._go_on_without_proof(difference, "the steps before it have varied")
        elif not old.start and "batch" in held:
            self._go_on_without_proof(difference, "an earlier release did not save loading processes")
        elif self._facts["is_unchecked"]:
            self._give_up(difference)
        else:
            self._doubt(new._replace(weights=self._sum_weights() if is_exact else 0), difference)
        self.has_drifted |= bool(found or self._varying)
        if self._varying:
            self._varying.add("loss")

    def _give_up(self, warning: str) -> None:
        self._start.warn(warning)
        self._varying = set(_ASPECTS)

    def _go_on_without_proof(self, difference: str, reason: str) -> None:
        self._give_up(f"{difference}. That proves no wrong restore, since {reason}. The task goes on")

    def _doubt(self, new: Fingerprint, difference: str) -> None:
        got = repr([new.step, *(getattr(new, each) for each in _ASPECTS if each not in self._varying)])
        attempt = {"from": self._start.member.restored_step, "is_careful": self._facts["is_careful"],
                   "got": got}
        before = notes.read(self._attempt_path)
        before = before if before and before["from"] == attempt["from"] else {}
        is_proof = before.get("got") == got
        if before.get("is_careful") and not is_proof:
            notes.write(self._varies_path, new.step)
        if notes.read(self._varies_path):
            self._give_up("the script varies by itself after its step 1: two restores of one state have "
                          "computed different steps. So onward cannot check a restore, and the task goes on")
            return
        notes.write(self._attempt_path, attempt)
        self._start.member.say(member.DIFFERS, difference, int(not is_proof))
        self._start.member.await_end()
