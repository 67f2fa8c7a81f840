"""The trained model in a snapshot: where its tensors lie, and the files of those that never change."""
import itertools
import os
import re
from typing import Any, Callable, Dict, Iterator, List, Optional, Set, Tuple

import torch

from .._runtime.wire import MOST_BYTES
from .._torch import torch_private
from .._values import frozen_file
from .._variables import memory
from .._variables.capture import Capture
from .snapshot import FIRST_DATA

_WRAPPERS = re.compile(r"\b(_orig_mod|_checkpoint_wrapped_module|_fsdp_wrapped_module|_forward_module)\.")
_PARALLEL = ("DistributedDataParallel", "DataParallel", "DeepSpeedEngine")
_PIECE_BYTES = 1 << 26
_FORMATS = {torch.bfloat16: 1, torch.float16: 2, torch.float32: 4, torch.float64: 8}  # src/base/nan.h


def _unwrap(module: Any) -> Any:
    is_parallel = any(each.__name__ in _PARALLEL for each in type(module).__mro__)
    inner = vars(module).get("module", module._modules.get("module")) if is_parallel else \
        module._modules.get("_orig_mod")
    return module if inner is None else _unwrap(inner)


def _find_outer(capture: Capture) -> List[Tuple[Any, Any]]:
    modules = [(entry, value) for value, entry in capture.objects()
               if issubclass(type(value), torch.nn.Module) and "_modules" in vars(value)]
    inner = {id(child) for _, module in modules for child in module._modules.values()}
    return [(entry, module) for entry, module in modules if id(module) not in inner]


def _find_trained(outer: List[Tuple[Any, Any]], updated: Set[int]) -> List[Tuple[str, Any]]:
    roots = [(entry, module, set(itertools.islice(  # The only model is compared with no other.
        (id(each) for each in module.parameters() if each.requires_grad), 1 if len(outer) == 1 else None)))
        for entry, module in outer]
    roots = [each for each in roots if each[2] & updated] or [each for each in roots if each[2]]
    found: List[Tuple[str, Any]] = []
    covered: Set[int] = set()
    for entry, module, weights in sorted(roots, key=lambda each: -len(each[2])):
        if not weights <= covered:
            covered |= weights
            found.append((entry.name() if entry else f"model{len(found)}", _unwrap(module)))
    return found


def _find_others(outer: List[Tuple[Any, Any]], trained: List[Tuple[str, Any]]) -> List[Tuple[str, Any]]:
    """Returns the models with weights that no trained one has, such as a teacher or a moving average."""
    if len(outer) == len(trained):
        return []
    covered = {id(each) for _, module in trained for each in module.parameters()}
    found: List[Tuple[str, Any]] = []
    for entry, module in outer:
        weights = set(map(id, module.parameters()))
        if not weights <= covered:
            covered |= weights
            found.append((entry.name() if entry else f"model{len(trained) + len(found)}", _unwrap(module)))
    return found


def _tensors(model: Any) -> Iterator[Tuple[str, Any, bool]]:
    """state_dict() is not called, since its hooks may communicate."""
    for prefix, module in model.named_modules(remove_duplicate=False):
        for name, tensor, is_buffer in torch_private.own_tensors(module):
            yield _WRAPPERS.sub("", f"{prefix}.{name}" if prefix else name), tensor, is_buffer


def _locate(tensor: Any) -> Tuple[Any, List[int], Any]:
    """Returns this rank's piece, the shape of the whole, and the piece's place in it."""
    if hasattr(tensor, "ds_tensor"):  # ZeRO-3 cuts the flat tensor into equal pieces.
        return tensor.ds_tensor, list(tensor.ds_shape), "flat"
    if hasattr(tensor, "_local_tensor"):
        return tensor._local_tensor, list(tensor.shape), torch_private.find_local_offset(tensor)
    return tensor, list(tensor.shape), None


def index(capture: Capture, updated: Set[int]) -> Dict[str, Any]:
    """`updated` has the ids of the optimizers' weights. export.py finds the result in the manifest."""
    outer = _find_outer(capture)
    trained = _find_trained(outer, updated)
    others = _find_others(outer, trained)
    return {"model": _index(capture, trained, len(trained) > 1), "trained": [name for name, _ in trained],
            "other_model": _index(capture, others, True), "untrained": [name for name, _ in others]}


def _index(capture: Capture, models: List[Tuple[str, Any]], has_prefixes: bool) -> Dict[str, Any]:
    found = {}
    for variable, model in models:
        for name, tensor, is_buffer in _tensors(model):
            piece, shape, place = _locate(tensor)
            key = piece.untyped_storage()._cdata if memory.has_storage(piece) else None
            storage = capture.storages.get(key, ())
            source = (
                storage[2]
                if len(storage) > 2
                else capture.constants[key][2]
                if key in capture.constants
                else None
            )
            found[f"{variable}.{name}" if has_prefixes else name] = (
                [
                    source,
                    str(piece.dtype),
                    piece.storage_offset(),
                    list(piece.shape),
                    list(piece.stride()),
                    shape,
                    place,
                    is_buffer,
                ]
                if source is not None
                else None
            )
    return found


def mark_weights(capture: Capture, weights: List[Any]) -> bytes:
    """Returns the bytes of SCRIPT_WEIGHTS. Gradients are left out: mixed precision lets them overflow."""
    formats = {}
    if not weights:  # The script updates them without an optimizer.
        weights = [each for _, model in _find_trained(_find_outer(capture), set())
                   for _, each, is_buffer in _tensors(model) if not is_buffer]
    for piece, _, _ in map(_locate, weights):
        key = piece.untyped_storage()._cdata if memory.has_storage(piece) else 0
        storage = capture.storages.get(key, ())
        if len(storage) > 2:
            formats[FIRST_DATA + storage[2]] = _FORMATS.get(piece.dtype, 0)
    return bytes(formats.get(each, 0) for each in range(min(max(formats, default=-1) + 1, MOST_BYTES)))


def list_unwritten(capture: Capture, models: Dict[str, Any], run: str, rank: int,
                   ranks: int) -> List[Tuple[str, Any]]:
    """Returns the frozen weights without a file. Each rank begins at another one, so that ranks with equal
    weights share the writing."""
    names = {each[0] for key in ("model", "other_model") for each in models[key].values() if each}
    wanted = sorted({checksum: data for entry, data, checksum in capture.constants.values()
                     if checksum in names or isinstance(entry.get(), torch.nn.Parameter)}.items())
    first = len(wanted) * rank // ranks
    return [each for each in wanted[first:] + wanted[:first] if not _is_written(run, each[0])]


def _is_written(run: str, name: str) -> bool:
    return os.path.exists(os.path.join(frozen_file.folder_of(run), name))


def _pieces(data: Any, _checksum: str) -> Iterator[memoryview]:
    for piece in data.split(_PIECE_BYTES):
        on_host = piece.cpu()
        yield memory.as_buffer(on_host)


def write_frozen(unwritten: List[Tuple[str, Any]], run: str,
                 read: Callable[[Any, str], Iterator[memoryview]] = _pieces) -> None:
    for name, data in unwritten:
        if not _is_written(run, name):
            os.makedirs(frozen_file.folder_of(run), exist_ok=True)
            frozen_file.write(frozen_file.folder_of(run), name, read(data, name))


def read_frozen(run: str, name: str) -> Optional[Any]:
    folder = frozen_file.folder_of(run)
    if not re.fullmatch("[0-9a-f]{32}", name) or not os.path.exists(os.path.join(folder, name)):
        return None
    data = torch.empty(os.path.getsize(os.path.join(folder, name)) - 4, dtype=torch.uint8)
    for _ in frozen_file.read(folder, name, [memory.as_buffer(data).cast("B")]):
        pass
    return data
