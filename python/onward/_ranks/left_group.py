"""Gives the stand-in of distributed.py to a script that uses onward and still calls init_process_group()."""
import functools
import importlib
import os
from typing import Any

from .imports import after_import


def _change_group(torch: Any) -> None:
    if not torch.distributed.is_available():
        return
    own = torch.distributed.init_process_group

    @functools.wraps(own)
    def init_process_group(backend: Any = None, *arguments: Any, **options: Any) -> None:
        if "RANK" in os.environ or {"rank", "store"} & options.keys() or len(arguments) > 2 \
                or backend == "mpi" or (*arguments, options.get("init_method"))[0] not in (None, "env://"):
            own(backend, *arguments, **options)
        else:
            importlib.import_module(".distributed", __package__).open_group()

    torch.distributed.init_process_group = init_process_group


def allow_process_group() -> None:
    """Only a call that would fail for the lack of torchrun's variables is changed."""
    after_import("torch", _change_group)
