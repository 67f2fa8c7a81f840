"""Chooses the operators that the double replaces, and lets a test steer the double."""
import ctypes
import os
import warnings

_BUILD = os.environ["GPU_DOUBLE_BUILD"]
# The two underscores keep the driver out of the variables that onward looks at, as a real one is.
__runtime = ctypes.CDLL(f"{_BUILD}/libcuda.so.1", ctypes.RTLD_GLOBAL)
__libraries = []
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
        elif name.startswith("aten::") and "_cudnn_" not in name and name[6:].split(".")[0] not in _KEPT \
                and has(name, "CUDA"):
            operators.gpu_double_replace(name.encode(), not has(name, "CPU"))
    torch._C._set_cudnn_enabled(False)
    for kind in "flash", "mem_efficient", "cudnn":
        getattr(torch.backends.cuda, f"enable_{kind}_sdp")(False)


def enable_cudnn():
    """Lets RNNs take PyTorch's way to cuDNN, which keeps the dropout state. Convolutions cannot follow."""
    import torch
    aten, library = torch.ops.aten, torch.library.Library("aten", "IMPL")
    __libraries.append(library)

    def seed_state(_dropout, _trains, seed, **options):
        return torch.tensor([seed, 0]).view(torch.uint8).to(options["device"])

    def draw_seed(*arguments):
        """As cuDNN does, a training call advances the state in its buffer."""
        seed, (dropout, trains, *_, state) = torch.zeros(2, dtype=torch.int64), arguments[11:]
        if dropout and trains:
            seed = state.cpu().view(torch.int64)
            state.copy_((seed + torch.tensor([0, 1])).view(torch.uint8))
        return (seed.to(arguments[0].device),) * 5

    def lstm(*arguments):
        x, weights, count, _, hidden, cell, _, _, _, layers, batch_first, dropout, trains = arguments[:13]
        with torch._C._AutoDispatchBelowAutograd():
            seed = aten._cudnn_rnn(*arguments)[3]
        generator = torch.Generator().manual_seed(hash(tuple(seed.tolist())))
        device, x, ends = x.device, x.cpu(), []
        for layer in range(layers):
            if layer and trains:
                x = x * torch.empty_like(x).bernoulli_(1 - dropout, generator=generator) / (1 - dropout)
            own = [each.cpu() for each in weights[layer * count:][:count]]
            begins = [each[layer, None].cpu() for each in (hidden, cell)]
            x, *end = torch.lstm(x, begins, own, count == 4, 1, 0, trains, False, batch_first)
            ends.append(end)
        return x.to(device), *(torch.cat(each).to(device) for each in zip(*ends)), seed, seed

    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # that a kernel is replaced
        library.impl("_cudnn_init_dropout_state", seed_state, "CUDA")
        library.impl("_cudnn_rnn_flatten_weight", lambda weights, *_: weights[0].new_empty(0), "CUDA")
        library.impl("_cudnn_rnn", draw_seed, "CUDA")
        library.impl("_cudnn_rnn", lstm, "AutogradCUDA")
    torch._C._set_cudnn_enabled(True)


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
