"""A strategy for Lightning, for a training that outlives its workers. See doc/users/trainers.md.

    trainer = Trainer(strategy=OnwardStrategy())
"""
from ..trainers import process
from .strategy import OnwardStrategy

__all__ = ["OnwardStrategy"]

process.prepare()
