"""A restore is right, or onward refuses it (doc/developers/check.md, "Doubts")."""
import json
import os
import time

import pytest
from onward._script import member
from test_shapes import begun, needs

ACCEPTED = {"is_unchecked": True}


def never(_step):
    return False


def begin_by_person(made):
    """As the launcher does, unless it restarts the task by itself."""
    folder = made.run / "first-versions"
    if folder.exists():
        folder.rename(made.run / f"versions.{time.time()}")
    folder.mkdir()
    (folder / "begun").symlink_to("1")


def comes_back(task, shape, steps, **variables):
    made, expected, first = begun(task, f"shapes_doubts.{shape}", **variables)
    assert first.warnings == [], "\n".join(first.warnings)
    for step in steps:
        again = made.start(step, never, **variables)
        assert (again.difference, again.warnings) == (None, []), step
        assert again.result.get("value") == expected["value"], made.text("work.err")


@pytest.mark.parametrize("form", ["fork", "queue", "subclass", "forkserver"])
def test_child_process_comes_back(task, form):
    comes_back(task, "environment", [20] if form == "forkserver" else [2, 20, 30], FORM=form)


def test_actors_without_a_variable_come_back(task):
    comes_back(task, "actors", [2, 20])


@pytest.mark.parametrize("form", ["endless", "finite", "thread"])
def test_processes_that_only_fill_queues_come_back(task, form):
    comes_back(task, "producers", [2, 21], FORM=form)


@pytest.mark.parametrize("form", ["shared", "other_thread"])
def test_producers_whose_items_cannot_be_taken_again_are_refused(task, form):
    made = task("shapes_doubts.producers")
    first = made.start(saves=lambda step: step == 5, FORM=form)
    assert first.unsaved and all("is a running child process" in each for each in first.unsaved)
    assert made.start(5, never, FORM=form).is_refused


def test_environments_of_gymnasium_come_back(task):
    needs("gymnasium")
    comes_back(task, "vector_environments", [3, 30])


def test_exit_handlers_come_back(task):
    comes_back(task, "exit_handlers", [3, 5, 11])


LIBRARY_WITH_REPORTS = """
import atexit, threading
written, worker = [], None
class Report:
    def __init__(self):
        self.steps = []
        atexit.register(self.write)
    def write(self):
        written.append(str(self.steps))
def write(text):
    written.append(text)
def sign(text):
    atexit.register(write, text)
def use():
    global worker
    if not worker:
        worker = threading.Thread(target=lambda: written.append("worker"))
        atexit.register(worker.run)
        atexit.register(write, "used")
"""


def test_exit_handlers_of_a_library_come_back(task, tmp_path, monkeypatch):
    (tmp_path / "site-packages").mkdir()
    (tmp_path / "site-packages" / "library_with_reports.py").write_text(LIBRARY_WITH_REPORTS)
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    comes_back(task, "exit_handlers_of_library", [5])


@pytest.mark.parametrize("form", ["small", "large", "unfilled"])
def test_restart_computes_with_no_other_constant(task, form):
    made, expected, _ = begun(task, "shapes_doubts.held_out", FORM=form, TARGET="1")
    again = next(each for each in (made.start(5, never, FORM=form, TARGET="2") for _ in range(2))
                 if not each.restart)
    if form == "large":
        assert again.is_refused and "targets has other values" in again.difference
        begin_by_person(made)
        assert made.start(5, never, FORM=form, TARGET="2").result["value"][1] == "2.0"
    else:
        assert (again.difference, again.result["value"]) == (None, expected["value"])


@pytest.mark.parametrize("targets, wanted", [("22", "2.0"), ("23", "1.0")], ids=["edited", "drawn"])
def test_resume_takes_a_small_constant_only_if_it_repeats(task, targets, wanted):
    made, _, _ = begun(task, "shapes_doubts.held_out", FORM="small", TARGET="1")
    begin_by_person(made)
    again = next(each for each in (made.start(5, never, FORM="small", TARGET=target) for target in targets)
                 if not each.restart)
    assert (again.difference, again.result["value"][1]) == (None, wanted)


def test_restart_refuses_a_changed_input_among_many(task, tmp_path):
    made = task("shapes_doubts.many_inputs")
    os.mkdir(tmp_path / "data")
    for number in range(300):
        (tmp_path / "data" / str(number)).write_text("1")
    blanks = " " * 200_000  # Samples of the file would miss its middle.
    (tmp_path / "data" / "299").write_text(f"{blanks}1{blanks}")
    time.sleep(0.02)  # The times of files are coarse.
    begin_by_person(made)
    first = made.start()
    (made.run / "first-versions" / "restarted").symlink_to("1")
    (tmp_path / "data" / "299").write_text(f"{blanks}2{blanks}")
    assert made.start(9, never).failure and "data/299 has changed since" in made.text("work.err")
    (tmp_path / "data" / "299").write_text(f"{blanks}1{blanks}")
    assert made.start(9, never).result["value"] == first.result["value"]


def test_input_that_is_away_fails_the_repeated_setup(task, tmp_path):
    """That is the launcher's evidence of an outage, also if no step is left to repeat."""
    made = task("shapes_doubts.input_of_each_step")
    (tmp_path / "scale").write_text("1")
    time.sleep(0.02)
    begin_by_person(made)
    assert made.start().failure
    (made.run / "first-versions" / "restarted").symlink_to("1")
    assert made.start(max(made.snapshots), never).failure[0] == member.IN_REPEATED_SETUP


def test_helpers_are_no_reason_to_refuse(task):
    comes_back(task, "helpers", [5])


def test_variable_that_is_never_read_again_is_no_reason_to_refuse(task):
    comes_back(task, "leftover", [5])


@pytest.mark.parametrize("shape, form, words", [
    ("leftover", "kept", "kept changes"),
    ("environment", "count", "within a `for` loop of serve_by_count"),
    ("environment", "ahead", "has not read its last answer"),
    ("helpers", "pipe", "server is a running child"),
    ("helpers", "socket", "server is a running child"),
    ("helpers", "file", "uploader is a running child"),
    ("helpers", "thread", "keeps running beside the training")])
def test_incomplete_copy_is_refused(task, shape, form, words):
    made = task(f"shapes_doubts.{shape}")
    first = made.start(saves=lambda step: step == 5, FORM=form)
    assert [words in each and "ONWARD_UNCHECKED=1" in each for each in first.unsaved] == [True], first.unsaved
    files = {each: each.is_dir() or each.read_bytes() for each in made.work.rglob("*")}
    again = made.start(5, never, FORM=form)
    assert again.is_refused and words in again.difference
    assert files == {each: each.is_dir() or each.read_bytes() for each in made.work.rglob("*")}
    assert made.start(5, never, facts=ACCEPTED, FORM=form).status == 0


def test_copies_wait_for_a_background_job(task):
    made, expected, first = begun(task, "shapes_doubts.background_job")
    assert (first.warnings, sorted(made.snapshots)) == ([], [2, 3, 8, 9, 10, 11, 12])
    assert made.start(9).result["value"] == expected["value"]


def stop_and_edit(task, **variables):
    made = task("shapes_doubts.edited")
    begin_by_person(made)
    made.start(saves=never, stop=15, **variables)
    begin_by_person(made)
    return made


@pytest.mark.parametrize("late", [{}, {"LATE": "1"}])
@pytest.mark.parametrize("form", ["none", "step", "cosine", "warm", "chain", "hand"])
def test_edited_rate_takes_effect(task, form, late):
    made, done = stop_and_edit(task, FORM=form, **late), 15 - 3 * len(late)
    old, new = (made.run_plain(FORM=form, RATE=rate, **late)["value"] for rate in ("0.01", "0.002"))
    for step in (15, 15, 25):  # A failure follows, before the next copy or behind it.
        again = made.start(step, lambda each: each == 25, FORM=form, RATE="0.002", **late)
        assert (again.difference, again.result.get("value")) == (None, old[:done] + new[done:]), step
        assert json.loads(made.text("work/config.json")) == {"rate": 0.002}
        assert made.text("work/log").startswith("rate 0.01\n") and made.text("work/log").count("\n") == 37
    assert again.warnings == []


def test_restart_keeps_the_files_of_the_first_setup(task):
    made = task("shapes_doubts.edited")
    begin_by_person(made)
    made.start(saves=never, stop=15)
    made.start(15, never, RATE="0.002")
    assert json.loads(made.text("work/config.json")) == {"rate": 0.01}


@pytest.mark.parametrize("edit, words", [({"BATCH": "2"}, "batch_size is 2, and was 4"),
                                         ({"SCALE": "2"}, "its loss is"),
                                         ({"FORM": "own", "RATE": "0.002"}, "that edit has no effect")])
def test_edit_that_cannot_take_effect_is_refused(task, edit, words):
    made = stop_and_edit(task, FORM=edit.get("FORM", "none"))
    again = next(each for each in (made.start(15, never, **edit) for _ in range(3)) if not each.restart)
    assert again.is_refused and words in again.difference
    assert made.start(15, lambda step: step == 25, facts=ACCEPTED, **edit).status == 0
    later = made.start(25, never, **edit)
    assert (later.difference, later.restart, later.warnings) == (None, None, [])


def test_restart_finds_the_listings_of_the_first_start(task, tmp_path):
    def add(numbers):
        time.sleep(0.02)  # The times of files are coarse.
        for number in numbers:
            (tmp_path / "data" / str(number)).touch()

    made = task("shapes_doubts.listed")
    os.mkdir(tmp_path / "data")
    add(range(30))
    begin_by_person(made)
    first = made.start()
    add(range(30, 40))
    (made.run / "first-versions" / "restarted").symlink_to("1")
    again = made.start(9, never)
    assert (again.difference, again.warnings) == (None, [])
    assert again.result["value"] == [first.result["value"][0], "40"]  # A listing behind the setup is live.
    begin_by_person(made)
    assert "len(names) is 40, and was 30" in made.start(9, never).difference
