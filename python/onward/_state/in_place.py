"""Loads the tensors of a packed state into those that the worker has, so that no device holds both."""
import collections
from typing import Any, Dict, Iterator, List, Optional, Tuple

import torch

from .._torch import torch_private
from .._torch.model import Model
from .._values import packing, tree
from .._variables.kept import Kept, has_state_dict
from .frozen import Frozen

LARGE_BYTES = 4096  # A smaller tensor is simply packed and made anew.


def is_large_and_dense(tensor: Any) -> bool:
    """Whether the numbers fill one block of memory, in any order."""
    return torch_private.has_plain_memory(tensor) and tensor.numel() * tensor.element_size() >= LARGE_BYTES \
        and (tensor.is_contiguous() or tensor.stride() == torch.empty_like(tensor, device="meta").stride())


def _owners(value: Any, path: str) -> Iterator[Tuple[str, Any]]:
    if has_state_dict(value):
        yield path + "/", value
    elif isinstance(value, (dict, list, tuple)):
        for key, each in value.items() if isinstance(value, dict) else enumerate(value):
            yield from _owners(each, f"{path}/{key}")


def _overwritable(kept: Kept, model: Model, how: Dict[str, str]) -> Dict[str, torch.Tensor]:
    """By their paths. Loading would overwrite or drop these tensors anyway.

    Two values may share memory before the first step and differ later, as `best = model.state_dict()' does.
    Such memory belongs to the module alone.
    """
    found: List[Tuple[str, torch.Tensor]] = []

    def take(path: str, each: Any) -> int:
        if is_large_and_dense(each):
            found.append((path, each.detach()))
        return 0

    tree.plain({"values": kept.dump()[0], "torch": model.dump()}, take)
    owners = dict(_owners(kept.named(), "values"))
    modules = tuple(path for path, each in owners.items() if isinstance(each, torch.nn.Module))
    storages = collections.Counter(torch_private.memory_of(each)[0] for _, each in found)
    paths = collections.Counter(path for path, _ in found)  # The keys 1 and "1" give the same path.
    return {path: each for path, each in found if paths[path] == 1 and (
        path.startswith(modules) or storages[torch_private.memory_of(each)[0]] == 1 and (
            path.startswith((*owners, "torch/")) or how.get(path.partition("/")[2]) == "same"))}


class Loader:
    """Makes the tensors of one packed state. `how` is that of Kept.dump()."""

    def __init__(self, kept: Kept, model: Model, how: Dict[str, str], frozen: Frozen) -> None:
        self._own, self._model, self._frozen = _overwritable(kept, model, how), model, frozen
        self._places: Dict[Any, packing.Place] = {}  # by the memory of their tensors
        self._apart: Dict[int, torch.Tensor] = {}

    def _target(self, place: packing.Place) -> torch.Tensor:
        own, wanted = self._own.get(place["path"]), packing.empty_tensor(place, "meta")
        if own is not None and (own.shape, own.dtype, own.device.type) == (wanted.shape, wanted.dtype,
                                                                           place["device"]) \
                and (own.stride() == wanted.stride() or own.is_contiguous() and wanted.is_contiguous()):
            return own
        return packing.empty_tensor(place, place["device"]).zero_()

    def room_for(self, place: packing.Place) -> torch.Tensor:
        """For a tensor that travels apart. Until it arrives, the room has its old values, or zeros."""
        if place["apart"] not in self._apart:
            self._apart[place["apart"]] = self._target(place)
        return self._apart[place["apart"]]

    def make(self, place: packing.Place, content: memoryview) -> Optional[torch.Tensor]:
        """A packing.Make."""
        if place["owner"] != "torch" or place["sparse"]:
            return None
        tensor = self.room_for(place) if "apart" in place else self._target(place)
        if "frozen" in place:
            self._frozen.fill(tensor, place["frozen"])
        elif content:
            packing.fill_tensor(tensor, content)
        self._places[torch_private.memory_of(tensor)] = place
        return tensor

    def end(self) -> None:
        """Is called when the kept objects have their state."""
        self._frozen.adopt(self._model, self._places)
