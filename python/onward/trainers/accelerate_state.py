"""Lets Accelerate, and so transformers and TRL, see the task's ranks and its writer.

Within a part Accelerate is distributed, on the stand-in for the process group. Outside it is not: a prepared
loader has all batches, and a gather returns its argument. So a script's own loop still sees all data once.
"""
import contextlib
import functools
import sys
from typing import Any, Iterator, List

import torch

from .._ranks.world import without_torchrun, world

_alone: List[None] = []  # has an entry for each open _as_one_process()


@contextlib.contextmanager
def _as_one_process() -> Iterator[None]:
    _alone.append(None)
    try:
        yield
    finally:
        _alone.pop()


def _has_ranks() -> bool:
    return world.size > 1 and (not _alone or world.played is not None)


def _override(state: Any, name: str, answer: Any) -> None:
    """answer(stored) gives the attribute, unless torchrun has started real processes."""
    def get(self: Any) -> Any:
        if name not in vars(self):
            raise AttributeError(name)
        return answer(vars(self)[name]) if vars(self).get("num_processes") == 1 else vars(self)[name]

    setattr(state, name, property(get, lambda self, value: vars(self).update({name: value})))


def _answer_type(own: Any) -> Any:
    """TRL asks outside of a part. Unless it hears of several GPUs, it loads the whole model onto this one."""
    kinds = sys.modules["accelerate"].DistributedType
    if world.gather:
        return kinds.MULTI_CPU
    is_of_trl = sys._getframe(2).f_globals.get("__name__", "").startswith("trl.")
    return kinds.MULTI_GPU if is_of_trl and _has_ranks() and torch.cuda.is_available() else own


def _reading_as_one(method: Any) -> Any:
    """DataLoaderDispatcher asks for the number of processes at each batch."""
    def read(self: Any) -> Iterator[Any]:
        batches = method(self)
        while True:
            with _as_one_process():
                batch = next(batches, read)
            if batch is read:
                return
            yield batch
    return read


@functools.lru_cache(maxsize=None)
def install() -> None:
    """Changes Accelerate's classes."""
    import accelerate
    partial, dispatcher = accelerate.PartialState, accelerate.data_loader.DataLoaderDispatcher
    for state in partial, accelerate.state.AcceleratorState:
        _override(state, "num_processes", lambda own: world.size if _has_ranks() else own)
        for name in "process_index", "local_process_index":
            _override(state, name, lambda own: own if _alone and world.played is None else world.rank())
    _override(partial, "distributed_type", _answer_type)
    partial.__init__ = _first_time_alone(partial.__init__)
    dispatcher.__iter__ = _reading_as_one(dispatcher.__iter__)
    dispatcher.__len__ = _as_one_process()(dispatcher.__len__)
    wait, split = partial.wait_for_everyone, partial.split_between_processes
    prepare, is_distributed = accelerate.Accelerator.prepare_data_loader, partial.use_distributed.fget

    def wait_for_everyone(self: Any) -> None:
        wait(self) if world.gather or torch.distributed.is_initialized() else world.share(None)

    @contextlib.contextmanager
    def split_between_processes(self: Any, *arguments: Any, **options: Any) -> Iterator[Any]:
        with _as_one_process(), split(self, *arguments, **options) as own:
            pass
        yield own

    def prepare_data_loader(self: Any, loader: Any, *arguments: Any, **options: Any) -> Any:
        with _as_one_process():
            prepared = prepare(self, loader, *arguments, **options)
        if world.size and prepared is not loader:
            vars(prepared)["unprepared"] = loader
        return prepared

    partial.wait_for_everyone, partial.split_between_processes = wait_for_everyone, split_between_processes
    # on_main_process() asks this.
    partial.use_distributed = property(lambda self: is_distributed(self) or not world.is_main())
    accelerate.Accelerator.prepare_data_loader = prepare_data_loader


@functools.lru_cache(maxsize=None)
def set_mode() -> None:
    """Subclasses of TrainingArguments have other defaults for several ranks, such as drop_last."""
    module = sys.modules["transformers.training_args"]
    own = module.TrainingArguments.parallel_mode.fget
    module.TrainingArguments.parallel_mode = property(
        lambda self: module.ParallelMode.DISTRIBUTED if world.size else own(self))


def _first_time_alone(initialize: Any) -> Any:
    @functools.wraps(initialize)
    def method(self: Any, *arguments: Any, **options: Any) -> None:
        if self.initialized:
            return initialize(self, *arguments, **options)
        with without_torchrun(), _as_one_process():
            initialize(self, *arguments, **{**options, **({"backend": None} if world.size else {})})
    return method
