"""Loading processes come back with their random numbers and their shared memory.

FORMS="WORD...,WORD..." tries other forms of shapes_workers.py, and RESTORED="N..." other steps.
"""
import os
import sys
import types

import pytest
from test_shapes import needs

FORMS = os.environ.get("FORMS", """persistent stream array,persistent segment late counts,tensor endless,
    torchdata persistent tensor late,torchdata state persistent view counts""")


def comes_back(task, form, steps):
    """Each restore but the first loads a copy that a restored process has made."""
    needs("torchdata.stateful_dataloader" if "torchdata" in form else "torch")
    made = task("shapes_workers.loading")
    expected, first = made.run_plain(FORM=form), made.start(FORM=form, saves=steps.__contains__)
    assert (first.result, first.warnings) == (expected, []), made.text("work.err")
    for step in steps:
        again = made.start(step, FORM=form, saves=steps.__contains__)
        assert (again.difference, again.warnings) == (None, []), (step, made.text("work.err"))
        assert again.result.get("value") == expected["value"], (step, made.text("work.err"))


@pytest.mark.parametrize("form", [each.strip() for each in FORMS.split(",")])
def test_comes_back(task, form):
    comes_back(task, form, [int(each) for each in os.environ.get("RESTORED", "16 21").split()])


def test_worker_leaves_the_garbage_of_its_rank_alone(task):
    made = task("shapes_workers.collecting")
    assert made.start().status == 0, made.text("work.err")


def test_process_that_is_no_fork_needs_no_path_to_onward(task, monkeypatch):
    monkeypatch.delenv("PYTHONPATH", raising=False)
    monkeypatch.setattr(sys, "path", [each for each in sys.path if not os.path.isdir(f"{each}/onward")])
    comes_back(task, "forkserver persistent array", [16])


def test_worker_goes_back_behind_its_own_snapshot():
    """A worker takes snapshots by the clock, so one may precede the restore of an older one."""
    from onward._script.data import worker

    def in_worker(worker_id, data_queue, persistent_workers):
        dataset = types.SimpleNamespace(recent=[])
        own = worker._Worker(types.SimpleNamespace(dataset=dataset, collate_fn=None))
        dataset.recent = [7]
        assert own._take_snapshot()
        own._load(None)
        return dataset.recent

    assert in_worker(0, None, True) == []
