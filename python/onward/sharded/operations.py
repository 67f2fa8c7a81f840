"""What an operation of PyTorch does with sharded tensors.

An operation by rows, such as each one of AdamW, is local, and is noted in the journal. A norm is made from
one number for each row. Any other operation gathers its operands, and gives a tensor that is not sharded.
"""
from typing import Any, Dict, List

import torch

from . import kernels, views
from .journal import Mirrors
from .kernels import Facts, Named, Rows, operands
from .shards import Cell, Shards
from .tensor import ShardedTensor

_UNSCALE = "_amp_foreach_non_finite_check_and_unscale_"  # of GradScaler


def _cells(named: Named) -> List[Cell]:
    return [each.cell for _, _, each in operands(named) if isinstance(each, ShardedTensor)]


def dispatch(operation: Any, args: Any, kwargs: Named) -> Any:
    """See ShardedTensor.__torch_dispatch__()."""
    facts = kernels.facts_of(operation)
    if facts.name in ("detach", "alias") or facts.name == "view" and tuple(args[1]) == args[0].shape:
        return ShardedTensor(args[0].cell)
    if operation.is_view:
        return operation(views.lend(args[0].cell, facts.name), *args[1:], **kwargs)
    named = {**dict(zip(facts.arguments, args)), **kwargs}
    cells = _cells(named)
    views.write_back(cells)
    result = _compute(operation, facts, named, cells)
    views.refresh(_cells({name: each for name, each in named.items() if name in facts.written}))
    return result


ShardedTensor.dispatch = dispatch


def _compute(operation: Any, facts: Facts, named: Named, cells: List[Cell]) -> Any:
    state = cells[0].state
    state.check_use(cells, facts.name)
    if facts.name in ("linalg_vector_norm", "_foreach_norm") and _is_plain_norm(named):
        norms = _norms(state, cells, named.get("dtype"))
        return norms if facts.is_of_lists else norms[0]
    if facts.name == _UNSCALE:
        _find_non_finite(state, named)
    if facts.is_by_rows and _fits(facts, named):
        results = _by_rows(state, operation, facts, named)
    elif facts.is_of_lists and any(isinstance(each, list) and len(each) > 1 for each in named.values()):
        results = [each for one in kernels.by_index(facts, named) for each in operation(**one) or ()]
    else:
        return _on_whole_tensors(operation, facts, named)
    if facts.written:
        return _written_result(facts, named)
    return results if facts.is_of_lists else results[0] if facts.result_count == 1 else tuple(results)


def _written_result(facts: Facts, named: Named) -> Any:
    written = tuple(named[name] for name in facts.arguments if name in facts.written and name in named)
    return None if not facts.result_count else written[0] if facts.result_count == 1 else written


def shard(state: Shards, whole: torch.Tensor) -> ShardedTensor:
    """A sharded copy of a tensor that all workers have."""
    rows = state.cut.rows(len(whole), state.shard)
    cell = Cell(state, whole.shape, whole.dtype, whole.device, _copy(whole, rows, whole.device))
    cell.mirrors = _mirrors_of(state, whole)
    return ShardedTensor(cell)


def _copy(whole: torch.Tensor, rows: range, device: Any) -> torch.Tensor:
    return whole.detach()[rows.start:rows.stop].to(device, non_blocking=True, copy=True,
                                                   memory_format=torch.contiguous_format)


def _mirrors_of(state: Shards, whole: torch.Tensor) -> Mirrors:
    mirrors = Mirrors(whole.device)
    mirrors.rows = {each: _copy(whole, state.cut.rows(len(whole), each), "cpu")
                    for each in state.journal.shards}
    return mirrors


# ---- by rows -------------------------------------------------------------------------------------
def _shapes(named: Named) -> Dict[int, torch.Size]:
    """For each index of the lists, the shape of a sharded operand."""
    return {index: each.shape for _, index, each in operands(named) if isinstance(each, ShardedTensor)}


def _has_rows(tensor: Any, shape: torch.Size) -> bool:
    return isinstance(tensor, torch.Tensor) and tensor.dim() == len(shape) and len(tensor) == shape[0]


def _fits(facts: Facts, named: Named) -> bool:
    """Whether each tensor has the rows of the sharded ones, or is the same for all rows."""
    shapes = _shapes(named)
    for name, index, each in operands(named):
        if not isinstance(each, torch.Tensor) or name == "scalars":
            continue
        if index not in shapes:
            return False
        if _has_rows(each, shapes[index]):
            continue
        is_broadcast = each.dim() < len(shapes[index]) or each.dim() == len(shapes[index]) and len(each) == 1
        if isinstance(each, ShardedTensor) or not is_broadcast:
            return False
    return True


def _by_rows(state: Shards, operation: Any, facts: Facts, given: Named) -> List[ShardedTensor]:
    shapes = _shapes(given)
    has_values = all(cell.rows is not None for cell in _cells(given))
    # A fused optimizer changes the gradients only to unscale them.
    written = facts.written - {"found_inf", *(() if given.get("grad_scale") is not None else ("grads",))}
    replicated = []  # tensors that all workers have and that are written, as the weights are under ZeRO-1

    def is_cut(name: str, index: int, each: Any) -> bool:
        return _has_rows(each, shapes.get(index, torch.Size([-1]))) \
            and (isinstance(given[name], list) or not facts.is_of_lists)

    def stand_in(name: str, index: int, each: Any) -> Any:
        if name not in written or isinstance(each, ShardedTensor) or not is_cut(name, index, each):
            return each
        replicated.append((each, shard(state, each)))
        return replicated[-1][1]

    def own(name: str, index: int, each: Any) -> Any:
        if not is_cut(name, index, each):
            return each
        if not has_values:  # No rows at all give the types of the results.
            return Rows(torch.empty((0, *each.shape[1:]), dtype=each.dtype, device=each.device), each.device)
        if isinstance(each, ShardedTensor):
            each.cell.is_changed |= name in written
            return Rows(each.cell.rows, each.device)
        rows = state.cut.rows(len(each), state.shard)
        return Rows(each.detach()[rows.start:rows.stop], each.device)

    def noted(name: str, index: int, each: Any) -> Any:
        if isinstance(each, ShardedTensor):
            return each.cell.mirrors
        if is_cut(name, index, each):
            return _mirrors_of(state, each)
        return each.detach().clone() if isinstance(each, torch.Tensor) else each

    named = kernels.replace(given, stand_in)
    entry = kernels.replace(named, noted) if has_values and state.journal.shards else None
    cells = [Cell(state, (shapes[i if facts.is_of_lists else 0][0], *rows.shape[1:]), rows.dtype, rows.device,
                  rows if has_values else None)
             for i, rows in enumerate(kernels.compute(operation, kernels.replace(named, own)))]
    if entry is not None:
        state.journal.note(operation, entry, [each.mirrors for each in cells])
    for batch in _batches(replicated):
        for (target, _), whole in zip(batch, state.gather([each.cell for _, each in batch], facts.name)):
            target.copy_(whole)
    return list(map(ShardedTensor, cells))


def _batches(pairs: List[Any], most_bytes: int = 64 << 20) -> List[List[Any]]:
    """Groups the tensors, so that small ones share a round and no whole model is gathered at once."""
    batches: List[List[Any]] = []
    size = most_bytes
    for pair in pairs:
        if size >= most_bytes:
            batches.append([])
            size = 0
        batches[-1].append(pair)
        size += pair[0].numel() * pair[0].element_size()
    return batches


# ---- with the other workers' rows ----------------------------------------------------------------
def _is_plain_norm(named: Named) -> bool:
    tensors = named["self"] if isinstance(named["self"], list) else [named["self"]]
    return named.get("ord", 2) == 2 and not named.get("dim") and not named.get("keepdim") \
        and "out" not in named and all(isinstance(each, ShardedTensor) for each in tensors)


def _norms(state: Shards, cells: List[Cell], dtype: Any) -> List[torch.Tensor]:
    squares = state.gather(cells, "a norm", kernels.squares_of_rows)
    return [each.sum(dtype=torch.float64).sqrt().to(dtype or cell.dtype.to_real())
            for cell, each in zip(cells, squares)]


def _find_non_finite(state: Shards, named: Named) -> None:
    """Each worker finds only the infinities of its own rows, and all must leave out the same steps."""
    def is_finite(rows: torch.Tensor) -> torch.Tensor:
        return rows.isfinite().reshape(len(rows), rows.shape[1:].numel()).all(1)

    is_all_finite = torch.cat(state.gather(_cells(named), "GradScaler", is_finite)).all()
    named["found_inf"].masked_fill_(~is_all_finite, 1)


def _on_whole_tensors(operation: Any, facts: Facts, named: Named) -> Any:
    written = []

    def whole(name: str, _index: int, each: Any) -> Any:
        if not isinstance(each, ShardedTensor):
            return each
        values = each.cell.state.gather([each.cell], facts.name)[0]
        if name in facts.written:
            written.append((each, values))
        return values

    result = operation(**kernels.replace(named, whole))
    for tensor, values in written:
        tensor.copy_(values)
    return _written_result(facts, named) if written else result
