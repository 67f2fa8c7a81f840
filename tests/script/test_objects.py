"""Objects that a training makes or changes on its way come back, or the copy names them."""
import gc
import json
import re

import pytest

from onward._script import entry
from test_shapes import begun, needs

SHAPES = {"closures": "torch", "classes": "torch", "hooks": "torch", "late_training": "torch",
          "late_wrapper": "torch", "arrays": "torch", "tables": "pandas", "arrow_tables": "datasets",
          "concurrency": "torch", "loggers": "torch", "settings": "torch", "odd_objects": "torch",
          "late_models_in_epochs": "torch", "inner_iterators": "torch",
          "expression_behind_a_method": "torch"}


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
    (tmp_path / "site-packages").mkdir()
    (tmp_path / "site-packages" / "drawing_library.py").write_text("""
import random, types, numpy, torch
_own, _shared = random.Random(1), types.SimpleNamespace(by_name={"noise": numpy.random.default_rng(2)})
_mean, _cache, _calls, _totals = torch.zeros(()), {}, 0, {"seen": 0.0}
def draw():
    _mean.lerp_(torch.tensor(_own.random() + _shared.by_name["noise"].random()), 0.5)
    return _cache.setdefault(_mean.item(), _mean.item())
def count():
    global _calls
    _calls, _totals["seen"] = _calls + 1, _totals["seen"] + 4
    return _calls
""")
    monkeypatch.syspath_prepend(tmp_path / "site-packages")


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
    assert made.start(7, WEIGHT="2").result["value"] == ["2.0", ["'2'", "'2'"]]


def test_copy_names_what_it_lacks(task):
    made, _, first = begun(task, "shapes_objects.uncopyable")
    by_variable = {re.match(r"\w+", each)[0]: each for each in first.warnings}
    assert sorted(by_variable) == ["board", "draw", "envs", "parser", "server"], first.warnings
    with open(made.script) as file:
        line = next(number for number, text in enumerate(file, 1) if text.startswith("    envs = "))
    assert "running child process" in by_variable["envs"] and "onward.ignore" in by_variable["envs"]
    assert f"envs is assigned in {made.script}:{line}." in by_variable["envs"]
