"""onward.lightning for the package pytorch_lightning, whose classes are not those of lightning.pytorch.

This module is a second name of that folder, so its modules are loaded once more, with the other classes.
"""
import importlib
import os

from .trainers import process

__path__ = [os.path.join(os.path.dirname(__file__), "lightning")]
importlib.import_module("pytorch_lightning")  # Under --ranks this imports .choice.
importlib.import_module(".choice", __name__).install()
OnwardStrategy = importlib.import_module(".strategy", __name__).OnwardStrategy

process.prepare()
