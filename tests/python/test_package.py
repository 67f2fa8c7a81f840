"""The shape of the package, and a program that runs alone."""
import ast
import graphlib
import pathlib
import re
import subprocess
import sys

import pytest

import onward

FILES = {path.stem: path for path in pathlib.Path(onward.__file__).parent.glob("*.py")}


def imported(path):
    nodes = [node for node in ast.walk(ast.parse(path.read_text())) if isinstance(node, ast.ImportFrom)]
    return {node.module or alias.name for node in nodes if node.level for alias in node.names}


def test_no_circle_of_imports():
    graph = {name: imported(path) for name, path in FILES.items()}
    assert list(graphlib.TopologicalSorter(graph).static_order())[-1] == "__init__"


def test_private_names_of_torch_are_in_one_file():
    pattern = re.compile(r"\b(torch|dist)(\.\w+)*\._(?!_)|(?<!self)\._(version|buffers|parameters|per_op)")
    assert [name for name, path in FILES.items() if pattern.search(path.read_text())] == ["torch_private"]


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
