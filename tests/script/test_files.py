"""A script's files end as they do without onward, and onward destroys none."""
import contextlib
import glob
import os
import shutil
import sqlite3
import subprocess
import sys
import threading

import pytest


@pytest.fixture(autouse=True)
def own_temporary_folder(tmp_path, monkeypatch):
    (tmp_path / "tmp").mkdir()
    monkeypatch.setenv("TMPDIR", str(tmp_path / "tmp"))
    monkeypatch.setattr("tempfile.tempdir", None)


def come_back(made, **variables):
    """Kills the script in step 10, goes on from step 5, stops it behind step 8, and goes on."""
    expected = made.run_plain(**variables)["value"]
    starts = [made.start(KILL="10", **variables), made.start(5, stop=8, **variables)]
    starts.append(made.start(8, **variables))
    assert [(each.difference, each.warnings) for each in starts] == [(None, [])] * 3
    assert starts[2].result.get("value") == expected, made.text("work.err")


@pytest.mark.parametrize("shape", ["commands", "prepares", "compiles", "compressed", "temporary"])
def test_files_come_back(task, shape):
    if shape == "compiles" and not shutil.which("cc"):
        pytest.skip("no compiler")
    come_back(task(f"shapes_files.{shape}"))


@pytest.mark.parametrize("version", ["earliest", "latest"])
def test_hdf5_comes_back(task, version):
    pytest.importorskip("h5py")
    come_back(task("shapes_files.hdf5"), LIBVER=version)


@pytest.mark.parametrize("journal", ["delete", "wal"])
def test_database_comes_back(task, journal):
    come_back(task("shapes_files.database"), JOURNAL=journal)


def test_mappings_come_back(task):
    made = task("shapes_files.mapped")
    for folder in (made.plain, made.work):
        (folder / "given").write_bytes(b"ab")
        os.utime(folder / "given", (1e9, 1e9))
    come_back(made)


def test_without_saved_state_no_file_is_touched(task):
    made = task("shapes_files.own_checkpoints")
    assert made.start(END="3").status != 0
    assert made.start().result["value"] == "4"


def test_files_go_back_when_a_loop_is_learned(task):
    made = task("shapes_files.learned_loop")
    assert made.start().restart
    assert made.start().result["value"] == "'setup'"


def test_background_checkpoints_are_hidden_from_the_setup(task):
    made = task("shapes_files.saves_in_the_background")
    for folder in (made.plain, made.work):
        (folder / "out").mkdir()
    expected = made.run_plain()["value"]
    made.start(KILL="10")
    again = made.start(5, facts={"is_unchecked": True})  # No copy can tell that the saver has no state.
    assert again.result["value"] == expected, made.text("work.err")


def test_earlier_starts_leave_originals(task):
    made = task("shapes_files.shared_table")
    made.start(saves=lambda _: False)
    made.start()
    assert made.start(5).result["value"].count("own 11") == 2


def test_commands_fill_an_empty_disk_again_and_may_mark_a_failure(task):
    made = task("shapes_files.stages")
    assert made.start().status != 0
    shutil.rmtree(made.work / "local")
    assert made.start(5).result["value"][-1] == ["'local/a/b'", "'data\\n'"]


def test_lines_of_others_stay(task):
    def append_in_the_pause():
        while not (made.work / "pause.lock").exists():
            threading.Event().wait(0.01)
        with open(made.work / "table", "a") as file:
            file.write("other 1\n")
        (made.work / "pause.lock").write_text("")

    made, other = task("shapes_files.shared_table"), threading.Thread(target=append_in_the_pause, daemon=True)
    other.start()
    made.start(KILL="11")
    with open(made.work / "table", "a") as file:
        file.write("other 2\n")
    again = made.start(5)
    assert (again.warnings, again.doubts) == ([], [])
    own = [f"own {step}" for step in range(12)]
    assert (made.work / "table").read_text().splitlines() == [*own[:5], "other 1", "other 2", *own[5:]]
    with open(made.work / "table", "a") as file:
        print("other 3", file=file, flush=True)
        again = made.start(8)
        assert "some lines may repeat" in again.warnings[0] and "some lines may repeat" in again.doubts[0]
    assert (made.work / "table").read_text().count("other") == 3


def test_rows_of_others_stay(task):
    made = task("shapes_files.shared_database")
    made.start(KILL="10")
    with contextlib.closing(sqlite3.connect(made.work / "shared.db", isolation_level=None)) as base:
        base.execute("insert into t values ('other', 0)")
        again = made.start(5)
    assert (again.warnings, again.result["value"]) == ([], [["'other'", "1"], ["'own'", "12"]])


def test_lost_temporary_files_are_named(task, tmp_path):
    made = task("shapes_files.temporary")
    made.start(KILL="10")
    for path in glob.glob(f"{tmp_path}/tmp/*/log"):
        shutil.rmtree(os.path.dirname(path))
    again = made.start(5)
    assert any("/log: is a temporary file" in each for each in again.warnings)
    assert any("/log: is a temporary file" in each for each in again.doubts)


def test_unfinished_files_are_named(task):
    warnings = "\n".join(task("shapes_files.unfinished").start(facts={"is_unchecked": True}).warnings)
    assert "by-thread: is being written by another thread" in warnings
    assert "by-child: is being written by another process" in warnings


@pytest.mark.parametrize("step, fate, is_doubted", [(4, "", True), (8, "", False), (4, "removed", False),
                                                    (4, "rewritten", False), (4, "replaced", False),
                                                    (4, "reread", True)])
def test_restored_unfinished_file_is_a_doubt_while_it_lasts(task, step, fate, is_doubted):
    made = task("shapes_files.slow_writer")
    assert made.start(KILL="10", facts={"is_unchecked": True}, FATE=fate).doubts == []
    again = made.start(step, facts={"is_unchecked": True}, FATE=fate)
    assert again.status == 0 and again.steps[-1] == 12
    assert ["saved: is being written" in each for each in again.doubts] == [True] * is_doubted


@pytest.fixture
def static_program(tmp_path):
    """It empties the files that it gets."""
    source = b"#include <unistd.h>\nint main(int n, char **v) { return n > 1 && truncate(v[1], 0); }"
    program = str(tmp_path / "static")
    if not shutil.which("cc") or subprocess.run(["cc", "-static", "-xc", "-o", program, "-"],
                                                input=source).returncode:
        pytest.skip("no static C library")
    return program


def test_static_program_is_named(task, static_program):
    warnings = task("shapes_files.static_program").start(STATIC=static_program).warnings
    assert "static: is a static program" in warnings[0]


@pytest.mark.parametrize("when, doubt", [("2", None), ("7", "is a static program"), ("11", None),
                                         ("setup", None),
                                         ("clears", "log: has lost bytes in the repeated setup")])
def test_static_program_is_a_doubt_if_it_may_have_done_harm(task, static_program, when, doubt):
    made = task("shapes_files.static_command")
    assert made.start(KILL="9", STATIC=static_program, WHEN=when).doubts == []
    again = made.start(5, STATIC=static_program, WHEN=when)
    assert again.status == 0 and again.steps[-1] == 12
    assert [doubt in each for each in again.doubts] == [True] * bool(doubt)


_WITNESS = """
import os, sys
from onward._script import files
files.watch_writers()
files.begin("run", 0, 1, 1, None)
import gzip, h5py, numpy, sqlite3
base, table = sqlite3.connect("a.db"), h5py.File("a.h5", "w")
mapped, packed = numpy.memmap("map", "u1", "w+", shape=1), gzip.open("a.gz", "wb")
base.execute("create table t (x)")
for step in (1, 2):
    base.execute("insert into t values (?)", [step])
    table[str(step)] = mapped[0] = step
    packed.write(b"%d" % step)
    os.system(f"echo {step} >>log")
    if step == 1:
        files.end_setup()
        files.note(1)
        files.detach()
base.commit(), table.close(), packed.close()
print(len(sqlite3.connect("a.db").execute("select * from t").fetchall()), len(h5py.File("a.h5")),
      open("map").read() == "\\2", gzip.open("a.gz").read(), open("log").read().split())
"""


def test_witness_steps_change_nothing(tmp_path):
    h5py = pytest.importorskip("h5py")
    (tmp_path / "run").mkdir()
    (tmp_path / "witness.py").write_text(_WITNESS)
    seen = subprocess.check_output([sys.executable, "witness.py"], cwd=tmp_path, text=True)
    assert seen == "2 2 True b'12' ['1', '2']\n"
    base = sqlite3.connect(tmp_path / "a.db")
    with contextlib.closing(base), h5py.File(tmp_path / "a.h5") as table:
        assert (base.execute("select * from t").fetchall(), list(table)) == ([], ["1"])
    assert [(tmp_path / name).read_text() for name in ("map", "log")] == ["\1", "1\n"]
    assert subprocess.check_output(["gzip", "-dc", tmp_path / "a.gz"]) == b"1"


def test_setup_that_draws_as_it_prepares_does_so_again(task):
    made = task("shapes_files.draws_its_data_once")
    expected = made.run_plain()
    made.start()
    assert "finds its data prepared" in made.start(5).restart
    for _ in range(2):
        again = made.start(5)
        assert (again.result["value"], again.warnings) == (expected["value"], [])
