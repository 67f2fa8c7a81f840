"""Runs a script as `python SCRIPT` or `python -m MODULE` would, with its loops followed.

    onward_script.py ADDRESS RUN [-m] SCRIPT [ARGUMENT...]    one rank; its member listens at ADDRESS
    onward_script.py --preload RUN LIBRARY                    see preload.py
    onward_script.py --translate ...                          see launchers.py
    onward_script.py --export ...                             see export.py
"""
import builtins
import importlib
import importlib.machinery
import os
import runpy
import sys
import types
from typing import Any, List, Tuple

from . import preload, rewriting
from .start import Start

_HELPERS = {"--translate": "launchers", "--export": "export"}


def _find_main(words: List[str], module: types.ModuleType) -> Tuple[str, bytes]:
    """Sets sys.argv, sys.path and the names of the main module, and returns its path and source."""
    is_module = words[0] == "-m"
    if is_module or os.path.isdir(words[0]):
        sys.argv = words[is_module:]
        sys.path.insert(0, os.getcwd() if is_module else os.path.abspath(words[0]))
        if not is_module:
            del sys.modules["__main__"]  # Otherwise this module would be found, in place of the folder's.
        try:
            _, spec, _ = vars(runpy)["_get_module_details"](words[1] if is_module else "__main__")
        finally:
            sys.modules["__main__"] = module
        sys.argv[0] = spec.origin if is_module else words[0]
        vars(module).update(__spec__=spec, __loader__=spec.loader, __package__=spec.parent)
        path = spec.origin
    else:
        sys.argv, path = words, os.path.join(os.getcwd(), words[0])
        sys.path.insert(0, os.path.dirname(os.path.realpath(path)))
        vars(module).update(__loader__=importlib.machinery.SourceFileLoader("__main__", path))
    vars(module).update(__file__=path, __cached__=None, __builtins__=builtins, __annotations__={})
    with open(path, "rb") as file:
        return path, file.read()


def _without_own_frames(traceback: Any) -> Any:
    here = os.path.dirname(__file__)
    while traceback and traceback.tb_next and traceback.tb_frame.f_code.co_filename.startswith(here):
        traceback = traceback.tb_next
    return traceback


def _run_rank(address: str, run: str, words: List[str]) -> None:
    start = Start(address, run)
    if hasattr(sys, "orig_argv"):
        sys.orig_argv = [*sys.orig_argv[:2], *words]
    module = sys.modules["__main__"]
    try:
        path, source = _find_main(words, module)
        start.outermost_frame = sys._getframe()
        exec(rewriting.compile_followed(source, path, *rewriting.learned_functions(path)), vars(module))
    except SystemExit as end:
        start.end(end.code in (0, None))
        raise
    except BaseException as error:
        start.end(False)
        error.__traceback__ = _without_own_frames(error.__traceback__)
        sys.excepthook(type(error), error, error.__traceback__)
        sys.exit(1)
    start.end(True)


def main(words: List[str]) -> None:
    if words[0] in _HELPERS:
        importlib.import_module(f"{__package__}.{_HELPERS[words[0]]}").main(words[1:])
        return
    vars(builtins)["__onward_on__"] = bool
    # A preloaded library may hold on to the main module, so the script's own exists before any import.
    sys.modules["__main__"] = types.ModuleType("__main__")
    rewriting.install()
    words = preload.serve(*words[1:]) if words[0] == "--preload" else preload.ask(words)
    _run_rank(words[0], words[1], words[2:])
