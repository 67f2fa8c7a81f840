"""Describes a generator as a call that makes another one with the same items to come.

A copy names make_expression(), so that function keeps its name and its file.
"""
import copy
import dis
import functools
import gc
import inspect
from types import CellType, FunctionType, GeneratorType
from typing import Any, Callable, List, Optional

from . import frames
from .rules import SEQUENCE_ITERATORS

_SOURCE = ".0"  # the argument of a generator expression: the iterator of its first `for`


def make_expression(function: Any, source: Any) -> Any:
    """The bytecode takes it for granted that its argument is an iterator."""
    if not hasattr(type(source), "__next__"):
        raise TypeError(f"got a {type(source).__name__}; expected the iterator of a generator expression")
    return function(source)


def _function_of(generator: Any) -> Any:
    code = generator.gi_code
    for each in gc.get_referents(generator):
        if type(each) is FunctionType and each.__code__ is code:
            return each
    # Before Python 3.11 a generator lacks its function. Its frame lists its own cells, and then the closure.
    cells = [each for each in gc.get_referents(generator.gi_frame) if type(each) is CellType]
    return FunctionType(code, generator.gi_frame.f_globals,
                        closure=tuple(cells[len(code.co_cellvars):][:len(code.co_freevars)]))


@functools.lru_cache(maxsize=None)
def _list_clauses(code: Any) -> List[bool]:
    """Has True for each `for` of a generator expression, and False for each jump of an `if` clause.

    Those are the jumps that get around the `yield`. Jumps within the item's own expression end before it.
    """
    instructions = list(dis.get_instructions(code))
    first, pause = (next(each.offset for each in instructions if each.opname == name)
                    for name in ("FOR_ITER", "YIELD_VALUE"))
    return [each.opname == "FOR_ITER" for each in instructions
            if each.opcode in dis.hasjrel + dis.hasjabs and each.offset < pause
            and not (each.offset if each.opname == "FOR_ITER" else first) < each.argval <= pause]


def _has_inner_loop(code: Any) -> bool:
    return sum(_list_clauses(code)) > 1


def is_expression(value: Any) -> bool:
    return type(value) is GeneratorType and value.gi_code.co_varnames[:1] == (_SOURCE,)


def steady_source(value: Any) -> Any:
    """Returns the iterator from which a generator expression takes one item for each of its own, or None."""
    is_steady = is_expression(value) and value.gi_frame and len(_list_clauses(value.gi_code)) == 1
    return frames.read(value.gi_frame)[_SOURCE] if is_steady else None


def present_call(generator: Any) -> Optional[Callable[[], Any]]:
    """A generator that has not begun is its call. An expression with one `for` is so at any time, since its
    source has all of its state. Returns None for any other generator."""
    code, state = generator.gi_code, inspect.getgeneratorstate(generator)
    is_at_rest = state == inspect.GEN_SUSPENDED and is_expression(generator) and not _has_inner_loop(code)
    if state != inspect.GEN_CREATED and not is_at_rest:
        return None
    function, values = _function_of(generator), frames.read(generator.gi_frame)
    if is_expression(generator):
        return functools.partial(make_expression, function, values[_SOURCE])
    names, rest, options = inspect.getargs(code)
    return functools.partial(
        function, *(values[name] for name in names[:code.co_argcount]), *(values[rest] if rest else ()),
        **{name: values[name] for name in names[code.co_argcount:]}, **(values[options] if options else {}))


def first_call(generator: Any) -> Optional[Callable[[], Any]]:
    """Returns a call that makes the generator again after it has gone on. Ask before it begins.

    An expression with one `for` needs none. Another one has none unless its source is of a sequence.
    """
    call: Any = inspect.getgeneratorstate(generator) == inspect.GEN_CREATED and present_call(generator)
    if not call or call.func is not make_expression:
        return call or None
    function, source = call.args
    is_needed = _has_inner_loop(generator.gi_code) and isinstance(source, SEQUENCE_ITERATORS)
    return functools.partial(make_expression, function, copy.copy(source)) if is_needed else None
