"""All names of transformers and Accelerate that onward uses or overrides, and that no release promises."""
import types
from typing import FrozenSet

import accelerate
import transformers
from transformers.trainer import Trainer as Trainer  # --ranks then puts another class in its place.

from ..trainers import private_names

NAMES = {"Trainer": "_move_model_to_device _load_rng_state _load_from_checkpoint _save_checkpoint "
                    "_load_optimizer_and_scheduler _maybe_log_save_evaluate _total_loss_scalar "
                    "_globalstep_last_logged _prepare_input current_flos get_batch_samples "
                    "set_initial_training_values current_gradient_accumulation_steps "
                    "model_accepts_loss_kwargs floating_point_ops",
         "CallbackHandler": "call_event train_dataloader"}
OF_ACCELERATE = {"state.GradientState": "_add_dataloader _remove_dataloader _set_sync_gradients",
                 "Accelerator": "_dataloaders",
                 "data_loader.DataLoaderDispatcher": "base_dataloader slice_fn split_batches _drop_last"}
OF_MODELS = {"PreTrainedModel": "_get_name _no_split_modules"}
# A module's mark, and a function of PEFT. Where a release lacks one, onward has nothing to undo.
OF_SOME_RELEASES = "_is_hf_initialized _reshard_dtensor_values_for_load"
# The last two are of newer releases.
COUNTERS = ("_total_loss_scalar", "_globalstep_last_logged", "current_flos", "_initial_global_step",
            "_initial_num_input_tokens_seen")


def check() -> None:
    """Raises an error that names what is missing."""
    private_names.check(transformers, types.SimpleNamespace(
        Trainer=Trainer, CallbackHandler=transformers.trainer_callback.CallbackHandler), NAMES)
    private_names.check(accelerate, accelerate, OF_ACCELERATE)
    private_names.check(transformers, transformers, OF_MODELS)


def own_attributes() -> FrozenSet[str]:
    """The attributes that Progress keeps, or that each Trainer sets up for itself."""
    return frozenset((*COUNTERS, "train_dataset", "eval_dataset", "_tr_loss", "_signature_columns", "_unseen",
                      "_way_in", "_eval_dataloaders", "_memory_tracker", "is_in_train"))
