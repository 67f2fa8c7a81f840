"""Stands in for the default process group of torch.distributed. Calls on a real group pass through."""
import functools
import inspect
import sys
from typing import Any, Callable, Dict, List

import torch
import torch.distributed as dist

from .world import FRAMEWORKS, world

# onward does the work that these packages would do with a process group. Between steps that holds for all
# FRAMEWORKS.
_NEVER_TOLD = ("torch", "torchmetrics", "onward")
_REDUCTIONS = {"SUM": torch.add, "AVG": torch.add, "PRODUCT": torch.mul, "MIN": torch.minimum,
               "MAX": torch.maximum, "BAND": torch.bitwise_and, "BOR": torch.bitwise_or,
               "BXOR": torch.bitwise_xor}
_REFUSED = ("send", "recv", "isend", "irecv", "batch_isend_irecv", "send_object_list", "recv_object_list",
            "all_to_all_single", "all_reduce_coalesced", "all_gather_coalesced", "new_subgroups",
            "scatter_object_list")
Arguments = Dict[str, Any]


def reduce(name: str, tensor: torch.Tensor, operation: Any) -> torch.Tensor:
    """The tensors of all ranks, combined by a ReduceOp."""
    kind = next((each for each in _REDUCTIONS if operation == getattr(dist.ReduceOp, each, None)), None)
    if kind is None:
        raise ValueError(f"{name} with {operation} is not supported; expected {', '.join(_REDUCTIONS)}")
    values = world.all_gather(name, tensor)
    total: torch.Tensor = functools.reduce(_REDUCTIONS[kind], values)
    return total / len(values) if kind == "AVG" else total


def _own() -> int:
    return world.played or 0


class GatherWithGradient(torch.autograd.Function):
    """Stacks the tensors of all ranks. Each gets the sum of the gradients that the ranks have for it."""

    @staticmethod
    def forward(_context: Any, tensor: torch.Tensor) -> torch.Tensor:
        return torch.stack(world.all_gather("all_gather", tensor))

    @staticmethod
    def backward(_context: Any, gradient: torch.Tensor) -> torch.Tensor:
        return reduce("the gradient of all_gather", gradient, dist.ReduceOp.SUM)[_own()]


def _fill(tensors: Any, values: Any) -> None:
    for tensor, value in zip(tensors or (), values):
        tensor.data.copy_(value.detach().reshape(tensor.shape))


def _assign(objects: Any, values: List[Any]) -> None:
    if objects is not None:
        objects[:] = values


def _from_source(name: str, value: Any, arguments: Arguments) -> Any:
    """Between steps the value may be one that only the writer has, such as a path with the time in it."""
    source = int(arguments.get("src") or arguments.get("group_src") or 0)
    if world.played is None and source == 0:
        value = world.share(value)
    return world.all_gather(name, value)[source]


def _new_group(_name: str, _arguments: Arguments, ranks: Any, *_: Any) -> None:
    if ranks is not None and len(ranks) != max(world.size, 1):
        raise RuntimeError(f"onward does not support torch.distributed.new_group({list(ranks)}); expected "
                           "a group of all ranks")


def _refuse(name: str, *_: Any) -> None:
    raise RuntimeError(f"onward does not support torch.distributed.{name}(); expected calls such as "
                       "all_gather() and all_reduce()")


# Each gets the call's name, its arguments by their names, and the same in their order.
_CALLS: Dict[str, Callable[..., Any]] = {
    "get_rank": lambda *_: world.rank(),
    "get_world_size": lambda *_: max(world.size, 1),
    "get_backend": lambda *_: "gloo",
    "destroy_process_group": lambda *_: None,
    "new_group": _new_group,
    "barrier monitored_barrier": lambda *_: world.share(None) if world.played is None else None,
    "all_reduce reduce": lambda name, named, tensor, *_: _fill([tensor], [reduce(name, tensor, named["op"])]),
    "all_gather": lambda name, _named, out, tensor, *_: _fill(out, world.all_gather(name, tensor)),
    "gather": lambda name, _named, tensor, out, *_: _fill(out, world.all_gather(name, tensor)),
    "all_gather_into_tensor all_gather_single":
        lambda name, _named, out, tensor, *_: _fill([out], [torch.stack(world.all_gather(name, tensor))]),
    "all_gather_object": lambda name, _named, out, value, *_: _assign(out, world.all_gather(name, value)),
    "gather_object": lambda name, _named, value, out, *_: _assign(out, world.all_gather(name, value)),
    "broadcast": lambda name, named, tensor, *_: _fill([tensor], [_from_source(name, tensor, named)]),
    "broadcast_object_list": lambda name, named, out, *_: _assign(out, _from_source(name, out, named)),
    "scatter": lambda name, named, out, given, *_:
        _fill([out], [_from_source(name, given or [out] * world.size, named)[_own()]]),
    "all_to_all": lambda name, _named, out, given, *_:
        _fill(out, [each[_own()] for each in world.all_gather(name, list(given))]),
    "reduce_scatter": lambda name, named, out, given, *_:
        _fill([out], [reduce(name, torch.stack(list(given)), named["op"])[_own()]]),
    "reduce_scatter_tensor reduce_scatter_single": lambda name, named, out, given, *_:
        _fill([out], [reduce(name, given, named["op"]).reshape(-1, out.numel())[_own()]]),
    " ".join(_REFUSED): _refuse,
}


class _Done:
    """The result of a call with async_op=True."""

    def wait(self, *_: Any, **__: Any) -> bool:
        return True

    is_completed = wait


class _Group:
    """Whether the stand-in answers. Without ranks it does so once the script has asked for a group."""

    is_opened = False

    @classmethod
    def is_in_use(cls) -> bool:
        return bool(world.size or cls.is_opened) and not dist.distributed_c10d.is_initialized()


def _stand_in(name: str, call: Callable[..., Any]) -> Any:
    original = getattr(dist, name)
    signature = inspect.signature(original)

    @functools.wraps(original)
    def function(*arguments: Any, **options: Any) -> Any:
        bound = signature.bind(*arguments, **options) if _Group.is_in_use() else None
        if bound is None or bound.arguments.get("group") is not None:
            return original(*arguments, **options)
        bound.apply_defaults()
        result = call(name, bound.arguments, *bound.arguments.values())
        return _Done() if bound.arguments.get("async_op") else result

    return function


def _is_initialized() -> bool:
    if not _Group.is_in_use():
        return bool(dist.distributed_c10d.is_initialized())
    package = sys._getframe(1).f_globals.get("__name__", "").partition(".")[0]
    return package not in (FRAMEWORKS if world.played is None and not world.gather else _NEVER_TOLD)


@functools.lru_cache(maxsize=None)
def install() -> None:
    """Replaces the functions of torch.distributed."""
    for names, call in _CALLS.items():
        for name in names.split():
            if hasattr(dist, name):  # Some names are of newer releases.
                setattr(dist, name, _stand_in(name, call))
    dist.is_initialized = _is_initialized


def open_group() -> None:
    """Takes the place of init_process_group()."""
    install()
    _Group.is_opened = True
