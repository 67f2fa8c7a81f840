"""Composed scripts are struck twice at random steps. Each ends as its undisturbed run, or was warned of.

ONWARD_TEST_SEEDS=FIRST:END chooses the scripts, and `python composer.py SEED` prints one.
"""
import os
import random

import h5py  # noqa: F401  (The forks share these imports.)
import pandas  # noqa: F401
import pytest
import shapes_loops  # noqa: F401
from composer import compose


@pytest.mark.parametrize("seed", range(*map(int, os.environ.get("ONWARD_TEST_SEEDS", "0:40").split(":"))))
def test_ends_equal_or_was_warned_of(task, tmp_path, seed):
    source, kinds, may_be_named = compose(seed)
    (tmp_path / "composed.py").write_text(source)
    made, draw = task(f"{tmp_path}/composed.run"), random.Random(seed)
    expected = made.run_plain()
    saved = draw.randrange(2, 11)
    story = f"{' '.join(kinds)}, saved at {saved}"
    first = made.start(saves=lambda step: step >= saved and not made.snapshots, KILL=str(saved + 7))
    assert first.restart is None and made.snapshots, (story, made.text("work.err"))
    if first.warnings:
        assert may_be_named, (story, first.warnings)
        return
    restored, saved = max(made.snapshots), draw.randrange(saved + 1, 17)
    story += f" and {saved}"
    second = made.start(restored, lambda step: step >= saved and len(made.snapshots) < 2,
                        KILL=str(draw.randrange(saved - restored + 7, 30)))
    last = made.start(max(made.snapshots), lambda _: False)
    for each in (second, last):
        assert (each.difference, each.warnings) == (None, []), story
    assert last.result.get("value") == expected["value"], (story, made.text("work.err"))
