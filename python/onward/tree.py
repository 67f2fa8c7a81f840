"""Writes nested values as JSON, and reads them. Tensors are stored elsewhere, and only numbered here.

A checkpoint may come from somebody else. Reading it must not run code, as unpickling does. Types that JSON
does not have are written as {"?": KIND, "=": VALUE}.
"""
import base64
import collections
import inspect
import json
import pickle
import sys
from typing import Any, Callable, Dict, List, Optional, Tuple

_KIND, _VALUE = "?", "="


class Unreadable:
    """Stands for a pickled value, which is not unpickled unless the caller allows it."""

    def __init__(self, pickled: bytes) -> None:
        self.pickled = pickled

    def __repr__(self) -> str:
        return f"<{len(self.pickled)} pickled bytes, see onward.load(pickled=True)>"


def _mark(kind: str, value: Any) -> Dict[str, Any]:
    return {_KIND: kind, _VALUE: value}


def _join(path: str, name: Any) -> str:
    return f"{path}/{str(name).replace('/', '.')}" if path else str(name)


def _is_numpy_number(value: Any) -> bool:
    numpy = sys.modules.get("numpy")
    return numpy is not None and isinstance(value, numpy.generic) and type(value.item()) in (bool, int, float)


def plain(value: Any, take: Callable[[str, Any], int], path: str = "") -> Any:
    """`value` in types of JSON. `take` gets each tensor with its path and returns its number."""
    if value is None or isinstance(value, (bool, str)) or type(value) in (int, float):
        return value
    if _is_numpy_number(value):  # not a tensor: it often takes the place of a float, where there is no room
        return _mark("number", [value.dtype.name, value.item()])
    if type(value) is collections.Counter:
        return _mark("counter", plain(dict(value), take, path))
    if hasattr(value, "shape") and hasattr(value, "dtype"):
        return _mark("tensor", take(path, value))
    if isinstance(value, (list, tuple)) and type(value) in (list, tuple):
        items = [plain(item, take, _join(path, i)) for i, item in enumerate(value)]
        return items if isinstance(value, list) else _mark("tuple", items)
    if isinstance(value, dict):
        # Functions are the program's, not its state; some schedules list one that holds their optimizer.
        value = {key: item for key, item in value.items() if not (callable(item) and inspect.isroutine(item))}
        if all(type(key) is str for key in value) and _KIND not in value:
            return {key: plain(item, take, _join(path, key)) for key, item in value.items()}
        return _mark("dict", [[plain(key, take, path), plain(item, take, _join(path, key))]
                              for key, item in value.items()])
    if isinstance(value, bytes):
        return _mark("bytes", base64.b64encode(value).decode())
    return _mark("pickle", base64.b64encode(pickle.dumps(value, protocol=4)).decode())


def dump(value: Any) -> bytes:
    """The result of `plain` as bytes."""
    return json.dumps(value, separators=(",", ":")).encode()


def whole(value: Any, give: Callable[[int], Any], pickled: bool) -> Any:
    """The reverse of `plain`. `give` gets the number of a tensor and returns the tensor.

    Unless `pickled` is true, the file cannot make this process run code.
    """
    if isinstance(value, list):
        return [whole(item, give, pickled) for item in value]
    if not isinstance(value, dict):
        return value
    if _KIND not in value:
        return {key: whole(item, give, pickled) for key, item in value.items()}
    kind, content = value[_KIND], value[_VALUE]
    if kind == "tensor":
        return give(content)
    if kind == "number":
        import numpy
        return numpy.dtype(content[0]).type(content[1])
    if kind == "counter":
        return collections.Counter(whole(content, give, pickled))
    if kind == "tuple":
        return tuple(whole(content, give, pickled))
    if kind == "dict":
        return {whole(key, give, pickled): whole(item, give, pickled) for key, item in content}
    data = base64.b64decode(content)
    if kind == "bytes":
        return data
    return pickle.loads(data) if pickled else Unreadable(data)


def pair(one: Any, other: Any) -> Optional[List[Tuple[int, int]]]:
    """The numbers of the tensors in the same places of two results of `plain`. None: the rest differs."""
    if isinstance(one, dict) and isinstance(other, dict) and one.keys() == other.keys():
        if one.get(_KIND) == other.get(_KIND) == "tensor":
            return [(one[_VALUE], other[_VALUE])]
        items = [(one[key], other[key]) for key in one]
    elif isinstance(one, list) and isinstance(other, list) and len(one) == len(other):
        items = list(zip(one, other))
    else:
        return [] if one == other else None
    pairs = [pair(*item) for item in items]
    return None if None in pairs else [numbers for each in pairs for numbers in each or []]
