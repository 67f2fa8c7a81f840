"""Code that does not train stays as it is written, and each usual way to reach a training is followed."""
import types

import pytest
from test_shapes import comes_back

from onward._script import evidence, rewriting

HELPERS = """
import itertools
def descend(loss):
    loss.backward()
class Agent:
    def observe(self, loss):
        descend(loss)
class Stepper:
    def __call__(self, loss):
        descend(loss)
def changed_repeat(work):
    for _ in range(9):
        work()
def changed_evaluate(model, batches, sizes):
    for number, x in enumerate(batches):
        if number == 3:
            break
def norm(values):
    for step in range(len(values)):
        yield abs(values[step])
def endless(items):
    while True:
        yield from items
"""
AROUND = """
import helpers
def changed_main(model, loader, optimizer):
    batches = helpers.endless(loader)
    for epoch in range(3):
        x = next(batches)
        helpers.descend(model(helpers.norm(x)))
        helpers.changed_evaluate(model, batches, x)
        helpers.changed_repeat(optimizer.backward_and_step or helpers.descend)
        tokenize(x), Environment().step(x)
"""
# Exactly the functions whose name begins with "changed" are rewritten.
SCRIPTS = {
    "preparing": """
def tokenize(rows):
    for step in range(len(next(iter(rows.values())))):
        rows["seen"].update(rows["text"][step].split())
    words = iter(rows["text"])
    for word in words:
        rows["pairs"].append((word, next(words, None), next(each for each in word if each)))
    for a, b in zip(rows["a"], helpers.norm(rows["b"])):
        if max(a, b):
            break
class Environment:
    def step(self, action):
        for each in self.bodies:
            each.update(min(action, 1))
    def __getitem__(self, index):
        for transform in self.transforms:
            index = transform(index)
    def __iter__(self):
        return iter(self.bodies)
def roll_out(environment, model):
    model.eval()
    for step in range(100):
        environment.step(model(step))
    model.train()
def objective(x):
    return x * x
def search(points):
    for each in points:
        objective(each)
""",
    "shared names": """
class Trainer:
    def train(self):
        helpers.descend(1)
    def step(self):
        self.train()
    def update(self):
        self.train()
    def items(self):
        return self.step()
    def changed_by_text(self, names):
        for name in names:
            phase = getattr(self, name)
            phase()
    def describe(self, names):
        for name in names:
            print(getattr(self, name))
class Meter:
    def append(self, value):
        self.step = value
    def show(self, config, table):
        for key, value in table.items():
            show_all(config.train.sizes, self.step)
def changed_by_update(agent):
    for _ in "ab":
        agent.update()
def count(texts):
    seen = set()
    for text in texts:
        seen.update(text)
def show_all(section, step):
    for each in section:
        print(each, step)
[].append(Trainer.train)
""",
    "other files": """
from helpers import Agent, Stepper, descend as go
def changed_by_alias():
    for x in "ab":
        go(x)
def changed_by_method(agent):
    while agent:
        agent.observe(1)
def changed_by_instance():
    stepper = Stepper()
    for x in "ab":
        stepper(x)
def changed_by_late_import():
    from package.late import later
    for x in "ab":
        later(x)
""",
    "values": """
import functools, torch
def make_step():
    def inner(x):
        x.backward()
    return inner
def changed_by_closure():
    one = torch.compile(functools.partial(make_step(), 1))
    for x in "ab":
        one()
def changed_by_table(name):
    for phase in {"a": helpers.descend}.values():
        phase()
def changed_by_library(study):
    for x in "ab":
        study.search(lambda trial: helpers.descend(trial))
def retry(count):
    def wrap(function):
        def changed_call():
            for _ in range(count):
                function()
        return changed_call
    return wrap
@retry(3)
def work():
    helpers.descend(1)
class Base:
    def __init__(self, job):
        self.job = job
    def changed_go(self):
        for _ in "ab":
            self.job()
class Runner(Base):
    def __init__(self, size, job):
        super().__init__(job)
Runner(1, job=work)
def changed_without_gradient(optimizer):
    for _ in "ab":
        optimizer.step()
""",
    "iterators": """
from itertools import islice
def changed_by_next(items):
    return next(items)
def changed_by_slice(items):
    for x in islice(items, 3):
        print(x)
class Data:
    def changed_open(self):
        self.lasting = iter(self.loader)
    def changed_peek(self):
        return next(iter(self.lasting))
    def changed_drain(self):
        for x in self.lasting:
            print(x)
    def count(self):
        for x in self.loader:
            print(x)
""",
}


def _functions(code):
    for each in code.co_consts:
        if isinstance(each, types.CodeType):
            yield each
            yield from _functions(each)


def _rewritten(path):
    """Returns the names of the functions that onward has rewritten, and checks that the others are equal."""
    followed = list(_functions(rewriting.compile_followed.__wrapped__(path.read_bytes(), str(path))))
    plain = list(_functions(compile(path.read_bytes(), str(path), "exec", dont_inherit=True)))
    for each in followed:
        assert each in plain or any("__onward_on__" in one.co_names for one in (each, *_functions(each)))
    return {each.co_name for each in followed if "__onward_on__" in each.co_names}, \
        {each.co_name for each in plain if each.co_name.startswith("changed")}


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.setattr(rewriting, "project", evidence.Project())
    return tmp_path


@pytest.mark.parametrize("name", SCRIPTS)
def test_only_what_trains_is_rewritten(project, name):
    (project / "package").mkdir()
    (project / "package" / "late.py").write_text("from .deep import *\ndef later(x):\n    deepest(x)")
    (project / "package" / "deep.py").write_text("def deepest(x):\n    x.backward()")
    (project / "helpers.py").write_text(HELPERS)
    (project / "script.py").write_text(AROUND + SCRIPTS[name])
    for file in ("script.py", "helpers.py"):
        found, expected = _rewritten(project / file)
        assert found == expected


def test_training_in_unknown_code_is_followed_by_its_name(project):
    (project / "script.py").write_text("""
def changed_main(agent):
    for episode in range(9):
        agent.update()
def count(counter, texts):
    for text in texts:
        counter.update(text)
""")
    found, expected = _rewritten(project / "script.py")
    assert found == expected


def test_saved_loop_is_followed_without_evidence(project, monkeypatch):
    monkeypatch.setattr(rewriting, "saved_sites", set())
    rewriting.note_saved({"loops": [{"key": "script.py.changed#2/0", "exits": {}}], "step_sites": []})
    (project / "script.py").write_text("def changed(f):\n for a in f: f()\n for b in f: f()")
    assert _rewritten(project / "script.py")[0] == {"changed"}


@pytest.mark.parametrize("shape", ["evaluation_shares_a_generator", "setup_takes_many_items"])
def test_items_that_plain_loops_take_are_counted(task, shape):
    comes_back(task, f"shapes_loops.{shape}", repeated_steps=8, apart=99, early=(2, 11, 27))
