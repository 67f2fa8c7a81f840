"""Packs nested values with tensors into bytes, for a newcomer or a checkpoint.

The bytes are the length of a JSON text as 8 bytes, that text, and the tensors.
doc/developers/kept.md has the format.
"""
import json
import math
import struct
import sys
from typing import Any, Callable, Dict, List, Optional, Tuple, Union

from . import tree

FORMAT = 1
_LENGTH = struct.Struct("<Q")
_ALIGNMENT = 64
# Tensors of PyTorch may travel apart from the bytes (handover.py). These get a path and a tensor:
SetApart = Callable[[str, Any], Optional[int]]  # returns a number for a tensor that is left out
Fill = Callable[[int, str, Any], None]  # gets that number first, and gives the tensor its values


def aligned(size: int) -> int:
    """The next offset at which a tensor may begin."""
    return -(-size // _ALIGNMENT) * _ALIGNMENT


def _is_torch(value: Any) -> bool:
    return "torch" in sys.modules and isinstance(value, sys.modules["torch"].Tensor)


def _describe(value: Any) -> Tuple[Dict[str, Any], Any]:
    """Returns the description of a tensor, and the dense tensor or NumPy array to be stored."""
    if _is_torch(value) and hasattr(value, "cell"):  # A ShardedTensor has its rows in kept.shards.
        return {"owner": "torch", "type": str(value.dtype).split(".")[1], "shape": list(value.shape),
                "bytes": 0, "device": value.device.type, "shard_at": value.cell.shard_at}, None
    if _is_torch(value):
        import torch
        tensor = value.detach().to_dense() if value.is_sparse else value.detach()
        # A fused optimizer pairs the elements of a parameter and its state by their addresses.
        strides = torch.empty_like(tensor, device="meta").stride()
        return {"owner": "torch", "type": str(tensor.dtype).split(".")[1], "shape": list(tensor.shape),
                "bytes": tensor.numel() * tensor.element_size(), "strides": list(strides),
                "device": tensor.device.type, "sparse": value.sparse_dim() if value.is_sparse else 0}, tensor
    import numpy
    jax = sys.modules.get("jax")
    owner = "jax" if jax and isinstance(value, jax.Array) else "numpy"
    if jax and owner == "jax" and jax.dtypes.issubdtype(value.dtype, jax.dtypes.prng_key):
        owner, value = f"key {jax.random.key_impl(value)}", jax.random.key_data(value)
    array = numpy.asarray(value, order="C")
    if array.dtype.hasobject or array.dtype.names:
        raise TypeError(f"an array of {array.dtype} cannot be kept; expected numbers, or a list")
    kind = array.dtype.name if array.dtype.kind == "V" else array.dtype.str  # V: bfloat16 and the like
    return {"owner": owner, "type": kind, "shape": list(array.shape), "bytes": array.nbytes}, array


def pack(value: Any, allocate: Callable[[int], memoryview],
         set_apart: Optional[SetApart] = None) -> memoryview:
    """Returns `value` as bytes, in the memory that allocate(size) gives."""
    places: List[Dict[str, Any]] = []
    tensors: List[Any] = []

    def take(path: str, each: Any) -> int:
        place, tensor = _describe(each)
        number = set_apart(path, tensor) if set_apart and "strides" in place else None
        if number is not None:
            place.update(apart=number, bytes=0)
        end = places[-1]["at"] + places[-1]["bytes"] if places else 0
        places.append({"path": path, "at": aligned(end), **place})
        tensors.append(tensor)
        return len(places) - 1

    text = tree.dump({"tree": tree.plain(value, take), "format": FORMAT, "tensors": places})
    begin = aligned(_LENGTH.size + len(text))
    content = allocate(begin + (places[-1]["at"] + places[-1]["bytes"] if places else 0))
    content[:_LENGTH.size + len(text)] = _LENGTH.pack(len(text)) + text
    for place, tensor in zip(places, tensors):
        room = content[begin + place["at"]:][:place["bytes"]]
        if room and place["owner"] == "torch":
            sys.modules["torch"].frombuffer(room, dtype=tensor.dtype).view(tensor.shape).copy_(tensor)
        elif room:
            room[:] = tensor.reshape(-1).view("uint8").data
    return content


def _read_array(place: Dict[str, Any], content: memoryview) -> Any:
    import numpy
    try:
        dtype = numpy.dtype(place["type"])
    except TypeError:  # NumPy alone does not know bfloat16 and the like.
        dtype = numpy.dtype(f"V{place['bytes'] // max(1, math.prod(place['shape']))}")
    return numpy.frombuffer(content, dtype).reshape(place["shape"]).copy()


def read_tensor(place: Dict[str, Any], content: memoryview, to_device: bool, fill: Optional[Fill]) -> Any:
    owner, _, key_kind = place["owner"].partition(" ")
    if owner in ("jax", "key") and "jax" in sys.modules:
        jax = sys.modules["jax"]
        array = jax.numpy.asarray(_read_array(place, content))
        return jax.random.wrap_key_data(array, impl=key_kind) if key_kind else array
    if owner != "torch":
        return _read_array(place, content)
    try:
        import torch
    except ImportError:
        return _read_array(place, content)
    dtype, device = getattr(torch, place["type"]), place["device"] if to_device else "cpu"
    tensor = torch.empty_strided(place["shape"], place["strides"], dtype=dtype, device=device)
    if "apart" in place:
        assert fill, "a state without its tensors is only for a newcomer"
        fill(place["apart"], place["path"], tensor)
    elif content:
        tensor.copy_(torch.frombuffer(content, dtype=dtype).view(place["shape"]))
    return tensor.to_sparse(place["sparse"]) if place["sparse"] else tensor


def unpack(content: memoryview, pickled: Union[bool, tree.Names], to_device: bool = False,
           key: str = "", fill: Optional[Fill] = None,
           sharded: Optional[Callable[[Dict[str, Any]], Any]] = None) -> Any:
    """The reverse of pack(), or one `key` of a packed dict. The result shares no memory with `content`.

    sharded(place) makes each tensor whose rows are in the shards.
    """
    length, = _LENGTH.unpack_from(content)
    head = json.loads(bytes(content[_LENGTH.size:][:length]))
    if head["format"] != FORMAT:
        raise ValueError(f"the state has format {head['format']}, expected {FORMAT}: it is of a newer onward")
    tensors = content[aligned(_LENGTH.size + length):]

    def give(number: int) -> Any:
        place = head["tensors"][number]
        if sharded and "shard_at" in place:
            return sharded(place)
        return read_tensor(place, tensors[place["at"]:][:place["bytes"]], to_device, fill)

    return tree.whole(head["tree"][key] if key else head["tree"], give, pickled)
