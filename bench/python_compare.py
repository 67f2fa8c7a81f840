"""Runs python_train.py in turns under onward and torchrun, kills a worker of each run, and prints medians:

    python_compare.py BUILD WORK ROUNDS MODEL        prints WAY STEPS_PER_S RECOVERY_S LATER_PAUSE_S REPEATED
"""
import glob
import os
import signal
import statistics
import subprocess
import sys
import time

build, work, rounds, model = sys.argv[1], sys.argv[2], int(sys.argv[3]), sys.argv[4]
here = os.path.dirname(os.path.abspath(__file__))
# Steps: the rate is that between the first two, and then a worker is killed. torchrun saves in between.
WARM, RATED, KILL = {"network": (50, 490, 550), "large": (10, 45, 75)}[model]
LIMIT_S, AFTER_S, SOON = 600, 12, 5


def read(log):
    """Of each process its steps and when they ended."""
    found = {}
    for path in glob.glob(log + ".[0-9]*"):
        lines = [line.split() for line in open(path) if line.endswith("\n")]
        found[int(path.rsplit(".", 1)[1])] = [(int(step), float(end)) for step, end in lines]
    return {pid: steps for pid, steps in found.items() if steps}


def await_step(log, step, limit):
    """The steps of each process, once one of them has come so far; after the time `limit`: none."""
    while time.time() < limit:
        steps = read(log)
        if any(each[-1][0] >= step for each in steps.values()):
            return steps
        time.sleep(0.01)
    return {}


def command(way, log, number):
    """How a user starts it."""
    program = [os.path.join(here, "python_train.py"), way, model, log]
    if way in ("torchrun", "copying"):
        return [sys.executable, os.path.join(here, "torchrun.py"), "--nproc_per_node", "2",
                "--max_restarts", "3", "--monitor_interval", "0.1", "--master_port", str(29600 + number),
                *program]
    return [os.path.join(build, "onward"), "run", "-q", "-n", "2", "--dir", work, "--task", f"{way}{number}",
            "--", sys.executable, *program]


def rate(steps):
    """Steps a second of one process."""
    return (RATED - WARM) / (dict(steps)[RATED] - dict(steps)[WARM])


def judge(steps, old, killed):
    """Steps a second before the kill, and what it cost: the longest time between the ends of two steps at
    once, and later, when a replacement joins; and how many steps were done again."""
    rates = [rate(steps[pid]) for pid in old]
    newest = max(step for each in steps.values() for step, end in each if end <= killed)
    ends, again = {}, set()
    for pid, each in steps.items():
        for i, (step, end) in enumerate(each):
            if step > newest:
                ends[step] = min(end, ends.get(step, end))
            elif pid not in old or step in dict(each[:i]):
                again.add(step)
    times = [killed, *(ends[step] for step in sorted(ends))]
    gaps = [b - a for a, b in zip(times, times[1:])]
    return statistics.mean(rates), max(gaps[:SOON]), max(gaps[SOON:]), len(again)


def measure(way, number):
    """One run."""
    log = os.path.join(work, f"{way}.{number}")
    with open(log + ".out", "w") as out:
        process = subprocess.Popen(command(way, log, number), stdout=out, stderr=out, start_new_session=True)
    try:
        before = await_step(log, RATED + 2 if way == "copying" else KILL, time.time() + LIMIT_S)
        if not before:
            return None
        if way == "copying":  # only its rate is wanted
            return (statistics.mean(map(rate, before.values())),)
        killed = time.time()
        os.kill(max(before), signal.SIGKILL)
        if not await_step(log, KILL + 10 * SOON, killed + LIMIT_S):
            return None
        time.sleep(AFTER_S)  # in which a replacement joins
        return judge(read(log), before, killed)
    finally:
        process.terminate()
        try:
            process.wait(30)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()


results = {way: [] for way in ("torchrun", "copying", "kept", "summed")}
for number in range(rounds):
    for way, rows in results.items():
        row = measure(way, number)
        if row:
            rows.append(row)
        print(way, row, file=sys.stderr)
for way, rows in results.items():
    if rows:
        print(way, *(f"{statistics.median(column):.6g}" for column in zip(*rows)))
