"""Carries a value of any size from each part to every worker, as numbers of a sum.

A part fills its own numbers and leaves the other parts' zero, so the sum changes nothing. Each number holds
half as many bytes as it has, as a whole number: no rounding and no NaN can touch those.
"""
from typing import Any

from .._runtime import runtime
from .._values import packing

_TYPES = {runtime.FLOAT: "<u2", runtime.DOUBLE: "<u4"}


def wrap(value: Any) -> bytes:
    """A nested value with tensors as bytes."""
    return bytes(packing.pack(value, lambda size: memoryview(bytearray(size))))


def unwrap(content: bytes) -> Any:
    """The reverse of wrap(). The bytes come from a living worker, so they may hold any pickled object."""
    return packing.unpack(memoryview(bytearray(content)), True, True)


def length(kind: int, size: int) -> int:
    """The numbers that `size` bytes take."""
    return -(-2 * size // runtime.WIDTHS[kind])


def numbers(vector: runtime.Vector) -> Any:
    """A vector of the library as an array of NumPy."""
    import numpy
    return numpy.asarray(vector)


def write(room: Any, kind: int, content: bytes) -> None:
    """Puts `content` at the beginning of `room`, which is a piece of numbers()."""
    import numpy
    words = numpy.frombuffer(content + b"\0" * (-len(content) % (runtime.WIDTHS[kind] // 2)), _TYPES[kind])
    room[:len(words)] = words


def read_bytes(room: Any, kind: int, size: int) -> bytes:
    """The reverse of write()."""
    return room[:length(kind, size)].astype(_TYPES[kind]).tobytes()[:size]
