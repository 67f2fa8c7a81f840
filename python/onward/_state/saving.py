"""Puts each tensor of a state into the bytes, their tail, a frozen file, or a process group."""
import functools
from typing import Any, Callable, Dict, List, Tuple

import torch

from .._runtime.runtime import Allocate, Runtime
from .._torch import torch_private
from .._torch.model import Model
from .._values import packing
from . import tail
from .frozen import Frozen
from .in_place import is_large_and_dense


class Saver:
    """Packs the states of one worker. A program that runs alone has no use for files or shares."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime, self._shares = runtime, False
        self.frozen = Frozen(runtime.directory if runtime.is_launched else "")

    def begin_loop(self, model: Model) -> None:
        """Is called on all workers before the first step of each loop, and on a newcomer before its first."""
        runtime = self._runtime
        if runtime.is_launched:
            self._shares = tail.is_worthwhile(model)
            runtime.share_saving(self._shares)
            runtime.busy()
            self.frozen.store_share(model, runtime.role.rank, runtime.role.size)

    def _frozen_places(self, model: Model) -> Dict[Any, packing.Place]:
        return self.frozen.describe(model) if self._runtime.is_launched else {}

    def pack(self, state: Callable[[], Any], model: Model, allocate: Allocate) -> memoryview:
        """The whole state, or this worker's share of a checkpoint."""
        rank, size = self._runtime.saver()
        shared = tail.Tail(model) if self._shares else None
        places = {**(shared.describe() if shared else {}), **({} if rank else self._frozen_places(model))}
        content = packing.pack(None if rank else state(), allocate, functools.partial(_find, places),
                               shared.size_bytes if shared else 0)
        if shared:
            shared.write(content[-shared.size_bytes:], rank, size)
        return content

    def pack_alone(self, state: Any, model: Model, allocate: Allocate) -> memoryview:
        """A whole checkpoint, without the other workers."""
        return packing.pack(state, allocate, functools.partial(_find, self._frozen_places(model)))

    def pack_apart(self, state: Any, model: Model, allocate: Allocate,
                   device: torch.device) -> Tuple[memoryview, List[torch.Tensor]]:
        """The state without its large tensors on `device`, and those tensors."""
        places, found = self._frozen_places(model), []

        def locate(path: str, tensor: torch.Tensor) -> packing.Place:
            place = _find(places, path, tensor)
            if "frozen" in place or tensor.device != device or not is_large_and_dense(tensor) \
                    or not path.startswith(("values/", "torch/")):
                return place
            found.append(tensor)
            return {**place, "apart": len(found) - 1, "bytes": 0}

        return packing.pack(state, allocate, locate), found


def _find(places: Dict[Any, packing.Place], path: str, tensor: torch.Tensor) -> packing.Place:
    is_known = path.startswith("values/") and torch_private.has_plain_memory(tensor)
    return places.get(torch_private.memory_of(tensor), {}) if is_known else {}
