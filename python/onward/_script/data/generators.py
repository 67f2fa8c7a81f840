"""The random generators that a script uses without naming them."""
import pickle
import random
import sys
import zlib
from typing import Any, Callable, Dict, List, Set

import torch

from ..._torch import rnn_dropout
from ..._variables.rules import calls_row
from .. import guard

_gpus_with_rnn: Set[int] = set()


def is_generator(value: Any) -> bool:
    kind = type(value)
    return issubclass(kind, (torch.Generator, random.Random)) or kind.__module__.startswith("numpy.random") \
        and kind.__name__ in ("Generator", "RandomState")


def on_host() -> List[Any]:
    numpy = sys.modules.get("numpy.random")
    return [torch.default_generator, vars(random)["_inst"], numpy.mtrand._rand if numpy else None]


def everywhere() -> List[Any]:
    """A script may use any GPU without making it the current one. Earlier releases saved only the current
    one's generator, at index 3."""
    if not torch.cuda.is_initialized():
        return [*on_host(), None]
    of_gpus = torch.cuda.default_generators
    return [*on_host(), of_gpus[torch.cuda.current_device()], *of_gpus]


def read(generators: List[Any]) -> List[Any]:
    return [None if each is None else calls_row(type(each)).get(each) for each in generators]


def write(generators: List[Any], states: List[Any]) -> None:
    for generator, state in zip(generators, states):
        if generator is not None and state is not None:
            calls_row(type(generator)).put(generator, state)


def watch_rnns() -> None:
    """A look at cuDNN's dropout state loads cuDNN, so onward looks only where an RNN with dropout lives."""
    def note(flatten: Callable[[Any], None], rnn: Any) -> None:
        flatten(rnn)
        if rnn.dropout:
            _gpus_with_rnn.update(each.device.index for each in rnn.parameters() if each.is_cuda)

    guard.SAVING.replace(torch.nn.RNNBase, "flatten_parameters", note)


def read_rnns() -> List[Any]:
    return [(gpu, rnn_dropout.read(gpu)) for gpu in sorted(_gpus_with_rnn) if rnn_dropout.uses_cudnn()]


def write_rnns(states: List[Any]) -> None:
    """Call this after write()."""
    for gpu, state in states:
        _gpus_with_rnn.add(gpu)
        if state is not None and rnn_dropout.uses_cudnn():
            rnn_dropout.write(gpu, state)


def checksum() -> int:
    """Of the states of on_host()."""
    of_torch, *others = read(on_host())
    return zlib.crc32(pickle.dumps([of_torch[1].tolist(), *others], 4))


def keep_changed(before: List[Any], after: List[Any]) -> List[Any]:
    """Returns the states that have changed, and None for the others. PyTorch's may follow on_host()."""
    def flatten(state: Dict[str, Any]) -> Any:
        inner = state["state"]
        return (inner["pos"], inner["key"][0], state["has_gauss"]) if "pos" in inner else repr(state)

    are_same = (torch.equal(before[0][1], after[0][1]), before[1] == after[1],
                before[2] is None or flatten(before[2]) == flatten(after[2]),
                *(torch.equal(one[1], other[1]) for one, other in zip(before[3:], after[3:])))
    return [None if is_same else state for state, is_same in zip(before, are_same)]
