"""Cuts a tensor of any strides into views of a bounded size, so that no temporary is large."""
import math
from typing import Any, Iterator


def pieces(tensor: Any, most_numbers: int) -> Iterator[Any]:
    """The views follow each other as the numbers of a contiguous tensor do."""
    row_numbers = math.prod(tensor.shape[1:])
    if math.prod(tensor.shape) <= most_numbers:
        yield tensor
    elif row_numbers > most_numbers:
        for row in tensor:
            yield from pieces(row, most_numbers)
    else:
        rows = most_numbers // row_numbers
        yield from (tensor[first:first + rows] for first in range(0, len(tensor), rows))
