"""A communicator of NCCL, owned by one thread that calls nothing else.

NCCL allows an abort only while no other thread is in one of its calls. PyTorch's back ends cannot promise
that, and the newer one cannot be aborted while it connects. So this module calls the library that PyTorch has
loaded. No call blocks, and the owner never enters PyTorch, where it could wait for a stuck kernel.
"""
import ctypes as C
import functools
import glob
import os
import queue
import threading
import time
from typing import Any, Callable, Dict, List, Optional, Sequence, Tuple

import torch

from .store import Store

Messages = Sequence[Tuple[int, torch.Tensor]]  # contiguous tensors, each with the rank of its peer
_Call = Tuple[Any, ...]  # the name of a function, and its arguments before the communicator

# These numbers are those of nccl.h.
_SUCCESS, _IN_PROGRESS, _SUM, _BYTE, _MAGIC = 0, 7, 0, 1, 0xCAFEBEEF
_TYPES = {torch.float16: 6, torch.float32: 7, torch.float64: 8, torch.bfloat16: 9}
_CONFIG_VERSION = 21400
_SHORTEST_NAP_S, _LONGEST_NAP_S, _IDLE_LOOK_S = 0.00002, 0.005, 0.1


class _UniqueId(C.Structure):
    _fields_ = [("internal", C.c_ubyte * 128)]


class _Config(C.Structure):
    """ncclConfig_t of NCCL 2.14. Later releases take their defaults for the fields that it lacks."""

    _fields_ = [("size", C.c_size_t), ("magic", C.c_uint), ("version", C.c_uint), ("blocking", C.c_int)]


_POINTER = C.c_void_p
_ARGUMENTS: Dict[str, List[Any]] = {
    "GetUniqueId": [_POINTER], "CommInitRankConfig": [_POINTER, C.c_int, _UniqueId, C.c_int, _POINTER],
    "CommGetAsyncError": [_POINTER, _POINTER], "CommAbort": [_POINTER], "GroupStart": [], "GroupEnd": [],
    "Send": [_POINTER, C.c_size_t, C.c_int, C.c_int, _POINTER, _POINTER],
    "Recv": [_POINTER, C.c_size_t, C.c_int, C.c_int, _POINTER, _POINTER],
    "AllGather": [_POINTER, _POINTER, C.c_size_t, C.c_int, _POINTER, _POINTER],
    "AllReduce": [_POINTER, _POINTER, C.c_size_t, C.c_int, C.c_int, _POINTER, _POINTER],
    "GetErrorString": [C.c_int], "GetLastError": [_POINTER]}


@functools.lru_cache(maxsize=None)
def functions() -> Dict[str, Any]:
    """Finds NCCL, or AMD's RCCL, as the loader finds it for PyTorch. Empty: it is absent."""
    folder = os.path.join(glob.escape(os.path.dirname(torch.__file__)), "lib")
    paths = [path for kind in ("cuda", "hip") for path in glob.glob(f"{folder}/libtorch_{kind}.so")]
    libraries, found = [C.CDLL(None), *map(C.CDLL, paths)], {}
    for name, arguments in _ARGUMENTS.items():
        library = next((each for each in libraries if hasattr(each, "nccl" + name)), None)
        if library is None:
            return {}
        found[name] = library["nccl" + name]
        found[name].argtypes = arguments
    found["GetErrorString"].restype = found["GetLastError"].restype = C.c_char_p
    return found


def finds_dead_gpu(error: Optional[str]) -> bool:
    """Whether NCCL has failed to ask NVML about a GPU. It asks about all of the host, once in a process."""
    return "nvmlDeviceGet" in (error or "")


def _bytes(tensor: torch.Tensor) -> int:
    return tensor.numel() * tensor.element_size()


class Nccl:
    """Each call returns when its kernel is in `stream`. on_error(text) comes before an abort."""

    def __init__(self, stream: Any, rank: int, size: int, on_error: Callable[[str], None]) -> None:
        self._device, self._stream, self._rank, self._size = stream.device, stream.cuda_stream, rank, size
        self._nccl, self._communicator, self._on_error = functions(), C.c_void_p(), on_error
        self._requests: "queue.SimpleQueue[Optional[Callable[[], None]]]" = queue.SimpleQueue()
        self._answers: "queue.SimpleQueue[bool]" = queue.SimpleQueue()
        self._is_aborted = False
        self._owner = threading.Thread(target=self._own, name="onward-nccl", daemon=True)
        self._owner.start()

    # ---- for the thread of the connection --------------------------------------------------------
    def _ask(self, request: Callable[[], None]) -> None:
        """The owner answers False once when it ends, and the connection then asks no more."""
        self._requests.put(request)
        if not self._answers.get():
            raise RuntimeError("the group was closed")

    def connect(self, store: Store) -> None:
        """Returns when all workers have connected."""
        name = _UniqueId()
        if self._rank == 0:
            self._ask(lambda: self._call("GetUniqueId", C.byref(name)))
            store.set("nccl", bytes(name))
        name = _UniqueId.from_buffer_copy(store.get("nccl"))
        config = _Config(C.sizeof(_Config), _MAGIC, _CONFIG_VERSION, False)
        self._ask(lambda: self._call("CommInitRankConfig", C.byref(self._communicator), self._size, name,
                                     self._rank, C.byref(config)))

    def exchange(self, sent: Messages, received: Messages) -> None:
        """See Connection.exchange()."""
        self._launch([(name, tensor.data_ptr(), _bytes(tensor), _BYTE, peer)
                      for name, messages in (("Send", sent), ("Recv", received)) for peer,
                      tensor in messages])

    def all_gather(self, whole: torch.Tensor, own: torch.Tensor) -> None:
        """See Connection.all_gather()."""
        self._launch([("AllGather", own.data_ptr(), whole.data_ptr(), _bytes(own), _BYTE)])

    def all_reduce(self, values: torch.Tensor) -> None:
        """See Connection.all_reduce()."""
        address = values.data_ptr()
        self._launch([("AllReduce", address, address, values.numel(), _TYPES[values.dtype], _SUM)])

    def _launch(self, calls: List[_Call]) -> None:
        self._ask(lambda: self._call_together(calls))

    def check(self) -> None:
        """Raises an error if a kernel has ended badly."""
        self._ask(lambda: None)

    # ---- for any thread --------------------------------------------------------------------------
    def abort(self) -> None:
        """Lets the owner end all kernels, and free the communicator."""
        self._is_aborted = True
        self._requests.put(None)

    def await_end(self, timeout_s: float) -> None:
        """After abort(): waits until NCCL has given back its memory on the GPU."""
        self._owner.join(timeout_s)

    # ---- the owner -------------------------------------------------------------------------------
    def _raise_error(self, name: str, code: int) -> None:
        if code not in (_SUCCESS, _IN_PROGRESS):
            texts = self._nccl["GetErrorString"](code), self._nccl["GetLastError"](None)
            raise RuntimeError(f"nccl{name}: " + b". ".join(filter(None, texts)).decode(errors="replace"))

    def _call(self, name: str, *arguments: Any) -> None:
        self._raise_error(name, self._nccl[name](*arguments))

    def _call_together(self, calls: List[_Call]) -> None:
        self._call("GroupStart")
        try:
            for call in calls:
                self._call(*call, self._communicator, self._stream)
        finally:
            self._call("GroupEnd")

    def _await_progress(self) -> None:
        state, began = C.c_int(), time.monotonic()
        while self._communicator and not self._is_aborted:
            self._call("CommGetAsyncError", self._communicator, C.byref(state))
            self._raise_error("CommGetAsyncError", state.value)
            if state.value == _SUCCESS:
                return
            time.sleep(min(_SHORTEST_NAP_S + (time.monotonic() - began) / 8, _LONGEST_NAP_S))

    def _serve(self) -> None:
        while not self._is_aborted:
            try:
                request = self._requests.get(timeout=_IDLE_LOOK_S)
            except queue.Empty:
                request = None
            if request:
                request()
            self._await_progress()
            if request and not self._is_aborted:
                self._answers.put(True)

    def _own(self) -> None:
        try:
            torch.cuda.set_device(self._device)
            self._serve()
        except Exception as error:
            self._on_error(str(error))
        if self._communicator:
            self._nccl["CommAbort"](self._communicator)  # After its failure nothing is left to try.
        self._answers.put(False)
