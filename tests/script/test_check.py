"""The check of a restore ends a task only on proof, and also checks a resume (doc/developers/check.md)."""
import importlib
import os
import struct

import pytest

from onward._script import member
from onward._script.check import written
from onward._variables import restore


def never(_step):
    return False


def test_unknown_loss_is_not_compared(task):
    made = task("shapes_check.loss_is_seen_twice")
    first, again = made.start(HIDDEN="graph"), made.start(20, never, HIDDEN="graph")
    assert (again.difference, again.warnings, again.result["value"]) == (None, [], first.result["value"])


@pytest.mark.parametrize("shape, lost", [("unseeded_data", "batches, losses, weights after"),
                                         ("noisy_gradients", "compare weights after")])
def test_script_is_held_to_its_own_first_step(task, shape, lost):
    made = task(f"shapes_check.{shape}")
    made.start()
    assert "whether it varies by itself" in made.start(10, never).restart
    again = made.start(10, never)
    assert (again.difference, again.status, again.is_verified) == (None, 0, True)
    assert [lost in each for each in again.warnings] == [True]


@pytest.mark.parametrize("change, words", [({"DECAY": "2"}, "weight_decay of parameter group 1 is 2.0"),
                                           ({"SHRINK": "0.99"}, "its weights"),
                                           ({"ORDER": "chance"}, "samples has other values")])
def test_other_setup_is_no_noise(task, change, words):
    made = task("shapes_check.configured")
    made.start()
    again = next(each for each in (made.start(10, never, **change) for _ in range(3)) if not each.restart)
    assert again.is_refused and words in again.difference


def test_other_platform_may_have_other_bits(task):
    made = task("shapes_check.configured")
    made.start()
    again = made.start(10, never, SHRINK="0.999999", THREADS="2")
    assert (again.difference, again.restart, again.status) == (None, None, 0)


def test_noisy_script_is_held_to_its_first_repeated_loss(task):
    made = task("shapes_check.noisy_gradients")
    made.start(HIDDEN="loss")
    assert made.start(20, never, HIDDEN="loss").restart
    attempts = [made.start(20, never, is_careful, HIDDEN="loss") for is_careful in (False, True)]
    assert [each.is_proof for each in attempts] == [False, True]
    assert "step 21: its loss" in attempts[1].difference


def test_attempts_that_disagree_prove_nothing(task):
    made = task("shapes_check.varies_later")
    made.start()
    attempts = [made.start(8, never, is_careful) for is_careful in (False, True, True, False)]
    assert [bool(each.difference) for each in attempts] == [True, True, False, False]
    assert not any(each.is_proof for each in attempts)
    assert ["varies by itself" in each for each in attempts[2].warnings] == [True]


def test_steps_of_another_history_are_not_compared(task):
    made = task("shapes_check.varies_later")
    made.start()
    made.start(8, lambda step: step == 14, facts={"is_unchecked": True}, KILL="8")
    again = made.start(14, never)
    assert (again.difference, again.warnings, again.status) == (None, [], 0)


def listing(folder):
    return {each.name: each.read_bytes() for each in folder.iterdir()}


@pytest.mark.parametrize("stop", [20, 34, 36])
def test_witness_steps_have_no_effect(task, stop):
    made = task("shapes_check.ordinary")
    expected, first = made.run_plain(), made.start(saves=never, stop=stop)
    assert first.steps[-1] == stop == len(made.text("work.out").splitlines())
    assert sorted(listing(made.work)) == sorted(["log.csv", *(f"step-{each + 1}.pt" for each in range(stop))])
    assert made.text("work/log.csv").count("\n") == stop + 1
    again = made.start(stop, never)
    assert (again.difference, again.warnings, again.result["value"]) == (None, [], expected["value"])
    assert [int(line.split()[6]) for line in made.text("work.out").splitlines()] == list(range(1, 37))
    assert again.lacks_witness == (stop == 36)


@pytest.mark.parametrize("shape, where, words", [("ordinary", "loss", "step 21: its loss"),
                                                 ("ordinary", "state", "step 21: its weights"),
                                                 ("by_hand", "weights", "step 21: its weights")])
def test_resume_is_checked(task, shape, where, words):
    made = task(f"shapes_check.{shape}")
    made.start(saves=never, stop=20, HIDDEN=where)
    attempts = [made.start(20, never, is_careful, HIDDEN=where) for is_careful in (False, True)]
    assert [(words in each.difference, each.is_proof) for each in attempts] == [(True, False), (True, True)]


@pytest.mark.parametrize("where, name", [("output", "standard output"), ("file", "log.csv")])
def test_other_writing_is_a_warning(task, where, name):
    made = task("shapes_check.ordinary")
    made.start(saves=never, stop=20, HIDDEN=where)
    again = made.start(20, never, HIDDEN=where)
    assert (again.difference, again.status) == (None, 0)
    assert [f"{name} lacks the line" in each for each in again.warnings] == [True]


def test_resume_with_a_new_log_misses_no_line(task):
    made = task("shapes_check.ordinary")
    made.start(saves=never, stop=20)
    (made.work.parent / "work.out").write_text("")
    again = made.start(20, never)
    assert (again.difference, again.status, again.warnings) == (None, 0, [])


def test_stop_among_the_witness_steps_of_a_stop(task):
    made = task("shapes_check.ordinary")
    expected = made.run_plain()
    made.start(saves=never, stop=20)
    outcomes = [made.start(20, never, stop=21), made.start(21, never)]
    assert [(each.difference, each.warnings) for each in outcomes] == [(None, [])] * 2
    assert outcomes[1].result["value"] == expected["value"]
    assert len(made.text("work.out").splitlines()) == 36


@pytest.mark.parametrize("one, other, is_same", [
    ("iter 20: loss 2.5, time 31.02ms, mfu 3.10%", "iter 20: loss 2.5, time 29.90ms, mfu 3.21%", True),
    ("iter 20: loss 2.5, time 31.02ms", "iter 20: loss 2.6, time 31.02ms", False),
    ("|    fps | 1532 |", "|    fps | 98 |", True),
    ("2027-01-01 01:02:03,456 INFO 812 tokens/s", "2027-01-02 11:02:59,001 INFO 790 tokens/s", True),
    ('{"n": 3, "runtime": 1.5, "x": 1798759717}', '{"n": 3, "runtime": 2, "x": 1798759718}', True),
    ("[3] eta: 0:01:02 data: 0.0021 max mem: 5120", "[3] eta: 1:00:00 data: 0.3 max mem: 9", True),
    ("lr: 1e-05", "lr: 2e-05", False),
    ("7 0.25", "8 0.25", False),
    ("7 0.25 11", "7 0.25 12", True),
])
def test_measurements_are_no_difference(one, other, is_same):
    assert (written._find_missing(f"{one}\n", f"{other}\n", "", False, True) is None) == is_same


def test_bare_number_counts_in_steps_that_read_no_clock(task):
    made = task("shapes_check.by_hand")
    made.start(saves=never, stop=20, HIDDEN="output")
    again = made.start(20, never, HIDDEN="output")
    assert ['lacks the line "20 16"' in each for each in again.warnings + again.doubts] == [True, True]


def test_journal_of_an_earlier_release_is_compared(task):
    made = task("shapes_check.ordinary")
    made.start(saves=lambda step: step == 20, HIDDEN="loss")
    records = (made.run / "script" / "journal.0").read_bytes()
    (made.run / "script" / "journal.0").unlink()
    records = b"".join(each for each, in struct.iter_unpack("48s16x", records))
    (made.run / "script" / "steps.0").write_bytes(records)
    made.snapshots[20] = made.snapshots[20].replace(b'"history":', b'"unknown":')
    assert "step 21: its loss" in made.start(20, HIDDEN="loss").difference


def test_error_below_a_hook_is_not_placed_in_onward(task):
    _, text = task("shapes_check.backward_raises").start().failure
    assert text.startswith("the script raises RuntimeError in ") and "/shapes_check.py:" in text


def test_error_in_a_restore_is_told_as_such(task, monkeypatch):
    made = task("shapes_check.ordinary")
    made.start(HIDDEN="raises")
    stage, text = made.start(20, never, HIDDEN="raises").failure
    assert stage == member.IN_RESTORE and text.startswith("the script raises KeyError in ")
    monkeypatch.setattr(restore.Restore, "load_memories", lambda *_: os.stat(object()))
    stage, text = made.start(20, never).failure
    assert stage == member.IN_RESTORE and text.startswith("loading raises TypeError")


def test_trackers_miss_witness_steps_and_get_the_steps_after_a_rewind(task):
    pytest.importorskip("mlflow")
    importlib.import_module("mlflow.tracking.fluent")
    made = task("shapes_check.tracked")
    made.start(stop=8)
    assert len(next(made.work.glob("mlruns/*/*/metrics/old")).read_text().splitlines()) == 8
    made.start(6, never, facts={"rewound": 2}, METRIC="new", KILL="4")
    made.start(6, never, facts={"rewound": 2}, METRIC="new")
    values = next(made.work.glob("mlruns/*/*/metrics/new")).read_text().split()
    assert values[2::3] == "7 8 9 10 11 12".split()
