"""The types that the search around a trainer leaves alone. A script's search has harmless.py instead.

A worker that joins a trainer has run no step, and runs no code of a copy. So whole packages count as handles.
"""
import functools
import io
import random
import types
import weakref

import torch

from .._torch import torch_private
from .rows import cached, find_row
from .rules import CONTAINERS, DATA_CALLS, Kind, inherits, kind_of

# Objects of these packages and modules are handles, caches or constants of one process.
_ALONE = tuple(name + "." for name in """
    _abc _csv _ctypes _io _queue _socket _ssl _struct _thread abc argparse.ArgumentParser asyncio concurrent
    contextlib _contextvars ctypes dataclasses importlib _frozen_importlib inspect io logging mmap
    multiprocessing os posix queue re select signal socket sqlite3 subprocess tempfile threading typing
    typing_extensions warnings weakref _weakrefset __future__ onward
    torch.autograd torch.cuda torch.futures torch.fx torch.jit torch.profiler
    torch.utils.hooks torch.utils.tensorboard
    torch.distributed.device_mesh torch.distributed.distributed_c10d
    torch.distributed.tensor.placement_types torch.Stream torch.Event torch.storage
    aim clearml comet_ml fsspec h5py loguru mlflow neptune psutil pyarrow rich sentencepiece swanlab sympy
    tensorboard tensorboardX tiktoken tokenizers triton wandb datasets.arrow_dataset datasets.dataset_dict
    datasets.iterable_dataset transformers.tokenization_utils_base.PreTrainedTokenizerBase
    transformers.utils.import_utils deepspeed.utils.timer deepspeed.runtime.zero.stage3.IPGBucketZ3
    deepspeed.runtime.zero.stage_1_and_2.IPGBucket lightning.pytorch.callbacks.progress
    pytorch_lightning.callbacks.progress""".split() + list(torch_private.STATELESS_MODULES))
_ALONE_TYPES = (type, types.ModuleType, types.BuiltinFunctionType, types.CodeType, types.FrameType,
                types.TracebackType, types.MappingProxyType, types.GenericAlias, types.MemberDescriptorType,
                types.GetSetDescriptorType, types.MethodDescriptorType, types.WrapperDescriptorType,
                types.MethodWrapperType, property, memoryview, BaseException, random.SystemRandom,
                weakref.ref, *weakref.ProxyTypes, type(...), type(NotImplemented), type({}.keys()),
                type({}.values()), type({}.items()), type(functools.lru_cache(len)))
# A trainer keeps the state of these itself, or makes them anew. So it does with their subclasses.
_OF_TRAINERS = tuple(name + "." for name in """
    accelerate bitsandbytes.functional torch.distributed transformers.training_args
    transformers.trainer.Trainer transformers.trainer_callback.CallbackHandler
    transformers.trainer_callback.TrainerControl transformers.trainer_callback.TrainerState""".split() + [
    f"{package}.{module}" for package in ("lightning.pytorch", "pytorch_lightning", "lightning.fabric",
                                          "lightning_fabric")
    for module in "accelerators core.optimizer loggers loops plugins profilers strategies trainer".split()])
_WALKED = (*CONTAINERS, types.FunctionType, types.MethodType, functools.partial, staticmethod, classmethod)


def _is_alone(kind: type) -> bool:
    names = (f"{each.__module__}.{each.__name__}." for each in kind.__mro__)
    handles = ("threading.", "logging.", "multiprocessing.", "transformers.", "argparse.", "lightning.",
               "pytorch_lightning.")
    return issubclass(kind, _ALONE_TYPES) or next(names).startswith(_ALONE) or \
        any(name.startswith(_ALONE) and name.startswith(handles) for name in names)


@cached
def is_trainer_part(kind: type) -> bool:
    return not issubclass(kind, torch.nn.Module) and any(
        f"{each.__module__}.{each.__name__}.".startswith(_OF_TRAINERS) for each in kind.__mro__)


@cached
def is_process_bound(kind: type) -> bool:
    """Only some workers of a trainer have such an object, although onward can copy it."""
    return inherits(kind, "tqdm") or issubclass(kind, io.IOBase) and not hasattr(kind, "getvalue")


@cached
def is_kept_apart(kind: type) -> bool:
    """Data, optimizers and metrics, which a step's watch leaves out."""
    return any(each.__name__ in ("Dataset", "DataLoader", "Sampler", "Optimizer", "LRScheduler", "Metric")
               and each.__module__.startswith("torch") for each in kind.__mro__)


@cached
def kind_for_trainers(kind: type) -> Kind:
    how = kind_of(kind)
    if inherits(kind, "memmap") or issubclass(kind, random.SystemRandom):
        return Kind.ALONE
    if how in (Kind.VALUE, Kind.TENSOR, Kind.ARRAY) or issubclass(kind, torch.nn.Module):
        return how
    if find_row(DATA_CALLS, kind) or how is Kind.CALLS and issubclass(kind, io.IOBase):
        return Kind.CALLS
    if _is_alone(kind) or kind is object:
        return Kind.ALONE
    has_fields = bool(kind.__dictoffset__ or any("__slots__" in vars(each) for each in kind.__mro__))
    if inherits(kind, "_BaseDataLoaderIter") or hasattr(kind, "__next__") and not has_fields:
        return Kind.ITERATOR
    if str(kind.__module__).startswith(("pandas.", "polars.")):
        return Kind.OPAQUE
    return Kind.OBJECT if has_fields or issubclass(kind, _WALKED) else \
        Kind.ALONE if "__call__" in vars(kind) else Kind.OPAQUE
