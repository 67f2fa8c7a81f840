"""The private names of PyTorch that this package uses. Check them first when a new release fails.

_script/loaders.py also replaces private methods of the DataLoader's iterators.
"""
import contextlib
import os
import socket
import sys
import weakref
from typing import Any, Callable, ContextManager, Dict, Iterator, List, Tuple

import torch
import torch.distributed as dist

COMPILER = "torch._dynamo"
# The objects of these modules are handles, caches or constants of one process.
STATELESS_MODULES = (COMPILER, "torch._C", "torch._functorch", "torch._inductor", "torch._ops",
                     "torch._streambase", "torch.distributed.tensor._dtensor_spec")
TENSOR_TABLES = ("_parameters", "_buffers")
MODULE_TABLES = ("_modules", *TENSOR_TABLES)
# The last is a flag of transformers, which says that hooks are registered.
_MODULE_INTERNALS = frozenset((*vars(torch.nn.Module()), "_output_capturing_hooks_installed"))
_QUANTIZERS = ("bitsandbytes.", "torchao.")  # Their layers repack the weights as they run.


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


def parameter_table(module: torch.nn.Module) -> Any:
    return module._parameters


def changeable_fields(module: torch.nn.Module, hides_private: bool) -> Dict[str, Any]:
    """The attributes of a module, without its hooks and without what a hook or a lazy setup derives."""
    derives = bool(module._forward_pre_hooks) and hides_private  # as weight_norm does
    hides_all = type(module).__module__.startswith(_QUANTIZERS)
    return {name: each for name, each in vars(module).items() if name in MODULE_TABLES or not (
        hides_all or name in _MODULE_INTERNALS or hides_private and name.startswith("_")
        or derives and isinstance(each, torch.Tensor))}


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
    """Puts what a DistributedDataParallel does before forward() into guard()."""
    reference = weakref.ref(ddp)  # A circle would keep the reducer's hooks on the parameters.
    name = "_pre_forward" if hasattr(ddp, "_pre_forward") else "_sync_buffers"
    method = getattr(type(ddp), name)

    def guarded(*inputs: Any, **named: Any) -> Any:
        with guard():
            return method(reference(), *inputs, **named)

    def rebuild_buckets(model: Any, _inputs: Any) -> None:
        with guard():
            model.reducer._rebuild_buckets()

    setattr(ddp, name, guarded)
    if name != "_pre_forward":  # Before PyTorch 2.1, forward() rebuilds the buckets unless that is done.
        ddp.register_forward_pre_hook(rebuild_buckets)


def own_tensors(module: torch.nn.Module) -> Iterator[Tuple[str, Any, bool]]:
    """Yields each tensor that state_dict() has of the module itself, and whether it is a buffer."""
    for name, tensor in (*module._parameters.items(), *module._buffers.items()):
        if tensor is not None and name not in module._non_persistent_buffers_set:
            yield name, tensor, name in module._buffers


def find_local_offset(tensor: Any) -> List[int]:
    """Returns where this rank's piece of a DTensor begins."""
    from torch.distributed.tensor._utils import compute_local_shape_and_global_offset as find_piece
    return list(find_piece(tensor.shape, tensor.device_mesh, tensor.placements)[1])


def as_subclass(kind: Any, tensor: torch.Tensor) -> torch.Tensor:
    """Calls no code of the class."""
    return torch.Tensor._make_subclass(kind, tensor)


def has_compiled() -> bool:
    """Whether Inductor has made kernels in this process, or has taken them from its cache."""
    return any(name.startswith("torch._inductor.runtime.compile_tasks.") for name in list(sys.modules))


def find_is_compiling() -> Callable[[], bool]:
    """Returns a function that torch.compile folds to True."""
    return getattr(torch.compiler, "is_dynamo_compiling", None) or \
        __import__("torch._dynamo.external_utils", fromlist=["_"]).is_compiling


@contextlib.contextmanager
def without_overrides() -> Iterator[None]:
    """Switches off the compiler, and the __torch_function__ of subclasses and modes."""
    core: Any = torch._C
    frames = getattr(getattr(core, "_dynamo", None), "eval_frame", None)
    compiler = frames.set_eval_frame(None) if frames else None
    try:
        with core.DisableTorchFunction():
            yield
    finally:
        if frames:
            frames.set_eval_frame(compiler)


def guard_driver(refuse: Callable[[], int]) -> Callable[[], None]:
    """Calls `refuse` in place of CUDA's driver, until the result is called. NVML may still count the GPUs."""
    def count_gpus() -> int:
        count: int = getattr(torch.cuda, "_device_count_nvml", lambda: -1)()
        return count if count >= 0 else refuse()

    names = vars(torch._C)
    guards = {"_cuda_getDeviceCount": count_gpus, "_cuda_init": refuse}
    plain = {name: names[name] for name in guards if name in names}
    names.update({name: guards[name] for name in plain})
    return lambda: names.update(plain)
