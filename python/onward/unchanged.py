"""Puts onward into a script that does not import it, as that imports PyTorch and its trainer."""
import functools
import importlib
import os
import sys
import zlib
from typing import Any

from . import task
from ._ranks.imports import after_import
from ._ranks.world import VARIABLE, choose_size, without_torchrun, world
from ._runtime import failure
from ._runtime.member import Member
from ._variables.ownership import is_own_file
from .trainers import process, writer

_PID = os.getpid()
_EXPECTED = "expected the Trainer of Hugging Face or Lightning, or onward.Task"


class _Environment(type(os.environ)):  # type: ignore[misc]
    """Gives RANK as the rank that is played, also in a loading process. Else it is 0 on the writer alone."""

    def __getitem__(self, name: str) -> Any:
        value, main = super().__getitem__(name), writer.writer
        if name != "RANK" or os.getpid() != _PID and world.played is None:
            return value
        world.questions += 1
        if world.played is not None:
            return str(world.played)
        frame: Any = sys._getframe(1)
        while frame.f_back and frame.f_globals.get("__name__") in ("os", "collections.abc"):
            frame = frame.f_back
        is_of_script = is_own_file(frame.f_code.co_filename)
        world.numbers += is_of_script
        world.main_questions += 1
        if not main.is_chosen and not main.is_in_trainer:
            main.has_skipped_work |= is_of_script  # The script may leave its saving to rank 0.
        return "0" if main.is_chosen else "1"


def _fail_at_top(plain: Any, kind: Any, error: BaseException, trace: Any) -> None:
    """An exception before the training ends the task, as under torchrun. A new start would only repeat it.

    The keeper does not let a successor end a task that way. A wrapper may run a Python that is meant to fail.
    """
    is_program = sys.argv[:1] != ["-c"] and (task.is_below_launcher() or any(
        name in sys.modules for name in ("transformers.trainer", "lightning.pytorch", "pytorch_lightning")))
    directory = process.directory()
    if world.has_task or not is_program or not directory or process.REPETITION in os.environ:
        plain(kind, error, trace)
        return
    if failure.is_first(directory, f"top.{zlib.crc32(failure.signature(error).encode()):x}."
                        f"{os.environ['ONWARD_INCARNATION'].partition('.')[0]}", kind, error, trace):
        plain(kind, error, trace)
        failure.tell_other_way(error)
    is_of_host = failure.is_of_gpu(error) or failure.is_of_worker(error) or failure.is_of_file_system(error)
    if isinstance(error, Exception) and not is_of_host:
        with without_torchrun(), process.mpi_shown():
            member = Member(None, world.size, 0, {}, task.open_calls())
        member.runtime.give_up(failure.summary(kind, error, trace))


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
    os.environ.__class__ = _Environment
    sys.excepthook = functools.partial(_fail_at_top, sys.excepthook)
    after_import("torch", _change_torch)
    after_import("transformers.modeling_utils", _change_models)
    after_import("hydra.core.utils", _change_hydra)
    for name, module, function in (("accelerate", ".trainers.accelerate_state", "install"),
                                   ("transformers.training_args", ".trainers.accelerate_state", "set_mode"),
                                   ("transformers.trainer", ".transformers.trainer", "take_place"),
                                   ("lightning.pytorch", ".lightning.choice", "install"),
                                   ("pytorch_lightning", ".pytorch_lightning.choice", "install")):
        after_import(name, functools.partial(_call, module, function))
