"""Reads and writes the random state from which cuDNN draws the dropout masks of an RNN, LSTM or GRU.

PyTorch keeps that state in one buffer for each GPU, and offers no access to it. The buffer is seeded from the
GPU's generator, at the first training call after anybody has set that generator. Each call passes the buffer
to an operator. So this module calls a tiny RNN, and stops that call at the operator.
"""
from typing import Any, Optional

import torch

from . import torch_private

_DispatchMode: Any = torch_private.dispatch_mode_class()
_BUFFER = 15  # among the arguments of the operator


class _Stopped(Exception):
    pass


class _StopAtOperator(_DispatchMode):
    buffer: Any = None

    def __init__(self, may_seed: bool) -> None:
        super().__init__()
        self._may_seed = may_seed

    def __torch_dispatch__(self, operator: Any, _types: Any, arguments: Any = (), options: Any = None) -> Any:
        if torch_private.is_cudnn_rnn(operator):
            self.buffer = arguments[_BUFFER]
            raise _Stopped
        if operator.overloadpacket is torch.ops.aten.random_ and not self._may_seed:
            raise _Stopped
        return operator(*arguments, **options or {})


def _find_buffer(gpu: int, trains: bool = True, may_seed: bool = True) -> Any:
    one = torch.empty(1, 1, dtype=torch.float32, device=torch.device("cuda", gpu))
    try:
        with torch.inference_mode(False), torch.no_grad(), torch.autocast("cuda", enabled=False), \
                torch.cuda.device(gpu), _StopAtOperator(may_seed) as stop:
            torch.rnn_tanh(one[None], one[None], [one, one], False, 1, 0.5, trains, False, False)
    except _Stopped:
        pass
    return stop.buffer


def uses_cudnn() -> bool:
    """ROCm's MIOpen answers to the name cudnn too, and has another mechanism."""
    return bool(torch.version.cuda and torch.backends.cudnn.enabled and torch.backends.cudnn.is_available())


def read(gpu: int) -> Optional[torch.Tensor]:
    """Returns None if the next call is to seed the buffer. The generator alone then decides the masks."""
    generator = torch.cuda.default_generators[gpu]
    buffer = _find_buffer(gpu, may_seed=False)
    if buffer is not None:
        return buffer.cpu()
    generator.set_state(generator.get_state())  # The stopped call has used up the order to seed.
    return None


def write(gpu: int, saved: torch.Tensor) -> None:
    """Call this after the generator is loaded. Only a seeding can use up the order to seed, and it advances
    the generator. So the generator is first set back by as much."""
    generator = torch.cuda.default_generators[gpu]
    first, offset = _find_buffer(gpu, trains=False), generator.get_offset()
    generator.set_offset(0)
    _find_buffer(gpu)
    generator.set_offset(offset - generator.get_offset())
    buffer = _find_buffer(gpu)
    if first is not None:
        buffer.set_(first)  # A CUDA graph may have the first buffer's address.
    if buffer.shape == saved.shape:  # Another kind of GPU has another size, and goes on with other masks.
        buffer.copy_(saved)
