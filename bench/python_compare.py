"""Runs python_train.py under onward and under torchrun. All runs first take turns, for their rates. Then
each runs alone and loses a worker. Prints medians:

    python_compare.py BUILD WORK ROUNDS MODEL

Each line has WAY STEPS_PER_S WORKER_MB RECOVERY_S LATER_PAUSE_S REPEATED.
"""
import contextlib
import glob
import json
import os
import signal
import statistics
import sys
import time

from turns import Job, await_true, take_turns

build, work, rounds, model = sys.argv[1], sys.argv[2], int(sys.argv[3]), sys.argv[4]
here = os.path.dirname(os.path.abspath(__file__))
# The rate is that between the first two steps, and a worker is killed at the third.
# torchrun saves between the second and the third.
WARM, RATED, KILL = {"network": (50, 490, 550), "large": (10, 45, 75)}[model]
AFTER_S, SOON = 12, 5
WAYS = ("torchrun", "onward", "gloo")  # The last is onward with its sum on a process group.


def read(log):
    """Of each process its steps and when they ended."""
    found = {}
    for path in glob.glob(log + ".[0-9]*"):
        lines = [line.split() for line in open(path) if line.endswith("\n")]
        found[int(path.rsplit(".", 1)[1])] = [(int(step), float(end)) for step, end in lines]
    return {pid: steps for pid, steps in found.items() if steps}


def newest_step(log):
    """The last step that any process has ended."""
    return max((each[-1][0] for each in read(log).values()), default=-1)


def command(way, log, number):
    """How a user starts it."""
    program = [os.path.join(here, "python_train.py"), way, model, log]
    if way == "torchrun":
        return [sys.executable, os.path.join(here, "torchrun.py"), "--nproc_per_node", "2",
                "--max_restarts", "3", "--monitor_interval", "0.1",
                "--master_port", str(29600 + len(WAYS) * number + WAYS.index(way)), *program]
    # The launcher must not take a job that waits for its turn for dead.
    return [os.path.join(build, "onward"), "run", "-q", "-n", "2", "--dir", work, "--task", f"{way}{number}",
            "--detect", "600", "--hang", "600", "--", sys.executable, *program]


def rate(job, steps):
    """Steps a second of one process, in its job's own turns."""
    return (RATED - WARM) / job.own_seconds(dict(steps)[WARM], dict(steps)[RATED])


def judge(steps, old, killed):
    """What the kill cost: the longest time between the ends of two steps at once, and later, when a
    replacement joins; and how many steps were done again."""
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
    return max(gaps[:SOON]), max(gaps[SOON:]), len(again)


def megabytes_of_worker(log, task):
    """The most memory that the two workers and their relays hold in a second, less files, for one worker."""
    pids, most = list(read(log)), 0
    with contextlib.suppress(FileNotFoundError), open(os.path.join(work, task, "members.json")) as file:
        pids += [each["relay_pid"] for each in json.load(file)["members"] if each["role"] == "worker"]
    for _ in range(50):
        lines = [line.split() for pid in pids for line in open(f"/proc/{pid}/smaps_rollup")]
        most = max(most, sum(int(line[1]) for line in lines if line[0] in ("Pss_Anon:", "Pss_Shmem:")))
        time.sleep(0.02)
    return most * 1024 / 1e6 / 2


def lose_worker(job, log, task):
    """Lets a paused job run alone, measures its memory, and kills one of its workers."""
    job.resume()
    megabytes = megabytes_of_worker(log, task)
    await_true(lambda: newest_step(log) >= KILL)
    before, killed = read(log), time.time()
    os.kill(max(before), signal.SIGKILL)
    await_true(lambda: newest_step(log) >= KILL + 10 * SOON)
    time.sleep(AFTER_S)  # in which a replacement joins
    job.end()
    return (megabytes, *judge(read(log), before, killed))


def measure(stack, number):
    """One round: returns the figures of each way."""
    logs, jobs = {way: os.path.join(work, f"{way}.{number}") for way in WAYS}, {}
    for way, log in logs.items():
        jobs[way] = Job(command(way, log, number), log + ".out")
        stack.callback(jobs[way].end)
        await_true(lambda: newest_step(log) >= WARM // 2)
        jobs[way].pause()
    take_turns(lambda: [jobs[way] for way in WAYS if newest_step(logs[way]) < RATED + 2])
    rates = {way: statistics.mean(rate(jobs[way], steps) for steps in read(logs[way]).values())
             for way in WAYS}
    return {way: (rates[way], *lose_worker(jobs[way], logs[way], f"{way}{number}")) for way in WAYS}


results = {way: [] for way in WAYS}
for number in range(rounds):
    with contextlib.ExitStack() as stack:
        for way, row in measure(stack, number).items():
            results[way].append(row)
for way, rows in results.items():
    print(way, *(f"{statistics.median(column):.6g}" for column in zip(*rows)))
