"""Stores each frozen weight once for the whole task. A packed state has only its fingerprint.

A weight that needs no gradient may change all the same, as a teacher does that follows the model. So each
state checks the fingerprint, and a weight that has once changed is packed like any other tensor. A task thus
stores at most one file for each parameter.
"""
import contextlib
import os
from typing import Any, Dict, Iterator, Optional, Set, Tuple

import torch

from .._torch import torch_private
from .._torch.model import Model
from .._values import frozen_file
from .._values.packing import Place
from .._values.tensor_pieces import pieces
from .fingerprint import Fingerprints

_LEAST_BYTES, _PIECE_BYTES = 1 << 16, 1 << 22
_Slot = Tuple[int, Any]  # the number and the shape of a parameter, which outlast a replaced tensor


def _frozen(model: Model) -> Iterator[Tuple[_Slot, torch.Tensor]]:
    return (((i, each.shape), each.detach()) for i,
            each in enumerate(model.parameters) if not each.requires_grad
            and torch_private.has_plain_memory(each) and each.numel() * each.element_size() >= _LEAST_BYTES)


def _with_rooms(tensor: torch.Tensor) -> Iterator[Tuple[torch.Tensor, torch.Tensor, memoryview]]:
    """Each piece of a tensor, with room for it on the host as a tensor and as bytes. All share that room."""
    buffer = memoryview(bytearray(min(_PIECE_BYTES, tensor.numel() * tensor.element_size())))
    for piece in pieces(tensor, _PIECE_BYTES // tensor.element_size()):
        room = buffer[:piece.numel() * piece.element_size()]
        yield piece, torch.frombuffer(room, dtype=piece.dtype).view(piece.shape), room


def _downloaded(tensor: torch.Tensor) -> Iterator[memoryview]:
    for piece, on_host, room in _with_rooms(tensor):
        on_host.copy_(piece)
        yield room


class Frozen:
    """The frozen weights of one worker."""

    def __init__(self, run_directory: str) -> None:
        self._folder, self._fingerprints = frozen_file.folder_of(run_directory), Fingerprints()
        self._first: Dict[_Slot, Optional[str]] = {}  # the first fingerprint; None: the weight has changed

    def prepare(self, model: Model) -> None:
        """Does the slow work on a CPU before this process joins, so that no worker waits for it."""
        for _, tensor in _frozen(model):
            if not tensor.is_cuda:
                self._fingerprints.of(tensor)

    def _stored(self) -> Set[str]:
        """Making and listing the folder lets NFS forget that it, or a file, was missing."""
        with contextlib.suppress(OSError):
            os.makedirs(self._folder, 0o755, exist_ok=True)
            return set(os.listdir(self._folder))
        return set()

    def _store(self, name: str, tensor: torch.Tensor, stored: Set[str]) -> bool:
        """After a failure the state has the tensor itself, and the checkpoint reports what the disk lacks."""
        with contextlib.suppress(OSError):
            if name not in stored:
                frozen_file.write(self._folder, name, _downloaded(tensor))
            stored.add(name)
        return name in stored

    def store_share(self, model: Model, rank: int, size: int) -> None:
        """Writes this worker's share of the new frozen weights. describe() makes up for a lost worker's."""
        new = [(slot, tensor) for slot, tensor in _frozen(model) if slot not in self._first]
        stored = self._stored() if new else set()
        for i, (slot, tensor) in enumerate(new):
            self._first[slot] = name = self._fingerprints.of(tensor)
            if i % size == rank:
                self._store(name, tensor, stored)

    def describe(self, model: Model) -> Dict[Any, Place]:
        """What a packed state has for each frozen weight, by torch_private.memory_of()."""
        weights, places = list(_frozen(model)), {}
        stored = self._stored() if weights else set()
        for slot, tensor in weights:
            name = None if self._first.get(slot, "") is None else self._fingerprints.of(tensor)
            place: Place = {}
            if name is None or name != self._first.setdefault(slot, name):
                self._first[slot], place = None, {"has_changed": True}
            elif self._store(name, tensor, stored):
                place = {"frozen": name, "frozen_bytes": tensor.numel() * tensor.element_size(), "bytes": 0}
            places[torch_private.memory_of(tensor)] = place
        return places

    def adopt(self, model: Model, places: Dict[Any, Place]) -> None:
        """The reverse of describe(), after a state was loaded."""
        for slot, tensor in _frozen(model):
            place = places.get(torch_private.memory_of(tensor), {})
            if "frozen" in place or "has_changed" in place or "apart" in place:  # The last has no values yet.
                self._first[slot] = place.get("frozen")

    def fill(self, tensor: torch.Tensor, name: str) -> None:
        """Reads a weight from its file, unless the tensor has those bytes already."""
        if self._fingerprints.of(tensor) == name:
            return
        self._stored()
        parts = list(_with_rooms(tensor))
        for _, (piece, on_host,
                _) in zip(frozen_file.read(self._folder, name, [each[2] for each in parts]), parts):
            piece.copy_(on_host)
