"""Finds the lines of a script that assign a variable."""
import ast
import functools
from typing import Any, Dict, List, NamedTuple

_SCOPES = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef, ast.Lambda)


class Store(NamedTuple):
    line: int
    is_occasional: bool  # The line runs only in some turns of a loop.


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
                       is_occasional or is_in_loop and isinstance(each, (ast.If, ast.ExceptHandler)))

    try:
        with open(path, "rb") as file:
            tree = ast.parse(file.read())
    except (OSError, SyntaxError, ValueError):
        return found
    for scope in ast.walk(tree) if first_line else [tree]:
        if scope is tree and not first_line or isinstance(scope, ast.FunctionDef) and first_line == min(
                each.lineno for each in (scope, *scope.decorator_list)):
            search(scope, False, False)
    return found
