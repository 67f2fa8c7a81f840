"""Carries a few small values from each part to every worker, at the end of the vector that is summed.

Each part has numbers of its own there, and leaves those of the others zero. So the sum changes nothing.
"""
import marshal
import sys
from typing import Any, List

from .._runtime.runtime import Vector, clear

_LENGTH = 384  # numbers for each part: two bytes in each


def length(parts: int) -> int:
    """The numbers that the notes of all parts take."""
    return parts * _LENGTH


def _convert(target: Any, source: Any) -> None:
    """Copies numbers between two memoryviews. A program with parts has NumPy or PyTorch."""
    module = sys.modules.get("numpy") or sys.modules["torch"]
    kinds = {"h": module.int16, "f": module.float32, "d": module.float64}
    module.frombuffer(target, dtype=kinds[target.format])[:] = \
        module.frombuffer(source, dtype=kinds[source.format])


def write(numbers: Vector, part: int, note: Any) -> None:
    """Fills in the notes of one part's contribution."""
    content = marshal.dumps(note, 2)
    if len(content) > 2 * _LENGTH:
        raise ValueError("metric: expected at most 8 metrics in a part, with names of up to 31 bytes")
    pairs = memoryview(bytearray(content + b"\0" * (len(content) % 2))).cast("h")
    _convert(clear(numbers)[part * _LENGTH:][:len(pairs)], pairs)


def read(numbers: Vector) -> List[Any]:
    """The note of each part, from the total."""
    content = memoryview(bytearray(2 * len(numbers)))
    _convert(content.cast("h"), numbers)
    return [marshal.loads(content[at:]) for at in range(0, len(content), 2 * _LENGTH)]
