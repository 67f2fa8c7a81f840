"""Keeps torch.compile from looking like a hang, and spares a newcomer most of it.

PyTorch caches compiled code in the /tmp of each host. So worker 0 leaves its caches in the run directory, and
every later process fills its own from there.
"""
import contextlib
import os
import sys
from typing import Any

import torch

from .._runtime.runtime import Error, Runtime
from . import torch_private

_FILE = "compile-cache"


class Compiling:
    """Loads the caches that an earlier worker has left."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime, self._pid, self._has_news = runtime, os.getpid(), False
        compiler = getattr(torch, "compiler", None)
        self._shares = runtime.is_launched and hasattr(compiler, "load_cache_artifacts")
        if self._shares:
            self._load()

    def _load(self) -> None:
        """The caches hold code, so they count only if nobody else can have written them."""
        try:
            with open(os.path.join(self._runtime.directory, _FILE), "rb") as file:
                status = os.fstat(file.fileno())
                if status.st_uid == os.geteuid() and not status.st_mode & 0o022:
                    torch.compiler.load_cache_artifacts(file.read())
        except FileNotFoundError:
            pass
        except Exception as error:  # PyTorch unpickles the file, and writes its parts into /tmp.
            self._runtime.warn(f"{_FILE} is not loaded, so this worker compiles anew: {error}")

    def _save(self) -> None:
        path = os.path.join(self._runtime.directory, _FILE)
        draft = f"{path}.{os.urandom(4).hex()}"
        self._runtime.busy()
        try:
            if saved := torch.compiler.save_cache_artifacts():
                with open(os.open(draft, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600), "wb") as file:
                    file.write(saved[0])
                os.rename(draft, path)
        except OSError as error:
            self._runtime.warn(f"{_FILE} is not written, so newcomers will compile anew: {error}")
            with contextlib.suppress(OSError):
                os.unlink(draft)

    def _note_start(self, *_arguments: Any) -> None:
        """The allowance lasts until the step's sum, and so covers the tuning of the new kernels."""
        if self._pid == os.getpid() and self._runtime.phase != "ended":
            self._has_news = True
            with contextlib.suppress(Error):
                self._runtime.busy()

    def look(self) -> None:
        """Call this before each step. torch.compiler.reset() forgets who watches the compiler."""
        handler = getattr(sys.modules.get(torch_private.COMPILER), "callback_handler", None)
        if handler and self._runtime.is_launched and self._note_start not in handler.start_callbacks:
            handler.register_start_callback(self._note_start)
        if self._has_news and self._shares and self._runtime.role.rank == 0:
            self._has_news = False
            self._save()
