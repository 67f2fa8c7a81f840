"""Names classes and libraries' globals in a way that another process can look up."""
import functools
import importlib
import sys
from types import ModuleType
from typing import Any, Dict, List, Optional, Tuple

from .ownership import is_own_module


def name_class(kind: Any) -> str:
    return f"{kind.__module__}:{kind.__qualname__}"


def look_up(name: str, imports: bool = False) -> Any:
    """Returns what "module:path" names, or None. With `imports` it imports the module if need be."""
    module, _, path = name.partition(":")
    try:
        found: Any = sys.modules.get(module) or (importlib.import_module(module) if imports else None)
        for part in path.split(".") if path else ():
            found = getattr(found, part) if found is not None else None
    except Exception:  # A lazy module may raise anything.
        return None
    return found


def all_classes() -> Dict[int, type]:
    """Returns the classes of this process by their ids."""
    classes: List[type] = [object]
    found: Dict[int, type] = {id(object): object}
    for each in classes:
        for below in type.__subclasses__(each):
            if id(below) not in found:
                found[id(below)] = below
                classes.append(below)
    return found


def find_class(name: str, imports: bool = False) -> Any:
    """A private class has another name in its owner, and a function's class has none: those are searched."""
    found = look_up(name, imports)
    return found if isinstance(found, type) and name_class(found) == name else _search_class(name)


@functools.lru_cache(maxsize=None)
def _search_class(name: str) -> Any:
    path = name.partition(":")[2]
    found = [each for each in all_classes().values()
             if each.__qualname__ == path and name_class(each) == name]
    return found[0] if len(found) == 1 else None


def own_name(value: Any) -> Optional[str]:
    """Returns the name that a function or class gives itself, if that name leads to it."""
    module, path = getattr(value, "__module__", None), getattr(value, "__qualname__", None)
    names = (f"{module}:{path}", f"{module}:{getattr(value, '__name__', None)}")
    return next((name for name in names if look_up(name) is value), None)


@functools.lru_cache(maxsize=1)
def _index_globals(_count: int) -> Dict[int, Tuple[str, str]]:
    found: Dict[int, Tuple[str, str]] = {}
    for name, module in list(sys.modules.items()):
        if issubclass(type(module), ModuleType) and not is_own_module(module):
            for key, each in list(object.__getattribute__(module, "__dict__").items()):
                if id(each) not in found and type(key) is str:
                    found[id(each)] = name, key
    return found


def global_name(value: Any) -> Optional[str]:
    """Returns the name of a library's global that is `value`. The first search takes some 50 ms."""
    name = ":".join(_index_globals(len(sys.modules)).get(id(value), ()))
    return name if name and look_up(name) is value else None
