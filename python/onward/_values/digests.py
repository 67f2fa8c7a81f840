"""Short descriptions of tensors, by which workers find that they have different weights or data.

Processors of different kinds round differently, so numbers are compared with a tolerance.
"""
import math
import sys
import zlib
from typing import Any, Dict, Iterator, List, Mapping, Optional, Sequence, Tuple

from .cutting import Batch
from .tensor_pieces import pieces

Digest = Tuple[int, float, float]  # a checksum of shapes and texts, a weighted sum, and the norm
_TOLERANCE = 1e-4
_PIECE_NUMBERS = 1 << 20


def _leaves(value: Any) -> Iterator[Any]:
    if isinstance(value, (Mapping, list, tuple)):
        for each in value.values() if isinstance(value, Mapping) else value:
            yield from _leaves(each)
    else:
        yield value


def _measure(piece: Any, shift: int) -> Tuple[Any, Any]:
    """Returns a sum in which the order of the rows counts, and the sum of the squares."""
    rows = piece.shape[0] if piece.shape else 1
    if hasattr(piece, "detach"):
        values = piece.reshape(rows, -1)
        values = values.abs() if values.is_complex() else values
        values = values if values.is_floating_point() and values.element_size() >= 4 else values.float()
        sums = values.sum(1).double()
        weights = sys.modules["torch"].arange(shift, shift + rows, dtype=sums.dtype, device=sums.device)
        return sums.mul_(weights.cos_()).sum(), values.norm().double().square()
    import numpy
    values = piece.reshape(rows, -1).astype("float64")
    with numpy.errstate(all="ignore"):
        return (values.sum(1) * numpy.cos(numpy.arange(shift, shift + rows))).sum(), (values * values).sum()


def _pieces(array: Any) -> Iterator[Any]:
    if hasattr(array, "detach"):
        return pieces(array.detach().to_dense(), _PIECE_NUMBERS)
    import numpy
    values = numpy.asarray(array)
    return pieces(values,
                  _PIECE_NUMBERS) if values.dtype.kind in "biufV" and not values.dtype.names else iter(())


def digest(value: Any) -> Digest:
    """Describes nested tensors, numbers and texts. Other objects count by their class alone."""
    checksum = 0
    measures: Dict[str, List[Tuple[Any, Any]]] = {"": []}  # by device, so that the host waits for each once
    for leaf in _leaves(value):
        is_at_hand = not isinstance(leaf, Batch) or leaf.is_on_every_worker
        if is_at_hand and hasattr(leaf, "shape") and hasattr(leaf, "dtype"):
            text = repr(tuple(leaf.shape))
            for i, piece in enumerate(_pieces(leaf) if math.prod(leaf.shape) else ()):
                measures.setdefault(str(getattr(piece, "device", "")), []).append(_measure(piece, i))
        else:
            text = repr(leaf) if isinstance(leaf, (int, str, bytes)) else type(leaf).__name__
            measures[""] += [(leaf, leaf * leaf)] if isinstance(leaf, float) else []
        checksum = zlib.crc32(text.encode(errors="replace"), checksum)
    total, squares = (sum(float(sum(each[i] for each in some)) for some in measures.values()) for i in (0, 1))
    return checksum, total, math.sqrt(squares)


def differ(one: Optional[Sequence[Any]], other: Sequence[Any]) -> bool:
    """Whether two digests are of different values. None, and values that are not finite, equal any."""
    if one is None:
        return False
    limit = _TOLERANCE * max(one[2], other[2])
    return bool(one[0] != other[0] or abs(one[1] - other[1]) > limit or abs(one[2] - other[2]) > limit)
