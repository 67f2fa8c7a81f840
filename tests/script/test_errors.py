"""The exception that ends a script gives the launcher its evidence of an outage, or of a sick host."""
import errno
import socket
import urllib.request

import pytest
import torch

from onward._script import errors
from onward._script.files import libfiles


class Stale(torch.utils.data.Dataset):
    def __len__(self):
        return 1

    def __getitem__(self, index):
        raise OSError(errno.ESTALE, "Stale file handle")


def call_refusing_service():
    with socket.socket() as unheard:
        unheard.bind(("127.0.0.1", 0))
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        opener.open(f"http://127.0.0.1:{unheard.getsockname()[1]}")


def hide_full_disk():
    try:
        with open("/dev/full", "wb", buffering=0) as file:
            file.write(b"x")
    except OSError as error:
        raise RuntimeError("the model is not saved") from error


def fail_on_device():
    raise RuntimeError("CUDA error: uncorrectable ECC error encountered")


def raising(error):
    def fail():
        raise error
    return fail


def load_from_cuda_module():
    """The loading process's traceback, with its paths, becomes a part of the message."""
    names = {"errno": errno}
    exec(compile("def collate(batch): raise OSError(errno.ESTALE, 'Stale file handle')",
                 "/apps/NCCL/PyTorch/2.1.2-foss-2023a-CUDA-12.1.1/data.py", "exec"), names)
    list(torch.utils.data.DataLoader([0], num_workers=1, collate_fn=names["collate"],
                                     multiprocessing_context="fork"))


@pytest.mark.parametrize("fail, expected", [
    (call_refusing_service, errno.ECONNREFUSED),
    (hide_full_disk, errno.ENOSPC),
    (lambda: list(torch.utils.data.DataLoader(Stale(), num_workers=1)), errno.ESTALE),
    (lambda: open("/nonexistent/data"), errno.ENOENT),
    (fail_on_device, -1),
    (raising(RuntimeError("NCCL communicator was aborted on rank 1")), -1),
    (raising(torch.cuda.OutOfMemoryError("CUDA out of memory. Tried to allocate 2.00 GiB")), 0),
    (raising(RuntimeError("CUDA error: out of memory")), 0),
    (raising(RuntimeError("CUDA error: device-side assert triggered")), 0),
    (load_from_cuda_module, errno.ESTALE),
    (lambda: {}["typo"], 0)])
def test_the_cause_is_found(fail, expected):
    libfiles.take_error()
    with pytest.raises(Exception) as raised:
        fail()
    assert errors.cause(raised.value) == expected
