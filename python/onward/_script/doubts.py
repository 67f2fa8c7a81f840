"""Decides what follows if onward knows that a restore may be wrong (doc/developers/check.md, "Doubts").

A log line protects nobody, since nobody reads the log of a job that has completed. So each such doubt ends
the task, with all of its state, unless the user has accepted it.
"""
from typing import Any, Dict, Iterable, List

from .._runtime import doubt_file
from . import clocks, member

ACCEPTANCE = "ONWARD_UNCHECKED=1"
_MOST_LACKS = 8


class Doubts:
    """`start` is the Start of this rank."""

    def __init__(self, start: Any) -> None:
        self.has_other_first_data = False  # The repeated step 1 has had other data.
        self._start = start
        self._lasting: Dict[str, None] = {}

    @property
    def are_accepted(self) -> bool:
        return bool(self._start.member.facts["is_unchecked"])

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

    def find_other_constant(self, name: str) -> None:
        """Memory that nothing has filled differs too, so only other data in step 1 prove a harm."""
        (self.refuse if self.has_other_first_data else self._start.warn)(
            f"{name[-120:]} has other values than in the first start, although the training has not "
            "changed it")

    def refuse(self, text: str) -> None:
        """Returns only if the user has accepted an inexact restore."""
        if self.are_accepted:
            self._start.warn(text)
            return
        self._start.member.say(member.DIFFERS, text, member.REFUSAL)
        self._start.member.await_end()
