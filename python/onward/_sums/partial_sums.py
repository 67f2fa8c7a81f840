"""The nodes of the sum's tree that one worker holds, each a vector with all gradients.

A worker that takes over the parts of a lost one holds more nodes at once. The device keeps no more vectors
than it has room for, or than the largest lineup needs. The oldest nodes wait in pinned memory of the host
instead.
"""
from typing import Any, Dict, List, Optional

import torch

from .._torch import memory
from .._torch.sum_plan import Node, are_siblings, fold
from .._torch.tree_sum import add_from_anywhere


class PartialSums:
    """A vector has rooms of `shapes`. The newest node is always on the device."""

    def __init__(self, shapes: List[Any], like: torch.Tensor, parts: int) -> None:
        self._shapes, self._like, self._parts = shapes, like, parts
        self.length = sum(each.numel() for each in shapes)
        self.nodes: List[Node] = []
        self._on_device: List[torch.Tensor] = []
        self._on_host: List[torch.Tensor] = []
        self._rooms: Dict[int, List[Any]] = {}  # by the id of a vector on the device
        self._scratch = like

    @property
    def newest(self) -> torch.Tensor:
        """The vector of the running part, or afterwards the total."""
        return self.nodes[-1].values

    @property
    def rooms(self) -> List[Any]:
        """Those of the newest vector."""
        return self._rooms[id(self.newest)]

    def scratch(self, length: int) -> torch.Tensor:
        """At least so many numbers on the device."""
        if len(self._scratch) < length:
            self._scratch = self._like  # The device need not have both.
            self._scratch = self._like.new_empty(length)
        return self._scratch

    def free_host(self) -> None:
        """Is called for a new lineup, which may need fewer vectors."""
        self._on_host = []

    def _unused(self, vectors: List[torch.Tensor]) -> Optional[torch.Tensor]:
        return next((each for each in vectors if not any(each is node.values for node in self.nodes)), None)

    def _may_grow(self, most_on_device: int) -> bool:
        if not self._like.is_cuda or not self._on_device:
            return True
        # Twice the size leaves room for a later batch with longer sequences.
        return len(self._on_device) < most_on_device and \
            memory.untouched_gpu_bytes(self._like.device) > 2 * self.length * self._like.element_size()

    def _grow(self) -> torch.Tensor:
        vector = self._like.new_empty(self.length)
        rooms = vector.split([each.numel() for each in self._shapes] or [0])
        self._rooms[id(vector)] = [room.view(shape) for room, shape in zip(rooms, self._shapes)]
        self._on_device.append(vector)
        return vector

    def _spill(self) -> torch.Tensor:
        """Moves the oldest node on the device to the host, and returns its vector."""
        room = self._unused(self._on_host)
        if room is None:
            self._on_host.append(room := memory.host_zeros([self.length], self._like.dtype, is_pinned=True))
        i, node = next((i, each) for i, each in enumerate(self.nodes) if each.values.is_cuda)
        self.nodes[i] = node._replace(values=room.copy_(node.values, non_blocking=True))
        return node.values

    def begin_part(self, part: int, is_exact: bool, most_on_device: int) -> bool:
        """Makes the newest node end with this part. True: the part has to be added to what the node has."""
        if self.nodes and (not is_exact or are_siblings(self.nodes[-1], part + 1, self._parts)):
            self.nodes[-1] = self.nodes[-1]._replace(end=part + 1)
            return True
        vector = self._unused(self._on_device)
        if vector is None:
            vector = self._grow() if self._may_grow(most_on_device) else self._spill()
        self.nodes.append(Node(part, part + 1, vector))
        return False

    def fold(self, scratch_length: int) -> None:
        """Adds the nodes as far as the tree allows."""
        def add(left: torch.Tensor, right: torch.Tensor) -> torch.Tensor:
            return add_from_anywhere(self.scratch(0 if left.device == right.device else scratch_length),
                                     left, right)

        self.nodes = fold(self.nodes, self._parts, add)
