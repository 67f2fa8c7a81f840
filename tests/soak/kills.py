#!/usr/bin/env python3
"""kills.py - kills random processes of onward's tasks from outside, from their first moment on.

    tests/soak/kills.py --build build [--kills 1000] [--seed 1] [--hosts 4] [--only resident] [--keep]

Any process that belongs to a task may be killed: ranks that have not opened the task yet, the
launcher, mpirun, its daemons, keepers, relays, resident programs and other helpers. A task whose
launcher was killed is resumed.
Each task has to end complete, with the state of an undisturbed run; it may not stand still
for longer than --limit seconds; and afterwards nothing of it may be left: no process, and no file in
the directories for temporary files and for copies of the state, which the soak makes for it.

With --hosts the tasks run over so many hosts, which the soak makes with tests/lab (as root); each has
such directories of its own. Hosts then also crash or lose power, and boot again. A third of the faults
come right behind another, in its change of the lineup or in its spawn. Exit status 0: all is well.
"""
import argparse
import json
import os
import random
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[2]
LAB = SOURCE / "tests/lab/lab"
RESUMABLE = (69, 75)  # exit statuses after which `onward resume' goes on
OF_COMMANDS = ("sh", "sleep")  # of a farm: one that is killed has failed, and is told as that
MOST_RESUMES = 20
POLL_S = 0.02
HOST_SHARE = 0.3  # of the faults


class Fault(Exception):
    """What the soak is there to find."""


def python_with_numpy():
    for python in (sys.executable, "/usr/bin/python3"):
        if shutil.which(python) and not subprocess.run([python, "-c", "import numpy"], check=False,
                                                       stderr=subprocess.DEVNULL).returncode:
            return python
    return None


def programs(build):
    """What is run, by name: state in the library's memory, in the program's, sharded; commands; Python."""
    python = python_with_numpy()
    resident = ["--", python, str(SOURCE / "tests/soak/resident.py")]
    forward = ["--", python, str(SOURCE / "tests/soak/forward.py")]
    trial = str(build / "trial")
    steps = ["--steps", "150", "--pause", "10000"]
    commands = ["sleep 0.05; echo {}", ":::", *map(str, range(60))]
    return {
        "farm": ["farm", "-k", *commands],
        "sharded": ["run", "--", str(build / "stencil"), "200", "200", "600"],
        "alloc": ["run", "--", trial, "--alloc", *steps],
        "atomic": ["run", "--", trial, *steps],
        "plain": ["run", "--", trial, "--plain", "--finish", *steps],
        "spares": ["run", "--spares", "1", "--", trial, "--alloc", *steps],
        "kept": ["run", "--checkpoint", "10", "--", str(build / "kept"), "keep", "20000"],
        **({"resident": ["run", *resident], "resident-restart": ["run", "--recovery", "restart", *resident],
            "forward": ["run", *forward], "forward-restart": ["run", "--recovery", "restart", *forward]}
           if python else {}),
    }


def read_text(path):
    try:
        return Path(path).read_bytes().replace(b"\0", b" ").decode(errors="replace")
    except OSError:
        return ""


def processes():
    """All processes: PID -> (parent, command line). Zombies are no processes any more."""
    found = {}
    for entry in os.listdir("/proc"):
        stat = read_text(f"/proc/{entry}/stat") if entry.isdigit() else ""
        if ")" not in stat:
            continue
        state, parent = stat.rsplit(")", 1)[1].split()[:2]
        if state not in "ZX":
            found[int(entry)] = (int(parent), read_text(f"/proc/{entry}/cmdline"))
    return found


def kind_of(command):
    """What a process is, so that each kind is killed about as often."""
    words = [os.path.basename(word) for word in command.split()[:3]]
    if words[:2] == ["onward-relay", "--wait"]:
        return "waiting relay"
    for kind in ("onward-host", "onward", "prterun", "mpirun", "prted", "trial", "onward-train"):
        if kind in words[:1]:
            return kind
    return words[0] if words else "none"


def kill(pid):
    """False: it was gone already."""
    try:
        os.kill(pid, signal.SIGKILL)
    except ProcessLookupError:
        return False
    return True


class Task:
    """One task from its first start to its end, however often its launcher is killed."""

    def __init__(self, soak, name, arguments):
        self.soak, self.name = soak, name
        self.run = soak.runs / name
        self.log = soak.work / f"{name}.log"
        self.arguments = arguments
        self.launcher = None
        self.resumes = 0
        self.step, self.moved_s, self.longest_s = 0, time.monotonic(), 0.0

    def start(self):
        verb, *rest = self.arguments
        hosts = self.soak.host_options()
        options = ["-n", "3", "--task", self.name, "--detect", "2", "--max-restarts", "50"]
        command = [verb, *options, *hosts, *rest]
        if self.run.is_dir() and (self.run / "task.json").exists():
            self.resumes += 1
            command = ["resume", self.name]
        with open(self.log, "ab") as log:
            self.launcher = subprocess.Popen([str(self.soak.onward), *command], stdin=subprocess.DEVNULL,
                                             stdout=log, stderr=log, env=self.soak.environment,
                                             start_new_session=True)

    def look(self):
        """Notes when a step was completed; a task that stands still for too long is a fault."""
        try:
            step = json.loads((self.run / "status.json").read_text())["step"]
        except (OSError, ValueError, KeyError):
            step = -1
        now_s = time.monotonic()
        self.longest_s = max(self.longest_s, now_s - self.moved_s)
        if step > self.step:
            self.step, self.moved_s = step, now_s
            return True
        if now_s - self.moved_s > self.soak.limit_s:
            raise Fault(f"stands still at step {self.step} for {now_s - self.moved_s:.0f} s")
        return False

    def is_complete(self):
        return (self.run / "complete.json").exists()

    def has_ended(self):
        """After its launcher has ended: starts the task again where it is not complete."""
        status = self.launcher.poll()
        if status is None:
            return False
        if status == 0 and self.is_complete():
            return True
        if status not in RESUMABLE and status != -signal.SIGKILL:
            raise Fault(f"exit status {status}")
        if self.resumes == MOST_RESUMES:
            raise Fault(f"not complete after {MOST_RESUMES} resumes")
        self.start()
        return False


class Soak:
    def __init__(self, options):
        self.random = random.Random(options.seed)
        self.build = Path(options.build).resolve()
        self.onward = self.build / "onward"
        self.host_count, self.limit_s = options.hosts, options.limit
        self.work = Path(tempfile.mkdtemp(prefix="onward-soak.", dir=self.build if options.hosts else None))
        self.memory = Path(tempfile.mkdtemp(prefix="onward-soak.", dir="/dev/shm"))
        self.runs, self.temporary = self.work / "runs", self.work / "tmp"
        self.runs.mkdir()
        self.temporary.mkdir()
        self.environment = {**os.environ, "ONWARD_DIR": str(self.runs), "TMPDIR": str(self.temporary),
                            "ONWARD_LOCAL_DIR": str(self.memory), "ONWARD_SOAK": self.work.name,
                            "PYTHONPATH": str(SOURCE / "python"), "PYTHONDONTWRITEBYTECODE": "1",
                            "OMPI_MCA_rmaps_base_oversubscribe": "1",
                            "PRTE_MCA_rmaps_default_mapping_policy": ":oversubscribe"}
        self.kills, self.killed, self.longest_s = 0, {}, 0.0
        self.down, self.boot_s = None, 0.0
        self.hosts = [f"n{i}" for i in range(self.host_count)]
        if self.hosts:
            self.start_hosts()

    def start_hosts(self):
        """Each has a /tmp and a /dev/shm of its own."""
        del self.environment["TMPDIR"], self.environment["ONWARD_LOCAL_DIR"]
        lab = {"LAB_NAME": "onwsoak", "LAB_SUBNET": "10.79.1", "LAB_SHARE": f"{SOURCE}:{self.build}",
               "LAB_LIFE_S": "100000",
               "LAB_ALIVE_S": "5"}  # A killed launcher's agent waits so long for a host without power.
        self.environment.update(lab)
        self.lab_environment = {**os.environ, **lab}  # without the mark by which victims are found
        subprocess.run([LAB, "down"], env=self.lab_environment, check=False)
        subprocess.run([LAB, "up", str(self.host_count)], env=self.lab_environment, check=True)

    def files_left(self):
        """Of a task that is over: in the directories that the soak made, or on each host."""
        if not self.hosts:
            found = [*self.temporary.rglob("*"), *self.memory.rglob("*")]
            return [str(path) for path in found if not path.is_dir() or path.name.startswith("onward-prte.")]
        find = ["find", "/tmp", "/dev/shm", "-type", "f", "-o", "-name", "onward-prte.*"]
        return [f"{host}:{path}" for host in self.hosts for path in subprocess.run(
            [LAB, "sh", host, *find], env=self.environment, capture_output=True, text=True, check=True,
            timeout=30).stdout.split()]

    def host_options(self):
        return ["--hosts", ",".join(self.hosts), "--agent", f"{LAB} agent"] if self.hosts else []

    def victims(self):
        """Processes of tasks, by kind: the launcher, all that descends from it, and all that says by its
        environment or its command line that it belongs here."""
        found, mine = processes(), os.getpid()
        marks, belongs = (self.work.name, self.memory.name), set()
        for pid, (_, command) in found.items():
            text = command + read_text(f"/proc/{pid}/environ")
            if pid != mine and any(mark in text for mark in marks):
                belongs.add(pid)
        kinds = {}
        for pid in belongs:
            kinds.setdefault(kind_of(found[pid][1]), []).append(pid)
        return kinds

    def kill_one(self):
        kinds = {kind: pids for kind, pids in self.victims().items() if kind not in OF_COMMANDS}
        if not kinds:
            return None
        if self.hosts and self.random.random() < HOST_SHARE:
            return self.lose_host()
        kind = self.random.choice(sorted(kinds))
        pid = self.random.choice(sorted(kinds[kind]))
        if not kill(pid):
            return None
        self.count(kind)
        return f"{kind} ({pid})"

    def count(self, kind):
        self.kills += 1
        self.killed[kind] = self.killed.get(kind, 0) + 1

    def lose_host(self):
        """At most one host is down at a time, so the task always has room for its workers."""
        if self.down:
            return None
        how, host = self.random.choice(("crash", "kill")), self.random.choice(self.hosts)
        subprocess.run([LAB, how, host], env=self.lab_environment, check=True)
        self.down, self.boot_s = host, time.monotonic() + self.random.uniform(0, 5)
        self.count(f"host ({how})")
        return f"host {host} ({how})"

    def boot(self):
        if self.down:
            subprocess.run([LAB, "boot", self.down], env=self.lab_environment, check=True)
        self.down = None

    def note(self, task, text):
        with open(task.log, "a", encoding="utf-8") as log:
            log.write(f"soak: {time.strftime('%T')} {text}\n")

    def disturb(self, task, most):
        """Runs the task to its end. At most two kills come between two steps, or the task would be right
        to give up."""
        task.start()
        in_a_row = done = 0
        due_s = time.monotonic() + self.random.uniform(0, self.random.choice((0.7, 3)))
        while not task.has_ended():
            time.sleep(POLL_S)
            if task.look():
                in_a_row = 0
            if time.monotonic() >= self.boot_s:
                self.boot()
            if time.monotonic() >= due_s and done < most and in_a_row < 2:
                victim = self.kill_one()
                if victim:
                    self.note(task, f"killed {victim} at step {task.step}")
                    done, in_a_row = done + 1, in_a_row + 1
                due_s = time.monotonic() + self.random.expovariate(1 / self.random.choice((0.2, 1.7, 1.7)))
        self.boot()
        self.longest_s = max(self.longest_s, task.longest_s)

    def state_of(self, task):
        """Of a farm: which command ended how; else the checksum of the newest checkpoint."""
        if task.arguments[0] == "farm":
            rows = [row.split("\t") for row in read_text(task.run / "results.tsv").split("\n")[1:] if row]
            return sorted((int(row[0]), *row[6:]) for row in rows)
        result = subprocess.run([self.onward, "ckpt", "sum", task.name], env=self.environment,
                                capture_output=True, text=True, check=False, timeout=60)
        lines = result.stdout.split("\n")
        if result.returncode != 0 or len(lines) < 2:
            raise Fault(f"no sum: {result.stderr.strip()}")
        return lines[-2].split()[0]

    def check_nothing_left(self):
        deadline_s = time.monotonic() + 10
        while self.victims() and time.monotonic() < deadline_s:
            time.sleep(0.1)
        if self.victims():
            raise Fault(f"processes are left: {self.victims()}")
        left = self.files_left()
        if left and self.hosts:  # a launcher that was killed as its task ended; the next start clears them
            sweep = Task(self, "sweep", ["run", "--", str(self.build / "trial"), "--steps", "1"])
            self.disturb(sweep, 0)
            shutil.rmtree(sweep.run)
            left = self.files_left()
        if left:
            raise Fault(f"left: {' '.join(left[:5])}")

    def end(self, keep):
        for pids in self.victims().values():
            for pid in pids:
                kill(pid)
        if self.hosts:
            subprocess.run([LAB, "down"], env=self.environment, check=False)
        shutil.rmtree(self.memory, ignore_errors=True)
        if not keep:
            shutil.rmtree(self.work, ignore_errors=True)


def soak_all(soak, most_kills, only):
    kinds = {kind: arguments for kind, arguments in programs(soak.build).items() if kind.startswith(only)}
    expected = {}
    for kind, arguments in kinds.items():
        task = Task(soak, f"reference-{kind}", arguments)
        soak.disturb(task, 0)
        expected[kind] = soak.state_of(task)
    number = 0
    while soak.kills < most_kills:
        kind = soak.random.choice(sorted(kinds))
        number += 1
        task = Task(soak, f"{kind}-{number}", kinds[kind])
        try:
            soak.disturb(task, min(soak.random.randint(1, 6), most_kills - soak.kills))
            state = soak.state_of(task)
            if state != expected[kind]:
                raise Fault(f"ended with the state {state}, expected {expected[kind]}")
            soak.check_nothing_left()
        except Fault as fault:
            print(f"FAIL: {task.name}: {fault}\n--- {task.log}\n{read_text(task.log)[-6000:]}")
            return False
        shutil.rmtree(task.run)
    counts = ", ".join(f"{count} {kind}" for kind, count in sorted(soak.killed.items()))
    print(f"{soak.kills} kills in {number} tasks ({counts}); the longest standstill {soak.longest_s:.1f} s")
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n")[0])
    parser.add_argument("--build", default="build")
    parser.add_argument("--kills", type=int, default=1000)
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--hosts", type=int, default=0, help="of tests/lab; 0: this machine alone")
    parser.add_argument("--limit", type=float, default=30, help="seconds that a task may stand still")
    parser.add_argument("--only", default="", help="run only the kinds of tasks whose names begin so")
    parser.add_argument("--keep", action="store_true", help="keep the logs of a soak that failed")
    soak = Soak(options := parser.parse_args())
    passed = False
    try:
        passed = soak_all(soak, options.kills, options.only)
    finally:
        soak.end(options.keep and not passed)
    return 0 if passed else 1


if __name__ == "__main__":
    sys.exit(main())
