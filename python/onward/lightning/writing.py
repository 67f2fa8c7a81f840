"""Lets the writer alone write a Trainer's logs and checkpoints, and lets another worker take that over."""
import contextlib
import csv
import functools
import os
import socket
import sys
import tempfile
import weakref
from typing import Any, Callable, Dict, Iterator, Optional

from .._ranks.world import world
from .._runtime import channel
from ..trainers import process
from ..trainers.attributes import replaced
from ..trainers.session import Session
from .private import is_overridden, pl, rank_zero_only

_rows: "weakref.WeakKeyDictionary[Any, int]" = weakref.WeakKeyDictionary()  # that each logger has got


def _agree_on_folder(owner: Any, *names: str) -> None:
    for name in names:
        if vars(owner).get(name):
            vars(owner)[name] = process.agree_on_folder(name, vars(owner)[name])


def _agree_on_run(logger: Any, name: str) -> None:
    """Any worker may become the writer, and the folder of the checkpoints has the run in its name."""
    if isinstance(logger, pl.loggers.MLFlowLogger):
        if not logger._tracking_uri.startswith("file://") and logger.save_dir and not logger._initialized:
            logger._tracking_uri = "file:" + process.agree_on_folder("mlflow", logger.save_dir)
            logger._mlflow_client = type(logger._mlflow_client)(logger._tracking_uri)
        with channel.in_turn(name), replaced(rank_zero_only, rank=0):
            logger._run_id = process.agree(name, None) or logger._run_id
            process.agree(name, logger.run_id)
    elif isinstance(logger, pl.loggers.WandbLogger):
        _agree_on_folder(logger, "_save_dir")
        running = getattr(sys.modules.get("wandb"), "run", None)
        own = running.id if running else logger._id or os.environ.get("WANDB_RUN_ID") or os.urandom(6).hex()
        logger._id = process.agree(name, own)
        logger._wandb_init.update(id=logger._id, dir=logger._save_dir)


def prepare(trainer: pl.Trainer) -> None:
    """Each worker would take the next free `version_N' for its logs, and write LightningCLI's config."""
    _agree_on_folder(trainer, "_default_root_dir")
    for callback in trainer.checkpoint_callbacks:
        _agree_on_folder(callback, "dirpath")
    for callback in trainer.callbacks:
        if hasattr(callback, "already_saved") and not (world.is_main() and process.is_first()):
            callback.already_saved = True
    for logger in trainer.loggers:
        if logger not in _rows and isinstance(logger, (pl.loggers.CSVLogger, pl.loggers.TensorBoardLogger)):
            _agree_on_folder(logger, "_root_dir", "_save_dir")
            logger._version = process.agree(f"logger{next(process.LOGGER_NUMBERS)}", logger.version)
        elif logger not in _rows and process.directory():
            _agree_on_run(logger, f"run.{process.count_call(__name__)}")
        _rows.setdefault(logger, 0)


def prepare_data(trainer: pl.Trainer, prepare: Callable[[], None]) -> None:
    """One worker downloads. Then the hosts go on side by side, as they do under Lightning.

    One worker of each host runs the hook, or none if it is wanted once in all. Afterwards no logger opens
    by itself.
    """
    directory, key = process.directory() or "", f"prepare_data {process.count_call('prepare_data')}"
    of_host = f"{key} on {socket.gethostname()}"
    owners = [each for each in (trainer.datamodule, trainer.lightning_module)
              if each is not None and is_overridden("prepare_data", each)]

    def prepare_first() -> None:
        prepare()
        channel.put(directory, f"{of_host} done", "yes")

    with replaced(world, is_writer=lambda: True):
        rank_zero_only.rank = 0
        if not owners or not channel.has_keeper():
            prepare()
        elif not channel.once(directory, key, prepare_first) \
                and any(each.prepare_data_per_node for each in owners):
            channel.once(directory, of_host, prepare)
    rank_zero_only.rank = 1


def _take_over_csv(logger: Any, rows: int) -> None:
    """Goes on behind the first `rows` rows. The logger's own way to open its file deletes that."""
    with tempfile.TemporaryDirectory() as empty:
        writer = pl.loggers.csv_logs.ExperimentWriter(empty)
    writer.log_dir = logger.log_dir
    path = writer.metrics_file_path = os.path.join(logger.log_dir, writer.NAME_METRICS_FILE)
    writer._fs = logger._fs
    logger._fs.makedirs(logger.log_dir, exist_ok=True)
    if logger._fs.isfile(path):
        with logger._fs.open(path, "r", newline="") as file:
            lines = list(csv.reader(file))
        if rows == 0 or not lines:
            logger._fs.rm_file(path)
        elif len(lines) > rows + 1:
            with logger._fs.open(path, "w", newline="") as file:
                csv.writer(file).writerows(lines[:rows + 1])
        writer.metrics_keys = lines[0] if rows and lines else []
    logger._experiment = writer


class Writing:
    """The loggers, the progress bar and the ModelCheckpoints during one fit(), validate() or test()."""

    def __init__(self, trainer: pl.Trainer, session: Session) -> None:
        self._trainer, self._session = trainer, session
        self._was_writer = False
        self._has_bar: Optional[bool] = None

    def state_dict(self) -> Dict[str, Any]:
        return {"rows": [_rows[each] for each in self._trainer.loggers]}

    def load_state_dict(self, state: Dict[str, Any]) -> None:
        _rows.update(zip(self._trainer.loggers, state["rows"]))

    @contextlib.contextmanager
    def installed(self) -> Iterator[None]:
        """Routes the writing through the session."""
        trainer, session, connector = self._trainer, self._session, self._trainer._logger_connector
        with contextlib.ExitStack() as stack:
            stack.enter_context(replaced(session, on_role=self._follow_role))
            stack.enter_context(replaced(connector,
                                         log_metrics=functools.partial(self._log, connector.log_metrics)))
            for each in trainer.checkpoint_callbacks:
                if isinstance(each, pl.callbacks.ModelCheckpoint):
                    stack.enter_context(replaced(each, **{
                        name: functools.partial(self._ask, getattr(each, name))
                        for name in ("file_exists", "_link_checkpoint")}))
            session.replace_lost_writer()
            self.follow_with_bar(is_running=False)
            yield

    def _ask(self, method: Callable[..., Any], *arguments: Any) -> Any:
        """A method that looks at files if it finds that it runs on the writer."""
        return self._session.once(lambda: method(*arguments))

    def _follow_role(self) -> None:
        # A repetition of the script finds the logs complete.
        is_writer = self._session.is_writer and process.REPETITION not in os.environ
        rank_zero_only.rank = 0 if is_writer else 1
        if is_writer and not self._was_writer:
            for logger in self._trainer.loggers:
                if isinstance(logger, pl.loggers.CSVLogger):
                    _take_over_csv(logger, _rows[logger])
        self._was_writer = is_writer

    def _log(self, log_metrics: Callable[..., None], metrics: Dict[str, Any],
             step: Optional[int] = None) -> None:
        if not self._trainer.loggers or not metrics:
            return
        self._trainer._logger_connector._logged_metrics.update(metrics)
        self._session.once(lambda: log_metrics(metrics, step))
        for logger in self._trainer.loggers:
            _rows[logger] += 1

    def follow_with_bar(self, is_running: bool = True) -> None:
        """Shows the progress bar on the writer. Steps call this, since no bar can begin in a validation."""
        bar, is_writer = self._trainer.progress_bar_callback, self._session.is_writer
        if bar is None or is_writer == self._has_bar:
            return
        self._has_bar, arguments = is_writer, (self._trainer, self._trainer.lightning_module)
        if is_running:
            bar.on_train_end(*arguments)
        (bar.enable if is_writer else bar.disable)()
        if is_running:
            bar.on_train_start(*arguments)
            bar.on_train_epoch_start(*arguments)
