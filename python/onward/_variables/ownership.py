"""Tells the user's own code from libraries. This file is used before PyTorch is imported."""
import contextlib
import functools
import glob
import json
import os
import re
import sys
import sysconfig
import urllib.parse
from types import ModuleType
from typing import Any, Dict, Iterator, Set

_FOLDERS = (*(sysconfig.get_path(name) for name in ("stdlib", "platstdlib", "purelib", "platlib")),
            os.path.dirname(os.path.dirname(__file__)))
_LIBRARIES = tuple(os.path.join(each, "") for each in _FOLDERS)
_project: Set[str] = set()  # the installed packages that are the user's own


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
    return names.get("__name__") == "__main__" or isinstance(path, str) and path.endswith(".py") \
        and os.path.isabs(path) \
        and (is_own_file(path) or str(names.get("__name__")).partition(".")[0] in _project)


def _installed_from_here() -> Iterator[str]:
    """Yields the packages that pip has installed from a folder around the script or the working directory."""
    places = [os.getcwd(), os.path.abspath(getattr(sys.modules["__main__"], "__file__", None) or ".")]
    for folder in {each for each in sys.path if isinstance(each, str) and each.endswith("-packages")}:
        for path in glob.glob(os.path.join(glob.escape(folder), "*.dist-info", "direct_url.json")):
            with contextlib.suppress(OSError, ValueError, KeyError), open(path) as file:
                url = json.load(file)["url"]
                source = os.path.join(urllib.parse.unquote(url[len("file://"):]), "")
                if url.startswith("file://") \
                        and any(os.path.join(each, "").startswith(source) for each in places):
                    with open(os.path.join(os.path.dirname(path), "RECORD")) as record:
                        yield from (line.partition("/")[0].partition(".py,")[0] for line in record)


def adopt_project() -> None:
    """Counts the user's installed project as own modules, and also the package of a `-m` script."""
    package = getattr(sys.modules["__main__"], "__package__", None) or ""
    _project.update({package.partition(".")[0], *_installed_from_here()} - {"", "onward", "torch"})


@functools.lru_cache(maxsize=None)
def _read_imports(path: str) -> Set[str]:
    with contextlib.suppress(OSError), open(path, errors="replace") as file:
        return {name for lists in re.findall(r"^[ \t]*(?:from +(\w+)|import +(.*))", file.read(), re.M)
                for name in re.findall(r"(?:^|,) *(\w+)", "".join(lists))}
    return set()


def imported_packages() -> Set[str]:
    """Returns the packages that the user's own modules import by themselves."""
    return {name for module in own_modules().values()
            for name in _read_imports(str(vars(module).get("__file__")))}
