"""Carries a value of any size from each part to every worker, as numbers of a sum.

A part fills its own numbers and leaves the other parts' zero, so the sum changes nothing. Each number holds
half as many bytes as it has, as a whole number: no rounding and no NaN can touch those.
"""
import sys
from typing import Any, Callable

from .._runtime import runtime
from .._values import packing

_TYPES = {runtime.FLOAT: "<u2", runtime.DOUBLE: "<u4"}


def begin_wrap(value: Any) -> Callable[[], bytes]:
    """Takes the value as it is now. The result gives wrap(value), and only then waits for a GPU."""
    downloads = []

    def take(room: memoryview, tensor: Any) -> None:
        if tensor.is_cuda:
            downloads.append((room, tensor.to("cpu", non_blocking=True),
                              sys.modules["torch"].cuda.current_stream(tensor.device).record_event()))
        else:
            packing.write_tensor(room, tensor)

    def end() -> bytes:
        for room, tensor, event in reversed(downloads):
            if not event.query():
                event.synchronize()
            packing.write_tensor(room, tensor)
        return bytes(content)

    content = packing.pack(value, lambda size: memoryview(bytearray(size)), write=take)
    return end


def wrap(value: Any) -> bytes:
    """A nested value with tensors as bytes."""
    return begin_wrap(value)()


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
