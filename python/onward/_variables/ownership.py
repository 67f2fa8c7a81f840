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
from typing import Any, Dict, Iterator, Optional, Set

_STANDARD = tuple(os.path.join(each, "") for each in (
    sysconfig.get_path("stdlib"), sysconfig.get_path("platstdlib"), os.path.dirname(os.__file__)))
_ONWARD = os.path.join(os.path.dirname(os.path.dirname(__file__)), "")
_IN_SITE = re.compile(r".*/(?:site|dist)-packages/(?:[^/]+\.egg/)?([^/.]+)")
_project: Set[str] = set()  # the installed packages that are the user's own


def _list_installed(about: str) -> Iterator[str]:
    """Yields the files that an installer has noted in a folder of metadata, from the folder around that.

    The .egg-info of a source tree has no such list, and the list of an editable package lacks its sources.
    """
    is_egg = about.endswith(".egg-info")
    path = os.path.join(about, "installed-files.txt" if is_egg else "RECORD")
    with contextlib.suppress(OSError), open(path, errors="replace") as file:
        for line in file:
            yield line[len("../"):].rstrip() if is_egg else line.rsplit(",", 2)[0]


@functools.lru_cache(maxsize=None)
def _find_installed(folder: str) -> Set[str]:
    """Returns the modules that are installed in a folder, and the folders with installed modules."""
    return {os.path.dirname(each) or each
            for about in glob.glob(os.path.join(glob.escape(folder), "*.*-info"))
            for each in _list_installed(about) if each.endswith((".py", ".so"))}


def _find_by_metadata(path: str) -> Optional[str]:
    """The metadata lies beside the outermost package, or for a namespace package in a folder of sys.path."""
    top = os.path.dirname(path)
    while os.path.exists(os.path.join(top, "__init__.py")) and top != "/":
        top = os.path.dirname(top)
    for folder in {top, *(os.path.abspath(each) for each in sys.path if type(each) is str)}:
        inner = path[len(folder) + 1:]
        if path.startswith(folder + "/") and (os.path.dirname(inner) or inner) in _find_installed(folder):
            return re.split("[/.]", inner)[0]
    return None


@functools.lru_cache(maxsize=None)
def installed_package(path: str) -> Optional[str]:
    """Returns the name by which the installed package with this file is imported, or None for another file.

    All of site-packages counts, since a system's package manager may leave no list of files there.
    """
    found = _IN_SITE.match(path)
    if found or is_standard(path) or path.startswith((_ONWARD, "<")) or "/" not in path:
        return found[1] if found else None
    real = os.path.realpath(path)
    return _find_by_metadata(os.path.abspath(path)) or (installed_package(real) if real != path else None)


def is_standard(path: str) -> bool:
    """Whether a file belongs to Python's own library."""
    return path.startswith(_STANDARD) and not _IN_SITE.match(path)


@functools.lru_cache(maxsize=None)
def is_own_file(path: str) -> bool:
    return not (path.startswith((*_STANDARD, _ONWARD, "<")) or "/torchinductor_" in path
                or installed_package(path))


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
    for folder in {each for each in sys.path if isinstance(each, str)}:
        for path in glob.glob(os.path.join(glob.escape(folder), "*.dist-info", "direct_url.json")):
            with contextlib.suppress(OSError, ValueError, KeyError), open(path) as file:
                url = json.load(file)["url"]
                source = os.path.join(urllib.parse.unquote(url[len("file://"):]), "")
                if url.startswith("file://") \
                        and any(os.path.join(each, "").startswith(source) for each in places):
                    yield from (re.split("[/.]", each)[0] for each in _list_installed(os.path.dirname(path)))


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
