"""What onward costs whole scripts, beside the plain command. Run it with a Python that has PyTorch:

    python3 bench/scripts_whole.py ONWARD [--srun] [--steps N] [--scale 1|10] [WORKLOAD...]

ONWARD is the program. With --srun, run this in an allocation of Slurm, from a folder that its node sees.
The result is a table in Markdown. doc/users/reference/bench.md defines its columns.
"""
import argparse
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time
from typing import Dict, List, NamedTuple, Tuple

SCRIPT = pathlib.Path(__file__).resolve().with_name("scripts_workloads.py")
LIMIT_S, LOOK_S = 900, 0.5
# Each text gets the amount, which is given for the usual size.
WORKLOADS = {"preparing": ("prepares {:,} texts in Python", 100_000),
             "files": ("reads from {:,} small files", 5_000),
             "records": ("has a list of {:,} records", 100_000),
             "array": ("has a constant array of {:,} MB", 200),
             "replay": ("has a replay buffer of {:,} MB", 100),
             "environment": ("moves {:,} bodies in Python in each step", 2_000),
             "printing": ("prints {} lines in each step", 10),
             "modules": ("imports {} modules of its own", 50),
             "outputs": ("writes new files: {} in each step", 1),
             "saving": ("saves {} MB as `last.pt` in each epoch", 10)}
MODULE = """
class Layer{0}:
    def __init__(self, sizes):
        self.sizes = [size + {0} for size in sizes]

    def update(self, values):
        for step, value in enumerate(values):
            if value > self.sizes[step]:
                self.sizes[step] = max(value, len(str(value)))
        return sum(self.sizes)
"""


class Moment(NamedTuple):
    wall_s: float
    processor_s: float
    peak_mb: float
    yardstick_s: float


def prepare(workload: str, count: int, folder: pathlib.Path) -> None:
    if workload == "files":
        for index in range(count):
            (folder / "data" / str(index % 100)).mkdir(parents=True, exist_ok=True)
            (folder / "data" / str(index % 100) / str(index)).write_bytes(bytes(2048))
    if workload == "modules":
        (folder / "project").mkdir()
        (folder / "project" / "__init__.py").write_text(
            "".join(f"from . import part{index}\n" for index in range(count)))
        for index in range(count):
            (folder / "project" / f"part{index}.py").write_text("".join(map(MODULE.format, range(5))))


def measure_disk_mb(folder: pathlib.Path) -> float:
    """Files come and go while du counts, so its status does not matter."""
    output = subprocess.run(["du", "-sk", folder], capture_output=True, text=True).stdout
    return int(output.split()[0]) / 1024 if output else 0.0


def run(command: List[str], workload: str, count: int) -> Tuple[Dict[str, Moment], float, float]:
    """Returns the script's moments, and the largest and the last size of onward's run directory."""
    with tempfile.TemporaryDirectory(prefix="onward-bench-whole.", dir=".") as name:
        folder, most_mb = pathlib.Path(name).resolve(), 0.0
        shutil.copy(SCRIPT, folder)
        prepare(workload, count, folder)
        moments = {"command": Moment(time.time(), 0, 0, 0)}
        with open(folder / "output", "w") as output, \
                subprocess.Popen(command, cwd=folder, stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                 env={**os.environ, "ONWARD_DIR": f"{folder}/onward-runs"}) as job:
            while job.poll() is None:
                most_mb = max(most_mb, measure_disk_mb(folder / "onward-runs"))
                if time.time() > moments["command"].wall_s + LIMIT_S:
                    job.terminate()
                time.sleep(LOOK_S)
        text = (folder / "output").read_text(errors="replace")
        for words in (line.split() for line in text.splitlines() if line.startswith("bench ")):
            moments.setdefault(words[1], Moment(*map(float, words[2:])))
        has_warned = "warning" in text.partition("bench kill")[0]  # The kill may interrupt a checkpoint.
        if job.returncode != 0 or "again" not in moments or has_warned or "once more" in text:
            sys.exit(f"{' '.join(command)} has not gone well:\n{text[-4000:]}")
        return moments, most_mb, measure_disk_mb(folder / "onward-runs")


def measure(options: argparse.Namespace, workload: str, scale: int) -> List[str]:
    text, count = WORKLOADS[workload][0], WORKLOADS[workload][1] * scale
    command = [*["srun", "-n1"] * options.srun, "python", SCRIPT.name, workload, str(scale),
               str(options.steps)]
    plain, _, _ = run(command, workload, count)
    own, most_mb, last_mb = run([os.path.abspath(options.onward), *command, "kill"], workload, count)

    def span(moments: Dict[str, Moment], begin: str, end: str, clock: str = "wall_s") -> float:
        return float(getattr(moments[end], clock) - getattr(moments[begin], clock))

    def ratio(*between: str) -> str:
        own_length, plain_length = (span(each, *between) / span(each, *between, "yardstick_s") - 1
                                    for each in (own, plain))
        return f"{own_length / plain_length:.2f}"

    return [text.format(count), f"{1000 * span(plain, 'first', 'last') / (options.steps - 2):.0f}",
            ratio("first", "last"), ratio("half", "last"),
            f"{span(own, 'command', 'first'):.1f} / {span(plain, 'command', 'first'):.1f}",
            f"{span(own, 'kill', 'again'):.1f}", f"{own['last'].peak_mb / plain['last'].peak_mb:.2f}",
            f"{most_mb:.0f} / {last_mb:.0f}"]


def main() -> None:
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("onward")
    parser.add_argument("workloads", nargs="*", default=list(WORKLOADS))
    parser.add_argument("--srun", action="store_true")
    parser.add_argument("--steps", type=int, default=1000)
    parser.add_argument("--scale", type=int, action="append")
    options = parser.parse_intermixed_args()
    os.environ.pop("PYTHONDONTWRITEBYTECODE", None)
    os.environ.update(OMP_NUM_THREADS="1", PATH=f"{os.path.dirname(sys.executable)}:{os.environ['PATH']}")
    print("| the script | plain step, ms | steps | second half | setup, s | pause, s | memory "
          "| disk, MB |\n|" + " --- |" * 8)
    for workload in options.workloads:
        for scale in options.scale or (1, 10):
            print(f"| {' | '.join(measure(options, workload, scale))} |", flush=True)


main()
