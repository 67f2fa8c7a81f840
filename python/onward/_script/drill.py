"""A rank's part in `onward drill torchrun` (src/cli/drill/script_drill.c): one copy, one kill, and a
description of all variables after the last step."""
import hashlib
import json
import math
import multiprocessing
import os
import re
import signal
from typing import Any, Dict, Iterator, List, Optional, Tuple

import torch

from .._values import digests
from .._variables import fields, memory, rules
from .._variables.baseline import Baseline, Entry, describe_opaque
from .._variables.fields import is_name
from .._variables.memory import is_watched
from .._variables.rules import Kind
from . import files, output

_KILL_AFTER_STEPS = 3
_TIMES = re.compile(r"(?<![a-z])(time|elapsed|eta|speed|seconds|duration|t0|t1|dt|tic|toc)(?![a-z])[^.]*$")
_CHILDREN = re.compile(r"\._(?:modules|parameters|buffers)\['([^']*)'\]")


def _checksum(value: Any) -> str:
    return hashlib.blake2b(repr(value).encode(errors="replace"), digest_size=8).hexdigest()


def _describe_numbers(numbers: Any) -> Tuple[str, Optional[float]]:
    data = numbers.detach().contiguous().view(-1).view(torch.uint8) if torch.is_tensor(numbers) else \
        memory.array_bytes(numbers)
    norm = digests.digest(numbers)[2]
    return memory.checksum(data.clone()), norm if math.isfinite(norm) else None


def _describe(entry: Entry, name: str) -> Iterator[Tuple[str, Tuple[str, Optional[float]]]]:
    value = entry.get() if entry.parent else None
    if entry.kind is Kind.TENSOR and entry.mark and value.untyped_storage().nbytes() or \
            entry.kind is Kind.ARRAY and is_watched(value):
        yield name, _describe_numbers(value)
    elif entry.kind is Kind.OPAQUE:
        yield name, (_checksum(describe_opaque(value)), None)
    elif entry.kind is Kind.CALLS and not hasattr(value, "fileno"):
        yield name, (_checksum(digests.digest(rules.calls_row(type(value)).get(value))), None)
    if entry.items and not entry.items.keys:
        yield name, (_checksum([each for each in entry.items.held if is_name(each)]), None)
    for contents, form in ((entry.fields, "{}.{}"), (entry.items, "{}[{!r}]")):
        for key, held in zip(contents.keys or (), contents.held) if contents else ():
            if is_name(key) and type(held) is not Entry and (is_name(held) or type(held) is not int):
                yield form.format(name, key), (_checksum(held), None)


def _describe_all(baseline: Baseline) -> Dict[str, Tuple[str, Optional[float]]]:
    found: Dict[str, Tuple[str, Optional[float]]] = {}
    for entry in (*(each for name, each in baseline.roots.items() if ":" in name), *baseline.entries):
        root = entry
        while root.parent:
            root = root.parent
        scope = root.step[1].rpartition(":")[2]
        if not entry.parent or entry.get() is not fields.ABSENT:
            found.update(_describe(entry, f"{scope}.{entry.name()}" if entry.parent else scope))
    return {_CHILDREN.sub(r".\1", name).replace("__main__.", ""): each for name, each in found.items()
            if not _TIMES.search(name)}


class Drill:
    def __init__(self, plan: str, start: Any) -> None:
        self._saved_step, self._last_step = map(int, plan.split())
        self._start, self._is_restored = start, start.member.restored_step > 0
        self._kill_step: Optional[int] = None
        self._first: Dict[str, Any] = {}

    def note_first_step(self, baseline: Baseline) -> None:
        self._first = _describe_all(baseline)

    def may_save(self, step: int) -> bool:
        return 0 < self._saved_step <= step < self._last_step - _KILL_AFTER_STEPS and not self._is_restored \
            and self._kill_step is None

    def note_saved(self, step: int) -> None:
        self._kill_step = step + _KILL_AFTER_STEPS

    def end_step(self, step: int, walk: Any) -> None:
        """`walk` returns a new baseline."""
        if step == self._kill_step and self._start.rank == 0:
            os.kill(os.getpid(), signal.SIGKILL)
        if step < self._last_step:
            return
        variables: Dict[str, List[Any]] = {name: [*each, self._first.get(name, ("",))[0] != each[0]]
                                           for name, each in _describe_all(walk()).items()}
        with open(self._start.own_file("variables"), "w") as file:
            json.dump({"is_restored": self._is_restored, "variables": variables}, file)
        files.flush()
        output.flush()
        # The answer comes once all ranks have ended `step`.
        self._start.member.end_step(step + 1, 0, False, None)
        for child in multiprocessing.active_children():
            child.kill()
        os._exit(0)
