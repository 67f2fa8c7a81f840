"""Finds and replaces attributes of a trainer's objects."""
import contextlib
import types
from typing import Any, Dict, Iterable, Iterator, List

import torch

from .._values import seeds
from .._variables.kept import has_state_dict


def assign(holder: Dict[Any, Any], key: Any, value: Any) -> None:
    """Lists and dicts stay the objects that they are."""
    old = holder.get(key)
    if old is value and key in holder:
        return
    if isinstance(old, list) and isinstance(value, list):
        old[:] = value
    elif isinstance(old, dict) and isinstance(value, dict):
        for gone in old.keys() - value.keys():
            del old[gone]
        for name, each in value.items():
            assign(old, name, each)
    else:
        holder[key] = value


def load(owner: Any, state: Dict[str, Any]) -> None:
    """Sets some attributes."""
    for name, value in state.items():
        assign(vars(owner), name, value)


def find_modules(owner: Any, model: torch.nn.Module) -> List[torch.nn.Module]:
    """The modules among the attributes, such as a teacher or a loss, without what they have of the model."""
    known = set(model.modules())

    def apart(module: torch.nn.Module) -> List[torch.nn.Module]:
        if known.isdisjoint(module.modules()):
            return [module]
        return [] if module in known else [each for child in module.children() for each in apart(child)]

    return [each for value in vars(owner).values() if isinstance(value, torch.nn.Module)
            for each in apart(value)]


def find_helpers(owners: Iterable[Any], model: torch.nn.Module) -> List[Any]:
    """The attributes that task.keep() must get, too: random generators, an average of the model, and such."""
    known = set(map(id, model.modules()))
    found = (value for owner in owners for value in getattr(owner, "__dict__", {}).values())
    return [each for each in found if id(each) not in known and not isinstance(each, (type, types.ModuleType))
            and not hasattr(each, "param_groups") and (has_state_dict(each) or seeds.is_generator(each))]


@contextlib.contextmanager
def replaced(owner: Any, **attributes: Any) -> Iterator[None]:
    """Gives one object other attributes for a while. They go before the methods of any subclass."""
    own = vars(owner)
    old = {name: own[name] for name in attributes if name in own}
    own.update(attributes)
    try:
        yield
    finally:
        for name in attributes:
            own.pop(name, None)
        own.update(old)
