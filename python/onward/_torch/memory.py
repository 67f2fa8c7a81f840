"""The memory of a worker: how much is free, and pages that go back to the system."""
import contextlib
import ctypes as C
import math
import mmap
import os
import pathlib
import resource
import sys
import tempfile
from typing import Optional, Sequence, Tuple

import torch

from .._runtime import free_memory

_MAPPED_BYTES = 1 << 17


class _Pages(mmap.mmap):
    """Memory outside of the heap. PyTorch's pinned memory is rounded to powers of two, and is never freed."""

    pinned_at = pid = 0

    def pin(self, address: int) -> None:
        """Lets a GPU copy from and to the pages while the host goes on."""
        self.madvise(mmap.MADV_DONTFORK)  # The kernel would copy pinned pages for each loading process.
        if int(torch.cuda.cudart().cudaHostRegister(address, len(self), 0)):
            raise MemoryError(f"CUDA cannot pin {len(self)} bytes of the host's memory")
        self.pinned_at, self.pid = address, os.getpid()

    def __del__(self) -> None:
        if self.pinned_at and not sys.is_finalizing() and self.pid == os.getpid():
            torch.cuda.cudart().cudaHostUnregister(self.pinned_at)


def host_zeros(shape: Sequence[int], dtype: torch.dtype, is_pinned: bool) -> torch.Tensor:
    """Large tensors get pages of their own, since the heap's holes would be too small for the next size."""
    size_bytes = math.prod(shape) * torch.empty((), dtype=dtype, device="meta").element_size()
    if size_bytes < _MAPPED_BYTES:
        return torch.zeros(shape, dtype=dtype, device="cpu", pin_memory=is_pinned)
    try:
        pages = _Pages(-1, size_bytes, flags=mmap.MAP_PRIVATE)
    except OSError as error:
        raise MemoryError(f"no memory for {size_bytes} bytes on the host: {error.strerror}") from None
    tensor = torch.frombuffer(pages, dtype=dtype).view(shape)
    if is_pinned:
        pages.pin(tensor.data_ptr())
    return tensor


def disk_zeros(shape: Sequence[int], dtype: torch.dtype, folder: str) -> torch.Tensor:
    """The kernel writes such pages out when memory is short. Tensor.is_shared() tells them from others."""
    count = math.prod(shape)
    try:
        with tempfile.NamedTemporaryFile(prefix="onward-mirror.", dir=folder) as file:
            os.posix_fallocate(file.fileno(), 0, count * dtype.itemsize)  # or SIGBUS on a full disk
            return torch.from_file(file.name, True, count, dtype=dtype, device="cpu").view(shape)
    except OSError as error:
        raise MemoryError(f"no memory for {count * dtype.itemsize} bytes, and no space in {folder}: "
                          f"{error.strerror}") from None


def read_resident_bytes() -> Tuple[int, int]:
    """The memory of this process: at its peak so far, and now."""
    status = pathlib.Path("/proc/self/status").read_text()
    return free_memory.read_field(status, "VmHWM") << 10, free_memory.read_field(status, "VmRSS") << 10


def trim_heap() -> None:
    """The holes that a step leaves in glibc's heap can be as large as a shard."""
    with contextlib.suppress(AttributeError):
        C.CDLL(None).malloc_trim(0)


def free_host_bytes(workers_on_host: int) -> int:
    """This worker's share of what is free on the host, within its limits."""
    free = free_memory.free_bytes() // workers_on_host
    status = pathlib.Path("/proc/self/status").read_text()
    for limit, name in ((resource.RLIMIT_AS, "VmSize"), (resource.RLIMIT_DATA, "VmData")):
        if (most := resource.getrlimit(limit)[0]) != resource.RLIM_INFINITY:
            free = min(free, most - (free_memory.read_field(status, name) << 10))
    return max(0, free)


def free_gpu_bytes(device: torch.device) -> Optional[int]:
    """What the steps so far have left free at their peak. None: the device is no GPU."""
    if device.type != "cuda":
        return None
    usable = torch.cuda.mem_get_info(device)[0] + torch.cuda.memory_reserved(device)
    return max(0, int(usable - torch.cuda.max_memory_allocated(device)))


def untouched_gpu_bytes(device: torch.device) -> int:
    """free_gpu_bytes(), without what PyTorch has cached. The program may have reset the count of its peak."""
    return min(free_gpu_bytes(device) or 0, torch.cuda.mem_get_info(device)[0])
