"""Applies FSDP2 to a trainer's model. A *unit* is a module whose parameters are gathered together.

The rest of onward.sharded is imported only by a training that shards, since it needs a recent PyTorch.
"""
import collections
import functools
from typing import Any, Callable, Dict, List, Optional

import torch
import torch.utils.checkpoint
from torch import nn

from ..task import Task

Policy = Any  # a set of classes, a policy of torch.distributed.fsdp.wrap, or a function as those there
Initialize = Callable[[nn.Module], Any]


def select(model: nn.Module, policy: Policy) -> List[nn.Module]:
    """The modules within `model` that the policy names, each after those within it."""
    found: List[nn.Module] = []

    def asks(module: nn.Module, recurse: bool, count: int) -> bool:
        if named is not None:
            return recurse or module in named
        return bool(policy(module=module, recurse=recurse, nonwrapped_numel=count))

    def visit(module: nn.Module) -> int:
        """Returns the number of values that belong to modules found."""
        count = sum(each.numel() for each in module.parameters())
        if not asks(module, True, count):
            return 0
        taken = sum(map(visit, module.children()))
        has_forward = type(module).forward is not nn.Module.forward  # A ModuleList has none.
        if module is model or not has_forward or not asks(module, False, count - taken):
            return taken
        found.append(module)
        return count

    named = None
    if hasattr(policy, "_run_policy"):
        named = set(policy._run_policy(model, set(), {}))
    elif not callable(policy):
        named = {each for each in model.modules() if isinstance(each, tuple(policy or ()))}
    visit(model)
    return list(dict.fromkeys(found))


def recompute(modules: List[nn.Module]) -> None:
    """Activation checkpointing. Without a wrapper, the parameters keep their names."""
    def run(forward: Callable[..., Any], /, *arguments: Any, **options: Any) -> Any:
        return torch.utils.checkpoint.checkpoint(functools.partial(forward, **options), *arguments,
                                                 use_reentrant=False)

    for module in modules:
        module.forward = functools.update_wrapper(functools.partial(run, module.forward), module.forward)


def _count_uses(module: nn.Module) -> "collections.Counter[int]":
    return collections.Counter(id(each) for _, each in module.named_parameters(remove_duplicate=False))


def _move_to_meta(model: nn.Module) -> Dict[str, torch.Tensor]:
    """Returns the values that the parameters had. Tied parameters stay tied."""
    values = dict(model.named_parameters())
    for name, each in values.items():
        if type(each) is not nn.Parameter or each.dim() == 0:
            raise ValueError(f"FSDP cannot shard {name}, a {type(each).__name__} of the shape "
                             f"{tuple(each.shape)}; expected a plain Parameter with at least one dimension")
    empty = {id(each): nn.Parameter(torch.empty_like(each, device="meta"), each.requires_grad)
             for each in values.values()}
    for module in model.modules():
        for name, each in list(module.named_parameters(recurse=False, remove_duplicate=False)):
            setattr(module, name, empty[id(each)])
    return {name: each for name, each in values.items() if not each.is_meta}


def is_on_meta(model: nn.Module) -> bool:
    """Whether any of its tensors has no values."""
    return any(each.is_meta for each in (*model.parameters(), *model.buffers()))


def find_mesh(task: Task, device: torch.device) -> Any:
    """task.mesh, on the trainer's device. A newcomer needs it before it reads the task's state."""
    if device.type == "cpu":
        task.backend = task.backend or "gloo"
    if task.mesh.device_type != device.type:
        raise ValueError(f"the trainer computes on {device.type}, and the shards would lie on "
                         f"{task.mesh.device_type}; expected one kind of device")
    return task.mesh


def shard(task: Task, model: nn.Module, units: List[nn.Module], initialize: Optional[Initialize] = None,
          reshards: bool = True, dtype: Optional[torch.dtype] = None) -> None:
    """Shards the units, and the rest as one more. `initialize` fills a model that is on the meta device.

    fully_shard() would copy the whole model to the GPU, since the mesh has one shard until the first cut. So
    it gets empty parameters, and each worker then copies its rows.
    """
    from torch.distributed.fsdp import MixedPrecisionPolicy, fully_shard

    from ..sharded.first_values import reset_parameters
    if is_on_meta(model) and any(getattr(each, "hf_device_map", None) for each in model.modules()):
        raise ValueError("the model was loaded with a device_map, and some of its weights are offloaded, so "
                         "FSDP would give them random values; expected device_map=None")
    needs_values, values = is_on_meta(model), _move_to_meta(model)

    def fill(_model: nn.Module) -> None:
        if needs_values:
            (initialize or reset_parameters)(model)
        for name, each in values.items():
            model.get_parameter(name).copy_(each)

    uses = _count_uses(model)
    units = [unit for unit in units  # A weight that is tied to one outside of the unit goes to an outer unit.
             if all(uses[key] == count for key, count in _count_uses(unit).items())]
    precision = MixedPrecisionPolicy(dtype, dtype and torch.float32)
    for unit in units:
        fully_shard(unit, mesh=task.mesh, mp_policy=precision, reshard_after_forward=reshards)
    fully_shard(model, mesh=task.mesh, mp_policy=precision)
    task.initialize(model, fill)
    cut(task, model)
    values.clear()


def cut(task: Task, model: nn.Module) -> None:
    """Cuts the model before the first step, since a trainer loads files and validates before that."""
    task.keep(model=model)
    task.step_loop.cut_early()


def load_in_shards(task: Task, optimizer: Any) -> Any:
    """Until remove() of the result, load_state_dict() takes only this worker's rows of the state."""
    from ..sharded.operations import shard as take_rows

    def convert(parameter: torch.Tensor, value: Any) -> Any:
        if not isinstance(value, torch.Tensor):
            return value
        if value.dim() == 0 or value.shape != parameter.shape:
            return value.clone()  # The file is mapped into memory, and may be deleted.
        return take_rows(task.step_loop.sharded, value.to(parameter.device))

    def before_load(_optimizer: Any, saved: Dict[str, Any]) -> None:
        parameters = {number: parameter for old, new in zip(saved["param_groups"], optimizer.param_groups)
                      for number, parameter in zip(old["params"], new["params"])}
        saved["state"] = {number: {name: convert(parameters[number], each) for name, each in state.items()}
                          if number in parameters else state for number, state in saved["state"].items()}

    return optimizer.register_load_state_dict_pre_hook(before_load)
