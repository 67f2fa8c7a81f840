"""`onward run --ranks' puts this folder first in PYTHONPATH, so every Python of the program begins here."""
import importlib.machinery
import importlib.util
import os
import sys


def _run_hidden_module() -> None:
    """Python imports only the first sitecustomize, and the system or the user may have another."""
    here = os.path.dirname(os.path.realpath(__file__))
    sys.path[:] = [each for each in sys.path if os.path.realpath(each) != here]
    spec = importlib.machinery.PathFinder.find_spec("sitecustomize")
    if spec and spec.loader:
        spec.loader.exec_module(importlib.util.module_from_spec(spec))


class _Refusal:
    """Ends a Python that would train alone. One that imports no PyTorch, such as conda's own, may run."""

    def __init__(self, error: Exception) -> None:
        self._error = error

    def find_spec(self, fullname: str, path: object, target: object = None) -> None:
        if fullname == "torch":
            sys.exit(f"onward: --ranks cannot be put in place in {sys.executable}: {self._error}")


def _install() -> None:
    try:
        importlib.import_module("onward.unchanged").install()
    except Exception as error:
        sys.meta_path.insert(0, _Refusal(error))


try:
    _run_hidden_module()
finally:  # onward's import hook has to stand before any of that module, which need not ask further hooks.
    if "ONWARD_RANKS" in os.environ:
        _install()
