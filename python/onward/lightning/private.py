"""Lightning under one of its two names, and all names of it that onward uses and no release promises."""
import importlib
from typing import TYPE_CHECKING, Any

import torchmetrics

from ..trainers import private_names

_IS_OLD_NAME = ".pytorch_lightning." in __name__
if TYPE_CHECKING:
    import lightning.pytorch as pl
else:
    pl = importlib.import_module("pytorch_lightning" if _IS_OLD_NAME else "lightning.pytorch")
fabric: Any = importlib.import_module("lightning_fabric" if _IS_OLD_NAME else "lightning.fabric")
__all__ = ["pl"]

OF_TRAINER = {
    "_accelerator_connector": "_layer_sync use_distributed_sampler",
    "_checkpoint_connector": "_loaded_checkpoint",
    "_data_connector": "prepare_data",
    "_logger_connector": "log_metrics _progress_bar_metrics _logged_metrics _callback_metrics _current_fx "
                         "_first_loop_iter",
    "fit_loop": "run _data_source _last_train_dl_reload_epoch",
    "fit_loop.trainer": "_results _evaluation_loop _default_root_dir",
    "fit_loop.epoch_loop": "run _results _batches_that_stepped",
    "fit_loop.epoch_loop.val_loop": "_seen_batches_per_dataloader _has_run",
    "lightning_module": "_on_before_batch_transfer _device_mesh _example_input_array "
                        "_param_requires_grad_state _current_fx_name _hparams",
    "strategy": "_optimizers _root_device"}
OF_PACKAGE = {
    "callbacks.ModelCheckpoint": "file_exists _link_checkpoint _last_time_checked",
    "callbacks.Timer": "_start_time _end_time",
    "loggers.CSVLogger": "_version _experiment _fs _root_dir _save_dir",
    "loggers.TensorBoardLogger": "_version _root_dir",
    "loggers.MLFlowLogger": "_run_id _tracking_uri _mlflow_client _initialized",
    "loggers.WandbLogger": "_wandb_init _id _save_dir",
    "strategies.FSDPStrategy": "_activation_checkpointing_kwargs",
    "strategies.ModelParallelStrategy": "_tensor_parallel_size",
    "trainer.call": "_call_lightning_module_hook _call_lightning_datamodule_hook _call_callback_hooks "
                    "_call_setup_hook",
    "trainer.connectors.accelerator_connector": "_AcceleratorConnector",
    "trainer.connectors.data_connector": "_get_distributed_sampler _update_dataloader _set_sampler_epoch "
                                         "_is_dataloader_shuffled",
    "trainer.connectors.logger_connector.result._ResultMetric": "cumulated_batch_size has_reset",
    "utilities.parsing.save_hyperparameters": "_hparams_initial _hparams_name",
    "utilities.data": "_extract_batch_size"}
OF_FABRIC = {"utilities.device_dtype_mixin": "_update_properties"}
OF_METRICS = {"Metric": "_defaults _reductions _update_count _forward_cache _computed"}
OF_SOME_RELEASES = "_val_check_time_interval"

is_overridden = pl.utilities.model_helpers.is_overridden
is_param_in_hook_signature = pl.utilities.signature_utils.is_param_in_hook_signature
rank_zero_only = pl.utilities.rank_zero_only


def is_of_lightning(module_name: str) -> bool:
    """Whether a module is Lightning's own."""
    return module_name.partition(".")[0] in ("lightning", "pytorch_lightning", "lightning_fabric")


def check(trainer: pl.Trainer) -> None:
    """Raises an error that names what is missing."""
    private_names.check(pl, pl, OF_PACKAGE)
    private_names.check(pl, trainer, OF_TRAINER)
    private_names.check(pl, fabric, OF_FABRIC)
    private_names.check(torchmetrics, torchmetrics, OF_METRICS)
