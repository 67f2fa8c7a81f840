"""All private names of PyTorch that this package uses. Check them first when a new release fails."""
import contextlib
import os
import socket
import weakref
from typing import Any, Callable, ContextManager, Dict, Iterator, Tuple

import torch
import torch.distributed as dist


def version(tensor: torch.Tensor) -> int:
    """Counts the changes of a tensor in place. Some kernels, such as BatchNorm's, leave it as it is."""
    count: int = tensor._version
    return count


def has_plain_memory(value: Any) -> bool:
    """Whether it is a dense tensor whose memory has its numbers, and no wrapper of other tensors."""
    return isinstance(value, torch.Tensor) and value.layout == torch.strided and not (
        value.is_meta or value.is_quantized or value.is_conj() or value._python_dispatch)


def memory_of(tensor: torch.Tensor) -> Tuple[Any, ...]:
    """Is equal for aliases, and begins with the storage. data_ptr() would count as a write; see below."""
    storage = tensor.untyped_storage() if hasattr(tensor, "untyped_storage") else tensor.storage()
    return storage._cdata, tensor.storage_offset(), tensor.shape, tensor.stride(), tensor.dtype


def watch_writes(tensor: torch.Tensor) -> None:
    """Marks a CPU's memory as copy-on-write. The first write takes the mark off, and has nothing to copy.

    Unlike version() this sees writes through .data. Memory that NumPy has got is no longer resizable.
    """
    with contextlib.suppress(AttributeError, RuntimeError):  # before PyTorch 2.3, or memory of a mapped file
        if tensor.is_cpu and tensor.untyped_storage().resizable():
            torch._lazy_clone(tensor)


def is_unwritten(tensor: torch.Tensor) -> bool:
    """Whether the memory is known to be as it was at watch_writes()."""
    return hasattr(torch._C, "_is_cow_tensor") and torch._C._is_cow_tensor(tensor)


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


def count_gpus_of_driver() -> int:
    """Starts the driver. Until then torch.cuda.device_count() only reads the environment."""
    return torch._C._cuda_getDeviceCount()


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
