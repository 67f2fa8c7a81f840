"""Three runs of a sweep rewrite one table at the same time, through kills and stops. No row is lost.

ONWARD_TEST_SWEEPS says how many sweeps are generated.
"""
import json
import multiprocessing
import os
import random

import pytest
from conftest import Task


def strike_twice(made, draw, variables):
    step = 0
    for _ in range(2):
        saved = draw.randrange(step + 2, step + 9)
        made.start(step, lambda each: each == saved, stop=saved * (draw.random() < 0.4),
                   KILL=str(saved - step + draw.randrange(5, 9)), **variables)
        step = saved
    last = made.start(step, lambda _: False, **variables)
    assert (last.difference, last.failure, last.status) == (None, None, 0), made.text("work.err")
    assert last.doubts == []


@pytest.mark.parametrize("seed", range(int(os.environ.get("ONWARD_TEST_SWEEPS", 3))))
def test_no_row_is_lost(tmp_path, seed):
    draw, form = random.Random(seed), ("rewritten", "replaced", "locked")[seed % 3]
    tasks = [Task(tmp_path / str(run), "shapes_doubts.run_of_sweep") for run in range(3)]
    runs = []
    for folder in (tasks[0].plain, tasks[0].work):
        (folder / "table.json").write_text('{"older": 0}')
    for run, made in enumerate(tasks):
        made.plain, made.work = tasks[0].plain, tasks[0].work
        variables = {"RUN": str(run), "FORM": form, "EVERY": str(draw.randrange(2, 7))}
        made.run_plain(**variables)
        made._result = lambda _: {}  # The runs share that file.
        runs.append(multiprocessing.Process(
            target=strike_twice, args=(made, random.Random(draw.random()), variables)))
    for each in runs:
        each.start()
    assert [each.join() or each.exitcode for each in runs] == [0, 0, 0]
    assert json.loads(tasks[0].text("work/table.json")) == json.loads(tasks[0].text("plain/table.json"))
