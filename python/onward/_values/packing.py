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
from .tensor_pieces import pieces

_FORMAT, _FORMAT_WITH_FROZEN = 1, 2
_LENGTH = struct.Struct("<Q")
_ALIGNMENT, _PIECE_NUMBERS = 64, 1 << 20
Place = Dict[str, Any]  # the description of a tensor
# Gets the path and a dense tensor of PyTorch, and returns more keys for its place. With "tail_at" the tensor
# lies in the tail, and with "bytes" of 0 it is left out.
Locate = Callable[[str, Any], Place]
Make = Callable[[Place, memoryview], Any]  # makes a tensor from its bytes. None: it is made as usual.


def aligned(size: int) -> int:
    """The next offset at which a tensor may begin."""
    return -(-size // _ALIGNMENT) * _ALIGNMENT


def _is_torch(value: Any) -> bool:
    return "torch" in sys.modules and isinstance(value, sys.modules["torch"].Tensor)


def describe(value: Any) -> Tuple[Dict[str, Any], Any]:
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


def write_tensor(room: memoryview, tensor: Any) -> None:
    """Copies a tensor of PyTorch to its bytes. A GPU would make all of a strided tensor contiguous first."""
    _copy(sys.modules["torch"].frombuffer(room, dtype=tensor.dtype).view(tensor.shape), tensor)


def fill_tensor(tensor: Any, content: memoryview) -> None:
    """The reverse of write_tensor()."""
    _copy(tensor, sys.modules["torch"].frombuffer(content, dtype=tensor.dtype).view(tensor.shape))


def _copy(target: Any, source: Any) -> None:
    """CUDA has read pageable memory when the call returns, so an upload needs no wait."""
    for room, piece in zip(pieces(target, _PIECE_NUMBERS), pieces(source, _PIECE_NUMBERS)):
        room.copy_(piece, non_blocking=room.is_cuda)


def empty_tensor(place: Place, device: str) -> Any:
    """A dense tensor of PyTorch that fits a place."""
    torch = sys.modules["torch"]
    return torch.empty_strided(place["shape"], place["strides"], dtype=getattr(torch, place["type"]),
                               device=device)


def pack(value: Any, allocate: Callable[[int], memoryview], locate: Optional[Locate] = None,
         tail_bytes: int = 0, write: Callable[[memoryview, Any], None] = write_tensor) -> memoryview:
    """Returns `value` as bytes, in the memory that allocate(size) gives. The caller fills the tail."""
    places: List[Place] = []
    inside: List[Tuple[Place, Any]] = []

    def end() -> int:
        return inside[-1][0]["at"] + inside[-1][0]["bytes"] if inside else 0

    def take(path: str, each: Any) -> int:
        place, tensor = describe(each)
        more = locate(path, tensor) if locate and place.get("sparse") == 0 else {}
        places.append({"path": path, "at": aligned(end()), **place, **more})
        if "tail_at" not in more:
            inside.append((places[-1], tensor))
        return len(places) - 1

    plain = tree.plain(value, take)
    for place in (each for each in places if "tail_at" in each):
        place["at"] = aligned(end()) + place.pop("tail_at")
    version = _FORMAT_WITH_FROZEN if any("frozen" in each for each in places) else _FORMAT
    text = tree.dump({"tree": plain, "format": version, "tensors": places})
    begin = aligned(_LENGTH.size + len(text))
    content = allocate(begin + (aligned(end()) + tail_bytes if tail_bytes else end()))
    content[:_LENGTH.size + len(text)] = _LENGTH.pack(len(text)) + text
    for place, tensor in inside:
        room = content[begin + place["at"]:][:place["bytes"]]
        if room and place["owner"] == "torch":
            write(room, tensor)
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


def read_tensor(place: Dict[str, Any], content: memoryview, to_device: bool) -> Any:
    """A new tensor or array with the given bytes."""
    owner, _, key_kind = place["owner"].partition(" ")
    if owner in ("jax", "key") and "jax" in sys.modules:
        jax = sys.modules["jax"]
        array = jax.numpy.asarray(_read_array(place, content))
        return jax.random.wrap_key_data(array, impl=key_kind) if key_kind else array
    if owner != "torch":
        return _read_array(place, content)
    try:
        import torch  # noqa: F401
    except ImportError:
        return _read_array(place, content)
    tensor = empty_tensor(place, place["device"] if to_device else "cpu")
    if content:
        fill_tensor(tensor, content)
    return tensor.to_sparse(place["sparse"]) if place["sparse"] else tensor


class Packed:
    """The result of pack(). read(offset, size) gives some of its bytes."""

    def __init__(self, read: Callable[[int, int], memoryview]) -> None:
        length, = _LENGTH.unpack(read(0, _LENGTH.size))
        head = json.loads(bytes(read(_LENGTH.size, length)))
        if head["format"] not in (_FORMAT, _FORMAT_WITH_FROZEN):
            raise ValueError(f"the state has format {head['format']}, expected up to {_FORMAT_WITH_FROZEN}: "
                             "it is of a newer onward")
        self._read, self._begin = read, aligned(_LENGTH.size + length)
        self.tree: Any = head["tree"]
        self.places: List[Place] = head["tensors"]

    @classmethod
    def of(cls, content: memoryview) -> "Packed":
        """For bytes in memory."""
        return cls(lambda at, size: content[at:at + size])

    def bytes_of(self, place: Place) -> memoryview:
        """The bytes that a tensor has here."""
        return self._read(self._begin + place["at"], place["bytes"])

    def unpack(self, branch: Any, pickled: Union[bool, tree.Names], to_device: bool = False,
               make: Optional[Make] = None) -> Any:
        """The value of `tree`, or of a branch of it. The result shares no memory with the bytes."""
        def give(number: int) -> Any:
            place = self.places[number]
            made = make(place, self.bytes_of(place)) if make else None
            return read_tensor(place, self.bytes_of(place), to_device) if made is None else made

        return tree.whole(branch, give, pickled)


def unpack(content: memoryview, pickled: Union[bool, tree.Names], to_device: bool = False) -> Any:
    """The reverse of pack()."""
    packed = Packed.of(content)
    return packed.unpack(packed.tree, pickled, to_device)
