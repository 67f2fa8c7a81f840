"""Packs what has changed in a rank's child process into bytes, and loads such a snapshot."""
import json
import sys
from typing import Any, Dict, Optional, Tuple

import torch

from ..._variables import settings, sharing
from ..._variables.baseline import Baseline
from ..._variables.capture import Capture
from ..._variables.memory import as_buffer
from ..._variables.restore import Restore
from ..._variables.rules import Kind
from ..._variables.sight import Sight, undisturbed
from . import generators

_MOST_BYTES = 1 << 28
Scopes = Dict[str, Dict[str, Any]]


class ChildSight(Sight):
    """Shared memory belongs to the rank's state. Loading it in a child would change it for all."""

    def kind(self, value: Any, is_new: bool = False) -> Kind:
        kind = super().kind(value, is_new)
        is_memory = kind is Kind.CALLS or kind in (Kind.TENSOR, Kind.ARRAY) and not is_new
        return Kind.ALONE \
            if is_memory and (sharing.is_shared(value) or kind is Kind.TENSOR and value.is_cuda) \
            else kind


def as_bytes(data: Any) -> bytes:
    return bytes(as_buffer(data))


def as_tensor(data: bytes) -> Any:
    return torch.frombuffer(bytearray(data), dtype=torch.uint8) if data else torch.empty(0, dtype=torch.uint8)


def pack(baseline: Baseline, scopes: Scopes) -> Tuple[Optional[bytes], Capture]:
    """Returns no bytes if they would lack something, or be too many."""
    with undisturbed():
        capture = Capture(baseline, lambda _: None, False)
        tree = capture.run(scopes, generators.read(generators.on_host()))
        tree["compiled"] = capture.node({name: row.get() for name, row in settings.GENERATORS.items()
                                         if "numba" in sys.modules})
        sizes = list(map(len, capture.blobs))
        if capture.uncopyable or sum(sizes) > _MOST_BYTES:
            return None, capture
        return b"".join([json.dumps([tree, sizes]).encode(), b"\0", *map(as_bytes, capture.blobs)]), capture


def load(baseline: Baseline, snapshot: bytes, scopes: Scopes) -> Restore:
    """Changes the dictionaries of `scopes`, too."""
    text, _, data = snapshot.partition(b"\0")
    tree, sizes = json.loads(text)
    blobs = [each.clone() for each in as_tensor(data).split(sizes)] if sizes else []
    with undisturbed():
        restore = Restore(baseline, tree, blobs.__getitem__)
        restore.load_memories(is_strict=False)
        restore.load_objects(scopes)
        generators.write(generators.on_host(), restore.value(tree["extra"]))
        for name, state in (restore.value(tree.get("compiled")) or {}).items():
            settings.GENERATORS[name].put(state)
    return restore
