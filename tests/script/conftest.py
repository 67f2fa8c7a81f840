"""Runs scripts in forks of this process, which has done the imports, and plays their member.

tests/mpi/torchrun/script_units.mpi starts pytest here, with libonward-files preloaded.
"""
import builtins
import ctypes
import functools
import gc
import itertools
import json
import multiprocessing
import os
import runpy
import signal
import socket
import sys
import tempfile
import traceback
import types

import pytest
import torch._dynamo  # noqa: F401  (The first optimizer would import it in each fork.)

from onward._runtime.wire import HEAD
from onward._script import entry, files, member, rewriting, snapshot
from onward._variables import compiled

SHAPES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "shapes.py")
_TARGET = snapshot.TARGET.pack(0, 1 << 40, 0, 0, 0)
_addresses = (f"onward-test/{os.getpid()}/{number}" for number in itertools.count())
sys.path.append(os.path.join(os.path.dirname(SHAPES), "site-packages"))
builtins.__onward_on__ = bool
rewriting.install()
# Python 3.14 would start a server, which imports PyTorch for each loading process. test_workers.py has that.
multiprocessing.set_start_method("fork")

rewriting.compile_followed = functools.lru_cache(None)(rewriting.compile_followed)


def pytest_unconfigure():
    gc.unfreeze()


def _receive(connection):
    """A script that ends before it has read its state resets the connection. Its last messages follow."""
    try:
        return connection.recv(4096)
    except ConnectionResetError:
        return connection.recv(4096)


def _fork(folder, variables, work):
    compiled.watch_draws()  # Each fork would search all imports again.
    gc.freeze()  # As in the preloader: a collection in the fork would copy each page of the imports.
    child = os.fork()
    if child:
        return child
    status = 1
    try:
        os.setpgid(0, 0)
        os.chdir(folder)
        os.environ.update(variables)
        for stream, name in ((1, "out"), (2, "err")):
            os.dup2(os.open(f"../{folder.name}.{name}", os.O_WRONLY | os.O_CREAT | os.O_APPEND), stream)
        if "PIPE" in variables:  # Standard output is a pipe, as under srun.
            os.dup2(int(variables["PIPE"]), 1)
        sys.stdout, sys.stderr = (open(stream, "w", buffering=1, closefd=False) for stream in (1, 2))
        signal.alarm(600)
        work()
        status = 0
    except SystemExit:
        pass
    except BaseException:
        traceback.print_exc()
    finally:
        os._exit(status)


class Task:
    """One shape of shapes.py, or of another file as in "shapes_files.name".

    `snapshots` has what the script has saved, by the step.
    """
    is_save_near = True  # as the member tells the script at each step
    expects_errors = False  # in onward's own code
    prepare = None  # is called in each start, before onward begins

    def __init__(self, folder, shape):
        module, _, self.shape = shape.rpartition(".")
        self.script = os.path.join(os.path.dirname(SHAPES), f"{module or 'shapes'}.py")
        self.snapshots, self._starts = {}, 0
        with open(self.script, "rb") as file:  # Rewriting takes longer than a run, so the forks share it.
            rewriting.compile_followed(file.read(), self.script)
        self.plain, self.work, self.run = (folder / name for name in ("plain", "work", "run"))
        for each in (self.plain, self.work, self.run / "logs", self.run / "ckpt"):
            each.mkdir(parents=True)

    def text(self, name):
        return (self.work.parent / name).read_text()

    def _result(self, folder):
        path = folder.parent / f"{folder.name}.result"
        result = json.loads(path.read_text()) if path.exists() else {}
        path.unlink(missing_ok=True)
        return result

    def run_plain(self, **variables):
        def work():
            sys.argv = [self.script, self.shape]
            runpy.run_path(self.script, run_name="__main__")

        assert os.waitpid(_fork(self.plain, variables, work), 0)[1] == 0, self.text("plain.err")
        return self._result(self.plain)

    def start(self, step=0, saves=lambda step: True, is_careful=False, stop=0, facts=(), **variables):
        """Restores `step`, and returns the script's result and messages. The task stops behind `stop`."""
        def work():
            if self.prepare:
                self.prepare()
            files.watch_writers()
            sys.modules["__main__"] = type(sys)("__main__")
            entry._run_rank(address, str(self.run), [self.script, self.shape])

        address, memory = next(_addresses), ctypes.CDLL(None).memfd_create(b"snapshot", 1)
        os.pwrite(memory, self.snapshots.get(step, b""), 0)
        self._starts += 1
        facts = {
            "rank": 0,
            "ranks": 1,
            "start": self._starts,
            "is_careful": is_careful,
            "is_unchecked": False,
            "drill": None,
            **dict(facts),
        }
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener:
            listener.bind("\0" + address)
            listener.listen()
            listener.settimeout(600)
            child = _fork(self.work, variables, work)
            with listener.accept()[0] as connection, tempfile.TemporaryFile() as spill:
                socket.send_fds(
                    connection,
                    [HEAD.pack(member.WELCOME, member.VERSION, step, 0, 0) + json.dumps(facts).encode()],
                    [spill.fileno(), memory] if step else [spill.fileno()],
                )
                if step:  # No blob is omitted, so any file does for the roles and the fetched blobs.
                    socket.send_fds(connection, [HEAD.pack(member.STATE, 0, step, 0, 0)],
                                    [memory, spill.fileno(), memory])
                outcome = self._serve(connection, memory, saves, stop)
        os.waitid(os.P_PID, child, os.WEXITED | os.WNOWAIT)
        os.killpg(child, signal.SIGKILL)  # A keeper ends the loading processes of a killed rank, too.
        outcome.status, outcome.result = os.waitpid(child, 0)[1], self._result(self.work)
        os.close(memory)
        outcome.doubts = [each.read_text() for each in (*self.run.glob("doubt.txt"),
                                                        *self.run.glob("doubts/*"))]
        outcome.errors = [each.read_text() for each in self.run.glob("logs/onward-error.*")]
        assert self.expects_errors or not outcome.errors, outcome.errors[0]
        return outcome

    def _serve(self, connection, memory, saves, stop):
        outcome = types.SimpleNamespace(steps=[], warnings=[], unsaved=[], difference=None, restart=None,
                                        is_proof=False, failure=None, is_verified=False,
                                        lacks_witness=False, is_refused=False, last=None)
        for data in iter(lambda: _receive(connection), b""):
            (kind, code, step, _, _), text = HEAD.unpack_from(data), data[HEAD.size:].decode(errors="replace")
            if kind == member.STEP:
                outcome.steps.append(step)
                is_saved = code == member.CAN_SAVE and (saves(step) or step == stop)
                verdict = member.SAVE if is_saved else member.GO
                flag = verdict == member.GO and self.is_save_near or step == stop
                head = HEAD.pack(verdict, 0, step, flag, 0)
                socket.send_fds(connection, [head + _TARGET],
                                [memory, memory] if verdict == member.SAVE else [])  # It reads no roles.
            elif (kind, code) == (member.LAST, member.ASKS):
                head = HEAD.pack(member.SAVE, 0, member.BEHIND_LOOP, 0, 0)
                socket.send_fds(connection, [head + _TARGET], [memory, memory])
            elif kind == member.LAST:
                outcome.last_step, outcome.can_go_on = step, code == member.GOES_ON
            elif kind == member.SAVED and code and step == member.BEHIND_LOOP:
                outcome.last = os.pread(memory, int.from_bytes(os.pread(memory, 8, 16), "little"), 0)
            elif kind == member.SAVED and code:
                size = int.from_bytes(os.pread(memory, 8, 16), "little")
                self.snapshots[step] = os.pread(memory, size, 0)
                (self.run / "ckpt" / f"step-{step:08}.h5").touch()  # Otherwise old files are not kept.
                if step == stop:
                    connection.send(HEAD.pack(member.WITNESS, 0, step, 0, 0))
            elif kind == member.WITNESSED:
                break
            elif kind == member.ARRIVED:
                outcome.lacks_witness = bool(code)
            elif kind == member.VERIFIED:
                outcome.is_verified = True
            elif kind == member.FAILS:
                outcome.failure = code, text
            elif kind == member.WARNING:
                outcome.warnings.append(text)
                outcome.unsaved += [text] * code
            elif kind in (member.DIFFERS, member.RESTART):
                setattr(outcome, "difference" if kind == member.DIFFERS else "restart", text)
                outcome.is_proof = (kind, code) == (member.DIFFERS, member.PROOF)
                outcome.is_refused = (kind, code) == (member.DIFFERS, member.REFUSAL)
                break
        return outcome


@pytest.fixture
def task(tmp_path):
    return lambda shape: Task(tmp_path, shape)
