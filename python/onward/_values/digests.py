"""Short descriptions of tensors, by which workers find that they have different weights or data.

Processors of different kinds round differently, so numbers are compared with a tolerance.
"""
import math
import zlib
from typing import Any, Iterator, Mapping, Sequence, Tuple

Digest = Tuple[int, float, float]  # a checksum of shapes and texts, a weighted sum, and the norm
_TOLERANCE = 1e-4


def _leaves(value: Any) -> Iterator[Any]:
    if isinstance(value, (Mapping, list, tuple)):
        for each in value.values() if isinstance(value, Mapping) else value:
            yield from _leaves(each)
    else:
        yield value


def _measure(array: Any) -> Tuple[Sequence[float], float]:
    """Returns the sum of each row, and the norm."""
    rows = array.shape[0] if array.shape else 1
    if hasattr(array, "detach"):
        values = array.detach().to_dense().reshape(rows, -1)
        values = values.abs() if values.is_complex() else values
        values = values if values.is_floating_point() and values.element_size() >= 4 else values.float()
        return values.sum(1).tolist(), float(values.norm())
    import numpy
    values = numpy.asarray(array)
    if values.dtype.kind not in "biufV" or values.dtype.names:
        return [], 0.0
    values = values.reshape(rows, -1).astype("float64")
    return values.sum(1).tolist(), float(numpy.linalg.norm(values))


def digest(value: Any) -> Digest:
    """Describes nested tensors, numbers and texts. Other objects count by their class alone."""
    checksum, total, squares = 0, 0.0, 0.0
    for leaf in _leaves(value):
        if hasattr(leaf, "shape") and hasattr(leaf, "dtype"):
            rows, norm = _measure(leaf) if math.prod(leaf.shape) else ([], 0.0)
            text = repr(tuple(leaf.shape))
        else:
            rows, norm = ([leaf], abs(leaf)) if isinstance(leaf, float) else ([], 0.0)
            text = repr(leaf) if isinstance(leaf, (int, str, bytes)) else type(leaf).__name__
        checksum = zlib.crc32(text.encode(errors="replace"), checksum)
        total += sum(row * math.cos(i) for i, row in enumerate(rows))  # so that the order of rows counts
        squares += norm * norm
    return checksum, total, math.sqrt(squares)


def differ(one: Sequence[Any], other: Sequence[Any]) -> bool:
    """Whether two digests are of different values. Values that are not finite compare as equal."""
    limit = _TOLERANCE * max(one[2], other[2])
    return bool(one[0] != other[0] or abs(one[1] - other[1]) > limit or abs(one[2] - other[2]) > limit)
