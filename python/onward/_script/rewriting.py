"""Lets the loops of a script tell where they are. The files and their line numbers stay as they are.

    for x in items:     ->      if __onward_on__():
        body                        with __onward__.enter(SITE):
                                        for x in __onward__.over(items):
                                            try:
                                                body
                                            except __onward__.Jump:
                                                __onward__.catch()
                                else:
                                    for x in items:
                                        body

torch.compile, other threads and other processes take the second branch, which is the code as it was written.
Calls of iter() and next() are counted in the same way.
"""
import ast
import contextlib
import copy
import glob
import importlib.machinery
import importlib.util
import json
import marshal
import os
import re
import sys
import types
from typing import Any, List, Set

from .._variables.ownership import is_own_file

# These files of libraries usually have a training loop. Another one is learned, at the price of a restart.
_TRAINERS = re.compile(r"/(\w*trainer|train|\w*loops?|\w*runner|combined_loader)\.py$")
_NEVER = re.compile(r"-packages/(torch|deepspeed|numpy|datasets|wandb|mlflow|click|_pytest)/"
                    r"|/lib/python[\d.]+/(?!\w+-p)")
_COMPILERS = re.compile(r"jit|vectorize|kernel|compile|script|cuda|stencil")
_WORDS = re.compile(rb"backward|step|train|update|optim|epoch|fit|next\(")
_CACHE_TAG = "onward1"  # Change this with the form of the code.

# A function may be pickled by value for a process without onward.
_PREAMBLE = "try: __onward_on__\nexcept NameError: __import__('builtins').__onward_on__ = bool"
_GUARD = "if __onward_on__(): pass"
_LOOP = "with __onward__.enter({site!r}):\n try: pass\n except __onward__.Jump: __onward__.catch()"

learned: Set[str] = set()  # further files to follow
followed: Set[str] = set()  # the files that were rewritten
_SCOPES = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef, ast.Lambda)


def _parse(text: str, place: ast.AST) -> Any:
    node = ast.parse(text).body[0]
    line, column = getattr(place, "lineno", 1), getattr(place, "col_offset", 0)
    for each in ast.walk(node):
        vars(each).update(lineno=line, end_lineno=line, col_offset=column, end_col_offset=column)
    return node


def _walk_scope(node: ast.AST) -> List[ast.AST]:
    """Returns the nodes of one function, and the heads of the functions and classes in it."""
    found = list(ast.iter_child_nodes(node))
    for each in found:
        if not isinstance(each, _SCOPES):
            found.extend(ast.iter_child_nodes(each))
    return found


def _with_blocks(node: Any, change: Any) -> Any:
    """Returns a copy of a statement in which `change` has replaced each statement one level down."""
    node = copy.copy(node)
    for name in ("body", "orelse", "finalbody", "handlers", "cases"):
        if isinstance(getattr(node, name, None), list):
            setattr(node, name, [change(each) for each in getattr(node, name)])
    return node


def _without_declarations(node: Any) -> Any:
    """`global` must not follow a use of the name, and the first branch has it already."""
    if isinstance(node, (ast.Global, ast.Nonlocal)):
        return _parse("pass", node)
    return node if isinstance(node, _SCOPES) else _with_blocks(node, _without_declarations)


class _Scope:
    """Rewrites the statements of one function or module."""

    def __init__(self, name: str, needs_words: bool) -> None:
        self._name, self._needs_words, self.count = name, needs_words, 0

    def _may_train(self, node: Any) -> bool:
        if not isinstance(node, (ast.For, ast.While)):
            return False
        if self._needs_words:
            return bool(_WORDS.search(ast.dump(node).encode()))
        return any(isinstance(each, ast.Call) for statement in node.body for each in ast.walk(statement))

    def guarded(self, node: Any) -> Any:
        if isinstance(node, _SCOPES):
            return node
        if not self._may_train(node):
            return _with_blocks(node, self.guarded)
        guard = _parse(_GUARD, node)
        guard.body, guard.orelse = [self._followed(node)], [_without_declarations(node)]
        return guard

    def _followed(self, node: Any) -> Any:
        if isinstance(node, _SCOPES):
            return node
        if not self._may_train(node):
            return _with_blocks(node, self._followed)
        self.count += 1
        outer = _parse(_LOOP.format(site=f"{self._name}#{self.count}"), node)
        loop, turn = _with_blocks(node, self._followed), outer.body[0]
        turn.body, loop.body, outer.body = loop.body, [turn], [loop]
        if isinstance(loop, ast.For):
            call = _parse("__onward__.over()", node).value
            call.args, loop.iter = [loop.iter], call
        else:
            test, loop.test = loop.test, _parse("__onward__.top() and 1", node).value
            loop.test.values[1] = test
            turn.body.insert(0, _parse("if __onward__.begin(): continue", node))
        return outer


def _is_exempt(node: Any, nodes: List[ast.AST]) -> bool:
    """A generator leaves its loops open, and a compiler may read a function's bytecode."""
    if not isinstance(node, ast.FunctionDef):
        return not isinstance(node, ast.Module)
    return node.name == "forward" or any(isinstance(each, (ast.Yield, ast.YieldFrom)) for each in nodes) or \
        any(_COMPILERS.search(ast.unparse(getattr(each, "func", each))) for each in node.decorator_list)


def _rewrite(node: Any, name: str, needs_words: bool) -> None:
    nodes = _walk_scope(node)
    for each in nodes:
        if isinstance(each, (ast.FunctionDef, ast.ClassDef)):
            _rewrite(each, f"{name}.{each.name}", needs_words)
    if _is_exempt(node, nodes):
        return
    calls = [each for each in nodes if isinstance(each, ast.Call) and isinstance(each.func, ast.Name)
             and each.func.id in ("iter", "next")]
    for call in calls:
        function = ast.unparse(call.func)
        call.func = _parse(f"__onward__.counted({function}) if __onward_on__() else {function}", call).value
    scope = _Scope(name, needs_words)
    node.body = [scope.guarded(each) for each in node.body]
    if (calls or scope.count) and isinstance(node, ast.FunctionDef):
        has_text = ast.get_docstring(node, clean=False) is not None
        node.body.insert(has_text, _parse(_PREAMBLE, node.body[has_text]))


def compile_followed(source: bytes, path: str) -> types.CodeType:
    tree = ast.parse(source, path)
    _rewrite(tree, os.path.basename(path), b"numba" in source)
    followed.add(path)
    try:
        return compile(tree, path, "exec", dont_inherit=True)
    except SyntaxError:  # Python limits how deep blocks nest. An error of the user's comes again.
        followed.discard(path)
        return compile(source, path, "exec", dont_inherit=True)


def _compile_cached(source: bytes, path: str) -> types.CodeType:
    cache = importlib.util.cache_from_source(path, optimization=f"{_CACHE_TAG}o{sys.flags.optimize}")
    digest: Any = importlib.util.source_hash(os.fsencode(path) + source)
    head = importlib.util.MAGIC_NUMBER + digest
    with contextlib.suppress(OSError, ValueError, EOFError, TypeError), open(cache, "rb") as file:
        if file.read(len(head)) == head:
            code = marshal.load(file)
            followed.add(path)
            return code
    code = compile_followed(source, path)
    if not sys.dont_write_bytecode and path in followed:
        unfinished = f"{cache}.{os.urandom(8).hex()}"
        with contextlib.suppress(OSError):
            os.makedirs(os.path.dirname(cache), exist_ok=True)
            with open(unfinished, "wb") as written:
                written.write(head + marshal.dumps(code))
            os.replace(unfinished, cache)
    return code


def read_learned(run: str) -> Set[str]:
    found = set()
    for name in glob.glob(os.path.join(glob.escape(run), "script", "learned.*")):
        with contextlib.suppress(OSError, ValueError), open(name) as file:
            found.update(json.load(file))
    return found


def can_learn(path: str) -> bool:
    return path.endswith(".py") and not _NEVER.search(path) and not path.startswith(os.path.dirname(__file__))


def install() -> None:
    """Rewrites the user's own modules and the trainers of libraries, as they are imported."""
    loader_class: Any = importlib.machinery.SourceFileLoader
    get_plain_code = loader_class.get_code

    def get_code(loader: Any, name: str) -> Any:
        path = loader.path
        if path in learned or is_own_file(path) or _TRAINERS.search(path) and can_learn(path):
            source = loader.get_data(path)
            if path in learned or _WORDS.search(source):
                return _compile_cached(source, path)
        return get_plain_code(loader, name)

    loader_class.get_code = get_code
