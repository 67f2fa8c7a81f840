"""A second opinion on the numbers of task.split(): other workers compute the same parts again.

In a *pass* each part is computed once. A *shifted* pass computes part p + shift in the place of part p, so on
another worker. A shifted pass adds in another order, so its total is dropped.
The last pass of a split() is never shifted. A newcomer's first split() has such passes, too: its *proof*.

Bits prove a fault only where kernels repeat. A kernel may add in varying order, and a process may choose its
kernels by timing them. Only a gradient's norm can then outvote a worker.
"""
import contextlib
import functools
import os
import socket
import sys
import zlib
from typing import Any, Generator, List, Optional, Sequence, Set, Tuple

from .._runtime import evidence, injected
from .._runtime.doubts import Doubts
from .._runtime.member import Member
from .._sums.summand import Summand
from .._values import digests
from . import vote
from .steps import Steps

Results = List[vote.Result]
Plan = Generator[int, Results, None]  # yields the shift of each pass, and gets its results
# What a worker knows. A newcomer knows none of it.
_HAS_COPY, _IS_RANDOM, _WAS_NOT_FINITE, _HAS_KEPT_UP, _TUNES, _VARIES = 1, 2, 4, 8, 16, 32
_IS_NEW = 64  # The worker has got its state from the others, and has yet to prove itself.
_UPDATES = 4


@functools.lru_cache(maxsize=None)
def _describe_processor() -> int:
    torch = sys.modules.get("torch")
    with open("/proc/cpuinfo") as file:
        lines = [each for each in file.read(16384).partition("\n\n")[0].splitlines()
                 if each.startswith(("model", "flags", "Features", "CPU part"))]
    gpu = torch and torch.cuda.is_initialized() and torch.cuda.get_device_name()
    return zlib.crc32(repr((lines, gpu, torch and torch.get_num_threads())).encode())


def _may_tune_kernels() -> bool:
    """cuDNN, Triton and torch.compile do."""
    torch = sys.modules.get("torch")
    if not torch:
        return False
    from .._torch import torch_private
    return bool(torch.cuda.is_initialized() or torch.backends.cudnn.benchmark or torch_private.has_compiled())


class Audit:
    """Decides which passes a split() has, and removes the workers that they outvote."""

    def __init__(self, member: Member, steps: Steps, doubts: Doubts) -> None:
        self._member, self._runtime, self._steps, self._doubts = member, member.runtime, steps, doubts
        self._host = zlib.crc32(socket.gethostname().encode())
        self._worker = int.from_bytes(os.urandom(7), "little")
        self.shift = 0
        self.compares = False
        self._knowledge = self._splits = 0
        self._told: Sequence[Any] = ()
        self._plan = self._check_finite([])

    def begin(self) -> None:
        """Is called before the first pass of a split()."""
        self.compares = self._steps.rollback.is_audit_due()
        self._steps.rollback.is_unchecked = not self.compares
        self._splits += 1
        self._plan = self._make_plan()
        self.shift = next(self._plan)

    def testify(self, summand: Summand, has_weight: bool) -> Tuple[Any, ...]:
        """Describes the part that has just run, for its note."""
        knowledge = self._knowledge | _HAS_COPY * self._steps.rollback.has_copy()
        knowledge |= _IS_NEW * self._steps.is_new
        if not self.compares:
            return knowledge, self._host, self._worker
        knowledge |= _TUNES * _may_tune_kernels()
        checksum, norm = summand.fingerprint() if has_weight else (0, 0.0)
        if injected.WRONG in injected.received:  # A rehearsal must not spoil the model.
            checksum, norm = checksum + 1, norm * 2
        return knowledge, self._host, self._worker, checksum, norm, _describe_processor()

    def note_equal_weights(self) -> None:
        """After some updates of its own, that shows that this worker lacks none of the program's state."""
        self._knowledge |= _HAS_KEPT_UP * (self._splits > _UPDATES)

    def outvotes_weights(self, told: Sequence[Any]) -> bool:
        """Removes the one worker whose weights differ. False: the program is the more likely cause."""
        self._told, runtime = told, self._runtime
        workers = {each.testimony[2]: each for each in told if len(each.checks) > 1}
        odd = vote.odd_one({key: each.checks[1] for key, each in workers.items()}, digests.differ)
        if odd is None or not workers[odd].testimony[0] & _HAS_KEPT_UP or not self._steps.rollback.is_on:
            return False
        is_repeated = odd == self._worker and evidence.has_failed_alike(
            runtime.directory, f"{self._member.step} weights", None, 1)
        if runtime.sum_over_workers(1, lambda: [is_repeated]) != [0]:
            evidence.give(runtime.directory, "program", self._member.step, "")
            return False
        self._remove(vote.Verdict({odd}))
        return True

    def wants_pass(self, told: Sequence[Any]) -> bool:
        """Takes the notes of a pass. True: all parts have to be computed again, with `shift`."""
        self._told = told
        is_skipped = any(each.skips for each in told)
        try:
            self.shift = self._plan.send([vote.Result(each.is_finite or is_skipped, *each.testimony[1:])
                                          for each in told])
        except StopIteration:
            return False
        return True

    def _is_known(self, fact: int, without: Any = ()) -> bool:
        return any(each.testimony[0] & fact and each.testimony[2] not in without for each in self._told)

    def _make_plan(self) -> Plan:
        is_due = self.compares
        shift = (self._member.parts // 2 | 1) * is_due  # FSDP2 deals in turns, so the shift is odd.
        results = yield shift
        new = {each.testimony[2] for each in self._told if each.testimony[0] & _IS_NEW}
        if new and any(each.worker not in new for each in results):
            results = yield from self._prove(new)
            results = (yield shift) if is_due else results
        else:  # Newcomers without any older worker have nobody to compare with.
            self._steps.is_new &= self._worker not in new
        results = (yield from self._compare(results)) if is_due else results
        self.compares = False
        if self._runtime.is_launched:
            yield from self._check_finite(results)

    def _prove(self, new: Set[int]) -> Generator[int, Results, Results]:
        """Each worker computes a part of its neighbour. Newcomers with other numbers end here."""
        def find_disputed(passes: vote.Passes) -> Set[int]:
            do_bits_count = not self._is_known(_TUNES | _VARIES)
            return {*vote.disputed_parts(passes, by_norms=True), *vote.disputed_parts(passes) * do_bits_count}

        def find_newcomers(parts: Set[int]) -> Set[int]:
            return new & {each[part].worker for each in passes for part in parts}

        self.compares, passes = True, []
        passes += [(yield 1), (yield 0)]
        if find_newcomers(find_disputed(passes)):
            passes += [(yield 1), (yield 0)]
            if not find_disputed(passes[::2]) and not find_disputed(passes[1::2]):
                if self._worker in new:
                    evidence.note_dismissal(self._runtime.directory)
                    self._runtime.retire(
                        "it computes other numbers than the workers that it has joined; expected a setup "
                        "that is the same in each process, without clock, host or unseeded generator")
                return (yield 0)
            if [each.worker for each in passes[1]] != [each.worker for each in passes[3]]:
                return (yield from self._prove(new))  # Another lineup has computed the repetition.
            if self._runtime.role.rank == 0:
                self._doubts.warn("a new worker cannot be checked: the program does not repeat its bits")
        moved = {part for part, (one, other) in enumerate(zip(*passes[:2])) if one.worker != other.worker}
        self._steps.is_new &= self._worker not in find_newcomers(moved)
        return passes[-1]

    def _compare(self, shifted: Results) -> Generator[int, Results, Results]:
        parts = range(self._member.parts)
        passes = [shifted, (yield 0)]
        has_moved = any(one.worker != other.worker for one, other in zip(*passes))
        is_alone, by_norms = len({each.worker for each in passes[1]}) == 1, self._is_known(_VARIES)
        if (has_moved or is_alone) and not vote.disputed_parts(passes, by_norms):
            return passes[1]
        if self._is_known(_IS_RANDOM):
            self._steps.rollback.note_unjudged()
            return passes[1]
        disputed = vote.disputed_parts(passes, by_norms)
        passes.append((yield vote.best_shift(passes, passes[1], disputed or parts)))
        passes.append((yield 0))
        do_bits_count = not by_norms and not self._is_known(_TUNES)
        if verdict := do_bits_count and vote.outvote(passes) or vote.outvote(passes, by_norms=True):
            self._remove(verdict)
            return (yield 0)
        if vote.disputed_parts(passes, by_norms=True):
            self._tell_undecided(is_random=bool(vote.disputed_parts(passes[1::2], by_norms=True)))
        elif do_bits_count and vote.disputed_parts(passes) and not vote.disputed_parts(passes[1::2]):
            self._tell_undecided(is_random=False)
        elif vote.disputed_parts(passes) and not by_norms:
            self._tell_varying()
        return passes[-1]

    def _check_finite(self, results: Results) -> Plan:
        """A training that has diverged is not asked again in each step."""
        for _ in range(0 if self._is_known(_WAS_NOT_FINITE) else len(results)):
            bad = vote.first_not_finite(results)
            if not bad:
                break
            again = yield vote.best_shift([results], results, bad)
            cured = [part for part in bad if again[part].is_finite]
            workers = {results[part].worker for part in cured}
            if self._worker in workers and any(each.worker not in workers for each in again):
                text = "a gradient was not finite, and was finite when it was computed again"
                evidence.give(self._runtime.directory, "failure", self._member.step, text, is_of_gpu=True)
                self._runtime.drop_out(text)
            results = again if self.shift == 0 and len(workers) < 2 else (yield 0)
            if not cured:
                break
        self._knowledge &= ~_WAS_NOT_FINITE
        self._knowledge |= _WAS_NOT_FINITE * (not all(each.is_finite for each in results))

    def _remove(self, verdict: vote.Verdict) -> None:
        text: Optional[str] = None
        if self._worker in verdict.workers:
            text = f"it computed wrong bits in step {self._member.step}, by the vote of two others"
            evidence.give(self._runtime.directory, "proof" if verdict.is_lasting else "failure",
                          self._member.step, text, is_of_gpu=True)
        self._steps.rollback.begin(self._is_known(_HAS_COPY, without=verdict.workers), text)

    def _tell_varying(self) -> None:
        self._knowledge |= _VARIES
        if self._runtime.role.rank == 0:
            self._doubts.warn("--verify: the kernels are not deterministic, so onward now compares the "
                              f"norms of gradients, and finds a fault of over {vote.NORM_TOLERANCE:.0%}")

    def _tell_undecided(self, is_random: bool) -> None:
        self._steps.rollback.note_unjudged()
        self._knowledge |= _IS_RANDOM * is_random
        text = f"--verify: a part of step {self._member.step} gave other bits when it was computed again"
        if self._steps.sharded and self._runtime.setting("verify").isdigit():
            raise RuntimeError(f"{text}, and no single worker is at fault; expected three workers, and a "
                               "part that repeats")
        with contextlib.suppress(OSError):  # Another worker has told it.
            evidence.claim(self._runtime.directory, "random" if is_random else "undecided", {})
            if is_random:
                self._doubts.warn(f"{text}. The program is not deterministic, so wrong bits cannot be found")
            else:
                self._doubts.record(f"{text} by another worker, and no majority shows which is right")
