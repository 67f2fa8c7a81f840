"""Seeds for random numbers that depend on the step and the part, not on the workers or their losses."""
import hashlib
import random
import sys
from typing import Any, Iterable, List


def mix(*numbers: int) -> int:
    """63 bits that depend on all of `numbers`."""
    digest = hashlib.blake2b(repr(numbers).encode(), digest_size=8).digest()
    return int.from_bytes(digest, "little") >> 1


def is_generator(value: Any) -> bool:
    """Whether it is a random generator of Python, NumPy or PyTorch."""
    return (hasattr(value, "bit_generator") or hasattr(value, "getstate") and hasattr(value, "seed")
            or hasattr(value, "get_state") and hasattr(value, "seed"))


def state_of(generator: Any) -> Any:
    """The state of a random generator."""
    if hasattr(generator, "get_state"):
        return generator.get_state()
    return generator.getstate() if hasattr(generator, "getstate") else generator.bit_generator.state


def set_state(generator: Any, state: Any) -> None:
    """The reverse of state_of()."""
    if hasattr(generator, "set_state"):
        generator.set_state(state)
    elif hasattr(generator, "setstate"):
        generator.setstate(state)
    else:
        generator.bit_generator.state = state


def global_generators() -> List[Any]:
    """Those of Python, NumPy, PyTorch and its current GPU. None stands for one that is not in use."""
    numpy, torch = sys.modules.get("numpy"), sys.modules.get("torch")
    has_gpu = torch and torch.cuda.is_initialized()
    return [random, numpy and numpy.random, torch and torch.default_generator,
            torch.cuda.default_generators[torch.cuda.current_device()] if torch and has_gpu else None]


def snapshot(generators: Iterable[Any] = ()) -> List[Any]:
    """The states of the global generators, and of `generators`."""
    return [None if each is None else state_of(each) for each in (*global_generators(), *generators)]


def restore(states: List[Any], generators: Iterable[Any] = ()) -> None:
    """The reverse of snapshot()."""
    for generator, state in zip((*global_generators(), *generators), states):
        if generator is not None and state is not None:
            set_state(generator, state)


def plant_one(generator: Any, seed: int) -> None:
    """Seeds a generator."""
    if hasattr(generator, "manual_seed"):
        generator.manual_seed(seed)
    elif hasattr(generator, "bit_generator"):
        generator.bit_generator.state = type(generator.bit_generator)(seed).state
    else:
        generator.seed(seed & 0xFFFFFFFF)


def plant(seed: int, generators: Iterable[Any] = ()) -> None:
    """Seeds `generators`, and the global ones of Python, and of NumPy and PyTorch if they are imported."""
    for i, generator in enumerate(generators):
        plant_one(generator, mix(seed, i))
    random.seed(seed)
    if "numpy" in sys.modules:
        sys.modules["numpy"].random.seed([seed & 0xFFFFFFFF, seed >> 32])
    torch = sys.modules.get("torch")
    if not torch:
        return
    # torch.manual_seed() formats the whole stack for each kind of GPU that is not in use: 5 ms in a trainer.
    torch.default_generator.manual_seed(seed)
    for kind in torch.cuda, getattr(torch, "xpu", None):
        if kind and getattr(kind, "is_initialized", bool)():
            kind.manual_seed_all(seed)
