"""TrainingArguments(fsdp=..., fsdp_config=...). onward shards the model, without Accelerate."""
import functools
from typing import Any, Dict, List

import torch
import transformers

from ..task import Task
from ..trainers import sharding

_RESHARDS = {"true": True, "full_shard": True, "false": False, "shard_grad_op": False}


def _is_set(config: Dict[str, Any], name: str) -> bool:
    return str(config.get(name)).lower() in ("true", "1", "yes")


def _strategy(config: Dict[str, Any]) -> str:
    return str(config.get("sharding_strategy", config.get("reshard_after_forward", True))).lower()


def find_unsupported(args: Any) -> Dict[str, Any]:
    """The settings of FSDP that cannot work, each with whether it is used."""
    if args.fsdp is not True:  # Newer releases have moved all other values into fsdp_config.
        return {f"fsdp with transformers {transformers.__version__} (it is tested with 5.27)": args.fsdp}
    config = args.fsdp_config
    return {**{f"fsdp with {name}": _is_set(config, name)
               for name in ("cpu_offload", "offload_params", "activation_checkpointing_offload", "xla")},
            **{f"fsdp with {name}": getattr(args, name) for name in ("fp16_full_eval", "bf16_full_eval",
                                                                     "torch_compile")},
            f"fsdp with {_strategy(config)}": _strategy(config) not in _RESHARDS}


def _find_units(model: Any, config: Dict[str, Any]) -> List[torch.nn.Module]:
    from torch.distributed.fsdp.wrap import size_based_auto_wrap_policy
    names, least = config.get("transformer_layer_cls_to_wrap"), int(config["min_num_params"])
    policy = config.get("auto_wrap_policy", "SIZE_BASED_WRAP" if least and not names else None)
    if policy == "NO_WRAP":
        return []
    if policy == "SIZE_BASED_WRAP":
        return sharding.select(model, functools.partial(size_based_auto_wrap_policy,
                                                        min_num_params=least or 10 ** 8))
    classes = {type(each).__name__: type(each) for each in model.modules()}
    names = [name.strip() for each in names or () for name in each.split(",")]
    for name in names:
        if name not in classes:
            raise ValueError(f"transformer_layer_cls_to_wrap names {name}; expected a class of the model: "
                             f"{', '.join(classes)}")
    names = names or getattr(model, "_no_split_modules", None) or []
    return sharding.select(model, {classes[name] for name in names if name in classes})


def _initialize(model: Any) -> None:
    for each in (*model.modules(), *model.buffers()):
        vars(each).pop("_is_hf_initialized", None)  # An earlier call has marked them.
    model.initialize_weights()


def shard(task: Task, model: Any, args: Any) -> Any:
    """Returns the same model."""
    from torch.distributed.fsdp import FSDPModule, register_fsdp_forward_method
    if isinstance(model, FSDPModule):
        raise RuntimeError("train() was called with a model that is sharded already; expected "
                           "a model without fully_shard()")
    config, dtype = args.fsdp_config, torch.bfloat16 if args.bf16 else torch.float16 if args.fp16 else None
    for each in model.parameters() if dtype else ():
        if each.requires_grad:
            each.data = each.data.float()  # as Accelerate does: the optimizer needs the precision
    # FSDP2 renames the class, and label smoothing knows a causal model by its name.
    model._get_name = functools.partial(str, model._get_name())
    units = _find_units(model, config)
    if _is_set(config, "activation_checkpointing"):
        sharding.recompute(units)
    sharding.shard(task, model, units, _initialize if hasattr(model, "initialize_weights") else None,
                   _RESHARDS[_strategy(config)], dtype)
    if hasattr(model, "generate"):
        register_fsdp_forward_method(model, "generate")
        generate = model.generate  # synced_gpus needs a default process group.
        model.generate = lambda *arguments, **named: generate(*arguments, **{**named, "synced_gpus": False})
    return model
