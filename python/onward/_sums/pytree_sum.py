"""The gradients of a pytree of JAX or NumPy, which the program computes and gives to task.add()."""
import sys
import zlib
from typing import Any, List, Tuple

import numpy

from .._runtime import runtime
from .._runtime.runtime import Vector
from .._values import tree
from .summand import Fill, Summand


def _flatten(value: Any) -> Tuple[List[Any], Any]:
    """Returns the arrays in `value`, and its structure."""
    jax, leaves = sys.modules.get("jax"), []
    if jax:
        leaves, structure = jax.tree_util.tree_flatten(value)
        return leaves, structure

    def take(_path: str, leaf: Any) -> int:
        leaves.append(leaf)
        return len(leaves) - 1

    return leaves, tree.plain(value, take)


class PytreeSum(Summand):
    """`like` has the structure, the shapes and the types of the gradient."""

    is_piecewise = True

    def __init__(self, like: Any) -> None:
        self._like, self._structure = _flatten(like)
        if not self._like or not all(hasattr(each, "dtype") for each in self._like):
            raise TypeError("split: expected arrays in `like', or a dict, list or other pytree of arrays")
        is_double = any(each.dtype == "float64" for each in self._like)
        self.kind, self._dtype = (runtime.DOUBLE, "float64") if is_double else (runtime.FLOAT, "float32")
        self._ends = numpy.cumsum([each.size for each in self._like])
        self.length = int(self._ends[-1])
        self._added: List[List[Any]] = []

    def _array(self, vector: Vector) -> Any:
        return numpy.asarray(vector[:self.length])

    def _unflatten(self, vector: Any) -> Any:
        jax = sys.modules.get("jax")
        leaves = [(numpy if isinstance(like, numpy.ndarray) or not jax else jax.numpy).asarray(
            piece.reshape(like.shape), like.dtype)
            for piece, like in zip(numpy.split(vector, self._ends[:-1]), self._like)]
        if jax:
            return self._structure.unflatten(leaves)
        return tree.whole(self._structure, leaves.__getitem__, True)

    def weights(self, is_first: bool) -> Any:
        return self._like

    def begin_part(self, weight: float) -> None:
        self._added = []

    def add(self, gradient: Any) -> None:
        leaves, structure = _flatten(gradient)
        if structure != self._structure or [a.shape for a in leaves] != [b.shape for b in self._like]:
            raise ValueError("add: expected a gradient with the structure and the shapes of `like'")
        self._added.append(leaves)

    def fingerprint(self) -> Tuple[int, float]:
        vector: "numpy.ndarray[Any, Any]" = numpy.empty(self.length, self._dtype)
        if not self._write(vector, 1):
            return 0, 0
        return zlib.crc32(vector.data), float(numpy.linalg.norm(vector))

    def end_part(self, weight: float, items: int) -> Fill:
        return lambda vector: self._write(self._array(vector), weight)

    def _write(self, vector: Any, weight: float) -> bool:
        vector.fill(0)
        with numpy.errstate(all="ignore"):
            for leaves in self._added if weight else ():
                for place, leaf in zip(numpy.split(vector, self._ends[:-1]), leaves):
                    place += numpy.asarray(leaf, self._dtype).reshape(-1) * weight
            return bool(numpy.isfinite(vector.sum()))

    def end(self, total: Vector, weight: float, items: int) -> Any:
        return self._unflatten(self._array(total) / weight)

    def drop(self) -> Any:
        return self._unflatten(numpy.zeros(self.length, self._dtype))
