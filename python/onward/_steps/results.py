"""Brings the result of task.once(), and what its work has changed, to the other workers."""
import contextlib
import io
import operator
import os
import pickle
import sys
from typing import Any, List, Tuple

from .._runtime import runtime

_WITH_CHANGES = b"+"  # begins a message that is more than a pickled result
_HEAD_BYTES = 5  # that mark, and the size of the result
_IN_FILE = b"/"  # begins the name of a file. A pickle begins with another byte.
_ROUNDS_IN_FLIGHT = 2  # After so many further rounds, every worker has read a file.


class ToOwnGpu(pickle.Pickler):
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
        ToOwnGpu(file).dump(result)
        content = b"" if result is None else file.getvalue()
    except (pickle.PicklingError, TypeError, AttributeError) as error:
        raise TypeError(f"once: the work returned a {type(result).__name__}, which cannot be sent to the "
                        f"other workers ({error}); expected None, or a small value") from None
    if len(content) > runtime.MOST_RESULT_BYTES:
        raise ValueError(f"once: the work returned a {type(result).__name__} of {len(content)} bytes; "
                         f"expected None, or a value of at most {runtime.MOST_RESULT_BYTES} bytes")
    return content


class Messages:
    """A message has a result, and the changes. Changes that do not fit go through the run directory."""

    def __init__(self, member_runtime: runtime.Runtime) -> None:
        self._runtime = member_runtime
        self._files: List[str] = []  # that another worker may still read

    def _path(self, name: bytes) -> str:
        return os.path.join(self._runtime.directory, "once", os.path.basename(os.fsdecode(name)))

    def write(self, result: bytes, changes: bytes, is_lasting: bool) -> bytes:
        """With `is_lasting` the changes stay in a file, for workers that come later."""
        if not changes:
            return result
        if is_lasting or _HEAD_BYTES + len(result) + len(changes) > runtime.MOST_RESULT_BYTES:
            name = _IN_FILE + os.urandom(8).hex().encode()
            os.makedirs(os.path.dirname(self._path(name)), 0o700, exist_ok=True)
            with open(self._path(name), "xb") as file:
                file.write(changes)
            changes = name
        return _WITH_CHANGES + len(result).to_bytes(_HEAD_BYTES - 1, "little") + result + changes

    def take(self, message: bytes, is_lasting: bool) -> Tuple[bytes, bytes]:
        """Every worker calls this. Returns the result, and what read_changes() takes."""
        if not message.startswith(_WITH_CHANGES):
            return message, b""
        end = _HEAD_BYTES + int.from_bytes(message[1:_HEAD_BYTES], "little")
        if message[end:].startswith(_IN_FILE) and not is_lasting:
            self._files.append(self._path(message[end:]))
            self.remove_files(_ROUNDS_IN_FLIGHT)
        return message[_HEAD_BYTES:end], message[end:]

    def read_changes(self, sent: bytes, is_trusted: bool = True) -> bytes:
        """A checkpoint may be somebody else's, and can only name a file of this task."""
        if is_trusted and not sent.startswith(_IN_FILE):
            return sent
        os.listdir(os.path.dirname(self._path(sent)))  # NFS then forgets that the file was missing.
        with open(self._path(sent), "rb") as file:
            return file.read()

    def remove_files(self, spared: int = 0) -> None:
        """Removes all but the newest files."""
        while len(self._files) > spared:
            with contextlib.suppress(OSError):  # Another worker was first.
                os.unlink(self._files.pop(0))
