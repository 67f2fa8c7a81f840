"""Lets the writer save sharded tensors whole, although they do not fit into its memory.

The workers gather one tensor at a time. The writer appends each to a scratch file, and maps that file into
memory. The scratch file has no name, so a lost writer leaves nothing behind, and the next one begins anew.
"""
import collections
import contextlib
import copy
import mmap
import tempfile
from typing import IO, TYPE_CHECKING, Any, Callable, Dict, List, Optional, Tuple

import torch

if TYPE_CHECKING:
    from .session import Session

_ALIGNMENT = 64


def _replace(value: Any, change: Callable[[Any], Any]) -> Any:
    """A copy of nested dicts and lists, with change(tensor) in place of each sharded tensor."""
    from ..sharded.tensor import ShardedTensor
    if type(value) in (list, tuple):
        return type(value)(_replace(each, change) for each in value)
    if type(value) in (dict, collections.OrderedDict):
        result = copy.copy(value)  # A state_dict() has an attribute, too.
        result.update({key: _replace(each, change) for key, each in value.items()})
        return result
    return change(value) if isinstance(value, ShardedTensor) else value


class _Scratch:
    """The whole tensors, by their cells. Tied weights have one cell, and so are one tensor again."""

    def __init__(self, file: IO[bytes]) -> None:
        self._file = file
        self._offsets: Dict[Any, int] = {}

    def append(self, cell: Any, whole: torch.Tensor) -> None:
        self._offsets[cell] = self._file.tell()
        self._file.write(whole.cpu().reshape(-1).view(torch.uint8).numpy().data)
        self._file.write(bytes(_ALIGNMENT - self._file.tell() % _ALIGNMENT))

    def map(self) -> Dict[Any, torch.Tensor]:
        self._file.flush()
        memory = mmap.mmap(self._file.fileno(), 0) if self._offsets else None
        return {cell: torch.frombuffer(memory, dtype=cell.dtype, count=cell.shape.numel(), offset=offset)
                .view(cell.shape) if cell.shape.numel() else cell.make_rows(cell.shape[0])
                for cell, offset in self._offsets.items()}


def once_whole(session: "Session", state: Any, write: Callable[[Any], Any]) -> Any:
    """As session.once(lambda: write(state)), with whole tensors in place of the sharded ones."""
    if session.is_arriving:
        return None
    tensors: Dict[Any, Any] = {}
    _replace(state, lambda each: tensors.setdefault(each.cell, each))

    def finish(scratch: Optional[_Scratch]) -> Optional[Tuple[Any]]:
        if scratch is None:
            return None
        wholes = scratch.map()
        return (write(_replace(state, lambda each: wholes[each.cell])),)

    results: List[Any] = []
    while not results:  # Each repetition takes the loss of a writer.
        session.once(lambda: None)
        with contextlib.ExitStack() as stack:
            scratch = _Scratch(stack.enter_context(tempfile.TemporaryFile(dir=session.task.directory))) \
                if session.is_writer else None
            for cell, tensor in tensors.items():
                session.announce_work()
                whole = tensor.full_tensor()
                if scratch:
                    scratch.append(cell, whole)
            results += session.once(lambda: finish(scratch)) or ()
    return results[0]
