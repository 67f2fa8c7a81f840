"""`onward run --ranks' and `onward drill run' put this folder first in PYTHONPATH, so every Python of the
program begins here."""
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


def _enter_sandbox(run: str) -> None:
    """Leads all writes into a drill's sandbox (src/base/sandbox.h). A child of a worker is there already."""
    import ctypes
    library = ctypes.CDLL(None)
    is_inside = hasattr(library, "onward_files_begin_script") and (
        library.onward_files_label_candidate(str(os.getpid()).encode()) != 0  # The library has begun.
        or library.onward_files_begin_script(os.fsencode(run), 0, 1, ctypes.c_int64(1), None,
                                             ctypes.c_size_t(0), 0) == 0)
    if not is_inside:
        print(f"onward: drill: {sys.executable} could write outside of the drill's copy of the directory; "
              "expected a command that begins with Python", file=sys.stderr, flush=True)
        os._exit(2)


if "ONWARD_SANDBOX_RUN" in os.environ:
    _enter_sandbox(os.environ["ONWARD_SANDBOX_RUN"])
try:
    _run_hidden_module()
finally:  # onward's import hook has to stand before any of that module, which need not ask further hooks.
    if "ONWARD_RANKS" in os.environ:
        _install()
