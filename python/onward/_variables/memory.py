"""The bytes behind tensors and arrays. A storage is copied whole, so its views stay views."""
import contextlib
import ctypes
import hashlib
import sys
from typing import Any, Iterable, Iterator, List, Optional, Tuple

import torch

from .._torch import torch_private
from .._values.copies import are_equal
from . import arrays

Geometry = Tuple[int, int, Any, Any, Any]  # storage, offset, shape, strides, type
_ROW = 1023  # An odd length notices that all signs have flipped.
_PIECE_BYTES = 256 * 4 * _ROW
_set_threads = getattr(ctypes.CDLL(None), "omp_set_num_threads", int)  # A build may lack OpenMP.


def is_wrapper(tensor: Any) -> bool:
    """Such a tensor, as a DTensor, has its numbers in other tensors among its fields."""
    kind = type(tensor)
    return kind is not torch.Tensor and kind is not torch.nn.Parameter and (
        hasattr(kind, "__tensor_flatten__")
        or issubclass(kind, torch.Tensor) and torch_private.lacks_memory(tensor))


def has_storage(tensor: Any) -> bool:
    is_plain = type(tensor) is torch.nn.Parameter or type(tensor) is torch.Tensor
    return (is_plain or not (is_wrapper(tensor) or torch.nn.parameter.is_lazy(tensor))) \
        and tensor.layout is torch.strided and not (tensor.is_meta or tensor.is_quantized or tensor.is_nested)


def is_overwritten(value: Any) -> bool:
    """torch.compile with CUDA graphs takes back the memory of earlier outputs, which nobody can read then."""
    try:
        if issubclass(type(value), torch.Tensor):
            value.untyped_storage().data_ptr()
    except Exception as error:
        return "overwritten" in str(error)
    return False


def geometry(tensor: Any) -> Optional[Geometry]:
    if not has_storage(tensor):
        return None
    return (
        tensor.untyped_storage()._cdata,
        tensor.storage_offset(),
        tensor.shape,
        tensor.stride(),
        tensor.dtype,
    )


def may_be_borrowed(storage: Any) -> bool:
    """Whether an array may show the same bytes. An old PyTorch does not tell."""
    return storage.device.type == "cpu" and not (hasattr(storage, "resizable") and storage.resizable())


def owns_its_bytes(storage: Any) -> bool:
    """In an old PyTorch the question moves the bytes of the host, so ask only before they are overwritten."""
    if hasattr(storage, "resizable"):
        return bool(storage.resizable())
    try:
        return storage.device.type != "cpu" or storage.resize_(storage.nbytes()) is not None
    except RuntimeError:
        return False


def _await_downloads(data: Any) -> Any:
    """A GPU may still be writing pinned memory, after a copy with non_blocking=True on any of its streams."""
    if torch.cuda.is_initialized() and data.is_cpu and data.is_pinned():
        for gpu in torch_private.list_used_gpus():
            torch.cuda.synchronize(gpu)
    return data


def storage_bytes(storage: Any) -> Any:
    return _await_downloads(torch.empty(0, dtype=torch.uint8, device=storage.device).set_(storage))


def bytes_as_tensor(data: bytes) -> Any:
    return torch.frombuffer(bytearray(data), dtype=torch.uint8)


def array_bytes(array: Any) -> Any:
    """Shares the memory of a contiguous and writable array."""
    numpy = sys.modules["numpy"]
    flat = numpy.require(array, requirements=["C", "W", "E"]).reshape(-1)
    return _await_downloads(torch.frombuffer(flat.view("uint8"), dtype=torch.uint8)) if flat.nbytes else \
        torch.empty(0, dtype=torch.uint8, device="cpu")


def as_buffer(data: Any) -> memoryview:
    """Shows a contiguous tensor of bytes on the host, as long as that tensor lives."""
    return memoryview((ctypes.c_char * data.numel()).from_address(data.data_ptr()) if data.numel() else b"")


@contextlib.contextmanager
def _in_one_thread() -> Iterator[None]:
    """OpenMP's threads meet after each small piece, which takes ten times as long on busy cores.
    torch.set_num_threads() would also change settings of MKL, and so the script's bits."""
    threads = torch.get_num_threads()
    _set_threads(1)
    try:
        yield
    finally:
        _set_threads(threads)


class Sums:
    """Sums the rows and the columns of the bytes that the added pieces have together."""

    def __init__(self) -> None:
        self._columns: List[Any] = []
        self._rows: List[Any] = []
        self._rest: Any = None

    def add(self, piece: Any) -> None:
        data = torch.cat([self._rest, piece]) if self._rest is not None and len(self._rest) else piece
        whole = data.numel() // (4 * _ROW) * 4 * _ROW
        if whole:
            numbers = data[:whole].view(torch.int32).view(-1, _ROW)
            with _in_one_thread():
                summed = numbers.sum(0, dtype=torch.int32)
                self._rows.append(numbers.sum(1, dtype=torch.int32))
            self._columns = [self._columns[0].add_(summed) if self._columns else summed]
        self._rest = data[whole:]

    def join(self) -> Any:
        return torch.cat([*(each.view(torch.uint8) for each in self._columns + self._rows), self._rest])

    def checksum(self) -> str:
        return _digest(self.join())


def _sum_pieces(pieces: Iterable[Any]) -> Any:
    summed = Sums()
    for piece in pieces:
        summed.add(piece)
    return summed.join()


def split(data: Any) -> Iterable[Any]:
    """Returns the pieces for Sums. On the host, the second sum of a piece finds it in the cache."""
    return list(data.split(_PIECE_BYTES)) if data.is_cpu else [data]


def sums(data: Any) -> Any:
    """Sums the bytes on their device."""
    return _sum_pieces(split(data))


def _digest(summed: Any) -> str:
    on_host = summed.cpu()
    return hashlib.blake2b(as_buffer(on_host), digest_size=16).hexdigest()


def checksum(data: Any) -> str:
    return _digest(sums(data))


def _split_array(array: Any) -> Iterator[Any]:
    if array.flags.c_contiguous or array.nbytes <= _PIECE_BYTES:
        yield from array_bytes(array).split(_PIECE_BYTES)
        return
    count = max(1, len(array) * _PIECE_BYTES // array.nbytes)
    for first in range(0, len(array), count):
        yield from _split_array(array[first:first + count] if count > 1 else array[first, ...])


def checksum_of_array(array: Any) -> str:
    """Reads the array in the order of its memory, and copies only small pieces of one with gaps."""
    axes = sorted(range(array.ndim), key=lambda axis: -abs(array.strides[axis]))
    return _digest(_sum_pieces(_split_array(arrays.plain(array).transpose(axes))))


def is_watched(array: Any) -> bool:
    """Whether its bytes are state of its own: they can be written, and are no pointers and no mapping's."""
    return not array.dtype.hasobject and array.flags.writeable \
        and type(arrays.owner_of(array)).__name__ != "mmap"


def count_changes(tensor: Any) -> int:
    """A tensor of torch.inference_mode() has no count."""
    return 0 if tensor.is_inference() else torch_private.version(tensor)


def have_same_bits(tensor: Any, copy: Any) -> bool:
    if (tensor.shape, tensor.dtype) != (copy.shape, copy.dtype):
        return False
    tensor = tensor.detach().to(copy.device)
    return bool(torch.equal(tensor, copy) or are_equal(tensor, copy))  # The second call is for NaNs.
