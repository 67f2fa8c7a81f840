"""Pickles the result of task.once() for the other workers."""
import io
import operator
import pickle
import sys
from typing import Any

from .._runtime import runtime


class _ToOwnGpu(pickle.Pickler):
    """PyTorch would unpickle a tensor on the GPU with the sender's number."""

    def reducer_override(self, value: Any) -> Any:
        torch = sys.modules.get("torch")
        if torch and type(value) is torch.Tensor and value.is_cuda:
            return operator.methodcaller("cuda"), (value.detach().cpu(),)
        return NotImplemented


def dump(result: Any) -> bytes:
    """Returns no bytes for None."""
    file = io.BytesIO()
    try:
        _ToOwnGpu(file).dump(result)
        content = b"" if result is None else file.getvalue()
    except (pickle.PicklingError, TypeError, AttributeError) as error:
        raise TypeError(f"once: the work returned a {type(result).__name__}, which cannot be sent to the "
                        f"other workers ({error}); expected None, or a small value") from None
    if len(content) > runtime.MOST_RESULT_BYTES:
        raise ValueError(f"once: the work returned a {type(result).__name__} of {len(content)} bytes; "
                         f"expected None, or a value of at most {runtime.MOST_RESULT_BYTES} bytes")
    return content
