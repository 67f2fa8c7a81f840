"""A DTensor that stays valid when the rows are cut anew, and whose operations onward sees."""
from typing import TYPE_CHECKING, Any, Dict, NoReturn, Optional, Sequence

import torch
from torch.distributed.tensor import DTensor

from .._torch import memory
from . import private

if TYPE_CHECKING:
    from .state import ShardedState


class Mirrors:
    """The rows of one tensor in other workers' shards, on the host. They lag by the journal."""

    def __init__(self, device: torch.device) -> None:
        self.device = device  # on which the owners compute
        self.rows: Dict[int, torch.Tensor] = {}  # by shard
        self.spare: Dict[int, torch.Tensor] = {}  # the next mirrors arrive here


class Cell:
    """The values behind a tensor, which its aliases share."""

    def __init__(self, state: "ShardedState", shape: Sequence[int], dtype: torch.dtype, device: torch.device,
                 rows: Optional[torch.Tensor]) -> None:
        self.state, self.shape, self.dtype, self.device = state, torch.Size(shape), dtype, device
        self.rows = rows  # of the own shard; None: the values are yet to come
        self.mirrors = Mirrors(device)
        self.is_changed = True  # since its mirrors were sent
        self.generation = state.generation  # see ShardedState.renew()
        self.shard_at = 0  # its offset within a shard of a checkpoint

    @property
    def row_bytes(self) -> int:
        """The size of one row."""
        size: int = self.shape[1:].numel() * self.dtype.itemsize
        return size

    def make_rows(self, count: int, device: Any = "cpu") -> torch.Tensor:
        """Zeros for so many rows."""
        if str(device) == "cpu":
            return memory.host_zeros((count, *self.shape[1:]), self.dtype, self.device.type == "cuda")
        return torch.zeros((count, *self.shape[1:]), dtype=self.dtype, device=device)


class ShardedTensor(DTensor):
    """Has the shape of the whole tensor. operations.py computes with it."""

    __slots__ = ()
    cell: Cell

    def __new__(cls, cell: Cell) -> "ShardedTensor":
        tensor = private.make_wrapper(cls, cell.shape, cell.dtype, cell.device)
        tensor.cell = cell
        return tensor

    def __init__(self, cell: Cell) -> None:
        """DTensor's would expect a local tensor."""

    @classmethod
    def __torch_dispatch__(cls, operation: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        from .operations import dispatch
        return dispatch(operation, args, kwargs or {})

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


def adopt(state: "ShardedState", tensor: Any) -> None:
    """Makes a DTensor of task.mesh a ShardedTensor. The object stays the same."""
    whole = private.local_tensor(tensor)
    if whole.is_meta:
        private.leave_meta(tensor, state.mesh_device)
    tensor.__class__ = ShardedTensor
    private.forget_local_tensor(tensor)
    tensor.cell = Cell(state, tensor.shape, tensor.dtype, tensor.device, None if whole.is_meta else whole)
