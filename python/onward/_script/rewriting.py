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
In the user's own files, evidence.py picks the loops, generators and comprehensions that train, and the code
that takes items from a lasting iterator. yields.py has what the generators and comprehensions call.
"""
import __future__
import ast
import contextlib
import copy
import glob
import importlib.machinery
import inspect
import json
import os
import re
import types
from typing import Any, Callable, Collection, Dict, List, Optional, Set

from .._runtime import first_versions
from .._variables.ownership import installed_package, is_own_file, is_standard
from . import cache, evidence, guard, library_loops
from .flows import position

# These files of libraries usually have a training loop. library_loops.py picks functions of the others.
_TRAINERS = re.compile(r"/(\w*trainer|train|\w*loops?|\w*runner|combined_loader)\.py$")
_NEVER = ("torch", "deepspeed", "numpy", "datasets", "wandb", "mlflow", "click", "_pytest")
_COMPILERS = re.compile(r"jit|vectorize|kernel|compile|script|cuda|stencil")
_WORDS = re.compile(rb"backward|step|train|update|optim|epoch|fit|next\(")
_TRAINING_NAMES = "backward run_backward grad fit learn train_step train_epoch train_one_epoch".split()

# A function may be pickled by value for a process without onward.
_PREAMBLE = "try: __onward_on__\nexcept NameError: __import__('builtins').__onward_on__ = bool"
_GUARD = "if __onward_on__(): pass"
_LOOP = "with __onward__.enter({site!r}):\n try: pass\n except __onward__.Jump: __onward__.catch()"

learned: Set[str] = set()  # further files to follow, and functions as "PATH:NAME"
saved_sites: Set[str] = set()  # the loops in the place that this start heads for
project = evidence.Project()
trainer_packages: Set[str] = set()  # the packages with such files
_SCOPES = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef, ast.Lambda)
_BLOCKS = ("body", "orelse", "finalbody", "handlers", "cases")
_COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
_BOUND_TO_FUNCTION = (ast.NamedExpr, ast.Yield, ast.YieldFrom, ast.Await)  # A lambda would change these.


def _move(node: ast.AST, place: ast.AST) -> List[ast.AST]:
    """Gives a node and all below it the position of `place`, and returns them."""
    line, column = getattr(place, "lineno", 1), getattr(place, "col_offset", 0)
    nodes = list(ast.walk(node))
    for each in nodes:
        vars(each).update(lineno=line, end_lineno=line, col_offset=column, end_col_offset=column)
    return nodes


def _parse(text: str, place: ast.AST) -> Any:
    return _move(ast.parse(text).body[0], place)[0]


def _fill(text: str, place: ast.AST, *parts: Any) -> Any:
    """Parses an expression, and puts `parts` where it has `_`, from left to right."""
    statement = ast.parse(text).body[0]
    holes = sorted((each for each in ast.walk(statement) if getattr(each, "id", None) == "_"),
                   key=lambda each: getattr(each, "col_offset"))
    filling = dict(zip(map(id, holes), parts))
    _replace_expressions(_move(statement, place), lambda each: filling.get(id(each), each))
    return getattr(statement, "value")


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
    for name in _BLOCKS:
        if isinstance(getattr(node, name, None), list):
            setattr(node, name, [change(each) for each in getattr(node, name)])
    return node


def _without_declarations(node: Any) -> Any:
    """`global` must not follow a use of the name, and the first branch has it already."""
    if isinstance(node, (ast.Global, ast.Nonlocal)):
        return _parse("pass", node)
    return node if isinstance(node, _SCOPES) else _with_blocks(node, _without_declarations)


def _find_called(node: ast.AST) -> Set[str]:
    return {str(getattr(each.func, "attr", getattr(each.func, "id", "")))
            for each in ast.walk(node) if isinstance(each, ast.Call)}


def _find_training_names(tree: ast.AST) -> Set[str]:
    """Returns the names whose call probably trains. A wrong guess costs a restart, or microseconds."""
    callers = [(each.name, _find_called(each)) for each in ast.walk(tree)
               if isinstance(each, ast.FunctionDef)]
    names = set(_TRAINING_NAMES)
    while more := {name for name, called in callers if name not in names and called & names}:
        names |= more
    return names - {"__init__", "__call__", "forward"}


class _Names:
    """Judges a library's file, whose loops train through objects that no file shows.

    `names` are those whose call trains. With `needs_words`, a compiler may read the file's functions.
    """

    def __init__(self, names: Set[str], needs_words: bool) -> None:
        self._names, self._needs_words = names, needs_words

    def is_numbered(self, loop: Any) -> bool:
        """Whether the loop has a number among the ordinary loops of its function, in saved places."""
        return bool(_WORDS.search(ast.dump(loop).encode())) if self._needs_words else \
            any(isinstance(each, ast.Call) for statement in loop.body for each in ast.walk(statement))

    def trains(self, node: Any) -> bool:
        return isinstance(node, (ast.For, ast.While)) and self.is_numbered(node) \
            or not self._names.isdisjoint(_find_called(node))

    def takes(self, node: Any) -> bool:
        """Whether a `for` loop, or the name `iter` or `next`, may meet an iterator that outlives a step."""
        return isinstance(node, ast.Name)


class _Evidence(_Names):
    """Judges a file of the user's own."""

    def __init__(self, marks: evidence.Marks, needs_words: bool) -> None:
        super().__init__(set(), needs_words)
        self._marks = marks

    def trains(self, node: Any) -> bool:
        is_loop = isinstance(node, (ast.For, ast.While))
        return position(node) in (self._marks.loops if is_loop else self._marks.makers)

    def takes(self, node: Any) -> bool:
        return position(node) in self._marks.takers


class _Scope:
    """Rewrites the statements of one function or module. `is_learned`: a training has been seen in it."""

    def __init__(self, name: str, judge: _Names, is_learned: bool, yields: bool) -> None:
        self._name, self._judge, self._is_learned, self._yields = name, judge, is_learned, yields
        self._counts = {"": 0, "over": 0, "in": 0}  # Each kind has its own numbers in saved places.
        self._sites: Dict[Any, str] = {}  # of the loops to follow
        self.has_changed = False

    def trains(self, node: Any) -> bool:
        return self._is_learned or self._judge.trains(node)

    def _name_site(self, kind: str) -> str:
        self._counts[kind] += 1
        return f"{self._name}#{kind}{self._counts[kind]}"

    def _choose(self, loop: Any) -> None:
        is_numbered, trains = self._judge.is_numbered(loop), self.trains(loop)
        site = self._name_site("" if is_numbered else "over") if is_numbered or trains else ""
        if trains or site in saved_sites:
            self._sites[loop], self.has_changed = site, True
        elif isinstance(loop, ast.For) and self._judge.takes(loop):
            loop.iter = _fill("__onward__.through(_) if __onward_on__() else _", loop, loop.iter, loop.iter)
            self.has_changed = True

    def choose_loops(self, node: Any) -> None:
        """Numbers the loops within a statement in their order."""
        for name in _BLOCKS:
            for each in getattr(node, name, ()):
                if isinstance(each, (ast.For, ast.While)):
                    self._choose(each)
                if not isinstance(each, _SCOPES):
                    self.choose_loops(each)

    def guarded(self, node: Any) -> Any:
        if isinstance(node, _SCOPES):
            return node
        if node not in self._sites:
            return _with_blocks(node, self.guarded)
        guard = _parse(_GUARD, node)
        guard.body, guard.orelse = [self._followed(node)], [_without_declarations(node)]
        if self._yields:
            guard.body.append(_parse("yield from __onward_yields__.backlog()", node))
        return guard

    def _followed(self, node: Any) -> Any:
        if isinstance(node, _SCOPES):
            return node
        if node not in self._sites:
            return _with_blocks(node, self._followed)
        outer = _parse(_LOOP.format(site=self._sites[node]), node)
        loop, turn = _with_blocks(node, self._followed), outer.body[0]
        turn.body, loop.body, outer.body = loop.body, [turn], [loop]
        if isinstance(loop, ast.For):
            loop.iter = _fill("__onward__.over(_)", node, loop.iter)
        else:
            is_counted = isinstance(loop.test, ast.Compare)
            turn.body.insert(0, _parse(f"if __onward__.begin({is_counted}): continue", node))
            loop.test = _fill("__onward__.top() and _", node, loop.test)
        return outer

    def _generate(self, node: Any, depth: int) -> Any:
        clause, site = node.generators[depth], self._name_site("in")
        if depth + 1 < len(node.generators):
            results = self._generate(node, depth + 1)
        else:
            results = _fill("[(_, _)]", node, node.key, node.value) if isinstance(node, ast.DictComp) else \
                _fill("[_]", node, node.elt)
        call = _fill(f"__onward_yields__.generate({site!r}, _, lambda __item: [_ for x in (__item,)])",
                     node, clause.iter, results)
        vars(call.args[2].body.generators[0]).update(target=clause.target, ifs=clause.ifs)
        return call

    def replace(self, node: Any) -> Any:
        """Returns what takes the place of an expression."""
        if isinstance(node, (ast.Yield, ast.YieldFrom)):
            method = "hand" if isinstance(node, ast.Yield) else "delegate"
            followed = _fill(f"(yield from __onward_yields__.{method}(_))", node,
                             node.value or _fill("None", node))
        elif isinstance(node, _COMPREHENSIONS) and self.trains(node) and \
                not any(isinstance(each, _BOUND_TO_FUNCTION) for each in ast.walk(node)):
            followed = _fill(f"__onward_yields__.gather[{type(node).__name__!r}](_)", node,
                             self._generate(node, 0))
        elif isinstance(node, ast.Call) and getattr(node.func, "id", None) in ("iter", "next") \
                and self._judge.takes(node.func):
            node.func = _fill("__onward__.counted(_) if __onward_on__() else _", node, node.func, node.func)
            self.has_changed = True
            return node
        else:
            return node
        self.has_changed = True
        return _fill("_ if __onward_on__() else _", node, followed, node)


def _is_exempt(node: Any) -> bool:
    """A compiler may read a function's bytecode."""
    if not isinstance(node, ast.FunctionDef):
        return not isinstance(node, ast.Module)
    return node.name == "forward" or \
        any(_COMPILERS.search(ast.unparse(getattr(each, "func", each))) for each in node.decorator_list)


def _replace_expressions(nodes: List[Any], replace: Callable[[Any], Any]) -> None:
    for parent in reversed(nodes):  # The inner ones come first.
        for name, child in ast.iter_fields(parent):
            setattr(parent, name, list(map(replace, child)) if isinstance(child, list) else replace(child))


def _rewrite(node: Any, name: str, judge: _Names, functions: Collection[str]) -> None:
    """`functions` are known to train."""
    nodes = _walk_scope(node)
    for each in nodes:
        if isinstance(each, (ast.FunctionDef, ast.ClassDef)):
            _rewrite(each, f"{name}.{each.name}", judge, functions)
    yields = any(isinstance(each, (ast.Yield, ast.YieldFrom)) for each in nodes)
    scope = _Scope(name, judge, name in functions, yields)
    if _is_exempt(node) or yields and not scope.trains(node):
        return
    _replace_expressions([each for each in nodes if not isinstance(each, _SCOPES)], scope.replace)
    scope.choose_loops(node)
    node.body = [scope.guarded(each) for each in node.body]
    if scope.has_changed and isinstance(node, ast.FunctionDef):
        has_text = ast.get_docstring(node, clean=False) is not None
        node.body.insert(has_text, _parse(_PREAMBLE, node.body[has_text]))


def learned_functions(path: str) -> List[str]:
    return sorted(each[len(path) + 1:] for each in learned if each.startswith(path + ":"))


def name_lessons(path: str, line: int) -> Set[str]:
    """Returns what `learned` needs for a loop at that line: the file, and the function in it."""
    name = os.path.basename(path)
    with contextlib.suppress(OSError, SyntaxError), open(path, "rb") as file:
        for each in ast.walk(ast.parse(file.read())):  # An outer function comes before an inner one.
            if isinstance(each, _SCOPES[:3]) and each.lineno <= line <= (each.end_lineno or 0):
                if isinstance(each, ast.AsyncFunctionDef):
                    return set()
                name += f".{each.name}"
    return {path, f"{path}:{name}"}


def note_saved(place: Dict[str, Any]) -> None:
    """`place` is what Place.describe() gave. Another version of the script may have shown other evidence."""
    keys = [key for loop in place["loops"] for key in (loop["key"], *loop["exits"])]
    saved_sites.update(place["step_sites"], (key.rpartition("/")[0] for key in keys))


def _compile(source: bytes, path: str, marks: Optional[evidence.Marks], functions: Collection[str]) -> Any:
    tree, needs_words = ast.parse(source, path), b"numba" in source
    judge = _Evidence(marks, needs_words) if marks else _Names(_find_training_names(tree), needs_words)
    _rewrite(tree, os.path.basename(path), judge, functions)
    return compile(tree, path, "exec", dont_inherit=True)


def _follow(source: bytes, path: str, functions: Collection[str], keep: cache.Keep) -> Any:
    """Returns the code, or None for a file that stays as it is."""
    # Python limits how deep blocks and expressions nest. An error of the user's comes again from Python.
    with guard.LOOPS, contextlib.suppress(SyntaxError, RecursionError):
        marks = project.mark(path, source, keep) if is_own_file(path) or path.startswith("<") else None
        saved = sorted(each for each in saved_sites if marks and each.startswith(os.path.basename(path)))
        if not marks or any(marks) or functions or saved:
            inputs = repr((functions, marks and [sorted(each) for each in marks], saved)).encode() + source
            return keep(path, "code", inputs, lambda: _compile(source, path, marks, functions))
    return None


def compile_followed(source: bytes, path: str, *functions: str) -> types.CodeType:
    """For a script, beside which Python leaves no cache either."""
    return _follow(source, path, functions, cache.skip) or compile(source, path, "exec", dont_inherit=True)


def _compile_function(function: library_loops.Function, choice: library_loops.Choice) -> types.CodeType:
    """Compiles one function within the bare heads of its classes, which is much quicker than its file."""
    plain = function.codes[0]
    lines = inspect.getblock(choice.lines[plain.co_firstlineno - 1:])
    head = "if 1:\n" * lines[0][0].isspace()
    tree: Any = ast.parse("\n" * (plain.co_firstlineno - 1 - bool(head)) + head + "".join(lines))
    node = tree.body[0].body[0] if head else tree.body[0]
    _rewrite(node, ".".join((os.path.basename(plain.co_filename), *function.classes, plain.co_name)),
             _Names(choice.training_names, any("numba" in line for line in choice.lines)), ())
    for name in reversed(function.classes):
        inner, node = node, _parse(f"class {name}: pass", node)
        node.body = [inner]
    tree.body = [node]
    code = compile(tree, plain.co_filename, "exec", plain.co_flags & __future__.annotations.compiler_flag,
                   dont_inherit=True)
    for name in (*function.classes, plain.co_name):
        code, = (each for each in code.co_consts if getattr(each, "co_name", None) == name)
    return code if (code.co_freevars, code.co_flags) == (plain.co_freevars, plain.co_flags) else plain


def _replace_code(code: Any, new: Dict[int, types.CodeType]) -> Any:
    if not isinstance(code, types.CodeType) or code.co_flags & inspect.CO_OPTIMIZED:
        return new.get(id(code), code)
    return code.replace(co_consts=tuple(_replace_code(each, new) for each in code.co_consts))


def _follow_functions(code: types.CodeType, module: str, read_source: Callable[[], bytes]) -> Any:
    """A file that onward cannot read or parse stays as it is. A restart then finds its loop."""
    new = {}
    with contextlib.suppress(Exception):
        choice = library_loops.choose(code, module, read_source)
        for function in choice.functions:
            with contextlib.suppress(SyntaxError, RecursionError, ValueError):
                new[id(function.codes[0])] = _compile_function(function, choice)
    return _replace_code(code, new) if new else code


def read_learned(run: str) -> Set[str]:
    found = set()
    for name in glob.glob(os.path.join(glob.escape(run), "script", "learned.*")):
        with contextlib.suppress(OSError, ValueError), open(name) as file:
            found.update(json.load(file))
    return found


def can_learn(path: str) -> bool:
    return path.endswith(".py") and installed_package(path) not in _NEVER and not is_standard(path) \
        and not path.startswith(os.path.dirname(__file__))


def install() -> None:
    """Rewrites the user's own modules and the trainers of libraries, as they are imported."""
    def get_code(get_plain_code: Any, loader: Any, name: str) -> Any:
        path = loader.path
        if path in learned or is_own_file(path) or _TRAINERS.search(path) and can_learn(path):
            source = loader.get_data(path)
            if path in learned or is_own_file(path) or _WORDS.search(source):
                trainer_packages.add(name.partition(".")[0])
                followed = _follow(source, path, learned_functions(path), cache.keep)
                return followed or get_plain_code(loader, name)
        code = get_plain_code(loader, name)
        return _follow_functions(code, name, lambda: loader.get_data(path)) if can_learn(path) else code

    guard.LOOPS.replace(importlib.machinery.SourceFileLoader, "get_code", get_code)
    first_versions.follow_code()
