"""Keeps the state_dict() of all objects of a task in arrays of the library.

One array has all tensors of a type, one after the other, so their number and names have no limit. One
more array has a text with the place of each tensor, and with all values that are not tensors. A program
may replace its tensors, since none is kept by its address.
"""
import ctypes as C
import functools
import json
import os
from typing import Any, Dict, List, Tuple

import torch

from .._runtime import runtime
from .._runtime.member import Member
from .._torch.model import Model
from .._values import tree
from .._variables import kept

FORMAT = 1
TEXT = "state.text"
_ALIGNMENT = 16
_LARGE = 1 << 18  # elements
# The array for the tensors of each type. Those of other types are in one of bytes.
_NAMES = {torch.float32: "state.float32", torch.float64: "state.float64",
          torch.int32: "state.int32", torch.int64: "state.int64"}
_BYTES = "state.bytes"
_KINDS = {"state.float32": runtime.FLOAT, "state.float64": runtime.DOUBLE,
          "state.int32": runtime.INT32, "state.int64": runtime.INT64}

Place = Tuple[str, str, List[int], str, int]  # path, type, shape, array, first byte


def _as_tensor(value: Any) -> torch.Tensor:
    if isinstance(value, torch.Tensor):
        return value.detach() if value.requires_grad else value
    import numpy
    return torch.from_numpy(numpy.array(value))  # a copy, of whatever kind of array it is


@functools.lru_cache(maxsize=None)
def _describe(dtype: torch.dtype, is_tensor: bool) -> Tuple[str, str, int]:
    """Returns the array for a type, its name in the text, and the bytes of an element."""
    kind = str(dtype).replace("torch.", "") + ("" if is_tensor else " numpy")
    return _NAMES.get(dtype, _BYTES), kind, torch.empty((), dtype=dtype).element_size()


class Snapshot:
    """The state at one moment: the tensors in order, and the text that describes everything."""

    def __init__(self, objects: Dict[str, Any]) -> None:
        self.tensors: List[torch.Tensor] = []
        self.places: List[Place] = []
        self.sizes: Dict[str, int] = {}
        self.tree = tree.plain({name: each.state_dict() for name, each in objects.items()}, self._take)

    def _take(self, path: str, value: Any) -> int:
        tensor = _as_tensor(value)
        name, kind, element_bytes = _describe(tensor.dtype, isinstance(value, torch.Tensor))
        at, shape = self.sizes.get(name, 0), tensor.shape
        self.sizes[name] = at + (shape.numel() * element_bytes + _ALIGNMENT - 1) // _ALIGNMENT * _ALIGNMENT
        self.places.append((path, kind, list(shape), name, at))
        self.tensors.append(tensor)
        return len(self.tensors) - 1

    def is_overwritable(self, number: int, place: List[Any], again: "Snapshot") -> bool:
        """Whether the stored tensor at `place` can be written into this one, and its object then has it.

        `again` is a second snapshot. If state_dict() returns copies, the two are in different memory.
        """
        return (list(self.places[number][1:3]) == place[1:3]
                and self.tensors[number].data_ptr() == again.tensors[number].data_ptr())

    def text(self, **more: Any) -> bytes:
        """The bytes of the array TEXT."""
        return tree.dump({"format": FORMAT, "tensors": self.places, "tree": self.tree, **more})


def _view(memory: memoryview, dtype: torch.dtype, shape: List[int]) -> torch.Tensor:
    """A tensor on the library's memory."""
    count = 1
    for extent in shape:
        count *= extent
    if count == 0:
        return torch.empty(shape, dtype=dtype)
    return torch.frombuffer(memory, dtype=dtype, count=count).view(shape)


def _store(place: torch.Tensor, tensor: torch.Tensor) -> None:
    """place.copy_(tensor). With one thread, the C library copies a large block a quarter faster."""
    if (tensor.numel() >= _LARGE and type(tensor) is torch.Tensor and tensor.device.type == "cpu"
            and tensor.layout == torch.strided and tensor.is_floating_point() and tensor.is_contiguous()
            and torch.get_num_threads() == 1):
        C.memmove(place.data_ptr(), tensor.data_ptr(), tensor.numel() * tensor.element_size())
    else:
        place.copy_(tensor)


class State:
    """Keeps the state of some objects in arrays of the library."""

    def __init__(self, task: Member, objects: Dict[str, Any], largest: Snapshot) -> None:
        """`largest`: the objects when they have all the tensors that they will ever have."""
        self._task, self._objects, self._runtime = task, objects, task.runtime
        self._text: Tuple[Any, bytes] = (None, b"")
        self._has_loaded = False
        self._places: List[Place] = []
        # Views of self._places. The arrays beside them stay alive, so that their ids remain unique.
        self._views: Dict[Tuple[int, ...], Tuple[Any, List[torch.Tensor]]] = {}
        text = len(largest.text())
        sizes = {**largest.sizes, TEXT: (text * 2 + 8191) // 4096 * 4096}
        self._arrays = {name: (self._runtime.allocate(name, _KINDS.get(name, runtime.BYTE), size), size)
                        for name, size in sizes.items()}

    def save(self) -> None:
        """Copies the state, on whatever device it is, into the library: it is the one after this step."""
        now = Snapshot(self._objects)
        trained = Model(list(self._objects.values())).dump_trained()
        content = (now.places, now.tree, trained)
        if self._text[0] != content:
            self._text = (content, now.text(trained=trained))
        if self._places != now.places:
            self._places = now.places
            self._views.clear()
        text = self._text[1]
        used = {**dict.fromkeys(self._arrays, 0), **now.sizes, TEXT: len(text)}
        bases = {}
        for name, size in used.items():
            number, room = self._arrays.get(name, (-1, 0))
            if size > room:
                raise ValueError(f"the state has outgrown its place: {name} has {size} bytes, and room for "
                                 f"{room} was made before the first step")
            bases[name] = self._runtime.write(number)
        self._copy(now, bases)
        runtime.clear(bases[TEXT])[:len(text)] = text

    def _copy(self, now: Snapshot, bases: Dict[str, memoryview]) -> None:
        key = tuple(map(id, bases.values()))  # the library uses two places for each array in turn
        if key not in self._views:
            # The gaps between tensors need the same bits on all workers, since whole arrays are compared.
            for memory in bases.values():
                runtime.clear(memory)
            self._views[key] = bases, [_view(bases[array][at:], tensor.dtype, shape) for
                                       tensor, (_, _, shape, array, at) in zip(now.tensors, now.places)]
        for place, tensor in zip(self._views[key][1], now.tensors):
            _store(place, tensor)

    def load(self) -> None:
        """Gives all objects the state of the newest complete step."""
        self._views.clear()  # the library may have put another state where they are
        bases = {name: self._runtime.read(number)
                 for name, (number, _) in self._arrays.items()}
        content = json.loads(bytes(bases[TEXT]).rstrip(b"\0"))
        places = content["tensors"]
        stored = [_view(bases[array][at:], getattr(torch, kind.split()[0]), shape)
                  for _, kind, shape, array, at in places]

        model = Model(list(self._objects.values()))
        if "trained" in content and len(content["trained"][0]) == len(model.parameters):
            model.load_trained(content["trained"])
        strided = self._find_strided(places)

        def copy(number: int) -> Any:
            # A fused optimizer pairs the elements of a parameter and its state by their addresses.
            like = strided.get(number)
            tensor = stored[number].clone() if like is None else torch.empty_like(like).copy_(stored[number])
            return tensor.numpy() if places[number][1].endswith(" numpy") else tensor

        own, again = Snapshot(self._objects), Snapshot(self._objects)
        # Only a first state can be from a checkpoint. A later one is this task's own, or was allowed before.
        is_trusted = self._task.pickled or self._has_loaded or "ONWARD_SPAWNED" in os.environ
        pickled = is_trusted or tree.classes_in(own.tree)
        for name, state in content["tree"].items():
            pairs = tree.pair(own.tree[name], state)
            if pairs is not None and all(own.is_overwritable(i, places[j], again) for i, j in pairs):
                for i, j in pairs:
                    own.tensors[i].copy_(stored[j])
            else:
                kept.load_state_dict(self._objects[name], tree.whole(state, copy, pickled))
        self._has_loaded = True

    def _find_strided(self, places: List[Any]) -> Dict[int, torch.Tensor]:
        """For each tensor in the state of an optimizer, its parameter, if that one is not contiguous."""
        found = {f"{name}/state/{i}": parameter for name, each in self._objects.items()
                 for i, parameter in enumerate(parameter for group in getattr(each, "param_groups", ())
                                               for parameter in group["params"])
                 if not parameter.is_contiguous()}
        pairs = ((i, found.get(path.rpartition("/")[0]), shape)
                 for i, (path, _, shape, _, _) in enumerate(places))
        return {i: like for i, like, shape in pairs if like is not None and list(like.shape) == shape}
