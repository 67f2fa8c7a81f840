"""All private names of PyTorch that this package uses. Check them first when a new release fails."""
import contextlib
import os
import socket
import weakref
from typing import Any, Callable, ContextManager, Dict, Iterator

import torch
import torch.distributed as dist


def version(tensor: torch.Tensor) -> int:
    """Counts the changes of a tensor in place. Some kernels, such as BatchNorm's, leave it as it is."""
    count: int = tensor._version
    return count


def own_parameters(module: torch.nn.Module) -> Iterator[torch.nn.Parameter]:
    """module.parameters(recurse=False), which takes ten times as long."""
    return (each for each in module._parameters.values() if each is not None)


def own_buffers(module: torch.nn.Module) -> Dict[str, Any]:
    """The dict in which a module has its buffers, so that a replaced one is found, too."""
    buffers: Dict[str, Any] = module._buffers
    return buffers


def call_after_backward(function: Callable[[], None]) -> None:
    """From a hook: calls `function` when the running graph of backward() ends."""
    torch.autograd.Variable._execution_engine.queue_callback(function)


def reset_scaler(scaler: Any) -> None:
    """Lets a GradScaler forget that it has unscaled. Only update() does that, and no state_dict() has it."""
    getattr(scaler, "_per_optimizer_states", {}).clear()


def reset_group_count() -> None:
    """torch names its keys in a store by a count of groups, which a failed attempt leaves too high."""
    dist.distributed_c10d._group_count = 0
    with contextlib.suppress(AttributeError):  # before PyTorch 2
        dist.distributed_c10d._world.group_count = 0


def values_of(sparse: torch.Tensor) -> torch.Tensor:
    """The values of a sparse tensor that need not be coalesced."""
    return sparse._values()


def name_gpu(device: torch.device) -> str:
    """A text that no other GPU has. Before PyTorch 2.5 the properties have no UUID."""
    uuid = getattr(torch.cuda.get_device_properties(device), "uuid", None)
    return str(uuid or (socket.gethostname(), os.environ.get("CUDA_VISIBLE_DEVICES"), device.index))


def guard_before_forward(ddp: Any, guard: Callable[[], ContextManager[None]]) -> None:
    """Puts what a DistributedDataParallel does before forward() into guard(). Needs PyTorch 2.1."""
    reference = weakref.ref(ddp)  # A circle would keep the reducer's hooks on the parameters.

    def guarded(*inputs: Any, **named: Any) -> Any:
        with guard():
            return torch.nn.parallel.DistributedDataParallel._pre_forward(reference(), *inputs, **named)

    ddp._pre_forward = guarded
