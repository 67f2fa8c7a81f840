"""Reads in the source where a variable is assigned, and how it is used."""
import ast
import functools
import warnings
import weakref
from typing import Any, Dict, List, NamedTuple, Set

_SCOPES = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef, ast.Lambda)
_BRANCHES = (ast.If, ast.ExceptHandler, getattr(ast, "match_case", ast.If))
# By their ids. The source does not show when a method runs, so a hook notes these objects.
made_outside_loops: "weakref.WeakValueDictionary[int, Any]" = weakref.WeakValueDictionary()


class Store(NamedTuple):
    line: int
    is_occasional: bool  # The line runs only in some turns of a loop.


def _parse(path: str) -> ast.Module:
    try:
        with open(path, "rb") as file, warnings.catch_warnings():
            warnings.simplefilter("ignore")  # From Python 3.12 on, an odd escape in a text would show again.
            return ast.parse(file.read())
    except (OSError, SyntaxError, ValueError):
        return ast.parse("")


@functools.lru_cache(maxsize=None)
def stores(path: str, first_line: int) -> Dict[str, List[Store]]:
    """Returns the assignments of the function that begins in that line, or of the module for line 0."""
    found: Dict[str, List[Store]] = {}

    def search(node: Any, is_in_loop: bool, is_occasional: bool) -> None:
        for each in ast.iter_child_nodes(node):
            if isinstance(each, ast.Name) and isinstance(each.ctx, ast.Store):
                found.setdefault(each.id, []).append(Store(each.lineno, is_occasional))
            elif not isinstance(each, _SCOPES):
                search(each, is_in_loop or isinstance(each, (ast.For, ast.While)),
                       is_occasional or is_in_loop and isinstance(each, _BRANCHES))

    tree = _parse(path)
    for scope in ast.walk(tree) if first_line else [tree]:
        if scope is tree and not first_line or isinstance(scope, ast.FunctionDef) and first_line == min(
                each.lineno for each in (scope, *scope.decorator_list)):
            search(scope, False, False)
    return found


def _last_name(node: Any) -> str:
    while isinstance(node, ast.Subscript):
        node = node.value
    return getattr(node, "attr", "") or getattr(node, "id", "")


@functools.lru_cache(maxsize=None)
def receivers(path: str, line: int) -> Set[str]:
    """Returns the variables and fields whose methods the loops around a line call, also by way of the
    functions of the same file."""
    nodes: List[Any] = list(ast.walk(_parse(path)))
    functions = [each for each in nodes if isinstance(each, ast.FunctionDef)]
    pending: List[Any] = [part for each in nodes if isinstance(each, (ast.For, ast.While))
                          and each.lineno <= line <= (each.end_lineno or 0) for part in each.body]
    found = set()
    for part in pending:
        for called in (each.func for each in ast.walk(part) if isinstance(each, ast.Call)):
            found.add(_last_name(called.value) if isinstance(called, ast.Attribute) else "")
            pending += [each for each in functions if each.name == _last_name(called) and each not in pending]
    return found - {""}


def _names(node: Any) -> Set[str]:
    return {each.id for each in ast.walk(node) if isinstance(each, ast.Name)}


@functools.lru_cache(maxsize=None)
def lazy_globals(path: str) -> Set[str]:
    """Returns the globals of a module's lazy setups. Each function that assigns such a global compares it
    with a constant, and the new value depends neither on the old one nor on an argument."""
    lazy: Set[str] = set()
    others: Set[str] = set()
    for function in (each for each in ast.walk(_parse(path)) if isinstance(each, ast.FunctionDef)):
        nodes: List[Any] = list(ast.walk(function))
        declared = {name for each in nodes if isinstance(each, ast.Global) for name in each.names}
        given = {each.arg for each in nodes if isinstance(each, ast.arg)}
        tests = [_names(part) for each in nodes if declared and isinstance(each, ast.If)
                 for part in getattr(each.test, "values", [each.test])]
        for each in nodes if declared else ():
            if isinstance(each, ast.AugAssign):
                others |= _names(each.target) & declared
            for target in each.targets if isinstance(each, ast.Assign) else ():
                for name in _names(target) & declared:
                    is_lazy = {name} in tests and _names(each.value).isdisjoint({name, *given})
                    (lazy if is_lazy else others).add(name)
    return lazy - others
