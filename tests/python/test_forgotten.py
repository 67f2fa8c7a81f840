"""A loop has the result of an undisturbed run, whatever task.keep() leaves out and task.once() changes."""
import collections
import copy
import hashlib
import itertools
import os
import pathlib
import random
import sys
import types
import weakref

import pytest

import onward

torch = pytest.importorskip("torch", "2.0")
nn = torch.nn

sys.path.append(str(pathlib.Path(__file__).parents[1] / "mpi" / "python"))
import python_forgetful  # noqa: E402

FIRST, END = map(int, os.environ.get("ONWARD_TEST_SEEDS", "0:4").split(":"))


@pytest.mark.parametrize("seed", range(FIRST, END))
def test_generated_loops_that_forget_a_part_of_keep(start, monkeypatch, tmp_path, seed):
    def run(forgets, **script):
        module = types.ModuleType("generated")
        module.__file__, module.task = str(tmp_path / "generated.py"), start(**script)
        monkeypatch.setitem(sys.modules, "generated", module)
        exec(compile(python_forgetful.compose(seed, forgets), module.__file__, "exec"), vars(module))
        assert not module.task.script.warnings
        return module.result, module.task.script

    expected, _ = run(False)
    result, script = run(True)
    assert result == expected
    for step in random.Random(seed).sample(sorted(script.states), 3):
        result, later = run(True, arrival=script.states[step], is_stored=True, losses=[1])
        assert result == expected, f"from step {step}"
        assert run(True, arrival=later.states[max(later.states)])[0] == expected, f"twice, from step {step}"


class Tracker:
    def __init__(self):
        self.best, self.log = 0, None

    def note(self, score):
        global stale
        self.best, stale = max(self.best, score), stale + (score <= self.best)


stale = 0


def with_work_once(task, folder):
    global stale
    torch.manual_seed(0)
    model, tracker, table = nn.Linear(200, 100), Tracker(), {}
    optimizer = torch.optim.SGD(model.parameters(), lr=1)
    plateau = torch.optim.lr_scheduler.ReduceLROnPlateau(optimizer, "max", patience=0)
    stale, best, snapshot, history = 0, 0, None, []
    task.keep(model=model, optimizer=optimizer, best=best)
    task.once(lambda: table.update(scores=[5, 9, 6, 7]))
    for epoch in task.epochs(4):
        for _ in task.steps(range(2)):
            model.bias.data += optimizer.param_groups[0]["lr"]

        def validate():
            nonlocal best, snapshot
            score = table["scores"][epoch]
            tracker.log = tracker.log or open(folder / "log", "a")
            tracker.note(score)
            plateau.step(score)
            history.append({"epoch": epoch})
            if score > best:
                best, snapshot = score, copy.deepcopy(model)
            elif epoch == 2:
                model.load_state_dict(snapshot.state_dict())
        task.once(validate)
    if tracker.log:
        tracker.log.close()
    return best, tracker.best, stale, history, snapshot.bias.tolist(), model.bias.tolist(), bool(tracker.log)


def test_all_workers_get_what_once_changes(start, tmp_path):
    first = start(directory=tmp_path)
    *expected, has_log = with_work_once(first, tmp_path)
    assert expected[:3] == [9, 9, 2] and has_log
    other = start(directory=tmp_path, messages=list(first.script.sent))
    first_files = len(list((tmp_path / "once").iterdir()))
    assert first_files == 3  # one from before the loop, and the two that may still be read
    *result, has_log = with_work_once(other, tmp_path)
    assert result == expected and not has_log
    for state in first.script.states.values():
        assert list(with_work_once(start(directory=tmp_path, arrival=state, is_stored=True), tmp_path)[:-1]) \
            == expected


def counting():
    counter = itertools.count()
    return counter, next


def cycling():
    return iter(torch.utils.data.DataLoader(range(99))), next


def hashing():
    return hashlib.sha256(), lambda each: each.update(b"x")


@pytest.mark.parametrize("make", [counting, cycling, hashing])
def test_what_cannot_be_carried_is_refused_unless_ignored(start, monkeypatch, make):
    def program(choose):
        task, (thing, use) = start(), make()
        choose(thing)
        data = enumerate(each for each in range(5))
        for _ in task.steps(data):
            use(thing)
        return task.step

    with pytest.raises(ValueError, match="the loop (takes items from|changes) thing"):
        program(id)
    monkeypatch.setattr(onward._variables.choices, "is_used", True)
    monkeypatch.setattr(onward._variables.choices, "ignored", dict(onward._variables.choices.ignored))
    assert program(onward.ignore) == 4


def test_a_checkpoint_has_no_variable_that_is_never_read_again(start):
    def program(task):
        seen = collections.Counter()
        for step in task.steps(range(3)):
            activations = torch.ones(1 << 20)
            seen[step] += len(activations)

    program(task := start())
    assert len(task.script.states[2][1]) < 1 << 18


def test_a_newcomer_keeps_its_own_local_rank(start):
    def train(task, local_rank):
        return [local_rank for _ in task.steps(range(2))][-1]

    def program(task, local_rank):
        return [train(task, onward._runtime.local_rank.LocalRank(local_rank)) for _ in task.epochs(1)]

    first = start()
    assert program(first, 0) == [0] and program(start(arrival=first.script.states[1]), 3) == [3]


def test_a_model_that_begins_to_train_later_is_refused(start):
    def program(task):
        task.keep(model=nn.Linear(1, 1))
        for _ in task.epochs(1):
            late = torch.optim.SGD(nn.Linear(1, 1).parameters(), lr=1)
            for _ in task.steps(range(2)):
                late.step()

    with pytest.raises(ValueError, match="late trains parameters whose gradients are not summed"):
        program(start())


def test_the_search_leaves_no_weak_reference_to_a_weight(start):
    task, model = start(), nn.Linear(1, 1)
    task.keep(model=model)
    list(task.steps(range(2)))
    assert not weakref.getweakrefcount(model.weight)  # Sharding swaps the tensors, which needs that.
