"""The end of a packed state, which is equal on all workers: trained weights and their moments.

Each worker writes a share of its rows to a checkpoint; see onward_share_saving() in onward_keep.h.
"""
import struct
from typing import Any, Dict, Tuple

import torch

from .._torch import torch_private
from .._torch.model import Model
from .._values import cutting, packing, seeds
from .._values.tensor_pieces import pieces

LEAST_MODEL_BYTES = 4 << 20  # One worker writes a smaller model in no time.
_ROW_BYTES, _PIECE_NUMBERS = 4096, 1 << 20
_MARK, _MAGIC = struct.Struct("=QQ16s"), b"onward's tail 1"  # struct onward_tail


def is_worthwhile(model: Model) -> bool:
    """The answer is the same on a newcomer, whatever the program has frozen meanwhile."""
    return sum(each.numel() * each.element_size() for each in model.parameters
               if torch_private.has_plain_memory(each)) >= LEAST_MODEL_BYTES


class Tail:
    """The layout follows from the model alone, so a worker needs no state_dict() for its share."""

    def __init__(self, model: Model) -> None:
        trained = [each for each in model.parameters if each.requires_grad]
        states = [getattr(each, "state", {}).get(parameter, {}) for each in model.optimizers
                  for parameter in trained]
        self._tensors: Dict[Any, Tuple[int, torch.Tensor]] = {}  # with their offsets, by their memory
        end = 0
        for each in (*trained, *(state[key] for state in states for key in sorted(state, key=str))):
            size = each.numel() * each.element_size() if torch_private.has_plain_memory(each) else 0
            if size >= _ROW_BYTES and torch_private.memory_of(each) not in self._tensors:
                self._tensors[torch_private.memory_of(each)] = end, each.detach()
                end += packing.aligned(size)
        self._rows = -(-(end + _MARK.size) // _ROW_BYTES)
        self.size_bytes = self._rows * _ROW_BYTES

    def describe(self) -> Dict[Any, packing.Place]:
        """What a packed state has for each of the tensors, by torch_private.memory_of()."""
        return {memory: {"tail_at": at} for memory, (at, _) in self._tensors.items()}

    def write(self, room: memoryview, rank: int, size: int) -> None:
        """Fills the share of one of `size` workers. The other pages stay untouched, and so take no memory."""
        rows = cutting.span(self._rows, rank, size)
        begin, end = rows.start * _ROW_BYTES, rows.stop * _ROW_BYTES
        for at, tensor in self._tensors.values():
            for piece in pieces(tensor, _PIECE_NUMBERS):
                target = room[at:at + piece.numel() * piece.element_size()]
                if at < end and at + len(target) > begin:
                    packing.write_tensor(target, piece)
                at += len(target)
        layout = seeds.mix(self._rows, *(at for at, _ in self._tensors.values()))
        room[-_MARK.size:] = _MARK.pack(self._rows, layout, _MAGIC)
