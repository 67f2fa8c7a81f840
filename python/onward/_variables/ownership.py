"""Tells the user's own code from libraries. This file is used before PyTorch is imported."""
import functools
import os
import sys
import sysconfig
from types import ModuleType
from typing import Any, Dict

_FOLDERS = (*(sysconfig.get_path(name) for name in ("stdlib", "platstdlib", "purelib", "platlib")),
            os.path.dirname(os.path.dirname(__file__)))
_LIBRARIES = tuple(os.path.join(each, "") for each in _FOLDERS)


@functools.lru_cache(maxsize=None)
def is_own_file(path: str) -> bool:
    return not path.startswith((*_LIBRARIES, "<")) and "-packages/" not in path and \
        "/torchinductor_" not in path


def own_modules(is_fresh: bool = False) -> Dict[str, Any]:
    """The search takes 20 ms, so it is repeated only if the number of modules has changed."""
    if is_fresh:
        _find_own_modules.cache_clear()
    return _find_own_modules(len(sys.modules))


@functools.lru_cache(maxsize=1)
def _find_own_modules(_count: int) -> Dict[str, Any]:
    return {name: module for name, module in sorted(sys.modules.copy().items()) if is_own_module(module)}


def is_own_module(module: Any) -> bool:
    """Only the globals of such a module can be state."""
    names = vars(module) if type(module) is ModuleType else {}
    path = names.get("__file__")
    return names.get("__name__") == "__main__" or \
        isinstance(path, str) and is_own_file(path) and path.endswith(".py") and os.path.isabs(path)
