"""A scripted library: it plays the other workers, their losses and the checkpoints in one process."""
import ctypes
import gc

import pytest

import onward
from onward._ranks.world import world
from onward._runtime import library
from onward._runtime.alone import Alone
from onward._variables import choices
from onward._variables.ownership import own_modules


def pytest_runtest_setup():
    """Hides the objects of the imports. Each Trainer and each `task.steps` would walk over all of them."""
    gc.collect()
    gc.freeze()


def pytest_unconfigure():
    gc.unfreeze()


@pytest.fixture(autouse=True)
def without_ranks_afterwards():
    """A task or a trainer sets the ranks for the whole process."""
    yield
    world.size, world.is_writer = 0, lambda: True


class Scripted(Alone):
    """`losses`: in these sums the worker first computes some parts in vain. `arrival`: it is a newcomer.

    `totals`: what another run has summed. In the sums of `missed` the worker gets that and computes nothing.
    `messages`: what another run has `sent` in task.once(). The worker gets those, and does no such work.
    """

    asks_for_state = True

    def __init__(self, losses=(), arrival=None, is_stored=False, totals=None, missed=(), messages=(),
                 directory=None):
        super().__init__()
        self.losses, self.arrival, self.is_stored, self.missed = set(losses), arrival, is_stored, missed
        self.totals, self.states, self.metrics, self.warnings = totals or {}, {}, {}, []
        self.sums, self.is_in_vain, self.is_finished = 0, False, False
        self.messages, self.sent, self.directory = list(messages), [], directory

    def run_directory(self, handle):
        return bytes(self.directory) if self.directory else super().run_directory(handle)

    def take_turn(self, handle, result):
        given = self.messages and (library.OK, self.messages.pop(0))
        code, result = given or super().take_turn(handle, result)
        self.sent += [result] if code == library.OK else []
        return code, result

    def warn(self, _handle, text):
        self.warnings.append(text.decode())

    def abandon_round(self):
        return False

    def join(self, handle, save, role):
        self.save = save
        if not self.arrival:
            return super().join(handle, save, role)
        step, content = self.arrival
        self._step = step - 1
        self._give_role(role)
        role.step = step
        return library.STEP, library.Arrival(memoryview(bytearray(content)), self.is_stored)

    def next(self, handle, role):
        saved = self.save()
        if saved:
            self.states[self._step + 1] = (self._step + 1, ctypes.string_at(saved.address, saved.size))
            self.metrics[self._step + 1] = saved.metrics
        return library.DONE if self.is_finished else super().next(handle, role)

    def finish(self, _handle):
        self.is_finished = True

    close = Alone._succeed

    def sum_add(self, handle, part, address):
        return library.OK if self.is_in_vain else super().sum_add(handle, part, address)

    def gather(self, handle, kind, length, role):
        self.is_in_vain = self.sums in self.losses
        if self.is_in_vain:
            self.losses.remove(self.sums)
            self.sum_begin(handle, kind, length)
            role.first, role.count = 1, self._parts - 1
            return library.STEP, 0
        if self.sums in self.missed:
            self.total = ctypes.create_string_buffer(self.totals[self.sums])
            code, address = library.OK, ctypes.addressof(self.total)
        else:
            code, address = super().gather(handle, kind, length, role)
        if code == library.OK:
            self.totals[self.sums] = ctypes.string_at(address, length * library.WIDTHS[kind])
            self.sums += 1
        return code, address


@pytest.fixture
def start(monkeypatch, request):
    """start(parts, **script) makes a task. Its library is task.script."""
    for each in (monkeypatch, request, *own_modules().values()):  # The search for state would walk them.
        if each is not request.module:
            monkeypatch.setitem(choices.ignored, id(each), each)

    def make(parts=4, steps=None, pickled=False, **script):
        scripted = Scripted(**script)
        monkeypatch.setattr(onward.task, "open_calls", lambda: scripted)
        task = onward.Task(steps, parts, pickled=pickled)
        task.script = scripted
        return task
    return make


@pytest.fixture
def reopen(start, tmp_path):
    """reopen(task) completes a task, and starts it again as a person would. With `step` it was stopped."""
    def make(task, step=None, steps=None):
        if step is None:
            task.step_loop.finish()
        run = tmp_path / f"run of {id(task)}"
        step = step or max(task.script.states)
        for name in f"ckpt/step-{step:08}.h5", "reopened.json", "first-versions/begun":
            (run / name).parent.mkdir(parents=True, exist_ok=True)
            (run / name).touch()
        return start(arrival=task.script.states[step], is_stored=True, directory=run, steps=steps)
    return make


@pytest.fixture
def alike(start):
    """alike(program) runs program(task) undisturbed, with losses, and as a newcomer at each step.

    All runs must return the same. That result is returned.
    """
    def check(program, parts=4, steps=None):
        first = start(parts)
        expected = program(first)
        sums = range(first.script.sums)
        assert program(start(parts, losses=sums)) == expected, "after losses"
        assert program(start(parts, totals=first.script.totals, missed=sums[1::2])) == expected, "behind"
        assert len(first.script.states) > 1
        for step in steps or first.script.states:
            newcomer = start(parts, arrival=first.script.states[step], is_stored=True)
            assert program(newcomer) == expected, f"from step {step}"
        return expected
    return check
