"""Lets `onward train` take turns with other jobs, and prints the samples a second of each.

    train_turns.py BUILD WORK SAMPLES ddp BATCH          two workers, and ddp.py at that batch
    train_turns.py BUILD WORK SAMPLES floor COMMAND...   two workers, one worker, and the command

WORK has a config.yaml that trains on so many samples. onward's time is from the first step to the checkpoint
after the last. COMMAND does the same work on one core, and prints a word and its seconds as it ends.
"""
import contextlib
import datetime
import json
import os
import shutil
import sys
from typing import Dict, List

from turns import Job, await_true, take_turns

build, work, samples = sys.argv[1], sys.argv[2], int(sys.argv[3])
here = os.path.dirname(os.path.abspath(__file__))
log = os.path.join(work, "ddp.ends")


def read_lines(path: str) -> List[str]:
    with contextlib.suppress(FileNotFoundError), open(path) as file:
        return [line for line in file if line.endswith("\n")]
    return []


class Training(Job):
    """`onward train`, paused in its first steps. The stack ends it and removes its run directory."""

    def __init__(self, workers: int, stack: contextlib.ExitStack) -> None:
        task = f"turns{workers}"
        self._directory = os.path.join(work, task)
        command = [os.path.join(build, "onward"), "train", "-n", str(workers), "--dir", work, "--task", task,
                   "--checkpoint", "1000000", "--quiet", os.path.join(work, "config.yaml")]
        super().__init__(command, self._directory + ".out")
        stack.callback(shutil.rmtree, self._directory, ignore_errors=True)
        stack.callback(self.end)
        await_true(lambda: "epoch" in self._read_events() or self.has_ended)
        self.pause()

    def _read_events(self) -> Dict[str, float]:
        """Returns the time of the first event of each kind."""
        events = [json.loads(line) for line in read_lines(os.path.join(self._directory, "events.jsonl"))]
        times = {each["event"]: each["time"].replace("Z", "+00:00") for each in reversed(events)}
        return {kind: datetime.datetime.fromisoformat(text).timestamp() for kind, text in times.items()}

    def compute_rate(self) -> float:
        times = self._read_events()
        return samples / self.own_seconds(times["epoch"], times["checkpoint"])


def start_ddp(batch: int, stack: contextlib.ExitStack) -> Job:
    """Returns the job paused after its warm-up."""
    job = Job([sys.executable, os.path.join(here, "ddp.py"), str(batch), log], log + ".out")
    stack.callback(os.unlink, log)
    stack.callback(job.end)
    await_true(lambda: bool(read_lines(log)) or job.has_ended)
    job.pause()
    return job


def compare_with_ddp(batch: int, stack: contextlib.ExitStack) -> List[float]:
    ddp, onward = start_ddp(batch, stack), Training(2, stack)
    first = len(read_lines(log))
    take_turns(lambda: [] if onward.has_ended else [ddp, onward])
    ends = [float(line) for line in read_lines(log)[first:]]
    return [onward.compute_rate(), batch * (len(ends) - 1) / ddp.own_seconds(ends[0], ends[-1])]


def compare_with_floor(command: List[str], stack: contextlib.ExitStack) -> List[float]:
    """The jobs on one core get twice the turns, so that all end at about the same time.

    The turns are long, because each change costs two workers some milliseconds more than it costs one.
    """
    output = os.path.join(work, "floor.out")
    one, two, floor = Training(1, stack), Training(2, stack), Job(command, output)
    stack.callback(floor.end)
    floor.pause()
    take_turns(lambda: [job for job in (one, floor, two, one, floor) if not job.has_ended], turn_s=0.6)
    end, seconds = os.path.getmtime(output), float(read_lines(output)[-1].split()[1])
    return [two.compute_rate(), one.compute_rate(), samples / floor.own_seconds(end - seconds, end)]


with contextlib.ExitStack() as jobs:
    peer, arguments = sys.argv[4], sys.argv[5:]
    if peer == "ddp":
        print(*compare_with_ddp(int(arguments[0]), jobs))
    else:
        print(*compare_with_floor(arguments, jobs))
