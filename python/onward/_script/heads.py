"""Gives the head of a turn the models that it had, if it runs one before the turn's first step.

Such a *head* may label the data of its epoch, or weigh its samples. A light copy has no models. So the head's
first call of a module gets a copy with their hooks, attributes and layers, and each module's first call notes
its weights. A new start loads both at the same calls.
"""
from typing import Any, Callable, ContextManager, List, Optional

import torch

from .._variables import memory
from .._variables.sight import undisturbed
from . import guard, place
from .place import Place
from .state import Copy
from .transfer import to_host


def _storages(module: Any) -> List[Any]:
    tensors = (*module.parameters(), *module.buffers())
    pieces = [getattr(each, "ds_tensor", getattr(each, "_local_tensor", each)) for each in tensors]
    return [each.untyped_storage() if memory.has_storage(each) else None for each in pieces]


def _watch(where: Place, meet: Callable[[Any], None]) -> None:
    """Calls `meet` once for each module that the script calls itself, until the next step begins."""
    plain, seen = torch.nn.Module.__call__, set()

    def call(module: Any, *arguments: Any, **options: Any) -> Any:
        if not place.is_on() or where.end_head is not end:
            return plain(module, *arguments, **options)
        if id(module) not in seen:
            seen.add(id(module))
            with guard.SAVING, undisturbed():
                meet(module)
        torch.nn.Module.__call__ = plain  # Inner modules and torch.compile find the class as it is.
        try:
            return plain(module, *arguments, **options)
        finally:
            torch.nn.Module.__call__ = call if where.end_head is end else plain

    def end() -> None:
        where.end_head, torch.nn.Module.__call__ = None, plain

    where.end_head, torch.nn.Module.__call__ = end, call


def note(where: Place, copy_models: Callable[[], Copy], is_constant: Callable[[Any], bool],
         working: Callable[[], ContextManager[None]]) -> Copy:
    """Returns a copy that fills as the head runs, each time within working()."""
    copy, known = Copy({"calls": []}, []), set()

    def keep(storage: Any) -> Optional[int]:
        if storage is None or storage._cdata in known or is_constant(storage):
            return None
        known.add(storage._cdata)
        copy.blobs.append(to_host(memory.storage_bytes(storage)))
        return len(copy.blobs) - 1

    def meet(module: Any) -> None:
        with working():
            if not copy.tree["calls"]:
                copy.tree["variables"], copy.blobs[:] = copy_models()
            copy.tree["calls"].append(
                [[each.training for each in module.modules()], list(map(keep, _storages(module)))])

    _watch(where, meet)
    return copy


def load(where: Place, copy: Copy, load_models: Callable[[Copy], None]) -> None:
    calls, unloaded = iter(copy.tree["calls"]), dict(copy.tree)

    def meet(module: Any) -> None:
        if "variables" in unloaded:  # A copy of an earlier release has only the weights.
            load_models(Copy(unloaded.pop("variables"), copy.blobs))
        modes, blobs = next(calls, ((), ()))
        for each, mode in zip(module.modules(), modes):
            vars(each)["training"] = mode
        for storage, blob in zip(_storages(module), blobs):
            if blob is not None and storage is not None and storage.nbytes() == len(copy.blobs[blob]):
                memory.storage_bytes(storage).copy_(copy.blobs[blob])

    _watch(where, meet)
