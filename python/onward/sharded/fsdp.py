"""The mesh for fully_shard(), and the calls by which FSDP2 reaches the other workers."""
import functools
from typing import Any, List, Optional

import torch
from torch.distributed.device_mesh import DeviceMesh
from torch.distributed.fsdp import FSDPModule
from torch.distributed.tensor import Shard

from .._torch.transfer import as_bytes
from . import private, tensor
from .shards import Shards


class _Group:
    """FSDP2 asks its process group for no more than this, since its collective calls are replaced."""

    def __init__(self, rank: int, size: int) -> None:
        self.rank, self.size = lambda: rank, lambda: size


class Mesh(DeviceMesh):
    """The shards of one cut. It has no process group."""

    def __init__(self, device_type: str, rank: int, size: int) -> None:
        super().__init__(device_type, list(range(size)), **private.mesh_options(rank))
        self._own_group = _Group(rank, size)

    def get_group(self, mesh_dim: Any = None) -> Any:
        return self._own_group

    def get_local_rank(self, mesh_dim: Any = None) -> int:
        return self._own_group.rank()  # type: ignore[no-untyped-call]

    get_rank = get_local_rank


class _Call:
    """What set_custom_all_gather() and set_custom_reduce_scatter() take."""

    def __init__(self, call: Any) -> None:
        self._call = call

    def allocate(self, size: Any, *, dtype: torch.dtype, device: torch.device) -> torch.Tensor:
        with torch.inference_mode(False):  # The connection's thread is not in that mode, and writes here.
            return torch.empty(size, dtype=dtype, device=device)

    def __call__(self, output_tensor: torch.Tensor, input_tensor: torch.Tensor, **_others: Any) -> None:
        self._call(output_tensor, input_tensor)


def _refusal(each: Any) -> Optional[str]:
    if not isinstance(each.mesh_info.mesh, Mesh) or each.is_dtensor:
        return "another mesh; expected fully_shard(module, mesh=task.mesh)"
    if each.offload_to_cpu:
        return "CPUOffloadPolicy; expected the shards on the device that computes"
    return None if each.fsdp_placement == Shard(0) else f"{each.fsdp_placement}; expected Shard(0)"


class Unit:
    """The parameters that FSDP2 gathers together: those of one call of fully_shard()."""

    def __init__(self, state: Shards, module: Any, group: Any, number: int) -> None:
        self._state, self.module, self._group = state, module, group
        self.name = f"{type(module).__name__} {number}"
        for each in group.fsdp_params:
            if refusal := _refusal(each):
                raise ValueError(f"{type(module).__name__} is sharded with {refusal}")
            if not isinstance(each.sharded_param, tensor.ShardedTensor):
                tensor.adopt(state, each.sharded_param)
        module.set_custom_all_gather(_Call(self._gather))
        module.set_custom_reduce_scatter(_Call(lambda _output, whole: state.reduce(self, whole)))
        # With one shard FSDP2 makes no collective call, but it calls this hook.
        module.set_all_reduce_hook(lambda whole: state.reduce(self, whole) if state.cut.size == 1 else None)
        module.register_forward_pre_hook(lambda *_: state.check_forward(), prepend=True)
        module.set_force_sum_reduction_for_comms(True)
        module.set_gradient_divide_factor(1.0)

    @property
    def parameters(self) -> List[tensor.ShardedTensor]:
        """In the order in which they lie in the vectors of FSDP2."""
        return [each.sharded_param for each in self._group.fsdp_params]

    def repoint(self) -> None:
        """Is called after a new cut."""
        private.repoint(self._group, self._state.mesh)

    def _piece_of(self, own: torch.Tensor, shard: int) -> torch.Tensor:
        if shard == self._state.shard:
            return as_bytes(own)
        return torch.cat([as_bytes(self._state.padded(
            each.sharded_param.cell, shard, functools.partial(torch.Tensor.to, dtype=each.param_dtype)))
            for each in self._group.fsdp_params])

    def _gather(self, whole: torch.Tensor, own: torch.Tensor) -> None:
        self._state.all_gather(as_bytes(whole).view(self._state.cut.size, -1),
                               functools.partial(self._piece_of, own), f"the weights of {self.name}")


def find_modules(objects: List[Any]) -> List[Any]:
    """The modules among and within some objects to which fully_shard() was applied."""
    return list({id(module): module for each in objects if isinstance(each, torch.nn.Module)
                 for module in each.modules() if isinstance(module, FSDPModule)}.values())
