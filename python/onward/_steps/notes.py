"""Carries a few small values from each part to every worker, at the end of the vector that is summed.

Each part has numbers of its own there, and leaves those of the others zero. So the sum changes nothing.
"""
import array
import ctypes as C
import marshal
from typing import Any, List

from .._runtime import library

_LENGTH = 384  # numbers for each part: a count of bytes, and two bytes in each of the others
_CODES = {library.FLOAT: "f", library.DOUBLE: "d"}


def length(parts: int) -> int:
    """The numbers that the notes of all parts take."""
    return parts * _LENGTH


def _numbers(address: int, kind: int, parts: int) -> Any:
    return library.memory(address, length(parts) * library.WIDTHS[kind]).cast(_CODES[kind])  # type: ignore


def write(address: int, kind: int, part: int, parts: int, note: Any) -> None:
    """Fills in the notes of one part's contribution."""
    content = marshal.dumps(note, 2)
    if len(content) > 2 * (_LENGTH - 1):
        raise ValueError("metric: expected at most 8 metrics in a part, with names of up to 31 bytes")
    pairs = array.array("H", content + b"\0" * (len(content) % 2))
    C.memset(address, 0, length(parts) * library.WIDTHS[kind])
    own = _numbers(address, kind, parts)[part * _LENGTH:]
    own[0] = len(pairs)
    own[1:1 + len(pairs)] = array.array(_CODES[kind], pairs.tolist())


def read(address: int, kind: int, parts: int) -> List[Any]:
    """The note of each part, from the total."""
    numbers = _numbers(address, kind, parts)
    return [marshal.loads(array.array("H", map(int, numbers[at + 1:at + 1 + int(numbers[at])])))
            for at in range(0, length(parts), _LENGTH)]
