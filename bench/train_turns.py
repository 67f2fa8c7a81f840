"""Trains on two workers in turns with ddp.py, and prints the samples a second of both.

    mlp_turns.py BUILD WORK BATCH STEPS      WORK has the config.yaml of that batch and those steps

onward's time is from the first step to the checkpoint after the last.
"""
import contextlib
import datetime
import json
import os
import shutil
import sys
from typing import Dict, List

from turns import Job, await_true, take_turns

build, work, batch, steps = sys.argv[1], sys.argv[2], int(sys.argv[3]), int(sys.argv[4])
here = os.path.dirname(os.path.abspath(__file__))
task, log = os.path.join(work, "turns"), os.path.join(work, "ddp.ends")


def read_lines(path: str) -> List[str]:
    with contextlib.suppress(FileNotFoundError), open(path) as file:
        return [line for line in file if line.endswith("\n")]
    return []


def read_events() -> Dict[str, float]:
    """Returns the time of the first event of each kind."""
    events = [json.loads(line) for line in read_lines(os.path.join(task, "events.jsonl"))]
    return {each["event"]: datetime.datetime.fromisoformat(each["time"].replace("Z", "+00:00")).timestamp()
            for each in reversed(events)}


def start_ddp(stack: contextlib.ExitStack) -> Job:
    """Returns the job paused after its warm-up."""
    job = Job([sys.executable, os.path.join(here, "ddp.py"), str(batch), log], log + ".out")
    stack.callback(os.unlink, log)
    stack.callback(job.end)
    await_true(lambda: bool(read_lines(log)) or job.has_ended)
    job.pause()
    return job


def start_onward(stack: contextlib.ExitStack) -> Job:
    """Returns the job paused in its first steps."""
    job = Job([os.path.join(build, "onward"), "train", "-n", "2", "--dir", work, "--task", "turns",
               "--checkpoint", "1000000", "--quiet", os.path.join(work, "config.yaml")], task + ".out")
    stack.callback(shutil.rmtree, task, ignore_errors=True)
    stack.callback(job.end)
    await_true(lambda: "epoch" in read_events() or job.has_ended)
    job.pause()
    return job


with contextlib.ExitStack() as jobs:
    ddp, onward = start_ddp(jobs), start_onward(jobs)
    first = len(read_lines(log))
    take_turns(lambda: [] if onward.has_ended else [ddp, onward])
    times, ends = read_events(), [float(line) for line in read_lines(log)[first:]]
    print(batch * steps / onward.own_seconds(times["epoch"], times["checkpoint"]),
          batch * (len(ends) - 1) / ddp.own_seconds(ends[0], ends[-1]))
