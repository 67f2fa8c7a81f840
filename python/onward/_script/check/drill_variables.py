"""Describes all variables of a script, so that the drill can compare two runs."""
import hashlib
import math
import re
from typing import Any, Dict, Iterator, Optional, Tuple

import torch

from ..._values import digests
from ..._variables import fields, memory, rules
from ..._variables.baseline import Baseline, Entry, describe_opaque
from ..._variables.fields import is_name
from ..._variables.memory import is_watched
from ..._variables.rules import Kind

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
    if entry.table:
        yield f"{name}[...]", (_checksum(list(map(_checksum, entry.table.list_scalars()))), None)
    if entry.items and not entry.items.keys:
        yield name, (_checksum([each for each in entry.items.held if is_name(each)]), None)
    for contents, form in ((entry.fields, "{}.{}"), (entry.items, "{}[{!r}]")):
        for key, held in zip(contents.keys or (), contents.held) if contents else ():
            if is_name(key) and type(held) is not Entry and (
                    is_name(held) or type(held) is not int and not (entry.table and contents is entry.items)):
                yield form.format(name, key), (_checksum(held), None)


def describe_all(baseline: Baseline) -> Dict[str, Tuple[str, Optional[float]]]:
    """Returns a checksum of each variable, and the norm of those with numbers."""
    found: Dict[str, Tuple[str, Optional[float]]] = {}
    for entry in (*(each for name, each in baseline.roots.items() if ":" in name), *baseline.entries):
        root = entry
        while root.parent:
            root = root.parent
        scope = root.step[1].rpartition(":")[2]
        if not entry.parent or entry.get() is not fields.ABSENT:
            found.update(_describe(entry, f"{scope}.{entry.name()}" if entry.parent else scope))
    return {_CHILDREN.sub(r".\1", name).replace("__main__.", ""): each for name, each in found.items()}
