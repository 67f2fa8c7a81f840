"""Copies and compares nested values with tensors."""
import collections
import copy
import pickle
from typing import Any, Callable, Mapping

_IMMUTABLE = (type(None), bool, int, float, str, bytes)


def map_leaves(value: Any, change: Callable[[Any], Any]) -> Any:
    """New dicts, lists and tuples of the same classes, with change(leaf) for all else in them."""
    if isinstance(value, (dict, collections.UserDict)):
        result = copy.copy(value)
        for key, each in value.items():
            result[key] = map_leaves(each, change)
        return result
    if type(value) in (list, tuple):
        return type(value)(map_leaves(each, change) for each in value)
    return change(value)


def _copy_leaf(value: Any) -> Any:
    if type(value) in _IMMUTABLE:
        return value
    return value.detach().clone() if hasattr(type(value), "is_sparse") else copy.deepcopy(value)


def clone(value: Any) -> Any:
    """A deep copy without gradients. It is much faster on tensors than copy.deepcopy()."""
    return map_leaves(value, _copy_leaf)


def are_equal(one: Any, other: Any) -> bool:
    """Whether two values have the same shapes and numbers. A NaN equals a NaN."""
    if one is other:
        return True
    if isinstance(one, Mapping) and isinstance(other, Mapping):
        return one.keys() == other.keys() and all(are_equal(one[key], other[key]) for key in one)
    if type(one) is not type(other):
        return False
    if isinstance(one, (list, tuple)):
        return len(one) == len(other) and all(map(are_equal, one, other))
    if hasattr(one, "shape") and hasattr(one, "dtype"):
        return (one.shape == other.shape and getattr(one, "device", None) == getattr(other, "device", None)
                and bool(((one == other) | (one != one) & (other != other)).all()))
    if type(one) in _IMMUTABLE:
        return bool(one == other or one != one and other != other)
    return pickle.dumps(one) == pickle.dumps(other)
