"""Gives a model on the meta device its first values, with one whole parameter in memory at a time.

The program's function sees plain, whole parameters, so the values do not depend on the cut. A parameter has
memory only while operations use it. Afterwards this worker keeps the rows of its shard and its mirrors.
"""
import contextlib
import math
from typing import Any, Callable, Dict, Iterator, List, Optional

import torch
from torch.utils._python_dispatch import TorchDispatchMode

from .._values import seeds
from . import kernels, private
from .cut import Cut
from .shards import Cell
from .tensor import ShardedTensor

Initialize = Callable[[torch.nn.Module], Any]
Rooms = Dict[Cell, Dict[int, torch.Tensor]]  # for the rows of some shards


def reset_parameters(model: torch.nn.Module) -> None:
    """What the constructors of PyTorch's layers would have done."""
    def reset(module: Any) -> None:
        for name in ("reset_parameters", "_reset_parameters"):
            if hasattr(module, name):
                getattr(module, name)()

    model.apply(reset)


def _unset(tensor: torch.Tensor) -> torch.Tensor:
    """NaN shows later what the function has left out."""
    return tensor.fill_(math.nan if tensor.is_floating_point() else 0)


def _check(name: str, values: torch.Tensor) -> None:
    if values.isnan().any():
        raise ValueError(f"{name} was made on the meta device, and got no values; expected "
                         "task.initialize(model, function), with a function that fills it")


def is_on_meta(model: torch.nn.Module) -> bool:
    """Whether any tensor of an adopted model has no values yet."""
    return any(each.cell.rows is None if isinstance(each, ShardedTensor) else each.is_meta
               for each in (*model.parameters(), *model.buffers()))


@contextlib.contextmanager
def _with_plain_parameters(model: torch.nn.Module,
                           make: Callable[[Cell], torch.Tensor]) -> Iterator[Dict[Cell, Any]]:
    """Yields the place of each parameter that has no values: a dict and a name."""
    plain: Dict[Cell, torch.nn.Parameter] = {}
    places = [(place, name, each) for place in map(private.own_parameters, model.modules())
              for name, each in place.items() if isinstance(each, ShardedTensor) and each.cell.rows is None]
    for place, name, each in places:
        if each.cell not in plain:
            plain[each.cell] = torch.nn.Parameter(make(each.cell), each.requires_grad)
        place[name] = plain[each.cell]
    generators = seeds.snapshot()
    try:
        with torch.no_grad():
            yield {each.cell: (place, name) for place, name, each in places}
    finally:
        seeds.restore(generators)
        for place, name, each in places:
            place[name] = each


def fill_unsharded(model: torch.nn.Module, initialize: Initialize, device: torch.device) -> None:
    """Gives values to the buffers and the other parameters. A newcomer needs those that no state has."""
    found = [each for each in (*model.named_parameters(), *model.named_buffers()) if each[1].is_meta]
    for _, each in found:
        values = _unset(torch.empty_like(each, device=device))
        if isinstance(each, torch.nn.Parameter):
            values = torch.nn.Parameter(values, each.requires_grad)
        torch.utils.swap_tensors(each, values)
    if not found:
        return
    with _with_plain_parameters(model, lambda cell: cell.make_rows(cell.shape[0], "meta")):
        initialize(model)
    tensors = dict((*model.named_parameters(), *model.named_buffers()))
    for name, _ in found:
        _check(name, tensors[name].detach())


class _Window(TorchDispatchMode):
    """Gives memory to the parameters that an operation uses, and takes it from those before."""

    def __init__(self, cut: Cut, rooms: Rooms) -> None:
        super().__init__()
        self._cut, self._rooms = cut, rooms
        self._cells: Dict[int, Cell] = {}  # by the address of a storage
        self.wholes: Dict[Cell, torch.Tensor] = {}
        self._resident: List[Cell] = []

    def make(self, cell: Cell) -> torch.Tensor:
        whole = self.wholes[cell] = torch.empty(cell.shape, dtype=cell.dtype, device=cell.device)
        whole.untyped_storage().resize_(0)
        self._cells[private.storage_address(whole)] = cell
        for room in self._rooms[cell].values():
            _unset(room)
        return whole

    def keep_rows(self, cell: Cell, whole: torch.Tensor) -> None:
        for shard, room in self._rooms[cell].items():
            room.copy_(whole[self._cut.rows(len(whole), shard).start:][:len(room)])

    def move_to(self, cells: List[Cell]) -> None:
        for cell in (each for each in self._resident if each not in cells):
            self.keep_rows(cell, self.wholes[cell])
            self.wholes[cell].untyped_storage().resize_(0)
        for cell in (each for each in cells if each not in self._resident):
            whole = self.wholes[cell]
            whole.untyped_storage().resize_(len(whole) * cell.row_bytes)
            _unset(whole)
            for shard, room in self._rooms[cell].items():
                whole[self._cut.rows(len(whole), shard).start:][:len(room)].copy_(room)
        self._resident = cells

    def cell_of(self, value: Any) -> Optional[Cell]:
        is_dense = isinstance(value, torch.Tensor) and value.layout == torch.strided \
            and not isinstance(value, ShardedTensor)
        return self._cells.get(private.storage_address(value)) if is_dense else None

    def __torch_dispatch__(self, operation: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        named = {**{str(i): each for i, each in enumerate(args)}, **(kwargs or {})}
        cells = (self.cell_of(each) for _, _, each in kernels.operands(named))
        if used := list(dict.fromkeys(filter(None, cells))):
            self.move_to(used)
        return operation(*args, **kwargs or {})


def fill_shards(model: torch.nn.Module, initialize: Initialize, cut: Cut, rooms: Rooms) -> List[Cell]:
    """Fills the rooms of the sharded parameters that have no values. Returns their cells."""
    window = _Window(cut, rooms)
    names = {each.cell: name for name, each in model.named_parameters() if isinstance(each, ShardedTensor)}
    with _with_plain_parameters(model, window.make) as places:
        with window:
            initialize(model)
        window.move_to([])
        for cell, (place, name) in places.items():
            if window.cell_of(place[name]) is not cell:  # The function has put another tensor there.
                window.keep_rows(cell, place[name])
            for room in rooms[cell].values():
                _check(names[cell], room)
    return list(places)
