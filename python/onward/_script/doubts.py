"""Decides what follows if onward knows that a restore may be wrong (doc/developers/check.md, "Doubts").

A log line protects nobody, since nobody reads the log of a job that has completed. So each such doubt ends
the task, with all of its state, unless the user has accepted it.
"""
import ctypes
import os
import zlib
from typing import Any, Dict, Iterable, List

from .._runtime import doubt_file
from . import clocks, member, notes

ACCEPTANCE = "ONWARD_UNCHECKED=1"
_MOST_LACKS = 8
_M_PERTURB = -6  # With this option of mallopt(), the C library fills all new memory.


def describe_constant(name: str) -> str:
    return f"{name[-120:]} has other values than in the first start, although the training has not changed it"


def _fill_new_memory(byte: int) -> None:
    getattr(ctypes.CDLL(None), "mallopt", lambda *_: 0)(_M_PERTURB, byte)


class Doubts:
    """`start` is the Start of this rank."""

    def __init__(self, start: Any) -> None:
        self.has_other_first_data = False  # The repeated step 1 has had other data.
        self._start = start
        self._lasting: Dict[str, None] = {}
        self._attempt: Dict[str, str] = {}  # the checksums of the other constants in the start before

    @property
    def are_accepted(self) -> bool:
        return bool(self._start.member.facts["is_unchecked"])

    def begin_setup(self) -> None:
        """Memory that nothing has filled, as that of torch.empty(), must not agree between two attempts."""
        self._attempt = notes.read(self._start.own_file("other_constants")) or {}
        if self._attempt:
            _fill_new_memory(0x5a)

    def _tell_lack(self, text: str) -> None:
        self._start.name_unsaved(text if self.are_accepted else
                                 f"{text}. Until then a failure ends the task, unless it has {ACCEPTANCE}")

    def lack(self, text: str) -> None:
        """All further copies of this start lack what the text names."""
        self._lasting[text] = None
        self._tell_lack(text)

    def list_lacks(self, texts: Iterable[str], is_silent: bool = False) -> List[str]:
        """Returns all that a copy lacks, for its manifest. `texts` hold only for that copy."""
        texts = list(texts)
        for text in () if is_silent else texts:
            self._tell_lack(text)
        return [*texts, *self._lasting][:_MOST_LACKS]

    def admit(self, manifest: Dict[str, Any]) -> None:
        """Call this before the restore changes any file."""
        for text in manifest.get("lacks", ()):
            self.refuse(f"the saved state is incomplete: {text}")

    def record(self, text: str) -> None:
        """It is too late to refuse. The training goes on, and the task does not end with status 0."""
        doubt_file.write(self._start.run, text)
        self._start.warn(text)

    def record_unless_timed(self, text: str) -> None:
        """As record(), for repeated steps that differ. With the clock, they differ without onward too."""
        (self._start.warn if clocks.was_read else self.record)(text)

    def list_drawn(self, constants: Dict[str, Any]) -> List[str]:
        """Gets the bytes of the small constants that differ after a person's resume. A second start repeats
        an edit. It does not repeat a value that the setup draws without a seed, as a split of the data."""
        if not constants:
            return []
        path, edition = self._start.own_file("edited_constants"), self._start.edition
        checksums = {name: zlib.crc32(bytes(data.tolist())) for name, data in constants.items()}
        attempt = notes.read(path)
        if not attempt or attempt[0] != edition:
            notes.write(path, attempt := [edition, checksums])
            self._start.start_again(f"{describe_constant(next(iter(checksums)))}: the script starts once "
                                    "more, to tell an edit from chance")
        return [name for name, checksum in checksums.items() if attempt[1].get(name) != checksum]

    def judge_constants(self, checksums: Dict[str, str]) -> None:
        """Gets the constants that differ from the first start's, and that no copy has. Two starts that agree
        on one have other inputs, unless a person's edit or another platform explains that."""
        start, shared = self._start, os.path.join(self._start.run, "script")
        attempt_path = start.own_file("other_constants")
        varying_path = os.path.join(shared, "constants_vary")
        if self._attempt:
            _fill_new_memory(0)
            notes.remove(attempt_path)
        if not checksums:
            return
        varying = notes.read(varying_path) or []
        is_explained = self.are_accepted or start.may_be_edited \
            or notes.read(os.path.join(shared, "has_other_platform"))
        suspects = [] if is_explained else [each for each in checksums if each not in varying]
        if suspects and not self._attempt and not self.has_other_first_data:
            notes.write(attempt_path, checksums)
            start.start_again(f"{describe_constant(suspects[0])}: the script starts once more, to see "
                              "whether it varies by itself")
        for name, checksum in checksums.items():
            is_proof = self.has_other_first_data \
                or name in suspects and (name, checksum) in self._attempt.items()
            (self.refuse if is_proof else start.warn)(describe_constant(name))
        if suspects:
            notes.write(varying_path, varying + suspects)

    def refuse(self, text: str) -> None:
        """Returns only if the user has accepted an inexact restore."""
        if self.are_accepted:
            self._start.warn(text)
            return
        self._start.member.say(member.DIFFERS, text, member.REFUSAL)
        self._start.member.await_end()
