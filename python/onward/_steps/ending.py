"""The state with which a program's last loop has ended, so that a complete task can train on.

The last checkpoint is written when the program ends, and has the values of that moment. The code behind the
loop may have changed some. So each worker copies the small values as the loop ends, and takes fingerprints of
the large tensors. If those are still the same at the program's end, the checkpoint has both states.
"""
import copy
import json
import zlib
from typing import Any, Dict, List, Tuple, Union

from .._values import packing, tree

_MOST_TENSOR_BYTES, _MOST_COPIED_BYTES = 1 << 20, 16 << 20
_IN_CHECKPOINT = ("values/", "torch/")  # begin the paths of the tensors that the last checkpoint has anyway
Described = Dict[str, Any]


def _fingerprint(tensor: Any) -> Union[str, int]:
    place, dense = packing.describe(tensor)
    if place["owner"] != "torch":
        return zlib.crc32(dense.reshape(-1).view("uint8"))
    from .._state import fingerprint
    return fingerprint.compute(dense)


def refuse(obstacle: str) -> Described:
    """What the last checkpoint has if it cannot train on. `obstacle` says why."""
    return {"obstacle": obstacle}


class Ending:
    """`state` is that of a checkpoint. It has no sharded tensors."""

    def __init__(self, state: Dict[str, Any]) -> None:
        self._tensors: List[Any] = []  # a copy, or the path of a large tensor
        self._fingerprints: List[Tuple[str, Union[str, int]]] = []
        self._room_bytes = _MOST_COPIED_BYTES
        self._tree = json.dumps(tree.plain(state, self._take), separators=(",", ":"))

    def _take(self, path: str, tensor: Any) -> int:
        size = packing.describe(tensor)[0]["bytes"]
        if size > min(_MOST_TENSOR_BYTES, self._room_bytes) and path.startswith(_IN_CHECKPOINT):
            self._tensors.append(path)
            self._fingerprints.append((path, _fingerprint(tensor)))
        else:
            self._tensors.append(tensor.detach().clone() if hasattr(tensor, "detach") else copy.copy(tensor))
            self._room_bytes = max(0, self._room_bytes - size)
        return len(self._tensors) - 1

    def describe(self, last: Dict[str, Any]) -> Described:
        """For the last checkpoint, which has the state `last`."""
        tensors: Dict[str, Any] = {}

        def take(path: str, tensor: Any) -> int:
            tensors[path] = tensor
            return 0

        tree.plain(last, take)
        for path, fingerprint in self._fingerprints:
            if path not in tensors or _fingerprint(tensors[path]) != fingerprint:
                return refuse(f"the code behind its loop has changed {path.partition('/')[2]}")
        return {"tree": self._tree, "tensors": self._tensors}


def go_back(packed: packing.Packed) -> str:
    """Gives a last checkpoint the tree of its loop's end. Returns the obstacle, or an empty text."""
    described = packed.tree.get("ending") or refuse("an earlier release has completed it")
    if "obstacle" in described:
        return str(described["obstacle"])
    numbers = {place["path"]: number for number, place in enumerate(packed.places)}
    packed.tree = tree.renumber(described["tree"], [
        numbers[each if isinstance(each, str) else f"ending/tensors/{index}"]
        for index, each in enumerate(described["tensors"])])
    return ""
