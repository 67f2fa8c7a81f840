"""Names the bytes of a tensor by a checksum that its own device computes.

Each row of 32-bit words is multiplied with fixed random numbers and summed in 64 bits. A change goes
unnoticed with a chance of 2^-32 at most. Only the sums leave the device.
"""
import array
import hashlib
from typing import Any, Dict, Tuple

import torch

from .._torch import torch_private
from .._torch.transfer import as_bytes

_ROW_WORDS = 4096
_ROW_BYTES = 4 * _ROW_WORDS
_HOST_PIECE_ROWS = 16  # The products stay in the cache.
_GPU_PIECES = 4096  # in the GPU's whole memory
_FACTORS = bytearray(hashlib.shake_128(b"onward").digest(8 * _ROW_WORDS))


def compute(tensor: torch.Tensor) -> str:
    """32 hexadecimal digits."""
    content, rows = as_bytes(tensor.detach().contiguous()), _HOST_PIECE_ROWS
    if tensor.is_cuda:
        rows = max(rows,
                   torch.cuda.get_device_properties(tensor.device).total_memory // _GPU_PIECES // _ROW_BYTES)
    factors = torch.frombuffer(_FACTORS, dtype=torch.int64).to(tensor.device, non_blocking=True)
    sums = factors.new_empty(-(-len(content) // _ROW_BYTES))
    products = factors.new_empty(min(rows, len(sums)), _ROW_WORDS)
    for piece, result in zip(content.split(rows * _ROW_BYTES), sums.split(rows)):
        if len(piece) % _ROW_BYTES or piece.storage_offset() % 4:
            piece = torch.cat([piece, piece.new_zeros(-len(piece) % _ROW_BYTES)])
        words = products[:len(result)].copy_(piece.view(torch.int32).view(-1, _ROW_WORDS))
        torch.sum(words.mul_(factors), 1, out=result)
    return hashlib.blake2b(array.array("q", [len(content), *sums.tolist()]), digest_size=16).hexdigest()


class Fingerprints:
    """A pass over large weights takes a CPU seconds. So it is repeated only if they may have been written."""

    def __init__(self) -> None:
        self._known: Dict[int, Tuple[Any, str]] = {}  # by the storage

    def of(self, tensor: torch.Tensor) -> str:
        """compute(tensor)."""
        memory = torch_private.memory_of(tensor)
        known, name = self._known.get(memory[0], (None, ""))
        if known != memory or not torch_private.is_unwritten(tensor):
            name = compute(tensor)
            torch_private.watch_writes(tensor)
            self._known[memory[0]] = memory, name
        return name
