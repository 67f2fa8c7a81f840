"""Each shape comes back to several of its steps, and ends as it does without onward."""
import importlib
import os

import pytest

PLAIN = """epochs augmented loading_processes persistent_processes own_generator endless_shuffled opened_again
    generator_made_again sliced cycled prefetched two_loaders stream stateful_stream stateful_stream_ahead
    accumulating adversarial siblings phases folds odd_variables by_hand curriculum hidden_classes
    foreign_stream cycled_by_class timed kept_locals optimizer_for_each_weight
    compiled_and_accumulating""".split()
LIBRARIES = {"hugging_face": "transformers.trainer", "lightning": "lightning",
             "stateful_loader": "torchdata.stateful_dataloader", "packed": "torchdata.stateful_dataloader",
             "tensorboard": "torch.utils.tensorboard"}


def needs(module):
    pytest.importorskip(module.partition(".")[0])
    importlib.import_module(module)


def begun(task, shape, **variables):
    made = task(shape)
    expected, first = made.run_plain(**variables), made.start(**variables)
    assert first.result == expected, made.text("work.err")
    return made, expected, first


def comes_back(task, shape, repeated_steps=6, apart=9, early=(2, 10, 11, 20)):
    made, expected, first = begun(task, shape)
    assert first.warnings == []
    assert len(made.snapshots) >= max(1, len(first.steps) - 3)
    steps = sorted(made.snapshots)
    for step in sorted({*steps[::-1][::apart], *early} & {*steps}, reverse=True):
        again = made.start(step, saves=lambda _: False)
        assert (again.difference, again.warnings) == (None, []), step
        assert again.result.get("value") == expected["value"], (step, made.text("work.err"))
        assert again.steps == first.steps[step:]
        most_ticks = expected["ticks"] - step + repeated_steps
        assert again.result["ticks"] <= most_ticks or not expected["ticks"], step


@pytest.mark.parametrize("shape", [*PLAIN, *LIBRARIES])
def test_comes_back(task, shape):
    needs(LIBRARIES.get(shape, "torch"))
    comes_back(task, shape)


@pytest.mark.parametrize(
    "shape", ["epochs", "opened_again", "sliced", "phases", "odd_variables", "prefetched"]
)
def test_comes_back_from_a_restored_start(task, shape):
    made = task(shape)
    expected = made.run_plain()
    assert made.start(KILL="16").status != 0
    assert made.start(15, KILL="12").status != 0
    assert max(made.snapshots) > 20
    assert made.start(max(made.snapshots)).result["value"] == expected["value"]


@pytest.mark.parametrize(
    "shape", ["long_loader", "stateful_stream", "stateful_stream_ahead", "stateful_loader"]
)
def test_loads_no_skipped_batch(task, shape):
    needs(LIBRARIES.get(shape, "torch"))
    made, expected, _ = begun(task, shape)
    assert made.start(30).result["items"] <= 4 * (6 + 4)
    if shape == "long_loader":
        assert made.start(30, is_careful=True).result["items"] == expected["items"]


def test_optimizer_that_a_restore_makes_shows_its_updates(task):
    made, expected, first = begun(task, "optimizer_after_the_first_gradients")
    again = made.start(20)
    assert (again.difference, again.steps) == (None, first.steps[20:])
    assert again.result["value"] == expected["value"]


def test_time_goes_on_after_a_slower_setup(task):
    made, expected, _ = begun(task, "timed")
    assert made.start(20, SETUP_S="0.3").result["value"] == expected["value"]


def test_last_step_before_a_break_counts(task):
    assert task("broken_off").start().steps == [1, 2, 3, 4, 5]


def test_compiler_sees_the_code_as_written(task):
    made, expected, _ = begun(task, "compiled")
    assert made.start(7).result["value"] == expected["value"]


def test_files_and_output_have_each_line_once(task):
    made = task("writing")
    expected = made.run_plain()
    made.start(saves=lambda step: step == 17, KILL="24")
    assert made.start(17).result["value"] == expected["value"]
    assert made.text("work.out") == made.text("plain.out")


@pytest.mark.parametrize("kills", [["24"], ["18"], ["24", "8"], ["24", "11"]])
def test_output_into_a_pipe_has_each_line_once(task, kills):
    """The second start may be killed in the same step as the first, or in a later one."""
    made, (reading, writing) = task("writing"), os.pipe()
    made.run_plain()
    assert made.start(saves=lambda step: step == 17, KILL=kills[0], PIPE=str(writing)).status != 0
    for kill in kills[1:]:
        assert made.start(17, saves=lambda _: False, KILL=kill, PIPE=str(writing)).status != 0
    assert made.start(17, PIPE=str(writing)).warnings == []
    os.close(writing)
    with open(reading) as pipe:
        assert pipe.read() == made.text("plain.out")


def test_mlflow_has_one_run(task):
    needs("mlflow.tracking.fluent")
    made = task("mlflow_run")
    expected = made.run_plain()
    made.start(saves=lambda step: step == 17, KILL="24")
    assert made.start(17).result.get("value") == expected["value"], made.text("work.err")


def test_wandb_has_one_run(task):
    needs("wandb")
    made = task("wandb_run")
    assert made.start().result["value"] == made.start(17).result["value"] != made.run_plain()["value"]


def test_script_without_seed(task):
    made = task("unseeded")
    first, again = made.start(), made.start(20)
    assert (again.difference, again.warnings) == (None, [])
    assert again.result["value"] == first.result["value"] != made.run_plain()["value"]


def test_hidden_state_is_named_and_found_out(task):
    made, _, first = begun(task, "hidden_state")
    assert len(first.warnings) == 1 and "digest changes, and onward cannot copy" in first.warnings[0]
    assert made.start(20).is_refused
    # An earlier release did not save what a copy lacks.
    made.snapshots[20] = made.snapshots[20].replace(b'"lacks":', b'"_____":')
    assert "does not repeat step 21: its loss" in made.start(20).difference


def test_object_that_cannot_be_made_is_named(task):
    made, _, _ = begun(task, "late_handle")
    again = made.start(20)
    assert again.is_refused and "has a __main__.Handle" in again.difference


def test_keep_and_ignore(task):
    made, expected, first = begun(task, "hidden_state", KEEP="1")
    assert first.warnings == []
    assert made.start(20, KEEP="1").result["value"] == expected["value"]


def test_constants_are_written_once(task):
    made, expected, _ = begun(task, "frozen")
    assert max(map(len, made.snapshots.values())) < 200_000
    assert [each.stat().st_size for each in (made.run / "ckpt" / "frozen").iterdir()] == [50000 * 4 * 4 + 4]
    assert made.start(20, OTHER_TABLE="1").result["value"] == expected["value"]


def test_loop_in_coroutine_is_refused(task):
    made, _, first = begun(task, "in_coroutine")
    assert "cannot follow the training loop in steps" in first.warnings[0]
    assert not made.snapshots


def test_loop_in_library_is_learned(task, tmp_path, monkeypatch):
    (tmp_path / "site-packages").mkdir()
    (tmp_path / "site-packages" / "library_with_loop.py").write_text(
        "def repeat(work, count):\n    for _ in range(count):\n        [work][0]()\n")
    monkeypatch.syspath_prepend(tmp_path / "site-packages")
    made = task("in_library")
    assert "library_with_loop.py" in made.start().restart
    assert made.start().restart is None
    assert made.start(20).result["value"] == made.run_plain()["value"]


def test_traceback_shows_the_script_alone(task):
    made = task("raising")
    assert made.start().status != 0
    lines = made.text("work.err").splitlines()
    assert ["shapes.py" in each for each in lines if each.startswith("  File")] == [True, True, True]
    assert "    print(1 / (2 - step))" in lines and lines[-1].startswith("ZeroDivisionError")
