"""Views of sharded tensors within an optimizer's step, as Muon takes to transpose its update.

Such a view is of a gathered copy. A change of the copy is written back before the tensor is used again.
"""
import sys
import traceback
import weakref
from typing import Any, Iterable, Tuple

import torch
from torch.optim.optimizer import Optimizer, register_optimizer_step_post_hook  # type: ignore

from .._values.copies import are_equal
from .shards import Cell
from .tensor import ShardedTensor

# The copy, and its values when it last agreed with the shards. That of a temporary tensor goes with it.
_lent: "weakref.WeakKeyDictionary[Cell, Tuple[torch.Tensor, torch.Tensor]]" = weakref.WeakKeyDictionary()


def _is_in_step() -> bool:
    """A count by hooks would stay too high after an exception."""
    return any(frame.f_code.co_name == "step" and isinstance(frame.f_locals.get("self"), Optimizer)
               for frame, _ in traceback.walk_stack(sys._getframe()))


def lend(cell: Cell, name: str) -> torch.Tensor:
    """The whole tensor, for the view `name`."""
    if not _is_in_step():
        raise NotImplementedError(f"{name}() of a sharded tensor would be a view of rows that other workers "
                                  "have; expected full_tensor() first")
    if cell not in _lent:
        whole = cell.state.gather([cell], name)[0].clone()
        _lent[cell] = whole, whole.clone()
    return _lent[cell][0]


def write_back(cells: Iterable[Cell]) -> None:
    """Is called before an operation on the cells."""
    for cell in [each for each in cells if each in _lent]:
        whole, known = entry = _lent.pop(cell)
        if not are_equal(whole, known):
            ShardedTensor(cell).copy_(known.copy_(whole))
        _lent[cell] = entry


def refresh(cells: Iterable[Cell]) -> None:
    """Is called after an operation has written the cells."""
    for cell in [each for each in cells if each in _lent]:
        whole, known = _lent[cell]
        whole.copy_(known.copy_(cell.state.gather([cell], "a view")[0]))


def _end_step(*_: Any) -> None:
    with torch.no_grad():
        write_back(list(_lent))
    _lent.clear()


register_optimizer_step_post_hook(_end_step)
