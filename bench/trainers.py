"""The time of a step of two loops and of both trainers on two workers, divided by DDP's under torchrun.
The two jobs take turns. Run it with a Python that has the trainers:

    python3 bench/trainers.py BUILD [network] [large] [lightning] [transformers]
"""
import contextlib
import glob
import os
import statistics
import sys
import tempfile
from typing import Dict, List

from turns import Job, await_true, take_turns

HERE = os.path.dirname(os.path.abspath(__file__))
WARM, STRETCHES = 6, 5
STRETCH_STEPS = {"network": 90, "large": 8, "lightning": 8, "transformers": 8}
LOOPS = ("network", "large")
WAYS = ("torchrun", "onward")


def read(log: str) -> Dict[int, List[List[float]]]:
    """The steps of each process, and when they ended."""
    found = {}
    for path in glob.glob(log + ".[0-9]*"):
        with open(path) as file:
            found[int(path.rsplit(".", 1)[1])] = [list(map(float, line.split())) for line in file
                                                  if line.endswith("\n")]
    return {pid: steps for pid, steps in found.items() if steps}


def newest_step(log: str) -> float:
    return max((each[-1][0] for each in read(log).values()), default=0)


def command(build: str, trainer: str, way: str, log: str) -> List[str]:
    program = ([os.path.join(HERE, "python_train.py"), way, trainer, log] if trainer in LOOPS else
               [os.path.join(HERE, "trainers_train.py"), trainer, log])
    if way == "torchrun":
        return [sys.executable, "-m", "torch.distributed.run", "--standalone", "--nproc_per_node", "2",
                *program]
    # The launcher must not take a job that waits for its turn for dead.
    return [os.path.join(build, "onward"), "run", "-q", "-n", "2", "--dir", os.path.dirname(log),
            "--task", "task", "--replace", "none", "--detect", "600", "--hang", "600",
            *([] if trainer in LOOPS else ["--ranks", "2"]), "--", sys.executable, *program]


def measure(build: str, trainer: str, stack: contextlib.ExitStack) -> str:
    work = stack.enter_context(tempfile.TemporaryDirectory(prefix="onward-bench-trainers."))
    logs, jobs, times_s = {way: os.path.join(work, way) for way in WAYS}, {}, {}
    for way, log in logs.items():
        jobs[way] = Job(command(build, trainer, way, log), log + "-output")
        stack.callback(jobs[way].end)
        await_true(lambda: newest_step(log) >= WARM // 2 or jobs[way].has_ended)
        if jobs[way].has_ended:
            with open(log + "-output") as output:
                sys.exit(f"{trainer} under {way} has ended:\n{output.read()}")
        jobs[way].pause()
    marks = [WARM + i * STRETCH_STEPS[trainer] for i in range(STRETCHES + 1)]
    take_turns(lambda: [jobs[way] for way in WAYS if newest_step(logs[way]) <= marks[-1]], turn_s=0.5)
    for way in WAYS:
        ends = dict(next(iter(read(logs[way]).values())))
        times_s[way] = [jobs[way].own_seconds(ends[a], ends[b]) for a, b in zip(marks, marks[1:])]
    ratios = [ours / theirs for theirs, ours in zip(times_s["torchrun"], times_s["onward"])]
    step_ms = 1000 * statistics.median(times_s["torchrun"]) / STRETCH_STEPS[trainer]
    return (f"{trainer}: {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f}) times "
            f"torchrun's {step_ms:.0f} ms a step")


def main() -> None:
    build = os.path.abspath(sys.argv[1])
    # By default glibc may return tensors to the kernel in each step. That slows a job by chance.
    os.environ.update(PYTHONPATH=os.path.join(HERE, "..", "python"), OMP_NUM_THREADS="1",
                      ONWARD_LIBRARY=os.path.join(build, ".libs", "libonward.so.0"),
                      MALLOC_TRIM_THRESHOLD_="1073741824", MALLOC_MMAP_THRESHOLD_="33554432")
    for trainer in sys.argv[2:] or STRETCH_STEPS:
        with contextlib.ExitStack() as stack:
            print(measure(build, trainer, stack), flush=True)


main()
