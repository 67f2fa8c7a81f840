"""All private names of PyTorch that sharded state uses. check() looks for them before the first step."""
import importlib
import inspect
from typing import Any, List

import torch

TESTED = "2.16"
_FSDP = "torch.distributed.fsdp._fully_shard."
_SPEC = "torch.distributed.tensor._dtensor_spec"
_FOREACH = "torch.optim.optimizer", "torch.utils._foreach_utils"
# A module, a name in it, and the arguments that are passed to it by name.
_NAMES = [("torch", "Tensor._make_wrapper_subclass"), ("torch.utils", "swap_tensors"),
          ("torch.utils._python_dispatch", "TorchDispatchMode"), (_SPEC, "TensorMeta"),
          (_SPEC, "DTensorSpec", "tensor_meta"), *((each, "_foreach_supported_types") for each in _FOREACH),
          ("torch.distributed.tensor", "DTensor._local_tensor"),
          ("torch.distributed.tensor", "DTensor._spec"),
          ("torch.distributed.device_mesh", "DeviceMesh.__init__", "_init_backend", "_rank"),
          ("torch.distributed.fsdp.wrap", "ModuleWrapPolicy._run_policy"),
          (_FSDP + "_fsdp_common", "FSDPMeshInfo", "shard_mesh_dim"),
          (_FSDP + "_fsdp_param", "FSDPParam._init_sharded_param", "shard_placement_fn", "mesh_info"),
          (_FSDP + "_fsdp_param", "FSDPParam._setattr_on_modules"),
          *(("torch.distributed.fsdp", "FSDPModule." + name) for name in (
              "_get_fsdp_state", "set_custom_all_gather", "set_custom_reduce_scatter", "set_all_reduce_hook",
              "set_gradient_divide_factor", "set_force_sum_reduction_for_comms"))]
_OF_GROUP = "fsdp_params", "mesh_info", "post_forward_mesh_info"
_OF_PARAMETER = ("sharded_param", "_sharded_param_data", "all_gather_outputs", "mesh_info", "device",
                 "post_forward_mesh_info", "fsdp_placement", "offload_to_cpu", "is_dtensor")


def _refuse(name: str) -> RuntimeError:
    return RuntimeError(f"PyTorch {torch.__version__} lacks {name}, which sharded state needs; expected "
                        f"PyTorch {TESTED}, with which it is tested")


def _find(module: str, path: str, *arguments: str) -> Any:
    try:
        found: Any = importlib.import_module(module)
        for name in path.split("."):
            found = getattr(found, name)
    except (ImportError, AttributeError):
        raise _refuse(f"{module}.{path}") from None
    for argument in arguments:
        if argument not in inspect.signature(found).parameters:
            raise _refuse(f"the argument {argument} of {module}.{path}")
    return found


def check() -> None:
    """Raises an error that names the first name that this PyTorch lacks."""
    for each in _NAMES:
        _find(*each)


def _check_attributes(holder: Any, *names: str) -> None:
    for name in names:
        if not hasattr(holder, name):
            raise _refuse(f"{type(holder).__name__}.{name}")


# ---- tensors -------------------------------------------------------------------------------------
def allow_foreach(kind: type) -> None:
    """Optimizers and clipping then treat a list of such tensors in one call, as they do DTensors."""
    for module in _FOREACH:
        kinds = _find(module, "_foreach_supported_types")
        if kind not in kinds:
            kinds.append(kind)


def make_wrapper(kind: type, shape: torch.Size, dtype: torch.dtype, device: torch.device) -> Any:
    """A tensor without memory."""
    return torch.Tensor._make_wrapper_subclass(kind, shape, dtype=dtype, device=device)


def make_spec(mesh: Any, tensor: torch.Tensor) -> Any:
    """Describes a DTensor that is cut by rows."""
    meta = _find(_SPEC, "TensorMeta")(tensor.shape, tensor.stride(), tensor.dtype)
    return _find(_SPEC, "DTensorSpec")(mesh, (torch.distributed.tensor.Shard(0),), tensor_meta=meta)


def local_tensor(tensor: Any) -> torch.Tensor:
    """to_local() without autograd."""
    return tensor._local_tensor


def forget_local_tensor(tensor: Any) -> None:
    """Empties DTensor's slot, which a property of the subclass hides."""
    torch.distributed.tensor.DTensor._local_tensor.__delete__(tensor)


def leave_meta(tensor: Any, device: torch.device) -> None:
    """Gives a DTensor another device, and no memory."""
    empty = torch.empty(0, dtype=tensor.dtype, device=device)
    other = torch.distributed.tensor.DTensor(empty, tensor._spec, requires_grad=False)
    other.requires_grad_(tensor.requires_grad)
    vars(other).update(vars(tensor))
    torch.utils.swap_tensors(tensor, other)


def schema(operation: Any) -> Any:
    """The arguments and results of an operation."""
    return operation._schema


def storage_address(tensor: torch.Tensor) -> int:
    """The same for all views of one storage, and also after the storage is resized."""
    address: int = tensor.untyped_storage()._cdata
    return address


def own_parameters(module: torch.nn.Module) -> Any:
    """The dict in which a module has its parameters."""
    return module._parameters


# ---- FSDP2 ---------------------------------------------------------------------------------------
def mesh_options(rank: int) -> Any:
    """With these a DeviceMesh needs no default process group."""
    return {"_init_backend": False, "_rank": rank}


def parameter_groups(module: Any) -> List[Any]:
    """The groups of parameters that FSDP2 gathers together, in one module."""
    state = module._get_fsdp_state()
    _check_attributes(state, "_fsdp_param_groups")
    for group in state._fsdp_param_groups:
        _check_attributes(group, *_OF_GROUP)
        for each in group.fsdp_params:
            _check_attributes(each, *_OF_PARAMETER)
    return list(state._fsdp_param_groups)


def repoint(group: Any, mesh: Any) -> None:
    """Gives a group another mesh. The parameters stay the same objects, and have their new rows already."""
    info = _find(_FSDP + "_fsdp_common", "FSDPMeshInfo")(mesh, shard_mesh_dim=0)
    for holder in (group, *group.fsdp_params):
        holder.mesh_info, holder.post_forward_mesh_info = info, holder.post_forward_mesh_info and info
    for each in group.fsdp_params:
        kept = each.sharded_param
        empty = torch.nn.Parameter(torch.empty(kept.shape, dtype=kept.dtype, device="meta"), False)
        each._init_sharded_param(empty, each.device, shard_placement_fn=None, mesh_info=info)
        each._sharded_param_data = kept._local_tensor.as_strided(each._sharded_param_data.shape, (1,), 0)
        each.sharded_param, each.all_gather_outputs = kept, []  # Their padding depends on the cut.
        each._setattr_on_modules(kept)
        vars(each).pop("_unsharded_param", None)
