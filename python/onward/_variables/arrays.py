"""NumPy's arrays: their types, the objects in them, and the memory that they share. NumPy is not imported."""
import bisect
import sys
from typing import Any, Iterable, List, Optional, Tuple


def _numpy() -> Any:
    return sys.modules.get("numpy") or __import__("numpy")


def split_type(dtype: Any) -> Any:
    if dtype.names:
        return _numpy().lib.format.dtype_to_descr(dtype)
    return "T" if dtype.kind == "T" else dtype.str if _numpy().dtype(dtype.str) == dtype else str(dtype)


def join_type(parts: Any) -> Any:
    return _numpy().lib.format.descr_to_dtype(parts)


def plain(array: Any) -> Any:
    """The same memory without a subclass's code, such as the mask of a masked array."""
    ndarray = _numpy().ndarray
    return array if type(array) is ndarray else ndarray.view(array, ndarray)


def as_class(array: Any, kind: Any) -> Any:
    return array if kind is None or type(array) is kind else _numpy().ndarray.view(array, kind)


def objects_in(array: Any) -> List[Any]:
    return plain(array).reshape(-1).tolist()


def put_objects(array: Any, values: List[Any]) -> None:
    target = plain(array)
    for index, each in zip(_numpy().ndindex(target.shape), values):
        target[index] = each


def empty(dtype: Any, shape: List[int], is_transposed: bool = False) -> Any:
    return _numpy().empty(shape, join_type(dtype), "F" if is_transposed else "C")


def owner_of(array: Any) -> Any:
    """Returns the array, tensor or buffer that has made the memory."""
    while issubclass(type(array), _numpy().ndarray) and array.base is not None:
        array = array.base
    return array.obj if type(array) is memoryview else array


def address(array: Any) -> int:
    return plain(array).__array_interface__["data"][0]


def bounds(array: Any) -> Tuple[int, int]:
    """Returns the address of the first byte of an array that is not empty, and the end of its last."""
    reaches = [(count - 1) * stride for count, stride in zip(array.shape, array.strides)]
    begin = address(array)
    return begin + sum(min(each, 0) for each in reaches), \
        begin + sum(max(each, 0) for each in reaches) + array.itemsize


def is_dense(array: Any) -> bool:
    return bool(array.nbytes and not array.dtype.hasobject
                and (array.flags.c_contiguous or array.flags.f_contiguous))


def bytes_of(array: Any) -> Any:
    """Shows the memory of a dense array, or of any buffer, as a row of bytes."""
    if not issubclass(type(array), _numpy().ndarray):
        return _numpy().frombuffer(array, "uint8")
    return plain(array).ravel(order="K").view("uint8")


def view(data: Any, dtype: Any, shape: List[int], offset: int, strides: List[int]) -> Any:
    return _numpy().ndarray(shape, join_type(dtype), data, offset, strides)


class Spans:
    """Finds the dense array that has a range of addresses."""

    def __init__(self, arrays: Iterable[Any]) -> None:
        spans = [(address(each), each.nbytes, each) for each in arrays if is_dense(each)]
        self._spans: List[Tuple[int, int, Any]] = []
        for begin, size, array in sorted(spans, key=lambda each: (each[0], -each[1])):
            if not self._spans or begin + size > self._spans[-1][1]:
                self._spans.append((begin, begin + size, array))
        self._begins = [each[0] for each in self._spans]

    def find(self, begin: int, end: int) -> Optional[Any]:
        index = bisect.bisect_right(self._begins, begin) - 1
        return self._spans[index][2] if index >= 0 and end <= self._spans[index][1] else None
