"""Several trainings in one script come back, and a loop in a library costs no second start."""
import os

import pytest
from test_shapes import needs

from onward._script import saving


def come_back(made, **variables):
    """Comes back into the second trial, stays there, and then comes back into each epoch of the third."""
    expected = made.run_plain(**variables)["value"]
    starts = [made.start(KILL="14", **variables), made.start(8, stop=11, **variables)]
    starts += [made.start(step, **variables) for step in (11, 17, 14)]
    for each in starts:
        assert (each.restart, each.difference, each.failure, each.warnings) == (None, None, None, []), \
            made.text("work.err")
    assert [each.result["value"] for each in starts[2:]] == [expected] * 3


@pytest.mark.parametrize("shape", ["new_folders", "one_after_another", "made_up_names", "ledgers",
                                   "shared_folder", "database_of_library", "database_for_each_trial"])
def test_later_setup_finds_what_it_found(task, shape):
    come_back(task(f"shapes_sweeps.{shape}"))


@pytest.mark.parametrize("storage", ["", "journal", "sqlite:///study.db"])
def test_study_of_optuna(task, storage):
    needs("optuna")
    needs("optuna.storages._rdb.models")
    needs("alembic.command")
    come_back(task("shapes_sweeps.study"), STORAGE=storage)


def test_bytes_of_a_waypoint_outlast_later_copies(task):
    def drop_checkpoints(_):
        for each in (made.run / "ckpt").glob("step-*"):
            each.unlink()
        return True

    made = task("shapes_sweeps.starts_from_the_trial_before")
    first = made.start(saves=drop_checkpoints)
    assert made.start(58).result.get("value") == first.result["value"], made.text("work.err")


def test_versions_that_no_restore_can_reach_are_freed(task):
    """Each of the three files has a version from step 1, from each copy, and from the top of its epoch."""
    made = task("shapes_sweeps.epochs_read_the_last_file")
    first = made.start(saves=lambda step: step in (11, 35))
    assert len(list((made.run / "files" / "kept").glob("*_*"))) <= 3 * 5
    for step in (35, 11):
        again = made.start(step, saves=lambda _: False)
        assert (again.warnings, again.result) == ([], {**first.result, "ticks": again.result["ticks"]})


@pytest.fixture
def dear_light_copies(monkeypatch):
    for name, value in (("_LIGHT_SHARE", 0), ("_FREE_S", 0), ("_LONG_TURN_SHARE", 1e-9)):
        monkeypatch.setattr(saving, name, value)


def test_long_trial_after_short_ones_is_saved(task, dear_light_copies):
    made = task("shapes_sweeps.long_after_short")
    made.is_save_near = False
    made.start(saves=lambda _: False, stop=40, TRIALS="1")
    assert list(made.snapshots) == [40]
    assert made.start(40, TRIALS="1").result["value"] == made.run_plain(TRIALS="1")["value"]


@pytest.fixture
def long_turns(monkeypatch):
    plain = saving.Saver.note_unreachable

    def note_much_later(saver, loop):
        loop.unsaved_s -= 1e12
        plain(saver, loop)

    monkeypatch.setattr(saving.Saver, "note_unreachable", note_much_later)


def test_long_turn_without_its_copy_begins_again(task, dear_light_copies, long_turns):
    made = task("shapes_sweeps.long_after_short")
    made.is_save_near = False
    assert "a long turn" in made.start(saves=lambda step: step == 2).restart
    assert made.start(2, saves=lambda _: False, stop=50).restart is None
    assert made.start(50).result["value"] == made.run_plain()["value"]


def test_turn_that_no_start_would_copy_goes_on(task, long_turns):
    made = task("shapes_sweeps.probe_in_a_step")
    expected, first = made.run_plain()["value"], made.start()
    assert (first.restart, first.result.get("value")) == (None, expected)
    for step in 3, max(made.snapshots):
        again = made.start(step, saves=lambda _: False)
        assert (again.restart, again.result.get("value")) == (None, expected)


_LIBRARIES = {
    "callback": "def repeat(work, count):\n    while count:\n        work()\n        count -= 1",
    "helper": "def _once(job):\n    job()\n"
              "def repeat(work, count):\n    for _ in range(count):\n        _once(work)",
    "method": """
from __future__ import annotations
import functools
class Base:
    def go(self): self.__dict__.setdefault("done", 0)
class Engine(Base):
    def __init__(self, work): self.work = work
    @functools.lru_cache(None)
    def go(self, count: Unknown):
        '''A text
at the margin.'''
        super().go()
        for self.__turn in range(count):
            self.work()
        assert self._Engine__turn == count - 1
def repeat(work, count): Engine(work).go(count)
""",
    "comprehension": "def fit(job):\n    return job()\n"
                     "def repeat(work, count):\n    return [fit(work) for _ in range(count)]",
    "generator": "def _steps(train_step, count):\n    for _ in range(count):\n        yield train_step()\n"
                 "def repeat(work, count):\n    for _ in _steps(work, count):\n        pass",
    "small": "import types\ndef repeat(work, count):\n    job = types.SimpleNamespace(advance=work)\n"
             "    for _ in range(count):\n        job.advance()",
}


@pytest.mark.parametrize("kind", _LIBRARIES)
def test_loop_in_library_needs_one_start(task, tmp_path, monkeypatch, kind):
    (tmp_path / "site-packages").mkdir()
    padding = "" if kind == "small" else "\n#" * 50000
    (tmp_path / "site-packages" / "library_with_loop.py").write_text(_LIBRARIES[kind] + padding)
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    made = task("in_library")
    first = made.start(saves=lambda step: step == 20)
    assert (first.restart, first.warnings) == (None, [])
    assert made.start(20, saves=lambda _: False).result["value"] == made.run_plain()["value"]


def test_second_start_leaves_no_trace(task):
    made = task("shapes_sweeps.found_late")
    expected = made.run_plain()
    assert "sweeper.py" in made.start().restart
    assert made.start().result == expected
    assert os.listdir(made.work) == os.listdir(made.plain)
    assert [made.text(f"work.{each}") for each in ("out", "err")] == [made.text("plain.out"), "setup\n"]
    assert made.start(5).result["value"] == expected["value"]
