"""The private names of PyTorch that this package uses. Check them first when a new release fails.

_script/data/loaders.py also replaces private methods of the DataLoader's iterators.
"""
import contextlib
import functools
import inspect
import itertools
import operator
import os
import re
import socket
import sys
import weakref
from typing import Any, Callable, Dict, Iterator, List, Optional, Sequence, Tuple

import torch
import torch.distributed as dist

COMPILER = "torch._dynamo"
# The objects of these modules are handles, caches or constants of one process.
STATELESS_MODULES = (COMPILER, "torch._C", "torch._functorch", "torch._inductor", "torch._ops",
                     "torch._streambase", "torch.distributed.tensor._dtensor_spec")
TENSOR_TABLES = ("_parameters", "_buffers")
HOOK_TABLES = ("_backward_hooks", "_post_accumulate_grad_hooks")  # of a tensor
MODULE_TABLES = ("_modules", *TENSOR_TABLES)
# The last is a flag of transformers, which says that hooks are registered.
_MODULE_INTERNALS = frozenset((*vars(torch.nn.Module()), "_output_capturing_hooks_installed"))
# Classes for the tables of _variables. Before PyTorch 2.4 a GPU's events and streams lack the public bases.
EVENTS, STREAMS = ("torch.Event", "torch._CudaEventBase"), ("torch.Stream", "torch._CudaStreamBase")
COMPILER_CONTEXT, GRAPH_NODE, PROFILE = \
    "torch._TorchDynamoContext", "torch._FunctionBase", "torch._KinetoProfile"
SCRIPT_MODULE = torch._C.ScriptModule
_of_scripts: Any = weakref.WeakKeyDictionary()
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


def list_tables(modules: List[torch.nn.Module]) -> List[Any]:
    """The modules and parameters that the modules have as their own. No Python runs for each of them."""
    tables = itertools.chain.from_iterable(map(operator.attrgetter("_modules", "_parameters"), modules))
    items = itertools.chain.from_iterable(map(operator.methodcaller("items"), filter(None, tables)))
    return list(map(operator.itemgetter(1), items))  # A table of TorchScript has no values().


def copy_each(targets: Sequence[torch.Tensor], sources: Sequence[torch.Tensor]) -> None:
    """From PyTorch 2.1 on, a GPU needs one kernel for many tensors."""
    if hasattr(torch, "_foreach_copy_"):
        torch._foreach_copy_(targets, sources)
        return
    for target, source in zip(targets, sources):
        target.copy_(source)


def versions(tensors: Sequence[torch.Tensor]) -> List[int]:
    """version() of each."""
    return list(map(operator.attrgetter("_version"), tensors))


def buffer_tables(modules: List[torch.nn.Module]) -> Iterator[Dict[str, Any]]:
    """own_buffers() of each module that has any."""
    return filter(None, map(operator.attrgetter("_buffers"), modules))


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


def values_of(sparse: torch.Tensor) -> torch.Tensor:
    """The values of a sparse tensor that need not be coalesced."""
    return sparse._values()


def count_gpus_of_driver() -> int:
    """Starts the driver. Until then torch.cuda.device_count() only reads the environment."""
    return torch._C._cuda_getDeviceCount()


def list_used_gpus() -> List[int]:
    """The GPUs on which this process has a context. A call on any other would make one, and take memory."""
    return list(filter(torch._C._cuda_hasPrimaryContext, range(torch.cuda.device_count())))


def name_gpu(device: torch.device) -> str:
    """A text that no other GPU has. Before PyTorch 2.5 the properties have no UUID.

    NCCL takes one GPU for several if its processes differ in NCCL_HOSTID.
    """
    uuid = getattr(torch.cuda.get_device_properties(device), "uuid", None)
    name = str(uuid or (socket.gethostname(), os.environ.get("CUDA_VISIBLE_DEVICES"), device.index))
    return name + os.environ.get("NCCL_HOSTID", "")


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


def lacks_memory(tensor: Any) -> bool:
    """Whether _make_wrapper_subclass() has made it. Its storage then has a size, and nothing behind that."""
    if not tensor._python_dispatch or tensor.layout is not torch.strided or tensor.is_meta:
        return False
    try:
        return not tensor.untyped_storage().data_ptr()
    except RuntimeError:
        return True


def find_sharer(storage: Any) -> Optional[int]:
    """Returns the process that has moved a storage into shared memory, if the memory's name tells it."""
    try:
        name = os.readlink(f"/proc/self/fd/{storage._get_shared_fd()}")
    except (OSError, RuntimeError):  # Without a descriptor, the sharing costs nothing that runs out.
        return None
    found = re.search(r"/torch_(\d+)_", name)
    return int(found[1]) if found else None


def make_without_memory(kind: Any, dtype: Any, device: Any, shape: Any, strides: Any) -> Any:
    """Returns a wrapper, a lazy tensor or one on the device `meta`, or else None."""
    if issubclass(kind, torch.nn.parameter.UninitializedTensorMixin):
        return kind(device=device, dtype=dtype)
    if kind.__torch_dispatch__ is not torch.Tensor.__torch_dispatch__:
        return torch.Tensor._make_wrapper_subclass(kind, shape, strides, dtype=dtype, device=device)
    plain = torch.empty_strided(shape, strides, dtype=dtype, device=device) if device.type == "meta" else None
    return plain if plain is None or kind is torch.Tensor else as_subclass(kind, plain)


def hooks_of(tensor: Any) -> Dict[str, Any]:
    if not tensor.requires_grad and not isinstance(tensor, torch.nn.Parameter) or not tensor.is_leaf:
        return {}
    return {name: table for name in HOOK_TABLES if (table := getattr(tensor, name, None)) is not None}


def put_hooks(tensor: Any, name: str, table: Any) -> None:
    """Autograd goes on to call a table that the tensor has lost, so such a table is emptied."""
    old = getattr(tensor, name)
    if old is not None and table is None:
        old.clear()
    elif table is not None:
        setattr(tensor, name, table)


def global_hooks() -> Dict[str, Any]:
    """Returns the tables of the hooks that run for all modules, and for all optimizers."""
    return {f"{module}.{name}": each for module in ("torch.nn.modules.module", "torch.optim.optimizer")
            for name, each in vars(sys.modules[module]).items()
            if name.startswith("_global_") and isinstance(each, dict)}


def watch_optimizers(note: Callable[[Any], None]) -> None:
    """Calls `note` for each new optimizer, be it constructed, unpickled or restored. It has no fields yet."""
    plain = torch.optim.Optimizer._patch_step_function

    def patch_step(optimizer: Any) -> None:
        note(optimizer)
        plain(optimizer)

    torch.optim.Optimizer._patch_step_function = patch_step


@functools.lru_cache(maxsize=None)
def _find_caller_of_step_hooks() -> Any:
    """PyTorch 1.13 imports this module too, and has no such hooks."""
    return torch.optim.Optimizer.profile_hook_step(lambda: None).__code__


def _calls_step_hooks(function: Any) -> bool:
    """A function that a restore has made has code that is equal to the original's, and not the same."""
    return getattr(function, "__code__", None) == _find_caller_of_step_hooks()


def has_lost_step_hooks(optimizer: Any) -> bool:
    """In PyTorch 2.1, the first torch.compile takes the hooks from all of PyTorch's optimizers. Their step()
    stays marked as hooked."""
    return getattr(optimizer.step, "hooked", False) \
        and not _calls_step_hooks(inspect.unwrap(optimizer.step, stop=_calls_step_hooks))


def make_bare_optimizer(kind: Any) -> Any:
    """The first optimizer of a class makes that class's step() call hooks."""
    optimizer = object.__new__(kind)
    torch.optim.Optimizer._patch_step_function(optimizer)
    return optimizer


def script_fields(module: Any) -> Dict[str, Any]:
    """The tensors of a torch._C.ScriptModule. Their Python objects must live as long as it does."""
    core = torch._C
    found = _of_scripts[module] = \
        dict((*core.ParameterDict(module).items(), *core.BufferDict(module).items()))
    return {**found, **({"training": module.getattr("training")} if module.hasattr("training") else {})}


def is_compiled(function: Any) -> bool:
    return "_torchdynamo_orig_callable" in vars(function)


def split_group(group: Any) -> Any:
    """Returns the call by which another process finds the same process group."""
    if group is dist.group.WORLD:
        return dist.distributed_c10d._get_default_group, ()
    raise TypeError("only the default group is sure to exist")


def default_device() -> Any:
    holder = torch._GLOBAL_DEVICE_CONTEXT
    return getattr(getattr(holder, "device_context", holder), "device", None)


def print_options() -> Dict[str, Any]:
    return vars(torch._tensor_str.PRINT_OPTS)


def has_compiled() -> bool:
    """Whether Inductor has made kernels in this process, or has taken them from its cache."""
    return any(name.startswith("torch._inductor.runtime.compile_tasks.") for name in list(sys.modules))


def find_is_compiling() -> Callable[[], bool]:
    """Returns a function that torch.compile folds to True."""
    return getattr(torch.compiler, "is_dynamo_compiling", None) or \
        __import__("torch._dynamo.external_utils", fromlist=["_"]).is_compiling


def find_is_in_transform() -> Callable[[], bool]:
    """Returns a function that tells whether a transform of torch.func is running."""
    return torch._C._are_functorch_transforms_active


def is_transform(frame: Any) -> bool:
    return str(frame.f_globals.get("__name__")).startswith("torch._functorch.")


def copy_mean(number: Any) -> Any:
    """Copies a tensor with one element out of the transforms of torch.func. vmap has one for each sample."""
    core: Any = torch._C
    is_wrapped = core._functorch.is_functorch_wrapped_tensor
    if not core._are_functorch_transforms_active() and not is_wrapped(number):
        return number.detach().clone()
    while is_wrapped(number):
        number = core._functorch.get_unwrapped(number)
    with core._DisableFuncTorch():
        return number.detach().mean()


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
    """Calls `refuse` in place of CUDA's driver, until the result is called. NVML and AMD SMI may count."""
    def count_gpus() -> int:
        name = "_device_count_amdsmi" if torch.version.hip else "_device_count_nvml"
        count: int = getattr(torch.cuda, name, lambda: -1)()
        return count if count >= 0 else refuse()

    names = vars(torch._C)
    guards = {"_cuda_getDeviceCount": count_gpus, "_cuda_init": refuse}
    plain = {name: names[name] for name in guards if name in names}
    names.update({name: guards[name] for name in plain})
    return lambda: names.update(plain)


# ---- the reducer of a DistributedDataParallel that a restore has made

DDP_HANDLES = ("reducer", "logger")
_BUILTIN = "BuiltinCommHookType."
_layouts: Any = weakref.WeakKeyDictionary()  # of the wrappers whose buckets are final


def _read_buckets(wrapper: Any) -> List[List[int]]:
    """Returns each bucket's weights, by their places in the model. The call allocates a whole gradient."""
    places = {id(each): place for place, each in enumerate(wrapper.module.parameters())}
    return [[places.get(id(each), -1) for each in bucket.parameters()]
            for bucket in wrapper.reducer._get_zeros_like_grad_buckets()]


def _is_final(wrapper: Any) -> bool:
    return bool(wrapper._has_rebuilt_buckets or wrapper.find_unused_parameters and not wrapper.static_graph)


def is_about_to_rebuild(wrapper: Any) -> bool:
    """Whether the next step sorts the buckets by an order that only the reducer knows.

    From three ranks on, the layout of the buckets decides the last bits of a sum.
    """
    return "reducer" in vars(wrapper) and not _is_final(wrapper) and wrapper.process_group.size() > 2 \
        and wrapper._get_ddp_logging_data().get("iteration", 0) <= 1 + wrapper.static_graph \
        and any(wrapper.reducer.get_backward_stats())


def describe_reducer(wrapper: Any) -> Tuple[List[List[int]], str]:
    """Returns the buckets, and the name of the hook for communication."""
    if "reducer" not in vars(wrapper):
        return [], ""
    buckets = _layouts.get(wrapper) or _read_buckets(wrapper)
    if _is_final(wrapper):
        _layouts[wrapper] = buckets
    return buckets, wrapper._get_ddp_logging_data().get("comm_hook", "")


def hides_comm_hook(wrapper: Any) -> bool:
    """An old PyTorch keeps a hook of Python only in the reducer."""
    name = "reducer" in vars(wrapper) and "_comm_hooks" not in vars(wrapper) \
        and wrapper._get_ddp_logging_data().get("comm_hook", "")
    return bool(name) and not str(name).startswith(_BUILTIN)


@contextlib.contextmanager
def _replaced(module: Any, name: str, function: Any) -> Iterator[None]:
    plain = getattr(module, name)
    setattr(module, name, function)
    try:
        yield
    finally:
        setattr(module, name, plain)


def make_reducer(wrapper: Any, description: Any, _is_made: bool) -> None:
    """__setstate__ makes the reducer. Here it gets the saved buckets, and the wrapper's own group."""
    buckets, hook_name = description
    members = sorted(place for bucket in buckets for place in bucket)
    if not buckets or "reducer" in vars(wrapper) and members == sorted(sum(_read_buckets(wrapper), [])):
        return
    weights, fields = list(wrapper.module.parameters()), dict(vars(wrapper))

    def assign(reduced: List[Any], *_: Any) -> Any:
        places = {id(each): place for place, each in enumerate(reduced)}
        layout = [[places[id(weights[place])] for place in bucket] for bucket in reversed(buckets)]
        return layout, [wrapper.bucket_bytes_cap] * len(layout)

    # The script may have frozen or thawed weights since it has made the wrapper.
    flags, reduced = [each.requires_grad for each in weights], set(members)
    for place, weight in enumerate(weights):
        weight.requires_grad_(place in reduced)
    kind = torch.nn.parallel.DistributedDataParallel
    with _replaced(dist, "_compute_bucket_assignment_by_size", assign), torch.enable_grad(), \
            _replaced(sys.modules[kind.__module__], "_get_default_group", lambda: fields["process_group"]):
        kind.__setstate__(wrapper, fields)
    for weight, flag in zip(weights, flags):
        weight.requires_grad_(flag)
    vars(wrapper).update({name: each for name, each in fields.items() if name not in vars(wrapper)})
    if wrapper.static_graph:  # The new reducer has to learn the graph.
        wrapper._static_graph_delay_allreduce_enqueued = False
    for hook, state in fields.get("_comm_hooks", ()):
        wrapper.logger._set_comm_hook_name(hook_name)
        dist._register_comm_hook(wrapper.reducer, state, hook)
    if hook_name.startswith(_BUILTIN):
        wrapper._register_builtin_comm_hook(getattr(dist.BuiltinCommHookType, hook_name[len(_BUILTIN):]))


def dispatch_mode_class() -> Any:
    from torch.utils._python_dispatch import TorchDispatchMode
    return TorchDispatchMode


def is_cudnn_rnn(operator: Any) -> bool:
    return operator.overloadpacket is torch.ops.aten._cudnn_rnn
