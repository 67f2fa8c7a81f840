"""Lets `onward train` on two workers take turns with another job, and prints the samples a second of both.

    train_turns.py BUILD WORK SAMPLES [BATCH]      WORK has a config.yaml that trains on so many samples

With BATCH the other job is ddp.py at that batch. Otherwise it is the same training on one worker.
onward's time is from the first step to the checkpoint after the last.
"""
import contextlib
import datetime
import json
import os
import shutil
import sys
from typing import Dict, List, Tuple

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
        super().__init__([os.path.join(build, "onward"), "train", "-n", str(workers), "--dir", work, "--task", task,
                          "--checkpoint", "1000000", "--quiet", os.path.join(work, "config.yaml")],
                         self._directory + ".out")
        stack.callback(shutil.rmtree, self._directory, ignore_errors=True)
        stack.callback(self.end)
        await_true(lambda: "epoch" in self._read_events() or self.has_ended)
        self.pause()

    def _read_events(self) -> Dict[str, float]:
        """Returns the time of the first event of each kind."""
        events = [json.loads(line) for line in read_lines(os.path.join(self._directory, "events.jsonl"))]
        return {each["event"]: datetime.datetime.fromisoformat(each["time"].replace("Z", "+00:00")).timestamp()
                for each in reversed(events)}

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


def compare_with_ddp(batch: int, stack: contextlib.ExitStack) -> Tuple[float, float]:
    ddp, onward = start_ddp(batch, stack), Training(2, stack)
    first = len(read_lines(log))
    take_turns(lambda: [] if onward.has_ended else [ddp, onward])
    ends = [float(line) for line in read_lines(log)[first:]]
    return onward.compute_rate(), batch * (len(ends) - 1) / ddp.own_seconds(ends[0], ends[-1])


def compare_with_one_worker(stack: contextlib.ExitStack) -> Tuple[float, float]:
    """The single worker gets twice the turns, so that both jobs end at about the same time.

    The turns are long, because each change costs two workers some milliseconds more than it costs one.
    """
    one, two = Training(1, stack), Training(2, stack)
    take_turns(lambda: [job for job in (one, two, one) if not job.has_ended], turn_s=0.6)
    return two.compute_rate(), one.compute_rate()


with contextlib.ExitStack() as jobs:
    print(*(compare_with_ddp(int(sys.argv[4]), jobs) if sys.argv[4:] else compare_with_one_worker(jobs)))
