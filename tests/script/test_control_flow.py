"""Which calls lie in loops. The syntax tree is the oracle, and each Python has its own bytecode."""
import ast
import dis
import inspect
import sys
import tarfile
import textwrap
import types

import pytest

from onward._variables.control_flow import ControlFlow

# `look(N)` lies in N `for` loops. `look(N, True)` lies in a `while` loop, too.
SOURCES = """
with open(__file__):
    look(0)
look(0)
---
try:
    int("x")
except ValueError:
    look(0)
finally:
    look(0)
look(0)
---
for item in range(2):
    with open(__file__):
        look(1)
    try:
        int("x")
    except ValueError:
        look(1)
        continue
else:
    look(0)
look(0)
---
for item in [look(0)]:
    for inner in [look(1)]:
        look(2)
    for inner in range(2):
        if inner:
            look(1)
            break
    look(1)
---
turn = 0
while turn < 2:
    turn += 1
    look(0, True)
    if turn == 1:
        continue
    for inner in range(2):
        look(1, True)
look(0)
---
while True:
    try:
        look(0, True)
        break
    except MemoryError:
        pass
look(0)
---
sizes = [each for each in range(3)]
look(0)
[look(1) for each in range(2)]
look(0)
---
def inner():
    yield look(0, depth=2)
def outer():
    yield from inner()
    look(0)
list(outer())
""".split("---")
# A long jump needs a prefix, and the loop's top then is that prefix.
SOURCES.append("for item in range(2):\n for inner in range(2):\n  look(2)\n" + "  int()\n" * 200 + "look(0)")


def test_calls_in_running_frames():
    def look(for_loops, is_in_while=False, depth=1):
        frame = sys._getframe(depth)
        flow = ControlFlow(frame.f_code)
        seen.append(frame.f_lineno)
        assert flow.count_for_loops(frame.f_lasti) == for_loops, f"line {frame.f_lineno} of {source}"
        assert flow.is_in_loop(frame.f_lasti) == (for_loops > 0 or is_in_while), source

    for source in SOURCES:
        seen, names = [], {"look": look, "__file__": __file__}
        exec("def main():" + textwrap.indent("\n" + source, "    ") + "\nmain()", names)
        assert len(set(seen)) == source.count("look(")


def _codes(code):
    yield code
    for each in code.co_consts:
        if isinstance(each, types.CodeType):
            yield from _codes(each)


@pytest.mark.parametrize("module", [tarfile, inspect])
def test_no_line_outside_of_a_loop_counts_as_one(module):
    source, in_loops = inspect.getsource(module), 0
    loops = (ast.For, ast.While, ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
    lines = {line for each in ast.walk(ast.parse(source)) if isinstance(each, loops)
             for line in range(each.lineno, each.end_lineno + 1)}
    for code in _codes(compile(source, "sample", "exec")):
        flow, starts, line = ControlFlow(code), dict(dis.findlinestarts(code)), None
        for each in dis.get_instructions(code):
            line = starts.get(each.offset, line)
            if each.opname.startswith("CALL") and line and flow.is_in_loop(each.offset):
                in_loops += 1
                assert line in lines, f"{code.co_name} in line {line}"
    assert in_loops > 50
