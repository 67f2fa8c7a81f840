"""Writes nested values as JSON, and reads them. Tensors are stored elsewhere, and only numbered here.

A checkpoint may come from somebody else. Reading it must not run code, as unpickling does. Types that JSON
does not have are written as {"?": KIND, "=": VALUE}.
"""
import base64
import collections
import inspect
import io
import json
import pickle
import sys
from typing import Any, Callable, Dict, List, Set, Tuple, Union

_KIND, _VALUE = "?", "="
# Classes that only hold data, and the functions by which NumPy's types are pickled.
_HARMLESS = {"builtins": "set frozenset range slice complex bytearray list dict tuple int float",
             "collections": "OrderedDict defaultdict deque Counter", "decimal": "Decimal",
             "datetime": "date datetime time timedelta timezone", "fractions": "Fraction",
             "pathlib": "PosixPath PurePosixPath", "pathlib._local": "PosixPath PurePosixPath",
             "argparse": "Namespace", "types": "SimpleNamespace", "numpy": "dtype",
             "torch": "Size device float16 bfloat16 float32 float64 int32 int64"}
Names = Set[Tuple[str, str]]


class _Wary(pickle.Unpickler):
    """Makes only harmless objects, and those of the given classes."""

    def __init__(self, data: bytes, allowed: Names, collects: bool = False) -> None:
        super().__init__(io.BytesIO(data))
        self._allowed, self._collects = allowed, collects

    def find_class(self, module: str, name: str) -> Any:
        if self._collects:
            self._allowed.add((module, name))
        if (module, name) not in self._allowed and name not in _HARMLESS.get(module, "").split():
            raise ValueError(f"the checkpoint has a pickled {module}.{name}, and unpickling can run any "
                             "code; if you trust the file, resume with ONWARD_PICKLED=yes")
        return super().find_class(module, name)


def unpickle(data: bytes, allowed: Union[bool, Names]) -> Any:
    """`allowed` is True for all classes, False for no unpickling at all, or the result of classes_in()."""
    if isinstance(allowed, bool):
        return pickle.loads(data) if allowed else Unreadable(data)
    return _Wary(data, allowed).load()


def classes_in(own: Any) -> Names:
    """The classes that are pickled in a result of `plain`, which this program has made itself."""
    names: Names = set()
    if isinstance(own, dict) and own.get(_KIND) == "pickle":
        _Wary(base64.b64decode(own[_VALUE]), names, collects=True).load()
    elif isinstance(own, (dict, list)):
        names.update(*map(classes_in, own.values() if isinstance(own, dict) else own))
    return names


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
    if hasattr(type(value), "__tensor_flatten__") and not hasattr(value, "cell") \
            and not hasattr(value, "device_mesh"):  # as the moments of an optimizer of 8 bits
        names, context = value.__tensor_flatten__()
        inner = {name: getattr(value, name) for name in names}
        return _mark("wrapper", [type(value).__module__, type(value).__name__, plain(inner, take, path),
                                 plain([context, tuple(value.shape), value.stride()], take, path)])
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


def has_nan(value: Any) -> bool:
    """Whether any tensor in `value` has a NaN. An infinity may be a mask, or the best loss so far."""
    tensors: List[Any] = []

    def take(_path: str, tensor: Any) -> int:
        tensors.append(tensor)
        return 0

    plain(value, take)
    # Of a sharded tensor, only this worker's rows are at hand.
    own = (each.cell.rows if hasattr(each, "cell") else each for each in tensors)
    return any(bool((each != each).any()) for each in own
               if each is not None and not getattr(each, "is_sparse", False))


def dump(value: Any) -> bytes:
    """The result of `plain` as bytes."""
    return json.dumps(value, separators=(",", ":")).encode()


def renumber(text: str, numbers: List[int]) -> Any:
    """Reads the JSON of a result of `plain`, and gives each tensor its number from the list."""
    return json.loads(text, object_hook=lambda each: _mark("tensor", numbers[each[_VALUE]])
                      if each.get(_KIND) == "tensor" else each)


def _wrap(module: str, name: str, inner: Dict[str, Any], rest: List[Any]) -> Any:
    """A subclass of tensor from the tensors within it. A program that has not imported it gets those."""
    kind: Any = getattr(sys.modules.get(module), "__dict__", {}).get(name)
    are_read = all(hasattr(each, "dtype") for each in inner.values())
    return kind.__tensor_unflatten__(inner, *rest) if are_read and hasattr(kind, "__tensor_unflatten__") \
        else inner


def whole(value: Any, give: Callable[[int], Any], pickled: Union[bool, Names]) -> Any:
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
    if kind == "wrapper":
        return _wrap(*whole(content, give, pickled))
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
    return unpickle(data, pickled)
