"""Generators, lasting iterators, loading processes, threads and clocks come back to their steps."""
import os
import time

import pytest
from test_shapes import begun, comes_back, needs

SHAPES = """generator_in_loop generator_by_next generator_in_slices generator_for_each_epoch
    generator_of_epochs generator_in_list generator_then_loop comprehension_of_models comprehension_of_steps
    engine_gradient without_autograd augmenting_workers persistent_augmenting_workers workers_ahead
    lasting_iterator lasting_workers lasting_workers_reset labels_from_the_model generator_in_field
    large_labels_from_the_epoch_before teacher_from_the_first_phase thread_prefetches thread_for_each_epoch
    thread_serves saves_in_the_background persistent_stream thread_drains_generator executor_prefetches
    steps_by_map lasting_workers_by_next labels_from_a_changing_model late_expressions
    expression_for_three_epochs expressions_share_a_generator zip_of_endless_loaders
    zip_of_endless_workers lasting_workers_and_late_optimizer logger_for_a_while
    lasting_workers_in_a_generator generator_labels_with_untrained_models
    generator_delegates_its_epochs lasting_workers_after_a_look cycle_behind_a_wrapper
    search_ends_by_exception""".split()


@pytest.mark.parametrize("shape", SHAPES)
def test_comes_back(task, shape):
    comes_back(task, f"shapes_loops.{shape}", repeated_steps=8, apart=99, early=(2, 11, 27))


@pytest.mark.parametrize("shape", ["generator_in_slices", "generator_in_list", "lasting_workers",
                                   "persistent_augmenting_workers", "thread_prefetches", "late_expressions",
                                   "expression_for_three_epochs"])
def test_comes_back_twice(task, shape):
    made = task(f"shapes_loops.{shape}")
    expected = made.run_plain()
    assert made.start(KILL="16").status != 0
    assert made.start(15, KILL="14").status != 0
    assert max(made.snapshots) > 20
    assert made.start(max(made.snapshots)).result["value"] == expected["value"]


@pytest.mark.parametrize("shape", ["generator_with_epochs", "generator_that_loads_ahead"])
def test_generator_comes_back_into_its_first_epoch(task, shape):
    comes_back(task, f"shapes_loops.{shape}", repeated_steps=8, apart=99, early=(2, 3, 5, 9, 10))


def test_generator_comes_back_to_its_last_step(task):
    made = task("shapes_loops.generator_fills_a_table")
    expected = made.run_plain()
    made.start(saves=lambda step: step == 36, stop=36)
    assert made.start(36).result.get("value") == expected["value"]


def test_head_gets_layers_that_no_light_copy_can_hold(task):
    made = task("shapes_loops.labels_from_a_model_that_grows_much")
    made.start(saves=lambda step: step == 25, KILL="29")
    again = made.start(25, saves=lambda _: False, KILL="7")
    assert (again.difference, again.warnings, again.is_verified) == (None, [], True)


def test_stream_that_shuffles_is_read_again(task):
    needs("datasets")
    made, expected, _ = begun(task, "shapes_loops.shuffled_stream")
    assert made.start(17).result["value"] == expected["value"]


def test_workers_go_on_from_their_snapshots(task, request):
    log = f"/dev/shm/onward-test-items-{os.getpid()}"  # onward puts no file back there.
    request.addfinalizer(lambda: os.remove(log))
    made, expected, _ = begun(task, "shapes_loops.long_epoch_of_workers", ITEM_S="0.03")
    again = made.start(32, ITEM_LOG=log)
    assert again.result["value"] == expected["value"]
    assert os.path.getsize(log) < 4 * 36


@pytest.mark.parametrize("shape", ["hidden_training", "hidden_loop_after_a_training"])
def test_hidden_loop_is_learned(task, shape):
    made = task(f"shapes_loops.{shape}")
    assert "shapes_loops.py" in made.start().restart
    assert made.start().warnings == []
    assert made.start(20).result["value"] == made.run_plain()["value"]


@pytest.mark.parametrize("shape, words", [("busy_thread", "the thread heart ("),
                                          ("persistent_stream_broken_off", "processes of a NoisyStream"),
                                          ("late_expression_of_two_streams", "rows changes"),
                                          ("filters_share_a_generator", "shared changes"),
                                          ("steps_without_loop", "outside of any loop"),
                                          ("steps_in_a_thread", "of its main thread")])
def test_is_named(task, shape, words):
    _, _, first = begun(task, f"shapes_loops.{shape}")
    assert [words in each for each in first.warnings] == [True]


def test_time_in_the_queue_does_not_count(task):
    made = task("shapes_loops.budget_of_time")
    first = made.start()
    before_s = time.monotonic()
    again = made.start(30, QUEUE_S="2")
    assert again.result["items"] < first.result["items"] + time.monotonic() - before_s - 2


def test_library_names_by_the_old_time_and_signs_by_the_true_one(task, tmp_path, monkeypatch):
    (tmp_path / "site-packages").mkdir()
    (tmp_path / "site-packages" / "library_with_clock.py").write_text("""
import calendar, datetime, time
def local_time(seconds):
    return time.localtime(seconds)
def sign():
    return min(time.time(), datetime.datetime.now(datetime.timezone.utc).timestamp(),
        *(calendar.timegm(each) + 1 for each in (time.gmtime(), datetime.datetime.utcnow().timetuple())))
""")
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    made = task("shapes_loops.clock_of_libraries")
    first = made.start()
    time.sleep(1.1)
    before_s = time.time()
    again = made.start(20)
    assert again.result["value"] == first.result["value"]
    assert again.result["items"] >= before_s


@pytest.mark.parametrize("shape, can_go_on", [
    ("shapes_loops.lasting_workers", True), ("shapes_loops.generator_in_loop", False),
    ("shapes_loops.generator_by_next", False), ("shapes_loops.generator_for_each_epoch", False),
    ("shapes_loops.search_ends_by_exception", True), ("shapes_loops.spins_behind_its_limit", False),
    ("shapes_loops.ends_by_a_flag", False), ("shapes_loops.trials_in_a_range", False)])
def test_only_a_loop_that_has_run_out_can_go_on(task, shape, can_go_on):
    made = task(shape)
    whole = made.start(saves=lambda _: False)
    assert (whole.last_step, whole.can_go_on, whole.warnings) == (whole.steps[-1], can_go_on, [])
    made.snapshots[whole.last_step] = whole.last
    assert made.start(whole.last_step).is_refused != can_go_on
