"""A DTensor that stays valid when the rows are cut anew, and whose operations onward sees."""
from typing import Any, Callable, ClassVar, NoReturn

import torch
from torch.distributed.tensor import DTensor

from . import private
from .shards import Cell, Shards


class ShardedTensor(DTensor):
    """Has the shape of the whole tensor. operations.py computes with it."""

    __slots__ = ()
    cell: Cell
    dispatch: ClassVar[Callable[[Any, Any, Any], Any]]  # is set by operations.py, which makes such tensors

    def __new__(cls, cell: Cell) -> "ShardedTensor":
        tensor = private.make_wrapper(cls, cell.shape, cell.dtype, cell.device)
        tensor.cell = cell
        return tensor

    def __init__(self, cell: Cell) -> None:
        """DTensor's would expect a local tensor."""

    @classmethod
    def __torch_dispatch__(cls, operation: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        return ShardedTensor.dispatch(operation, args, kwargs or {})

    @property
    def _local_tensor(self) -> torch.Tensor:
        cell = self.cell
        return cell.make_rows(len(self), "meta") if cell.rows is None else cell.rows

    @property
    def _spec(self) -> Any:
        return private.make_spec(self.cell.state.mesh, self)

    def _assign(self, values: torch.Tensor) -> None:
        if (values.shape, values.dtype, values.device) != (self.shape, self.dtype, self.device):
            raise ValueError("a sharded tensor keeps its shape, type and device; expected that the model is "
                             "converted before the first step")
        self.detach().copy_(values)

    data = property(lambda self: self.detach(), _assign)

    def to_local(self, **_options: Any) -> torch.Tensor:
        """This worker's rows, for reading."""
        rows = self._local_tensor.data  # has a count of changes of its own
        self.cell.state.lent.append(rows)
        return rows

    def full_tensor(self, **_options: Any) -> torch.Tensor:
        """The whole tensor. All workers have to call this, and it outlasts a loss."""
        return self.cell.state.gather([self.cell], "full_tensor()")[0]

    def redistribute(self, *_arguments: Any, **_options: Any) -> NoReturn:
        raise NotImplementedError("a tensor on task.mesh stays cut by rows; expected full_tensor()")

    def __deepcopy__(self, _memo: Any) -> torch.Tensor:
        return self.detach().clone().requires_grad_(self.requires_grad)

    def __reduce_ex__(self, _protocol: Any) -> NoReturn:
        raise TypeError("a worker has only some rows of a sharded tensor, and cannot save it; expected "
                        "`onward ckpt export', or full_tensor() on all workers first")

    def __repr__(self, **_options: Any) -> str:
        return f"ShardedTensor(shape={tuple(self.shape)}, dtype={self.dtype}, device={self.device})"


def adopt(state: Shards, tensor: Any) -> None:
    """Makes a DTensor of task.mesh a ShardedTensor. The object stays the same."""
    whole = private.local_tensor(tensor)
    if whole.is_meta:
        private.leave_meta(tensor, state.mesh_device)
    tensor.__class__ = ShardedTensor
    private.forget_local_tensor(tensor)
    tensor.cell = Cell(state, tensor.shape, tensor.dtype, tensor.device, None if whole.is_meta else whole)
