"""Chooses the operators that the double replaces, and lets a test steer the double."""
import ctypes
import os

_BUILD = os.environ["GPU_DOUBLE_BUILD"]
# The two underscores keep the driver out of the variables that onward looks at, as a real one is.
__runtime = ctypes.CDLL(f"{_BUILD}/libcuda.so.1", ctypes.RTLD_GLOBAL)
__runtime.gpu_double_count.restype = ctypes.c_long

# These launch no kernel, so PyTorch's own versions stay.
_KEPT = set("""empty empty_strided resize_ set_ as_strided view _reshape_alias unfold view_as_real
    view_as_complex record_stream _local_scalar_dense is_set_to is_pinned _efficientzerotensor
    _fused_sdp_choice""".split())
# These have no CUDA version of their own, and would launch kernels past the dispatcher.
_MORE = ["aten::copy_", "aten::convolution", "aten::convolution_backward"]
ECC_ERROR, DEVICE_ASSERT, LAUNCH_FAILURE = 214, 710, 719


def replace_kernels(torch):
    operators, has = ctypes.CDLL(f"{_BUILD}/operators.so"), torch._C._dispatch_has_kernel_for_dispatch_key
    for name in torch._C._dispatch_get_all_op_names():
        if name in _MORE:
            operators.gpu_double_replace(name.encode(), False)
        elif name.startswith("aten::") and name[6:].split(".")[0] not in _KEPT and has(name, "CUDA"):
            operators.gpu_double_replace(name.encode(), not has(name, "CPU"))
    torch._C._set_cudnn_enabled(False)
    for kind in "flash", "mem_efficient", "cudnn":
        getattr(torch.backends.cuda, f"enable_{kind}_sdp")(False)


def fail(error=ECC_ERROR):
    """From now on each call of CUDA in this process gives that error."""
    __runtime.gpu_double_fail(error)


def stall(seconds):
    """Puts a slow kernel into the current stream."""
    import torch
    __runtime.gpu_double_stall(ctypes.c_void_p(torch.cuda.current_stream().cuda_stream), int(1000 * seconds))


def is_started():
    """Whether the driver has read CUDA_VISIBLE_DEVICES."""
    return bool(__runtime.gpu_double_is_started())


def physical():
    """The number of the current GPU in its host."""
    import torch
    return torch.cuda.get_device_properties().pci_bus_id


def counts():
    names = """kernels syncs device_syncs uploads upload_bytes downloads download_bytes pageable_bytes
        pageable_downloads nccl_kernels nccl_inits nccl_aborts nccl_sent_bytes nccl_all_reduces contexts
        races""".split()
    return {name: __runtime.gpu_double_count(name.encode()) for name in names}
