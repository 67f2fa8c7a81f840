"""Carries a few small values from each part to every worker, at the end of the vector that is summed.

Each part has numbers of its own there, and leaves those of the others zero. So the sum changes nothing.
"""
import array
import marshal
from typing import Any, List

from .._runtime.runtime import Vector, clear

_LENGTH = 384  # numbers for each part: a count of bytes, and two bytes in each of the others


def length(parts: int) -> int:
    """The numbers that the notes of all parts take."""
    return parts * _LENGTH


def write(numbers: Vector, part: int, note: Any) -> None:
    """Fills in the notes of one part's contribution."""
    content = marshal.dumps(note, 2)
    if len(content) > 2 * (_LENGTH - 1):
        raise ValueError("metric: expected at most 8 metrics in a part, with names of up to 31 bytes")
    pairs = array.array("H", content + b"\0" * (len(content) % 2))
    own = clear(numbers)[part * _LENGTH:]
    own[0] = len(pairs)
    own[1:1 + len(pairs)] = array.array(own.format, pairs.tolist())


def read(numbers: Vector) -> List[Any]:
    """The note of each part, from the total."""
    return [marshal.loads(array.array("H", map(int, numbers[at + 1:at + 1 + int(numbers[at])])))
            for at in range(0, len(numbers), _LENGTH)]
