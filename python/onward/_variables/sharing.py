"""The objects whose state several processes see at once, as a rank and its loading processes do."""
import os
from typing import Any, Optional

import torch

from .._torch import torch_private
from . import arrays, memory
from .rows import cached, find_row

_SMALL_BYTES = 1 << 16
_ACCESS_COPY = 3  # of the module mmap


def _is_shared_mapping(mapping: Any) -> bool:
    is_private = mapping.closed or getattr(mapping, "onward_origin", ())[2:] == (_ACCESS_COPY,)
    return not is_private and not memoryview(mapping).readonly


def _is_shared_array(array: Any) -> bool:
    owner = arrays.owner_of(array)
    return _row(type(owner)) is not _is_shared_array and is_shared(owner)


_ROWS = {
    torch.Tensor: lambda tensor: memory.has_storage(tensor) and tensor.is_cpu and tensor.is_shared(),
    "numpy.ndarray": _is_shared_array, "mmap.mmap": _is_shared_mapping,
    **dict.fromkeys(("_ctypes._CData", "ctypes._CData"), lambda data: not data._b_needsfree_),
    **dict.fromkeys(("multiprocessing.Event", "multiprocessing.BaseProxy"), lambda _: True),
}


@cached
def _row(kind: type) -> Any:
    return find_row(_ROWS, kind)


def is_shared(value: Any) -> bool:
    row = _row(type(value))
    try:
        return bool(row and row(value))
    except RuntimeError:  # The tensor shows no storage.
        return False


def is_shared_from_here(tensor: Any) -> bool:
    """A batch that a loading process has sent is shared only for its transfer, and costs a descriptor."""
    return is_shared(tensor) and torch_private.find_sharer(tensor.untyped_storage()) in (None, os.getpid())


def small_bytes(value: Any) -> Optional[memoryview]:
    """Shows the memory of a shared object, unless it is large, scattered, or in no buffer."""
    try:
        view = memory.as_buffer(memory.storage_bytes(value.untyped_storage())) \
            if issubclass(type(value), torch.Tensor) else memoryview(value)
        return view.cast("B") if view.nbytes <= _SMALL_BYTES and not view.readonly else None
    except (TypeError, ValueError):
        return None
