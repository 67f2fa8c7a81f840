"""A strategy for Lightning, for a training that outlives its workers. See doc/users/reference/trainers.md.

    trainer = Trainer(strategy=OnwardStrategy())
"""
import importlib

import lightning.pytorch  # noqa: F401. Under --ranks this imports .choice, which must not have begun by then.

from .._ranks.imports import after_import
from ..trainers import process
from . import choice
from .strategy import OnwardStrategy

__all__ = ["OnwardStrategy"]

process.prepare()
choice.install()
after_import("pytorch_lightning", lambda _: importlib.import_module("..pytorch_lightning", __name__))
