"""Lets a Trainer find OnwardStrategy: by its name, and under --ranks in place of DDP or FSDP."""
import functools
from typing import Any, Dict, List, Optional

from .._ranks.world import choose_size
from ..trainers import process
from . import refusals
from .private import fabric, pl
from .strategy import OnwardStrategy

_counts: List[Optional[int]] = []  # of the devices that each Trainer of the script has asked for


def _count_devices(devices: Any) -> Optional[int]:
    """None stands for all."""
    if isinstance(devices, str) and "," in devices:
        return len(devices.replace(",", " ").split())
    if devices in ("auto", "-1", -1):
        return None
    return int(devices) if isinstance(devices, (int, str)) else len(devices)


def _translate(strategy: Any) -> OnwardStrategy:
    kinds = pl.strategies
    if strategy == "auto" or isinstance(strategy, str) and strategy.startswith("ddp"):
        return OnwardStrategy()
    strategy = kinds.StrategyRegistry.get(strategy) if strategy in ("fsdp", "fsdp_cpu_offload") else strategy
    if type(strategy) is kinds.FSDPStrategy:
        recomputed = strategy._activation_checkpointing_kwargs
        refusals.refuse({"activation_checkpointing": "check_fn" in recomputed}, "its policy")
        return OnwardStrategy(**strategy.kwargs, sharding_strategy=strategy.sharding_strategy,
                              cpu_offload=strategy.cpu_offload, mixed_precision=strategy.mixed_precision,
                              activation_checkpointing_policy=recomputed.get("auto_wrap_policy"))
    is_known = type(strategy) is kinds.DDPStrategy \
        or type(strategy) is kinds.ModelParallelStrategy and strategy._tensor_parallel_size == 1
    refusals.refuse({strategy if isinstance(strategy, str) else type(strategy).__name__: not is_known},
                    "DDP or FSDP")
    return OnwardStrategy()


def _choose(options: Dict[str, Any]) -> None:
    strategy, nodes = options.get("strategy", "auto"), options.get("num_nodes", 1)
    if strategy in ("onward", "onward.lightning.OnwardStrategy"):
        strategy = OnwardStrategy()
    elif type(strategy).__name__ == "OnwardStrategy" and not isinstance(strategy, pl.strategies.Strategy):
        strategy = OnwardStrategy(**strategy.arguments)  # It was made for Lightning's other name.
    options["strategy"] = strategy
    ranks = strategy.ranks if isinstance(strategy, OnwardStrategy) else choose_size(None)
    if not ranks:
        return
    count = _count_devices(options.get("devices", "auto"))
    _counts.append(count and count * nodes)
    if strategy == "auto" and _counts[-1] == 1 != _counts[0]:
        return  # as for a test on one device, after the training on many
    if _counts[-1] not in (None, 1, ranks) or ranks % nodes:
        raise ValueError(f"the Trainer has devices={options.get('devices')!r} and num_nodes={nodes}; "
                         f"expected {ranks} in all, the task's number of ranks")
    strategy = strategy if isinstance(strategy, OnwardStrategy) else _translate(strategy)
    strategy.told_nodes = nodes
    options.update(strategy=strategy, devices=1, num_nodes=1)
    if not strategy.has_told_ranks:  # DDP's sampler would shuffle a loader that one process reads in order.
        options["use_distributed_sampler"] = False


def _answer_for_ranks(name: str, answer: Any) -> None:
    own = getattr(pl.Trainer, name).fget
    setattr(pl.Trainer, name, property(lambda self: answer(self.strategy) if isinstance(
        self.strategy, OnwardStrategy) else own(self)))


@functools.lru_cache(maxsize=None)
def install() -> None:
    """Changes Lightning's classes."""
    connector = pl.trainer.connectors.accelerator_connector._AcceleratorConnector
    initialize = connector.__init__

    @functools.wraps(initialize)
    def choosing(self: Any, *arguments: Any, **options: Any) -> None:
        _choose(options)
        initialize(self, *arguments, **options)

    connector.__init__ = choosing
    if process.directory():  # A Trainer for one device would import mpi4py, and so restart the program.
        fabric.plugins.environments.MPIEnvironment.detect = staticmethod(lambda: False)
    pl.strategies.StrategyRegistry.register("onward", OnwardStrategy, description="outlives its workers")
    _answer_for_ranks("num_nodes", lambda strategy: strategy.told_nodes)
    _answer_for_ranks("num_devices", lambda strategy: strategy.ranks // strategy.told_nodes)
