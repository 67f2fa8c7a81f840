"""An error in onward's own code never reaches the script, and a restore that it spoils ends loudly.

The tests find each function of onward that a script enters, and let one after the other raise. So they also
cover a hook that is added later. They need sys.monitoring, which Python 3.12 has brought.
"""
import os
import re
import sys

import h5py  # noqa: F401  (The forks share this import.)
import pytest
from conftest import Task

from onward._runtime import tested
from onward._script import entry

injects = pytest.mark.skipif(not hasattr(sys, "monitoring"), reason="needs sys.monitoring")
PACKAGE = os.path.dirname(os.path.dirname(entry.__file__)) + os.sep
SHAPE, SHARES, TOOL = "shapes_hooks.all_hooks", 96, 4

# Nothing can stand in for these functions. They choose a branch, pass the script's own operation on, or
# carry the messages of the member and of loading processes.
UNGUARDED = re.compile(r"""guard.py:|:(is_on|_never|follows_loops|_plain_fetch|_notice_change|_mix)$
    |:(Start.end|Member.(end|end_step|send|_receive|_await_answer|await_backlog))$
    |:(Team.receive|Team._take|Place.top|Yields._hand|Clock.read_for)$
    |:(_Connection.cursor|_Cursor.execute(many)?|_Cursor._count)$
    |Loaders.*<locals>.(fetch|open_loader)$""", re.VERBOSE)


def _name(code):
    return f"{code.co_filename[len(PACKAGE):]}:{code.co_qualname}"


def _on_entry(act):
    """Calls act(name, caller) as any function of onward begins, from the script's first line on."""
    def begin(code, _offset):
        if code.co_name == "all_hooks":
            is_begun.append(True)
        if not code.co_filename.startswith(PACKAGE):
            return sys.monitoring.DISABLE
        return act(_name(code), sys._getframe(2).f_code) if is_begun else None

    is_begun = []
    sys.monitoring.use_tool_id(TOOL, "test_guard")
    sys.monitoring.register_callback(TOOL, sys.monitoring.events.PY_START, begin)
    sys.monitoring.set_events(TOOL, sys.monitoring.events.PY_START)


def breaking(victim):
    def act(name, _caller):
        if name != victim:
            return sys.monitoring.DISABLE
        raise ZeroDivisionError("on purpose")

    return lambda: _on_entry(act)


@pytest.fixture(scope="module")
def survey(tmp_path_factory):
    """Returns the plain result, and the functions that onward calls itself. The others are the hooks."""
    def note(name, caller):
        os.write(found, f"{name} {int(caller.co_filename.startswith(PACKAGE))}\n".encode())
        return sys.monitoring.DISABLE

    folder = tmp_path_factory.mktemp("survey")
    found = os.open(folder / "entered", os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    made = Task(folder, SHAPE)
    expected, made.prepare = made.run_plain(), lambda: _on_entry(note)
    assert made.start().result == expected and made.snapshots, made.text("work.err")
    os.close(found)
    entered = [line.split() for line in (folder / "entered").read_text().splitlines()]
    return expected, sorted({name for name, is_inner in entered if is_inner == "1" and "<" not in name[-10:]
                             and name.startswith(("_script/", "_torch/")) and not UNGUARDED.search(name)})


@injects
@pytest.mark.parametrize("share", range(SHARES))
def test_script_outlives_an_error_in_any_function(survey, tmp_path, share):
    expected, names = survey
    assert len(names) > 150
    harmed = []
    for number, name in enumerate(names[share::SHARES]):
        made = Task(tmp_path / str(number), SHAPE)
        made.expects_errors, made.prepare = True, breaking(name)
        outcome = made.start()
        told = [each for each in outcome.warnings if "onward's own code has raised" in each]
        if (outcome.status, outcome.result) != (0, expected) or len(told) != len(set(told)) \
                or bool(told) != any("on purpose" in each for each in outcome.errors):
            harmed.append(f"{name}: {outcome.warnings} {made.text('work.err')[-1500:]}")
    assert not harmed, "\n".join(harmed)


def broken(task, victim):
    made = task(SHAPE)
    made.expects_errors, made.prepare = True, breaking(victim)
    return made


@injects
def test_warning_names_the_loss_and_the_traceback(task):
    made = broken(task, "_script/data/iterators.py:Iterators.forget_dead")
    outcome = made.start()
    warning, = outcome.warnings
    assert "ZeroDivisionError: on purpose" in warning and "no further state is saved" in warning
    assert outcome.unsaved == [warning] and not made.snapshots
    assert outcome.steps == [1, 2, 3, 4, 5, 6]  # The members of other ranks wait for these.
    assert "in forget_dead" in open(warning.rpartition(" ")[2]).read()


@injects
def test_state_is_saved_without_the_check(survey, task):
    made = broken(task, "_script/check/fingerprints.py:Collector.take")
    warning, = made.start().warnings
    assert "a restore is no longer checked" in warning
    for made.prepare in (made.prepare, None):
        again = made.start(4, saves=lambda _: False)
        assert (again.result["value"], again.difference, again.steps) == (survey[0]["value"], None, [5, 6])
        assert again.lacks_witness


@injects
@pytest.mark.parametrize("victim", [
    "_script/place.py:Place._steer", "_script/state.py:State.load", "_script/files/__init__.py:watch",
    "_script/data/iterators.py:Iterators.pull", "_script/chance.py:Chance.repeat"])
def test_spoilt_restore_ends_loudly(task, victim):
    made = task(SHAPE)
    made.start()
    made.expects_errors, made.prepare = True, breaking(victim)
    again = made.start(4)
    assert again.status != 0 and not again.steps and "on purpose" in again.failure[1]


def test_script_gets_its_own_errors(task):
    made = task("shapes_hooks.own_errors")
    expected, outcome = made.run_plain(), made.start()
    assert (outcome.result, outcome.warnings) == (expected, [])
    assert "TimeoutError" not in str(expected) and "TimeoutError" in str(made.start(ALARM="1").result)


@pytest.mark.parametrize("shape", ["stored_in_a_class", "argument_of_a_generator"])
def test_hooks_do_not_change_what_the_script_sees(task, shape):
    made = task(f"shapes_hooks.{shape}")
    assert made.start().result == made.run_plain(), made.text("work.err")


def test_newer_python_is_told_at_the_start(task, monkeypatch):
    monkeypatch.setattr(tested, "NEWEST_PYTHON", (3, 8))
    warning, = task("broken_off").start().warnings
    assert f"tested up to Python 3.8, and this is 3.{sys.version_info[1]}" in warning
