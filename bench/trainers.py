"""Steps a second of Lightning and of the Trainer of transformers on two workers, beside their own DDP under
torchrun, and the pause after a killed worker. The two jobs take turns. Run it with a Python that has both:

    python3 bench/trainers.py BUILD [lightning] [transformers]
"""
import contextlib
import glob
import os
import signal
import sys
import tempfile
import time
from typing import Dict, List

from turns import Job, await_true, take_turns

HERE = os.path.dirname(os.path.abspath(__file__))
WARM, RATED = 10, 70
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
    program = [os.path.join(HERE, "trainers_train.py"), trainer, log]
    if way == "torchrun":
        return [sys.executable, "-m", "torch.distributed.run", "--standalone", "--nproc_per_node", "2",
                *program]
    # The launcher must not take a job that waits for its turn for dead.
    return [os.path.join(build, "onward"), "run", "-q", "-n", "2", "--dir", os.path.dirname(log),
            "--task", "task", "--replace", "none", "--detect", "600", "--hang", "600", "--ranks", "2",
            "--", sys.executable, *program]


def measure(build: str, trainer: str, stack: contextlib.ExitStack) -> str:
    work = stack.enter_context(tempfile.TemporaryDirectory(prefix="onward-bench-trainers."))
    logs, jobs, rates = {way: os.path.join(work, way) for way in WAYS}, {}, {}
    for way, log in logs.items():
        jobs[way] = Job(command(build, trainer, way, log), log + "-output")
        stack.callback(jobs[way].end)
        await_true(lambda: newest_step(log) >= WARM // 2 or jobs[way].has_ended)
        if jobs[way].has_ended:
            with open(log + "-output") as output:
                sys.exit(f"{trainer} under {way} has ended:\n{output.read()}")
        jobs[way].pause()
    take_turns(lambda: [jobs[way] for way in WAYS if newest_step(logs[way]) <= RATED], turn_s=1)
    for way in WAYS:
        ends = dict(next(iter(read(logs[way]).values())))
        rates[way] = (RATED - WARM) / jobs[way].own_seconds(ends[WARM], ends[RATED])
    jobs["onward"].resume()
    await_true(lambda: newest_step(logs["onward"]) >= RATED + 5)
    time.sleep(0.5 / rates["onward"])  # in the middle of a step
    (victim, _), (survivor, _) = read(logs["onward"]).items()
    killed = time.time()
    os.kill(victim, signal.SIGKILL)
    await_true(lambda: newest_step(logs["onward"]) >= RATED + 10)
    steps = read(logs["onward"])[survivor]
    next_s = min(end for _, end in steps if end > killed) - killed
    return (f"{trainer}: {rates['onward']:.2f} steps/s beside {rates['torchrun']:.2f}, "
            f"{rates['onward'] / rates['torchrun']:.2f} x; from a kill to the next step {next_s:.2f} s, or "
            f"{next_s * rates['onward']:.1f} steps; {len(steps) - len(dict(steps))} steps done again")


def main() -> None:
    build = os.path.abspath(sys.argv[1])
    # By default glibc may return tensors to the kernel in each step. That slows a job by chance.
    os.environ.update(PYTHONPATH=os.path.join(HERE, "..", "python"), OMP_NUM_THREADS="1",
                      ONWARD_LIBRARY=os.path.join(build, ".libs", "libonward.so.0"),
                      MALLOC_TRIM_THRESHOLD_="1073741824", MALLOC_MMAP_THRESHOLD_="33554432")
    for trainer in sys.argv[2:] or ("lightning", "transformers"):
        with contextlib.ExitStack() as stack:
            print(measure(build, trainer, stack), flush=True)


main()
