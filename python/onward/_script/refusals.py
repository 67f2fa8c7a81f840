"""Ends a script at once if it keeps state where no copy can reach it."""
from typing import Any, NoReturn

from . import guard

_SWAPPING = "deepspeed.runtime.swap_tensor"
_OFFLOADS = ((f"{_SWAPPING}.optimizer_utils", "OptimizerSwapper", "offload_optimizer"),
             (f"{_SWAPPING}.partitioned_param_swapper", "AsyncPartitionedParameterSwapper", "offload_param"))


def _refuse_offload(module: str, name: str, setting: str) -> None:
    def refuse(*_arguments: Any, **_options: Any) -> NoReturn:
        raise SystemExit(f'onward: DeepSpeed\'s {setting} with the device "nvme" keeps state in files that '
                         'onward can neither copy nor put back; expected "cpu" or "none". `onward gang` '
                         "restarts such a script from its own checkpoints")

    def replace(found: Any) -> None:
        if hasattr(found, name):
            getattr(found, name).__init__ = refuse

    guard.SAVING.after_import(module, replace)


def install() -> None:
    for offload in _OFFLOADS:
        _refuse_offload(*offload)
