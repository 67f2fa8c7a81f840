"""Runs an operation of PyTorch on the rows of one shard. The bits do not depend on the cut."""
import functools
import math
from typing import Any, Callable, Dict, FrozenSet, Iterator, List, NamedTuple, Tuple

import torch

from . import private

Named = Dict[str, Any]  # the arguments of an operation
_COPIES = frozenset("clone copy_ _to_copy zero_ fill_ zeros_like ones_like empty_like full_like".split())
_OF_WHOLE_TENSORS = frozenset("_foreach_norm _foreach_max _foreach_powsum _foreach_mm".split())
_VECTOR = 64  # numbers that the widest vector loop of a CPU kernel takes at once


class Facts(NamedTuple):
    """What is known of an operation."""

    name: str
    arguments: Tuple[str, ...]
    written: FrozenSet[str]
    is_by_rows: bool  # Each row of a result depends on the same row of the operands alone.
    is_of_lists: bool  # It does the same for each index of its lists.
    result_count: int


class Rows(NamedTuple):
    """An operand that is cut by rows, and the device on which to compute with it."""

    values: torch.Tensor
    device: torch.device


def _is_pointwise(name: str) -> bool:
    """Some operations in place lack the tag."""
    packet = getattr(torch.ops.aten, name.rstrip("_"), None)
    return packet is not None and all(torch.Tag.pointwise in getattr(packet, each).tags
                                      for each in ("default", "Tensor") if hasattr(packet, each)) \
        and (hasattr(packet, "default") or hasattr(packet, "Tensor"))


@functools.lru_cache(maxsize=None)
def facts_of(operation: Any) -> Facts:
    """Looks an operation up."""
    schema = private.schema(operation)
    name = schema.name.rpartition("::")[2]
    is_of_lists = name.startswith(("_foreach_", "_fused_", "_amp_foreach_"))
    is_by_rows = name not in _OF_WHOLE_TENSORS if is_of_lists else \
        name in _COPIES or torch.Tag.pointwise in operation.tags or name.endswith("_") and _is_pointwise(name)
    written = frozenset(each.name for each in schema.arguments
                        if each.alias_info and each.alias_info.is_write)
    return Facts(name, tuple(each.name for each in schema.arguments), written,
                 is_by_rows and torch.Tag.nondeterministic_seeded not in operation.tags, is_of_lists,
                 len(schema.returns))


def operands(named: Named) -> Iterator[Tuple[str, int, Any]]:
    """Each argument, or each item of one that is a list, with the name and the index."""
    for name, value in named.items():
        for index, each in enumerate(value if isinstance(value, list) else [value]):
            yield name, index, each


def replace(named: Named, change: Callable[[str, int, Any], Any]) -> Named:
    """The arguments, with change(name, index, operand) in place of each operand."""
    return {name: [change(name, i, each) for i, each in enumerate(value)] if isinstance(value, list)
            else change(name, 0, value) for name, value in named.items()}


def by_index(facts: Facts, named: Named) -> Iterator[Named]:
    """Splits a call for lists into calls for lists of one item."""
    count = max(len(each) for each in named.values() if isinstance(each, list)) if facts.is_of_lists else 1
    for i in range(count):
        yield {name: value[i:i + 1] if count > 1 and (isinstance(value, list) or name == "scalars") else value
               for name, value in named.items()}


def _as_list(results: Any) -> List[torch.Tensor]:
    return [] if results is None else list(results) if isinstance(results, (list, tuple)) else [results]


def _compute_one(operation: Any, facts: Facts, named: Named) -> Iterator[torch.Tensor]:
    """The last numbers of a tensor pass through scalar code on a CPU, which may round differently from the
    vector code. Which numbers these are depends on the cut. So rows are added until there are none."""
    cut = [each for _, _, each in operands(named) if isinstance(each, Rows)]
    count, multiple = len(cut[0].values), 1
    if cut[0].device.type == "cpu" and facts.name not in _COPIES:
        multiple = max(_VECTOR // math.gcd(_VECTOR, each.values.shape[1:].numel()) for each in cut)
    copies = []

    def stage(name: str, _index: int, each: Any) -> Any:
        if not isinstance(each, Rows):
            return each
        staged = each.values.to(each.device)
        if count % multiple:
            staged = torch.cat([staged, staged.new_ones((-count % multiple, *staged.shape[1:]))])
        if staged is not each.values and name in facts.written:
            copies.append((each.values, staged))
        return staged

    results = operation(**replace(named, stage))
    for values, staged in copies:
        values.copy_(staged[:count])
    for each in () if facts.written else _as_list(results):
        yield each[:count].contiguous()


def compute(operation: Any, named: Named) -> Iterator[torch.Tensor]:
    """Yields the new tensors that the operation makes. Rows on the host visit a GPU one tensor at a time."""
    facts = facts_of(operation)
    if all(each.values.device.type != "cpu" for _, _, each in operands(named) if isinstance(each, Rows)):
        results = operation(**replace(named, lambda _name, _index, each:
                                      each.values if isinstance(each, Rows) else each))
        yield from () if facts.written else (each.contiguous() for each in _as_list(results))
        return
    for one in by_index(facts, named):
        yield from _compute_one(operation, facts, one)


def squares_of_rows(rows: torch.Tensor) -> torch.Tensor:
    """The sum of squares of each row. Columns are added in pairs, as the order of sum() varies."""
    sums = rows.reshape(len(rows), rows.shape[1:].numel())
    sums = (sums.abs() if sums.is_complex() else sums if sums.dtype.itemsize >= 4 else sums.float()).square()
    while (columns := sums.shape[1]) > 1:
        sums[:, :columns // 2] += sums[:, columns - columns // 2:]
        sums = sums[:, :columns - columns // 2]
    return sums.sum(1)
