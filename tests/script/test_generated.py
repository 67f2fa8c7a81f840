"""Composed scripts are killed or stopped twice, at random steps. Each ends as it should, or was warned of.

ONWARD_TEST_SEEDS=FIRST:END chooses the scripts, and `python composer.py SEED` prints one.
"""
import os
import random
import shutil

import h5py  # noqa: F401  (The forks share these imports.)
import pandas  # noqa: F401
import pytest
import shapes_loops  # noqa: F401
from composer import compose


def strike(made, draw, restored, saved):
    """Saves that step, or the next one that can be saved. A stop or a kill then ends the start."""
    known, stops = len(made.snapshots), draw.random() < 0.5
    outcome = made.start(restored, lambda step: step >= saved and len(made.snapshots) == known,
                         stop=saved * stops, KILL=str(saved - restored + draw.randrange(8, 12)))
    outcome.story = f", {'stopped' if stops else 'saved'} at {saved}"
    return outcome


@pytest.mark.parametrize("seed", range(*map(int, os.environ.get("ONWARD_TEST_SEEDS", "0:30").split(":"))))
def test_ends_equal_or_was_warned_of(task, tmp_path, seed):
    source, kinds, may_be_named = compose(seed)
    (tmp_path / "composed.py").write_text(source)
    # With the composer's own numbers, the kind of loop would decide the step of the first strike.
    made, draw = task(f"{tmp_path}/composed.run"), random.Random(f"strikes of {seed}")
    expected = made.run_plain()
    first = strike(made, draw, 0, draw.randrange(2, 11))
    story = " ".join(kinds) + first.story
    assert first.restart is None and made.snapshots, (story, made.text("work.err"))
    if first.warnings:
        assert may_be_named, (story, first.warnings)
        return
    second = strike(made, draw, max(made.snapshots), draw.randrange(max(made.snapshots) + 1, 18))
    story += second.story
    last = made.start(max(made.snapshots), lambda _: False)
    for each in (second, last):
        assert (each.difference, each.failure, each.warnings) == (None, None, []), story
    assert last.result.get("value") == expected["value"], (story, made.text("work.err"))
    if last.last and last.can_go_on:  # The code behind the loop runs again, from the last checkpoint.
        made.snapshots[last.last_step] = last.last
        (made.run / "ckpt" / f"step-{last.last_step:08}.h5").touch()
        again = made.start(last.last_step)
        assert (again.difference, again.failure, again.warnings, again.steps) == (None, None, [], []), story
        assert again.result.get("value") == expected["value"], (story, made.text("work.err"))
    shutil.rmtree(tmp_path)  # Thousands of run directories would fill a small disk.
