"""The Trainer of Hugging Face, for a training that outlives its workers. See doc/users/trainers.md.

    from onward.transformers import Trainer
"""
from ..trainers import process
from .trainer import Seq2SeqTrainer, Trainer

__all__ = ["Seq2SeqTrainer", "Trainer"]

process.prepare()
