"""Tells whether a running function is in a loop: whether it can come to its present instruction again.

The order of the instructions says nothing about that. Python 3.12 moves the handlers of `with` and `try` to
the function's end, and they jump back from there. So this file uses only which instruction can follow which.
"""
import collections
import dis
import functools
import re
import types
from typing import Dict, FrozenSet, Iterable, List, Optional, Set, Tuple

from .functions import global_names

_JUMPS = frozenset((*dis.hasjrel, *dis.hasjabs))
_NEVER_FALLS_THROUGH = re.compile(r"RETURN_(VALUE|CONST)|RAISE_VARARGS|RERAISE"
                                  r"|JUMP_(FORWARD|BACKWARD|ABSOLUTE)")
_ACCESS = re.compile(r"(LOAD|STORE)_(FAST|NAME)")
_COUNTING = ("enumerate", "zip", "islice")
_PEEKING = ("locals", "vars", "globals", "eval", "exec")

Edges = Dict[int, List[int]]


def _find_handlers(code: dis.Bytecode, instructions: List[dis.Instruction]) -> Iterable[Tuple[int, int, int]]:
    """Returns the first offset that each handler protects, the offset behind the last, and its own."""
    if hasattr(code, "exception_entries"):  # from Python 3.11 on
        return [(each.start, each.end, each.target) for each in code.exception_entries]
    return [(each.offset, each.argval, each.argval) for each in instructions
            if each.opname.startswith("SETUP_") and each.opcode in _JUMPS]


def _reach(edges: Edges, start: int, barrier: Optional[int]) -> Set[int]:
    found: Set[int] = set()
    waiting = [start]
    while waiting:
        for offset in edges[waiting.pop()]:
            if offset not in found and offset != barrier:
                found.add(offset)
                waiting.append(offset)
    return found


class ControlFlow:
    """The graph of one function's instructions, by their offsets."""

    def __init__(self, code: types.CodeType) -> None:
        bytecode = dis.Bytecode(code)
        instructions, self._names = list(bytecode), set(code.co_names)
        self._offsets = [each.offset for each in instructions]
        self._accesses = {each.offset: list(zip(re.findall("LOAD|STORE", each.opname),
                                                each.argval if type(each.argval) is tuple else [each.argval]))
                          for each in instructions if _ACCESS.match(each.opname)}
        self._successors: Edges = collections.defaultdict(list)
        self._predecessors: Edges = collections.defaultdict(list)
        self._entrances: Dict[int, int] = {}  # for the top of each `for`, the instruction before the loop
        waits = {each.offset for each in instructions if each.opname == "SEND"}
        entrance = 0
        for each, following in zip(instructions, [*self._offsets[1:], None]):
            if following is not None and not _NEVER_FALLS_THROUGH.match(each.opname):
                self._connect(each.offset, following)
            if each.opcode in _JUMPS and each.argval not in waits:  # `await` and `yield from` are no loops.
                self._connect(each.offset, each.argval)
            if each.opname == "FOR_ITER":
                self._entrances[each.offset] = entrance
            if each.opname != "EXTENDED_ARG":
                entrance = each.offset
        known = set(self._offsets)
        for first, end, handler in _find_handlers(bytecode, instructions):
            for offset in known.intersection(range(first, end)):
                self._connect(offset, handler)

    def _connect(self, source: int, target: int) -> None:
        self._successors[source].append(target)
        self._predecessors[target].append(source)

    def _find_cycles(self, offset: int, barrier: Optional[int] = None) -> Set[int]:
        """Returns all instructions on the ways from `offset` back to itself that avoid `barrier`."""
        return _reach(self._successors, offset, barrier) & _reach(self._predecessors, offset, barrier)

    def _find_instruction(self, f_lasti: int) -> int:
        """A frame's f_lasti may point into the cache behind its instruction."""
        return max(each for each in self._offsets if each <= max(f_lasti, 0))

    def is_in_loop(self, f_lasti: int) -> bool:
        return bool(self._find_cycles(self._find_instruction(f_lasti)))

    def count_for_loops(self, f_lasti: int) -> int:
        """Counts the `for` loops whose body runs. From Python 3.12 on, comprehensions are among them."""
        offset = self._find_instruction(f_lasti)
        tops = self._find_cycles(offset).intersection(self._entrances) - {offset}
        return sum(offset in self._find_cycles(top, self._entrances[top]) for top in tops)

    def hides_position(self, f_lasti: int) -> bool:
        """Whether an iterator that no variable holds may have counted. `for x in iter(call, None)` has not.
        """
        is_at_top = self._find_instruction(f_lasti) in self._entrances
        return self.count_for_loops(f_lasti) > 0 or is_at_top and not self._names.isdisjoint(_COUNTING)

    def list_live(self, f_lasti: int) -> Dict[str, bool]:
        """Returns the variables whose present values may still be read, and whether a loop assigns them."""
        start, live = self._find_instruction(f_lasti), {}
        stored = {name for offset in self._find_cycles(start) for how, name in self._accesses.get(offset, ())
                  if how == "STORE"}
        for name in {name for accesses in self._accesses.values() for _, name in accesses}:
            firsts = {offset: how for offset, accesses in self._accesses.items()
                      for how, each in accesses[::-1] if each == name}
            edges = collections.defaultdict(list, {offset: following for offset, following
                                                   in self._successors.items() if offset not in firsts})
            if any(firsts.get(each) == "LOAD" for each in _reach(edges, start, None)):
                live[name] = name in stored
        return live


@functools.lru_cache(256)
def _find_needed(code: types.CodeType, f_lasti: int) -> Optional[FrozenSet[str]]:
    """Returns the variables that some code may still read. None: that may be any."""
    if not global_names(code).isdisjoint(_PEEKING):
        return None
    inner = (global_names(each) for each in code.co_consts if isinstance(each, types.CodeType))
    return frozenset(ControlFlow(code).list_live(f_lasti)).union(
        code.co_cellvars, *(inner if code.co_name == "<module>" else ()))


def is_dead(code: types.CodeType, f_lasti: int, variable: str) -> bool:
    """Whether a running function or module will assign its variable before anything reads it."""
    if code.co_name != "<module>" and variable not in code.co_varnames:
        return False
    needed = _find_needed(code, f_lasti)
    return needed is not None and variable not in needed
