"""Objects that a training makes or changes on its way come back, or the copy names them."""
import gc
import json
import os
import re

import pytest
import torch

from onward._script import entry, rewriting
from onward._variables import ownership
from test_doubts import begin_by_person
from test_shapes import begun, needs

SHAPES = {"closures": "torch", "classes": "torch", "hooks": "torch", "late_training": "torch",
          "late_wrapper": "torch", "arrays": "torch", "tables": "pandas", "arrow_tables": "datasets",
          "concurrency": "torch", "loggers": "torch", "settings": "torch", "odd_objects": "torch",
          "late_models_in_epochs": "torch", "inner_iterators": "torch",
          "expression_behind_a_method": "torch", "caches": "torch", "exit_stacks": "torch",
          "standard_containers": "torch", "iterator_tools": "torch"}


def comes_back(task, shape):
    """The second restore loads a copy that a restored process has made."""
    made = task(f"shapes_objects.{shape}")
    expected, first = made.run_plain(), made.start(saves=lambda step: step == 7)
    assert (first.result, first.warnings) == (expected, []), made.text("work.err")
    for step in (7, 10):
        again = made.start(step, saves=lambda step: step == 10)
        assert (again.difference, again.warnings) == (None, []), (step, made.text("work.err"))
        assert again.result.get("value") == expected["value"], (step, made.text("work.err"))
    return made


@pytest.mark.parametrize("shape", SHAPES)
def test_comes_back(task, shape):
    needs(SHAPES[shape])
    made = comes_back(task, shape)
    assert len(made.snapshots[10]) < 400_000  # The mapped table alone has 1.4 MB.


def test_globals_of_a_late_module(task, tmp_path, monkeypatch):
    (tmp_path / "late_helper.py").write_text(
        "import logging, threading\nseen, lock, log = [], threading.Lock(), logging.getLogger(__name__)\n"
        "class Tally:\n    count = 0\ndef note(step):\n    seen.append(step)\n    Tally.count += 1\n")
    monkeypatch.syspath_prepend(tmp_path)
    comes_back(task, "late_module")


def test_globals_of_an_installed_project(task, tmp_path, monkeypatch):
    about = tmp_path / "site-packages" / "my_project-1.dist-info"
    about.mkdir(parents=True)
    (about / "direct_url.json").write_text(json.dumps({"url": tmp_path.as_uri(), "dir_info": {}}))
    (about / "RECORD").write_text("my_project.py,,\n")
    (about.parent / "my_project.py").write_text("seen = []\n")
    monkeypatch.syspath_prepend(about.parent)
    comes_back(task, "installed_project")


@pytest.fixture
def drawing_library(tmp_path, monkeypatch):
    """It lies where `pip install --target` would put it."""
    (tmp_path / "target" / "drawing-1.dist-info").mkdir(parents=True)
    (tmp_path / "target" / "drawing-1.dist-info" / "RECORD").write_text("drawing_library.py,sha256=x,1\n")
    (tmp_path / "target" / "drawing_library.py").write_text("""
import functools, random, types, numpy, torch
_own, _shared = random.Random(1), types.SimpleNamespace(by_name={"noise": numpy.random.default_rng(2)})
_mean, _cache, _calls, _totals = torch.zeros(()), {}, 0, {"seen": 0.0}
def draw():
    _mean.lerp_(torch.tensor(_own.random() + _shared.by_name["noise"].random()), 0.5)
    return _cache.setdefault(_mean.item(), _mean.item())
def count():
    global _calls
    _calls, _totals["seen"] = _calls + 1, _totals["seen"] + 4
    return _calls
@functools.cache
def look_up(index):
    return [torch.full((4, 4), index)]
""")
    monkeypatch.syspath_prepend(tmp_path / "target")


def test_batches_that_another_holder_keeps_stay_as_they_are(task, drawing_library):
    comes_back(task, "retained_batches")


def test_restored_batches_of_loading_processes_cost_no_descriptors(task):
    made, _, _ = begun(task, "shapes_objects.kept_batches_of_processes")
    late, _, *kept = made.start(10).result["value"]
    assert (late, kept) == ("True", ["False"] * 9 + ["True"] * 4)


def test_installed_packages_are_known_wherever_they_lie(tmp_path, monkeypatch):
    files = {"here/a-1.dist-info/RECORD": "a/__init__.py,,\nspace/b/c.py,,\n../../bin/train.py,,\n",
             "here/a/__init__.py": "", "here/space/b/c.py": "", "here/space/own.py": "", "here/train.py": "",
             "here/old-1.egg-info/installed-files.txt": "../old.py\n", "here/old.py": "",
             "here/own.egg-info/top_level.txt": "own\n", "here/own/__init__.py": "",
             "env/site-packages/bare.py": "", "my-packages/train.py": ""}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    (tmp_path / "link").symlink_to(os.path.dirname(torch.__path__[0]))
    (tmp_path / "view").mkdir()
    (tmp_path / "view" / "a").symlink_to(tmp_path / "here" / "a")
    (tmp_path / "view" / "bare.py").symlink_to(tmp_path / "env" / "site-packages" / "bare.py")
    monkeypatch.syspath_prepend(tmp_path / "here")
    packages = {"here/a/__init__.py": "a", "here/space/b/c.py": "space", "here/old.py": "old",
                "view/a/__init__.py": "a", "view/bare.py": "bare", "link/torch/optim/sgd.py": "torch",
                **dict.fromkeys(("here/train.py", "here/space/own.py", "here/own/__init__.py",
                                 "my-packages/train.py"))}
    for name, package in packages.items():
        path = str(tmp_path / name)
        assert (ownership.installed_package(path), ownership.is_own_file(path)) == (package, not package)
        assert rewriting.can_learn(path) == (package != "torch")
    assert not ownership.is_own_file(json.__file__) and not rewriting.can_learn(json.__file__)


def test_generators_and_tensors_of_a_library_come_back(task, drawing_library):
    comes_back(task, "globals_of_a_library")


def test_numbers_of_a_library_are_named(task, drawing_library):
    made, _, first = begun(task, "shapes_objects.counters_of_a_library")
    assert [each.partition(" changes in the globals")[0] for each in first.warnings] == [
        "drawing_library._calls", "drawing_library._totals.seen"]
    assert made.start(IGNORE="1").warnings == []


def test_baseline_ends_with_the_script(task, monkeypatch):
    run_rank = entry._run_rank
    monkeypatch.setattr(entry, "_run_rank", lambda *words: (run_rank(*words), gc.collect()))  # as Python ends
    made = task("shapes_objects.list_with_a_finalizer")
    made.start(saves=lambda step: step == 7)
    assert made.text("work.out") == "finalized\n"


def test_edit_of_a_small_constant_counts(task):
    made, _, _ = begun(task, "shapes_objects.edited_constant")
    begin_by_person(made)
    assert made.start(7, WEIGHT="2").restart
    assert made.start(7, WEIGHT="2").result["value"] == ["2.0", ["'2'", "'2'"]]


def test_copy_names_what_it_lacks(task):
    made, _, first = begun(task, "shapes_objects.uncopyable")
    by_variable = {re.match(r"\w+", each)[0]: each for each in first.warnings}
    assert sorted(by_variable) == ["board", "draw", "envs", "parser", "server", "stack"], first.warnings
    with open(made.script) as file:
        line = next(number for number, text in enumerate(file, 1) if text.startswith("    envs = "))
    assert "running child process" in by_variable["envs"] and "onward.ignore" in by_variable["envs"]
    assert f"envs is assigned in {made.script}:{line}." in by_variable["envs"]
