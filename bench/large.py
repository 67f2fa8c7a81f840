"""A large state under `onward torchrun`, beside the same script with async_save under torchrun:

    python3 bench/large.py BUILD [--case sleep|fsdp] [OPTION...]

It needs the right to make a control group below its own. doc/developers/benchmarks.md has the method.
"""
import argparse
import contextlib
import glob
import json
import math
import os
import random
import signal
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Dict, Iterator, List, NamedTuple, Tuple

SCRIPT = Path(__file__).with_name("large_train.py").resolve()
TORCHRUN = [sys.executable, "-m", "torch.distributed.run", "--standalone", "--max-restarts", "100"]
RANKS, LOOK_S, START_LIMIT_S, PROBED_SAVES = 2, 0.2, 600, 3


def now_s() -> float:
    return time.clock_gettime(time.CLOCK_MONOTONIC_RAW)


class Note(NamedTuple):
    step: int
    time_s: float
    pid: int


@contextlib.contextmanager
def control_group() -> Iterator[Tuple[Path, Tuple[str, str]]]:
    """Gives a new group, and the names of its private and its shared memory."""
    own = dict(line.split(":", 2)[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    controller = "memory" if "memory" in own else ""
    group = Path("/sys/fs/cgroup", controller, own[controller].lstrip("/"), f"onward-bench.{os.getpid()}")
    group.mkdir()
    try:
        yield group, ("total_rss", "total_shmem") if controller else ("anon", "shmem")
    finally:
        for _ in range(600):
            left = (group / "cgroup.procs").read_text().split()
            for pid in left:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(int(pid), signal.SIGKILL)
            with contextlib.suppress(OSError):
                group.rmdir()
                break
            time.sleep(0.1)


class Run:
    """Trains for `seconds` from the first step on, or until `saves` states are saved.

    It kills a rank at the times `kills_s`. A kill waits until the restart before it has made a step.
    """

    def __init__(self, options: argparse.Namespace, launcher: List[str], seconds: float, save_steps: int = 0,
                 kills_s: Tuple[float, ...] = (), saves: float = math.inf) -> None:
        self._saves, self._killed = saves, 0
        self.notes: List[Note] = []
        self.peak_gb = 0.0
        self.saved_s: Dict[int, float] = {}  # when each saved step could first be restored
        with tempfile.TemporaryDirectory(prefix="onward-bench-large.") as folder, \
                tempfile.TemporaryDirectory(dir="/dev/shm") as local, control_group() as (group, names):
            self._folder, self._notes_path = Path(folder), Path(local, "notes")
            self._notes_path.touch()
            words = [*launcher, "--nproc-per-node", RANKS, SCRIPT, options.case, options.gb, self._notes_path,
                     save_steps]
            with open(self._folder / "output", "w") as output:
                self._job = subprocess.Popen(
                    ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', *map(str, (group, *words))],
                    cwd=folder, env={**os.environ, "ONWARD_LOCAL_DIR": local, "ONWARD_DIR": "runs"},
                    stdin=subprocess.DEVNULL, stdout=output, stderr=output)
            self._follow(group, names, seconds, list(kills_s))
        self._job.wait()
        self.notes = [each for each in self.notes if each.time_s <= self.notes[0].time_s + seconds]
        self.seconds = seconds

    def _follow(self, group: Path, names: Tuple[str, str], seconds: float, kills_s: List[float]) -> None:
        limit_s = now_s() + START_LIMIT_S
        while not self.notes or now_s() < self.notes[0].time_s + seconds and len(self.saved_s) < self._saves:
            if self._job.poll() is not None or not self.notes and now_s() > limit_s:
                sys.exit(f"a job does not train:\n{(self._folder / 'output').read_text()[-4000:]}")
            time.sleep(LOOK_S)
            lines = [line.split() for line in self._notes_path.read_text().split("\n")[:-1]]
            self.notes = [Note(int(step), float(time_s), int(pid)) for step, time_s, pid in lines]
            used = dict(line.split() for line in (group / "memory.stat").read_text().splitlines())
            self.peak_gb = max(self.peak_gb, sum(int(used[name]) for name in names) / 2**30)
            for step in self._list_saved():
                self.saved_s.setdefault(step, now_s())
            if kills_s and self.notes and now_s() > self.notes[0].time_s + kills_s[0] \
                    and not self._is_restarting():
                self._killed = self.notes[-1].pid
                os.kill(self._killed, signal.SIGKILL)
                kills_s.pop(0)

    def _is_restarting(self) -> bool:
        return self.notes[-1].pid == self._killed or self.notes[-1].step == 1

    def _list_saved(self) -> List[int]:
        found = [int(Path(path).parent.name) for path in glob.glob(f"{self._folder}/saved/*/.metadata")]
        for path in self._folder.glob("runs/*/status.json"):
            status = json.loads(path.read_text())
            if status["steps_at_risk"]:
                found.append(status["step"] - status["steps_at_risk"]["process"])
        return [step for step in found if step > 0]

    def step_times_s(self) -> Dict[int, float]:
        """The time from the end of each step to the end of the next, within one process."""
        return {one.step: other.time_s - one.time_s for one, other in zip(self.notes, self.notes[1:])
                if (one.pid, one.step + 1) == (other.pid, other.step)}

    def mean_step_s(self, first_share: float = 0) -> float:
        times_s = list(self.step_times_s().values())
        return statistics.mean(times_s[int(len(times_s) * first_share):])

    def standstill_s(self) -> float:
        times_s = self.step_times_s()
        usual_s = statistics.median(time_s for step, time_s in times_s.items() if step not in self.saved_s)
        return statistics.median([times_s[step] - usual_s for step in self.saved_s if step in times_s]
                                 or [math.nan])

    def losses_s(self) -> List[float]:
        """For the end of each step, the age of the newest state that a restart could have."""
        ends_s = {each.step: each.time_s for each in self.notes}
        return [each.time_s - max([ends_s.get(step, 0) for step, time_s in self.saved_s.items()
                                   if time_s <= each.time_s] + [self.notes[0].time_s]) for each in self.notes]

    def useful_share(self, step_s: float) -> float:
        step = max(self.saved_s, default=1) if self._is_restarting() else self.notes[-1].step
        return (step - 1) * step_s / self.seconds

    def describe_restarts(self) -> str:
        """A start of onward computes step 1 again before it jumps."""
        notes = [each for each in self.notes if each.step > 1]
        return "; ".join(f"{other.time_s - one.time_s:.1f} s without a step, {one.step + 1 - other.step} lost"
                         for one, other in zip(notes, notes[1:]) if one.pid != other.pid)


def measure(options: argparse.Namespace) -> None:
    onward = [os.path.abspath(os.path.join(options.build, "onward")), "torchrun", "--max-restarts", "100"]
    state_gb = RANKS * options.gb
    plain = Run(options, TORCHRUN, options.plain)
    step_s = plain.mean_step_s()
    print(f"torchrun without saving: a step {step_s:.3f} s, {plain.peak_gb:.2f} GB", flush=True)

    def report(name: str, run: Run) -> None:
        losses_s = run.losses_s()
        print(f"{name}: standstill {run.standstill_s():.2f} s for a copy; {run.peak_gb:.2f} GB, "
              f"{(run.peak_gb - plain.peak_gb) / state_gb:.2f} times the state more; time "
              f"{run.mean_step_s() / step_s:.3f} x, in the second half "
              f"{run.mean_step_s(0.5) / step_s:.3f} x; a kill loses at most {max(losses_s):.0f} s, on "
              f"average {statistics.mean(losses_s):.0f} s; saved steps {sorted(run.saved_s)}", flush=True)

    if options.calm:
        report("onward", Run(options, onward, options.calm))
    probe_steps = max(2, math.ceil(options.probe / step_s))
    probe = Run(options, TORCHRUN, START_LIMIT_S, probe_steps, saves=PROBED_SAVES)
    report(f"async_save every {probe_steps} steps", probe)
    ends_s = {each.step: each.time_s for each in probe.notes}
    write_s = statistics.median(time_s - ends_s[step] for step, time_s in probe.saved_s.items())
    cost_s = max(probe.standstill_s(), (probe.mean_step_s() - step_s) * probe_steps)
    best_steps = math.ceil(max(math.sqrt(2 * cost_s * options.between), write_s) / step_s)
    print(f"async_save costs {cost_s:.2f} s in all, and ends after {write_s:.1f} s; its best interval is "
          f"{best_steps} steps", flush=True)
    chance = random.Random(options.seed)
    kills_s = tuple((index + chance.uniform(0.2, 0.8)) * options.between for index in range(options.kills))
    print("kills at", *(f"{each:.0f}" for each in kills_s), "s", flush=True)
    systems = ("onward", onward, 0), ("async_save", TORCHRUN, best_steps)
    for name, launcher, steps in systems if kills_s else ():
        run = Run(options, launcher, options.kills * options.between, steps, kills_s)
        print(f"{name} with a kill every {options.between:g} s: useful work {run.useful_share(step_s):.1%}; "
              f"{run.peak_gb:.2f} GB; {run.describe_restarts()}; saved steps {sorted(run.saved_s)}; "
              f"the median step {statistics.median(run.step_times_s().values()):.3f} s", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("build")
    parser.add_argument("--case", choices=("sleep", "fsdp"), default="sleep")
    parser.add_argument("--gb", type=float, default=1.5, help="the state of a rank")
    parser.add_argument("--plain", type=float, default=60, help="seconds of torchrun without saving")
    parser.add_argument("--calm", type=float, default=600, help="seconds of onward without a kill, or 0")
    parser.add_argument("--probe", type=float, default=20, help="seconds between the peer's trial saves")
    parser.add_argument("--kills", type=int, default=6)
    parser.add_argument("--between", type=float, default=300, help="mean seconds between two kills")
    parser.add_argument("--seed", type=int, default=1, help="for the moments of the kills")
    # In the store of torchrun's agent, restarted workers would find their predecessors' addresses.
    os.environ.update(PYTHON_EXEC=sys.executable, OMP_NUM_THREADS="1", TORCH_DISABLE_SHARE_RDZV_TCP_STORE="1")
    measure(parser.parse_args())


main()
