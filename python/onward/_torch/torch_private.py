"""All private names of PyTorch that this package uses. Check them first when a new release fails."""
import contextlib
import datetime
import os
import socket
from typing import Any, Callable, Dict, Iterator, List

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


def all_to_all(group: Any, *arguments: Any) -> Any:
    """Begins that call of a backend, whose name depends on the version of PyTorch."""
    return (getattr(group, "all_to_all_single", None) or group.alltoall_base)(*arguments)


def name_gpu(device: torch.device) -> str:
    """A text that no other GPU has. Before PyTorch 2.5 the properties have no UUID."""
    uuid = getattr(torch.cuda.get_device_properties(device), "uuid", None)
    return str(uuid or (socket.gethostname(), os.environ.get("CUDA_VISIBLE_DEVICES"), device.index))


def let_nccl_fail() -> None:
    """Gives defaults to the variables that decide what NCCL's errors do to the process."""
    # After an error, torch aborts NCCL's communicator. By default it would end the process, too.
    os.environ.setdefault("TORCH_NCCL_ASYNC_ERROR_HANDLING", "2")
    # Closing a group waits for its watchdog, which sleeps four times this long after an error.
    os.environ.setdefault("TORCH_NCCL_WAIT_TIMEOUT_DUMP_MILSEC", "50")
    # A blocking communicator would wait without an end for a worker that is lost while it connects.
    os.environ.setdefault("TORCH_NCCL_USE_COMM_NONBLOCKING", "1")
    os.environ.setdefault("TORCH_NCCL_NONBLOCKING_TIMEOUT", "45")


def make_nccl(store: Any, rank: int, size: int, timeout: datetime.timedelta) -> Any:
    """NCCL's backend, with a communicator that another thread can abort while it connects."""
    let_nccl_fail()
    backend = getattr(dist, "ProcessGroupNCCL")
    options = backend.Options()
    options._timeout = timeout
    if hasattr(options, "config"):
        options.config.blocking = 0
    return backend(store, rank, size, options)


def connect_nccl(backend: Any, device: torch.device) -> None:
    """Older releases connect in the first call."""
    if hasattr(backend, "eager_connect_single_device"):
        backend.eager_connect_single_device(device)


def check_nccl(backend: Any, works: List[Any]) -> None:
    """Raises the error of calls whose kernels have ended. Only a wait with a timeout looks for one."""
    for work in works:
        work.wait(datetime.timedelta(minutes=1))
    error = backend.get_error().name if hasattr(backend, "get_error") else "SUCCESS"
    if error != "SUCCESS":
        raise RuntimeError(f"NCCL's communicator is in the state {error}")


def abort(backend: Any) -> None:
    """Ends the kernels of NCCL that wait for a lost worker. Until then, they block the GPU."""
    names = [name for name in ("abort", "_abort", "_shutdown") if hasattr(backend, name)]
    if names:  # the name depends on the version of PyTorch
        getattr(backend, names[0])()


def abort_on_gpu() -> None:
    """abort() for torch's default group."""
    with contextlib.suppress(AttributeError, RuntimeError):  # before PyTorch 2, or no backend for GPUs
        abort(dist.group.WORLD._get_backend(torch.device("cuda")))
