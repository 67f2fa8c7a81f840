"""The shape of the package, and a program that runs alone."""
import ast
import collections
import pathlib
import re
import subprocess
import sys

import pytest

import onward
from onward._runtime import library

PACKAGE = pathlib.Path(onward.__file__).parent


def test_no_room_uses_a_private_name_of_another():
    """A private attribute that one room defines is read by no other, except by a subclass through self."""
    defined, used = collections.defaultdict(set), set()
    for path in PACKAGE.glob("**/*.py"):
        room = path.relative_to(PACKAGE).parts[0]
        for node in ast.walk(ast.parse(path.read_text())):
            if isinstance(node, ast.FunctionDef):
                defined[node.name].add(room)
            elif isinstance(node, ast.Attribute) and re.match("_[^_]", node.attr):
                if ast.unparse(node.value) in ("self", "super()"):
                    defined[node.attr].add(room)
                elif re.search("(task|member|runtime|steps|step_loop|session)$", ast.unparse(node.value)):
                    used.add((room, node.attr))
    assert [(room, name) for room, name in used if room not in defined[name]] == []


def test_private_names_of_torch_are_in_one_file():
    pattern = re.compile(r"\b(torch|dist)(\.\w+)*\._(?!_)|(?<!self)\._(version|buffers|parameters|per_op)")
    assert [path.stem for path in PACKAGE.glob("_*/*.py")
            if pattern.search(path.read_text())] == ["torch_private"]


@pytest.mark.parametrize("room", ["lightning", "transformers"])
def test_private_names_of_a_trainer_are_in_its_table(room):
    """These are attributes of other objects, names in texts, and the keywords of replaced()."""
    used, source = set(), "".join(path.read_text() for path in PACKAGE.glob(f"{room}/*.py"))
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Attribute) and ast.unparse(node.value) not in ("self", "sys"):
            used.add(node.attr)
        elif isinstance(node, ast.Constant):
            used.add(str(node.value))
        elif isinstance(node, ast.Call) and ast.unparse(node.func) == "replaced":
            used.update(str(each.arg) for each in node.keywords)
    listed = re.findall(r"\w+", (PACKAGE / room / "private.py").read_text())
    # These are of tuples, of onward itself, and the ends of longer names.
    others = "_replace", "_Shared", "_session", "_runtime", "_per_second", "_time", "_step", "_batch_end"
    assert {each for each in used if re.fullmatch(r"_(?!_|onward)\w+", each)} - {*listed, *others} == set()


def test_import_needs_no_framework():
    code = "import sys, onward; print({'torch', 'numpy', 'jax', 'mpi4py'} & set(sys.modules))"
    assert subprocess.check_output([sys.executable, "-c", code], text=True) == "set()\n"


def test_several_processes_do_not_each_train_alone(monkeypatch):
    monkeypatch.setenv("WORLD_SIZE", "4")
    with pytest.raises(onward.Error, match="WORLD_SIZE is 4"):
        onward.Task()


def test_alone_adds_in_the_order_of_the_tree():
    numpy = pytest.importorskip("numpy")
    v = numpy.random.default_rng(0).normal(size=(7, 50)).astype("float32")
    task = onward.Task(steps=1, parts=7)
    for _ in task:
        total = task.sum(lambda part: v[part])
    assert total.tobytes() == (((v[0] + v[1]) + (v[2] + v[3])) + ((v[4] + v[5]) + v[6])).tobytes()


def test_rank_before_the_loop_is_refused():
    with pytest.raises(RuntimeError, match="only in the loop"):
        onward.Task(steps=1).rank


@pytest.mark.parametrize("name", ["batches", "ddp", "no_sync"])
def test_a_removed_call_names_its_successors(name):
    with pytest.raises(RuntimeError, match=r"are gone; expected task.steps.*task.split.*onward torchrun"):
        getattr(onward.Task(steps=1), name)([], model=None)


def test_a_joining_worker_leaves_quietly_if_another_has_ended_the_task(start, monkeypatch):
    """The task's code would otherwise be raised as this worker's own error, with a second traceback."""
    task = start(steps=1)
    task.script.has_ended = True
    task.script.join = lambda *_: (library.ERR_ARGUMENT, None)
    task.script.close = task.script.exit_code = lambda _: 2
    monkeypatch.setattr("os._exit", sys.exit)
    task.keep(count=[0])
    with pytest.raises(SystemExit):
        list(task.steps(range(4)))
