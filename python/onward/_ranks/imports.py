"""Calls a function as soon as the script has imported a module, without importing that module itself."""
import importlib.abc
import importlib.util
import sys
from typing import Any, Callable, Dict, List, Set

Action = Callable[[Any], Any]


class _Finder(importlib.abc.MetaPathFinder):
    def __init__(self) -> None:
        self.actions: Dict[str, List[Action]] = {}
        self._searched: Set[str] = set()

    def find_spec(self, name: str, _path: Any, _target: Any = None) -> Any:
        if name not in self.actions or name in self._searched:
            return None
        self._searched.add(name)
        try:
            spec: Any = importlib.util.find_spec(name)
        finally:
            self._searched.remove(name)
        if spec is None or spec.loader is None:
            return spec
        execute = spec.loader.exec_module

        def execute_and_act(module: Any) -> None:
            execute(module)
            for action in self.actions.pop(module.__name__, []):
                action(module)

        spec.loader.exec_module = execute_and_act
        return spec


_finder = _Finder()


def after_import(name: str, action: Action) -> None:
    """Calls action(module), at once if the module is imported already."""
    if sys.modules.get(name):
        action(sys.modules[name])
        return
    _finder.actions.setdefault(name, []).append(action)
    if _finder not in sys.meta_path:
        sys.meta_path.insert(0, _finder)
