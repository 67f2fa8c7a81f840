"""Puts onward into a script that does not import it, as that imports PyTorch and its trainer."""
import functools
import importlib
import os
import sys
from typing import Any

from ._ranks.imports import after_import
from ._ranks.world import VARIABLE, choose_size, world
from .trainers import process, writer

_EXPECTED = ("expected the Trainer of Hugging Face or Lightning, or onward.Task. `onward gang' runs any "
             "script of torchrun")


def _refuse_own_loop(*_: Any) -> None:
    if not world.has_task:
        raise RuntimeError(f"--ranks: an optimizer steps, and each worker would train alone; {_EXPECTED}")


def _refuse_wrapper(*_: Any, **__: Any) -> None:
    raise RuntimeError(f"--ranks does not support a script's own DistributedDataParallel; {_EXPECTED}")


def _change_torch(torch: Any) -> None:
    from ._ranks import distributed
    process.prepare()
    distributed.install()
    torch.distributed.init_process_group = lambda *_, **__: None
    torch.nn.parallel.DistributedDataParallel.__init__ = _refuse_wrapper
    sys.modules["torch.optim.optimizer"].register_optimizer_step_pre_hook(_refuse_own_loop)


def _change_models(module: Any) -> None:
    """Newer releases of transformers save a model only on rank 0 of a process group."""
    kind, save = module.PreTrainedModel, module.PreTrainedModel.save_pretrained
    if hasattr(kind, "should_save_on_this_rank"):
        kind.save_pretrained = functools.wraps(save)(
            lambda *arguments, **options: world.write(lambda: save(*arguments, **options)))


def _change_hydra(module: Any) -> None:
    """Hydra's folder has the time in its name, and may be the base of all paths of the script."""
    run = module.run_job

    @functools.wraps(run)
    def run_in_folder(task_function: Any, config: Any, job_dir_key: str, *more: Any, **named: Any) -> Any:
        folder = process.agree_on_folder("hydra", str(module.OmegaConf.select(config, job_dir_key)))
        with module.read_write(config.hydra):
            module.OmegaConf.update(config, job_dir_key, folder)
        return run(task_function, config, job_dir_key, *more, **named)

    module.run_job = run_in_folder


def _call(module: str, function: str, _imported: Any) -> None:
    getattr(importlib.import_module(module, __package__), function)()


def install() -> None:
    """Is called as Python starts."""
    if "TORCHELASTIC_RUN_ID" in os.environ:
        raise RuntimeError("the program starts torchrun; expected `python3' in its place")
    if os.environ[VARIABLE] == "auto":
        os.environ[VARIABLE] = str(process.agree("ranks", process.first_workers()))
    world.size = choose_size(None)
    writer.install()
    # Each worker sees one GPU, so LOCAL_RANK is right as the number of a device.
    os.environ.update(WORLD_SIZE=str(world.size), LOCAL_RANK="0", MASTER_PORT="29500",
                      RANK="0" if writer.writer.is_chosen else "1")
    after_import("torch", _change_torch)
    after_import("transformers.modeling_utils", _change_models)
    after_import("hydra.core.utils", _change_hydra)
    for name, module, function in (("accelerate", ".trainers.accelerate_state", "install"),
                                   ("transformers.training_args", ".trainers.accelerate_state", "set_mode"),
                                   ("transformers.trainer", ".transformers.trainer", "take_place"),
                                   ("lightning.pytorch", ".lightning.choice", "install"),
                                   ("pytorch_lightning", ".pytorch_lightning.choice", "install")):
        after_import(name, functools.partial(_call, module, function))
