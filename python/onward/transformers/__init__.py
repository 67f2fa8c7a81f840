"""The Trainer of Hugging Face, for a training that outlives its workers. See doc/users/reference/trainers.md.

    from onward.transformers import Trainer
"""
from typing import Any

import transformers.trainer  # Under --ranks this imports .trainer, which must not have begun by then.

from ..trainers import accelerate_state, process
from .trainer import Trainer

__all__ = ["Seq2SeqTrainer", "Trainer"]  # noqa: F822


def __getattr__(name: str) -> Any:
    """Under --ranks this module is imported before transformers has made its own Seq2SeqTrainer."""
    if name != "Seq2SeqTrainer":
        raise AttributeError(name)

    class Seq2SeqTrainer(Trainer, transformers.Seq2SeqTrainer):
        """transformers.Seq2SeqTrainer, with the further arguments of onward's Trainer."""

    Seq2SeqTrainer.__qualname__ = name
    return globals().setdefault(name, Seq2SeqTrainer)


process.prepare()
accelerate_state.install()
accelerate_state.set_mode()
