"""Runs a job in the lab's Slurm, and strikes it. Each job has a partition to itself.

The folder $CUES places a strike on a machine of any speed. A line appends each step to NAME.steps there. It
slows down while the link NAME.slow exists, whose text is the first slow step and the milliseconds of each.

$PROGRAMS/NAME has a line's own program and config. Before each strike, their owner prepares the next
experiment in the folders of all lines that have begun.
"""
import os
import shlex
import shutil
import subprocess
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

from compose import LOST_NODE, PREEMPTION, TIME_LIMIT, Strike

TESTS = Path(__file__).resolve().parents[2]
SLURM, LAB = str(TESTS / "slurm/slurm"), str(TESTS / "lab/lab")
ENDS = {"COMPLETED", "FAILED", "CANCELLED", "TIMEOUT", "NODE_FAIL", "OUT_OF_MEMORY", "PREEMPTED"}
LOOK_S = 0.7
SILENT_S = 20  # stands in for SlurmdTimeout
PATIENCE_S = int(os.environ.get("PATIENCE_S", 300))
SLOW_MS = 1000


class Fault(Exception):
    """A job has not done what it should."""


def call(*command: str, check: bool = True) -> str:
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=600)
    if check and done.returncode:
        raise Fault(f"{shlex.join(command)}: {done.stderr.strip()}")
    return done.stdout.strip()


class Record(NamedTuple):
    state: str = "UNKNOWN"
    exit_code: str = ""
    restarts: str = "0"
    nodes: str = ""
    reason: str = ""


class Queue:
    """One call of squeue serves all jobs."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.asked_s = 0.0
        self.records: dict[str, Record] = {}

    def record(self, job: str) -> Record:
        with self.lock:
            if time.monotonic() > self.asked_s + LOOK_S:
                columns = "JobID:|,State:|,exit_code:|,RestartCnt:|,NodeList:|,Reason:"
                rows = call(SLURM, "login", f"squeue -h -t all -O '{columns}'", check=False).splitlines()
                self.records.update({row[0]: Record(*row[1:]) for row in (row.split("|") for row in rows)})
                self.asked_s = time.monotonic()
            return self.records.get(job, Record())


class Run:
    """The script job.sh of one folder, from its submission to its end."""

    def __init__(self, queue: Queue, partition: str, folder: Path, built: Path, edits: bool) -> None:
        self.queue, self.partition, self.folder = queue, partition, folder
        self.cues = folder.parent / "onward-runs" / folder.name  # onward follows no file below that name.
        self.cues.mkdir(parents=True)
        self.built, self.edits, self.programs = built, edits, folder.parent / f"programs-{folder.name}"
        for line in "abc":
            shutil.copytree(built, self.programs / line, ignore=shutil.ignore_patterns("next"))
            (self.programs / line / "config").write_text("1 0\n")
        self.id = ""
        self.hastened = "0"

    @property
    def record(self) -> Record:
        return self.queue.record(self.id)

    def steps(self, line: str) -> list[int]:
        file = self.cues / f"{line}.steps"
        return [int(row.split()[0]) for row in file.read_text().splitlines()] if file.exists() else []

    def note(self, text: str) -> None:
        with open(self.folder.parent / "story", "a") as story:
            print(time.strftime("%T"), f"job {self.id}:", text, file=story)

    def wait(self, what: str, has_happened: Callable[[], bool]) -> None:
        deadline_s = time.monotonic() + PATIENCE_S
        while True:
            record = self.record
            if has_happened():
                return self.note(f"{what}: {self.record}")
            if record.state in ENDS or time.monotonic() > deadline_s or int(record.restarts) > 9:
                raise Fault(f"{self.folder.name}: waited in vain for {what}: {record}")
            time.sleep(LOOK_S)
            if record.state == "PENDING" and record.restarts != self.hastened:  # as at_once of lib.sh
                call(SLURM, "login", f"scontrol update JobId={self.id} TimeLimit=30 StartTime=now+1")
                self.hastened = record.restarts

    def slow_down(self, strikes: list[Strike]) -> dict[str, int]:
        """Lets all lines hurry to the first of these strikes. Returns the step that each must reach."""
        goals = {line: max(self.steps(line), default=0) + strike.steps
                 for strike in strikes[:1] for line in strike.lines}
        for line, step in goals.items():
            (self.cues / "new").symlink_to(f"{step - 2} {SLOW_MS}")
            (self.cues / "new").replace(self.cues / f"{line}.slow")
        for cue in self.cues.glob("*.slow"):
            if cue.stem not in goals:
                cue.unlink()
        return goals

    def lose_node(self, index: int) -> None:
        nodes = call(SLURM, "login", f"scontrol show hostnames '{self.record.nodes}'").split()
        if not nodes:
            raise Fault(f"the job has left its nodes without a reason: {self.record}")
        node = nodes[index % len(nodes)]
        call(LAB, "kill", node)
        self.note(f"{node} is lost")
        time.sleep(SILENT_S)
        call(SLURM, "login", f"scontrol update NodeName={node} State=DOWN Reason='Not responding'")
        call(SLURM, "boot", node)
        call(SLURM, "login", f"scontrol update NodeName={node} State=RESUME", check=False)  # It may be back.

    def edit(self) -> None:
        for folder in (each for each in self.programs.iterdir() if self.edits and self.steps(each.name)):
            (folder / "config").write_text("2 0\n")
            (folder / "work.py").write_text((self.built / "work.py").read_text().replace("0.001", "0.002"))
            (folder / "work").unlink()
            shutil.copy(self.built / "next", folder / "work")

    def strike(self, strike: Strike, goals: dict[str, int]) -> None:
        self.wait(f"the steps {goals}", lambda: all(step in self.steps(line) for line, step in goals.items()))
        self.edit()
        if strike.kind == LOST_NODE:
            return self.lose_node(strike.node)
        restarts = "0"
        if strike.kind == PREEMPTION:
            restarts = self.record.restarts
            call(SLURM, "user", f"sbatch -p {self.partition} --qos=urgent -N 3 -c 2 -o /dev/null --wrap true")
        self.wait(f"a requeue after the {strike.kind}", lambda: self.record.restarts != restarts)

    def go(self, variables: dict[str, str], strikes: list[Strike]) -> Record:
        goals = self.slow_down(strikes)
        minutes = 1 if strikes and strikes[0].kind == TIME_LIMIT else 30
        variables = {**variables, "CUES": str(self.cues), "PROGRAMS": str(self.programs)}
        settings = shlex.join(f"{name}={value}" for name, value in variables.items())
        owned = map(str, (self.folder, self.cues, self.programs))
        call(SLURM, "login", shlex.join(["chown", "-R", "alice:", *owned]))
        self.id = call(SLURM, "user", f"cd {shlex.quote(str(self.folder))} && "
                       f"env {settings} sbatch --parsable -p {self.partition} -t {minutes} job.sh")
        try:
            for number, strike in enumerate(strikes, 1):
                self.strike(strike, goals)
                goals = self.slow_down(strikes[number:])
            self.wait("the end", lambda: self.record.state in ENDS)
        except Fault:
            nodes = f"sinfo -N -p {self.partition} -O NodeList,StateComplete,CPUsState,AllocMem,Reason"
            self.note(call(SLURM, "login", f"{nodes}; squeue -sj {self.id}; scancel {self.id}", check=False))
            raise
        return self.record
