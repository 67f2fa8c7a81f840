"""Finds what OnwardStrategy does not support, before the first step is complete."""
from typing import Dict, Optional

import torch

from .private import is_param_in_hook_signature, pl

_ACCELERATORS = (pl.accelerators.CPUAccelerator, pl.accelerators.CUDAAccelerator)
_CALLBACKS = (pl.callbacks.StochasticWeightAveraging, pl.callbacks.BatchSizeFinder,
              pl.callbacks.LearningRateFinder, pl.callbacks.OnExceptionCheckpoint)


def refuse(found: Dict[str, object], expected: str) -> None:
    """Raises an error for the first name that is used."""
    for name, is_used in found.items():
        if is_used:
            raise ValueError(f"OnwardStrategy does not support {name}; expected {expected} "
                             "(doc/users/reference/trainers.md)")


def check_trainer(trainer: pl.Trainer) -> None:
    """Is called before the module is set up."""
    module, connector = trainer.lightning_module, trainer._accelerator_connector
    is_known = isinstance(trainer.accelerator, _ACCELERATORS)
    refuse({type(trainer.accelerator).__name__: not is_known}, "the CPU or CUDA")
    refuse({"sync_batchnorm": connector._layer_sync,
            "a val_check_interval in time": getattr(trainer, "_val_check_time_interval", None),
            **{type(each).__name__: True for each in trainer.callbacks if isinstance(each, _CALLBACKS)}},
           "a Trainer without that")
    refuse({f"{name}(dataloader_iter)": is_param_in_hook_signature(getattr(module, name), "dataloader_iter",
                                                                   explicit=True)
            for name in ("training_step", "validation_step", "test_step")}, "a step that takes a batch")


def check_optimizers(trainer: pl.Trainer) -> None:
    """Is called once the optimizers are made."""
    is_manual = not trainer.lightning_module.automatic_optimization
    refuse({"LBFGS under manual optimization": is_manual and any(isinstance(each, torch.optim.LBFGS)
                                                                 for each in trainer.optimizers)},
           "automatic optimization")


def check_sharded(module: pl.LightningModule, is_fit: bool, is_empty: bool) -> None:
    """Is called before a module is sharded. `is_empty`: its tensors have memory, but no values."""
    refuse({"manual optimization of a sharded module": is_fit and not module.automatic_optimization},
           "automatic optimization")
    refuse({"init_module(empty_init=True) of a sharded module by default": is_empty},
           "OnwardStrategy(sharding_strategy=\"FULL_SHARD\"), which makes it on the meta device")


def check_metric(name: Optional[str]) -> None:
    """`name` is that of a metric of training_step() whose parts cannot be added."""
    refuse({f"the metric self.{name} in training_step()": name},
           "one whose states are sums, extremes or lists, or an update in on_train_batch_end()")
