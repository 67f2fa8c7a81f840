"""Puts the mirrors and the rows of a new cut into the host's memory, or else on a disk.

The rule is that of src/core/storage.h: the program gets its peak and a tenth more. The copies get the rest.
"""
import math
import os
import socket
from typing import Optional, Sequence

import torch

from .._runtime import free_memory
from .._runtime.member import Member
from .._torch import memory

_SMALL_BYTES = 1 << 20  # Smaller tensors fit into the reserve.


class HostRoom:
    def __init__(self, member: Member) -> None:
        self._member, self._workers_on_host, self._growth_bytes = member, 1, 0
        self._spare_bytes: Optional[int] = None
        self._peak_bytes, self._resident_bytes = memory.read_resident_bytes()  # as the step began
        self._made_bytes = 0  # since then
        self._step_bytes = 0  # the most that a step has needed on top of what it began with
        self._has_warned = False

    def look_again(self, workers_on_host: int, growth_bytes: int) -> None:
        """Call this before each step. The program may grow by `growth_bytes` beyond what it has shown."""
        peak_bytes, resident_bytes = memory.read_resident_bytes()
        if peak_bytes > self._peak_bytes:
            self._step_bytes = max(self._step_bytes, peak_bytes - self._resident_bytes - self._made_bytes)
        self._peak_bytes, self._resident_bytes, self._made_bytes = peak_bytes, resident_bytes, 0
        self._workers_on_host, self._growth_bytes, self._spare_bytes = workers_on_host, growth_bytes, None

    def make_zeros(self, shape: Sequence[int], dtype: torch.dtype, is_pinned: bool) -> torch.Tensor:
        size_bytes = math.prod(shape) * dtype.itemsize
        self._made_bytes += size_bytes
        if self._spare_bytes is None:  # New pages show only once they are written, so a step looks once.
            more_bytes = self._step_bytes + self._growth_bytes
            self._spare_bytes = free_memory.free_bytes() // self._workers_on_host - more_bytes \
                - (self._resident_bytes + more_bytes) // 10
        if size_bytes < _SMALL_BYTES or size_bytes <= self._spare_bytes:
            self._spare_bytes -= size_bytes
            return memory.host_zeros(shape, dtype, is_pinned)
        folder = os.environ.get("ONWARD_LOCAL_DISK", "")  # The keeper sets it if the host has a disk.
        folder = folder if os.path.isabs(folder) else self._member.directory
        if not self._has_warned:
            self._has_warned = True
            self._member.runtime.warn(f"{socket.gethostname()} has too little memory for all mirrors, so "
                                      f"some go to {folder}. The steps may be slower")
        return memory.disk_zeros(shape, dtype, folder)
