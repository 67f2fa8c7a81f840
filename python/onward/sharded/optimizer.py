"""ZeRO-1: the optimizer of a model that each worker has whole keeps only a shard of its state.

Nothing else is needed: an operation that writes a weight from sharded operands computes the own rows, and
gathers the others (operations.py).
"""
import collections
from typing import Any, Dict

import torch

from . import operations
from .shards import Shards
from .tensor import ShardedTensor


def _sharded(state: Shards, parameter: Any, value: Any) -> Any:
    is_whole = type(value) is torch.Tensor and value.layout == torch.strided and value.dim() > 0 \
        and value.shape == parameter.shape and not isinstance(parameter, ShardedTensor)
    return operations.shard(state, value) if is_whole else value


class _OfParameter(Dict[str, Any]):
    """Shards each tensor as the optimizer makes it, so that the first step never has the whole state."""

    def __init__(self, state: Shards, parameter: Any) -> None:
        super().__init__()
        self._state, self._parameter = state, parameter

    def __setitem__(self, name: str, value: Any) -> None:
        super().__setitem__(name, _sharded(self._state, self._parameter, value))


def shard_state(state: Shards, optimizer: Any) -> None:
    """Shards what the optimizer has now, and what it makes in its steps."""
    def convert(*_arguments: Any) -> None:
        for parameter, values in optimizer.state.items():
            optimizer.state[parameter] = {name: _sharded(state, parameter, each)
                                          for name, each in values.items()}

    def prepare(*_arguments: Any) -> None:
        # Other optimizers may go on to change the tensor that they have stored, and not its shard.
        if type(optimizer).__module__.startswith("torch.optim.") and isinstance(optimizer.state,
                                                                                collections.defaultdict):
            for parameter in (each for group in optimizer.param_groups for each in group["params"]):
                if parameter.grad is not None and not optimizer.state.get(parameter):
                    optimizer.state[parameter] = _OfParameter(state, parameter)

    def finish(*_arguments: Any) -> None:
        for parameter in [each for each, values in optimizer.state.items() if not values]:
            del optimizer.state[parameter]
        convert()

    convert()
    optimizer.register_step_pre_hook(prepare)
    optimizer.register_step_post_hook(finish)
