"""Ordinary trainings at real sizes on one GPU, under onward and without it:

    python3 bench/gpu.py ONWARD [CASE...] [--logs FOLDER] [--tiny]

ONWARD is the command, such as build/onward. A CASE is `floor`, a training, or TRAINING-WAY as in large-kill.
doc/developers/benchmarks.md has the method.
"""
import argparse
import ctypes
import mmap
import os
import re
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path
from typing import Callable, Dict, List, Optional, TextIO

SCRIPT = Path(__file__).with_name("gpu_train.py").resolve()
# For each training and way, the step after which the run ends, or is killed or stopped.
STEPS = {"medium": {"plain": 200, "kill": 1000, "loop": 200},
         "large": {"plain": 30, "async": 100, "kill": 300, "stop": 30, "loop": 30},
         "resnet": {"plain": 1000, "kill": 1000},
         "lora": {"plain": 60, "kill": 200, "ranks": 60}}
LAST_STEPS, FLOOR_BYTES = 10, 8 << 30


def measure_floor() -> None:
    import torch

    def timed(what: str, work: Callable[[], object]) -> None:
        torch.cuda.synchronize()
        begin_s = time.monotonic()
        work()
        torch.cuda.synchronize()
        print(f"floor: {what} {FLOOR_BYTES / 1e9 / (time.monotonic() - begin_s):.1f} GB/s", flush=True)

    state, runtime = torch.zeros(FLOOR_BYTES, dtype=torch.uint8, device="cuda"), torch.cuda.cudart()
    with tempfile.TemporaryFile(dir="/dev/shm") as file:
        file.truncate(FLOOR_BYTES)
        host = torch.frombuffer(mmap.mmap(file.fileno(), FLOOR_BYTES), dtype=torch.uint8)
        timed("new shared memory", lambda: ctypes.memset(host.data_ptr(), 1, FLOOR_BYTES))
        timed("to the GPU, not pinned", lambda: state.copy_(host))
        timed("pinning", lambda: runtime.cudaHostRegister(host.data_ptr(), FLOOR_BYTES, 1))
        timed("from the GPU", lambda: host.copy_(state, non_blocking=True))
        timed("to the GPU", lambda: state.copy_(host, non_blocking=True))
        timed("unpinning", lambda: runtime.cudaHostUnregister(host.data_ptr()))
    with tempfile.TemporaryFile(dir=".") as file:
        timed("to the disk", lambda: (host.numpy().tofile(file), os.fsync(file.fileno())))


def read_shared_gb() -> float:
    return int(Path("/proc/meminfo").read_text().split("Shmem:")[1].split()[0]) * 1024 / 1e9


class Run:
    """Times the lines `step N` of a training from outside."""

    def __init__(self, folder: str, log: TextIO, limit_s: float) -> None:
        self._folder, self._log, self._limit_s = folder, log, limit_s
        self._begin_s, self._idle_gb = time.monotonic(), read_shared_gb()
        self._ends_s: Dict[int, float] = {}  # when each step was first complete
        self._messages: List[str] = []
        self._shared_gb = 0.0

    def _now_s(self) -> float:
        return time.monotonic() - self._begin_s

    def _watch(self, job: "subprocess.Popen[str]") -> None:
        while job.poll() is None and self._now_s() < self._limit_s:
            self._shared_gb = max(self._shared_gb, read_shared_gb() - self._idle_gb)
            time.sleep(0.25)
        if job.poll() is None:
            os.killpg(job.pid, signal.SIGKILL)

    def follow(self, command: List[str], stop_step: Optional[int] = None) -> None:
        job = subprocess.Popen(command, cwd=self._folder, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, errors="replace", process_group=0)
        threading.Thread(target=self._watch, args=(job,), daemon=True).start()
        for line in job.stdout or ():
            print(f"{self._now_s():.3f} {line}", end="", file=self._log, flush=True)
            if found := re.match(r"step (\d+)", line):
                self._ends_s.setdefault(int(found[1]), self._now_s())
                if int(found[1]) == stop_step:
                    job.terminate()
            elif re.match(r"onward|warning|lost|\S*Error", line):
                self._messages.append(f"at {self._now_s():.1f} s: {line.strip()}")
        status = job.wait()
        last_s = max(self._ends_s.values(), default=0)
        self._messages.append(f"status {status}, {self._now_s() - last_s:.1f} s after the last step")

    def describe(self, last_calm_step: int) -> str:
        steps_s = {step: end_s - self._ends_s[step - 1] for step, end_s in self._ends_s.items()
                   if step - 1 in self._ends_s}
        calm_s = {step: each for step, each in steps_s.items() if 2 < step < last_calm_step}
        if len(calm_s) < 2:
            return "\n    ".join(["too few steps", *self._messages])
        times_s, usual_s = list(calm_s.values()), statistics.median(calm_s.values())
        late_s = [each for step, each in steps_s.items() if step >= last_calm_step]
        longest = sorted(sorted(calm_s, key=calm_s.__getitem__)[-8:])
        return "\n    ".join([
            f"setup {self._ends_s[2]:.1f} s; a step {1000 * usual_s:.1f} ms, on average "
            f"{1000 * statistics.mean(times_s):.1f} ms, in the second half "
            f"{1000 * statistics.mean(times_s[len(times_s) // 2:]):.1f} ms; "
            f"pause {sum(late_s) - usual_s * len(late_s):.1f} s; shared memory {self._shared_gb:.1f} GB",
            "longest delays: " + ", ".join(f"{calm_s[step] - usual_s:.2f} s in step {step}"
                                           for step in longest), *self._messages])


def measure(options: argparse.Namespace, training: str, way: str) -> None:
    step, onward = 30 if options.tiny else STEPS[training][way], options.onward
    launcher = {"plain": [sys.executable], "async": [sys.executable],
                "stop": [onward, "python", "--task", "t"],
                "kill": [onward, "python", "--inject", f"kill:worker=0@step={step}"],
                "loop": [onward, "run", "-n", "1", "--", sys.executable],
                "ranks": [onward, "run", "-n", "1", "--ranks", "1", "--", sys.executable]}[way]
    command = [*launcher, SCRIPT.name, training, way, str(step + LAST_STEPS), *["tiny"] * options.tiny]
    path = os.path.join(options.logs, f"{training}-{way}.log") if options.logs else os.devnull
    with tempfile.TemporaryDirectory(prefix="onward-bench-gpu.", dir=".") as folder, \
            tempfile.TemporaryDirectory(dir="/dev/shm") as local, open(path, "w") as log:
        os.environ.update(ONWARD_LOCAL_DIR=local, ONWARD_DIR="runs", PYTHON_EXEC=sys.executable)
        shutil.copy(SCRIPT, folder)
        run = Run(folder, log, options.limit)
        if way == "stop":
            run.follow(command, step)
        run.follow(command)
        for events in Path(folder).glob("runs/*/events.jsonl"):
            log.write(events.read_text())
    print(f"{training}-{way}: {run.describe(step)}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("onward", type=lambda name: os.path.abspath(shutil.which(name) or name))
    parser.add_argument("cases", nargs="*", default=["floor", *STEPS])
    parser.add_argument("--logs", help="a folder for each run's lines with their times, and its events")
    parser.add_argument("--limit", type=float, default=300, help="seconds after which a run is killed")
    parser.add_argument("--tiny", action="store_true", help="small models, to try the benchmark on a CPU")
    options = parser.parse_args()
    for case in options.cases:
        training, _, way = case.partition("-")
        if case == "floor":
            if not os.fork():  # The trainings get the GPU and the memory for themselves.
                return measure_floor()
            os.wait()
        elif training not in STEPS or way not in ("", *STEPS[training]):
            parser.error(f"there is no case {case}")
        else:
            for each in [way] if way else STEPS[training]:
                measure(options, training, each)


main()
