"""Tells the user's own code from libraries. This file is used before PyTorch is imported."""
import os
import sysconfig
from types import ModuleType
from typing import Any

_FOLDERS = (*(sysconfig.get_path(name) for name in ("stdlib", "platstdlib", "purelib", "platlib")),
            os.path.dirname(os.path.dirname(__file__)))
_LIBRARIES = tuple(os.path.join(each, "") for each in _FOLDERS)


def is_own_file(path: str) -> bool:
    return not path.startswith((*_LIBRARIES, "<")) and "-packages/" not in path and \
        "/torchinductor_" not in path


def is_own_module(module: Any) -> bool:
    """Only the globals of such a module can be state."""
    names = vars(module) if type(module) is ModuleType else {}
    path = names.get("__file__")
    return names.get("__name__") == "__main__" or \
        isinstance(path, str) and path.endswith(".py") and os.path.isabs(path) and is_own_file(path)
