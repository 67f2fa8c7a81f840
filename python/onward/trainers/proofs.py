"""What onward proves before a trainer's first update. A script that fails a proof is refused."""
from typing import Any, List

import torch

from .._data.ranks import RankBatch
from .._ranks.world import world
from .._steps.steps import Steps
from .._values import packing, tree
from .._variables import kept


def prove_ranks_differ(batch: RankBatch) -> bool:
    """False: all ranks have the same batch, as they would have under torchrun."""
    likeness = batch.compare_ranks()
    if likeness.are_same_items and likeness.do_items_vary and world.has_taken_number():
        raise ValueError("all ranks would train on the same items, since the script has taken its share of "
                         "the data as rank 0; expected that in a sampler, a dataset, setup() or a hook")
    return not likeness.are_same_batches


def prove_state(steps: Steps, loads: bool) -> None:
    """Describes each kept tensor without copying it. With `loads`, each module takes its own state back."""
    for name, value in steps.kept.named().items():
        for each in value if isinstance(value, list) else [value]:
            try:
                _pass_through(each, loads)
            except Exception as error:
                raise ValueError(f"onward could not save and load the {name}, a {type(each).__name__}: "
                                 f"{type(error).__name__}: {error}") from error


def _pass_through(value: Any, loads: bool) -> None:
    tensors: List[Any] = []

    def take(_path: str, tensor: Any) -> int:
        packing.describe(tensor)
        tensors.append(tensor)
        return len(tensors) - 1

    plain = tree.plain(value.state_dict(), take) if kept.has_state_dict(value) else None
    if loads and isinstance(value, torch.nn.Module):
        kept.load_state_dict(value, tree.whole(plain, tensors.__getitem__, True))
