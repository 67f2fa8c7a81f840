"""The objects that are copied by their fields, but have a part that each process makes for itself."""
import contextvars
import logging
import threading
from typing import Any, Dict, Optional

import torch

from .._torch import torch_private
from . import insides
from .fields import ABSENT
from .rows import Shell, cached, find_row

_OF_THREADS = frozenset((*vars(threading.Thread()), "_handle", "_os_thread_handle"))


def _finish_handler(handler: Any, _: Any, is_made: bool) -> None:
    if is_made:
        handler.createLock()
        vars(logging)["_addHandlerRef"](handler)  # This has the handler flushed as the process ends.


def _finish_recorder(recorder: Any, _: Any, _is_made: bool) -> None:
    """The hooks of Lightning's profiler keep the scopes that they have closed."""
    vars(recorder).setdefault("_records", {})


def _seed_thread(thread: Any) -> Any:
    work = None if thread.ident else (thread._target, thread._args, thread._kwargs)
    return thread.name, thread.daemon, work


def _make_thread(kind: Any, seed: Any) -> Any:
    """A thread that had begun comes back as one that has ended."""
    name, is_daemon, work = seed
    thread = object.__new__(kind)
    target, arguments, options = work or (None, (), None)
    threading.Thread.__init__(thread, None, target, name, arguments, options, daemon=is_daemon)
    if not work:
        thread.run = lambda: None
        threading.Thread.start(thread)
        threading.Thread.join(thread)
        del thread.run
    return thread


_ROWS: Dict[Any, Shell] = {
    logging.Logger: Shell(("parent", "manager", "_cache"), lambda logger: logger.name,
                          lambda kind, name: logging.getLogger(name) if name == "root"
                          or kind is logging.getLoggerClass() else kind(name), is_named=True),
    logging.Handler: Shell(("lock",), finish=_finish_handler),
    "multiprocessing.SharedMemory": Shell(("_name", "_fd", "_buf"), make=lambda *_: ABSENT),
    **{f"{package}.RegisterRecordFunction": Shell(("_records",), finish=_finish_recorder)
       for package in ("lightning", "pytorch_lightning")},
    insides.CACHE: Shell(seed=lambda cache: cache.cache_parameters(),
                         make=lambda _, options: insides.make_cache(options)),
    contextvars.ContextVar: Shell(seed=insides.describe_variable,
                                  make=lambda kind, seed: kind(seed[0], **seed[1])),
    threading.Thread: Shell(_OF_THREADS, _seed_thread, _make_thread),
    torch.optim.Optimizer: Shell(make=lambda kind, _: torch_private.make_bare_optimizer(kind)),
    torch.nn.parallel.DistributedDataParallel: Shell(
        torch_private.DDP_HANDLES, torch_private.describe_reducer, finish=torch_private.make_reducer),
}


@cached
def shell_row(kind: type) -> Optional[Shell]:
    return find_row(_ROWS, kind)
