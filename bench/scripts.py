"""What `onward torchrun` costs an unchanged script on two ranks, beside torchrun. Run it with a Python
that has transformers:

    python3 bench/scripts.py BUILD [10MB] [1GB] [modules] [names] [trainer] [loader]
"""
import contextlib
import os
import re
import sys
import tempfile
from typing import Dict, List, Sequence, Tuple

from turns import Job, await_true

SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "scripts_train.py")
STEADY_STEPS = {"10MB": 600, "1GB": 2400, "modules": 1200, "names": 600}
WARM_STEPS = 1  # The first copy counts, although a long training would hide it.
TORCHRUN = [sys.executable, "-m", "torch.distributed.run", "--standalone"]

Notes = Dict[Tuple[str, int], float]  # the last time of each step, and that of the kill


def run(*commands: Sequence[str]) -> List[Notes]:
    """Runs the commands at once, each in a folder of its own."""
    with contextlib.ExitStack() as stack:
        logs, jobs = [], []
        for command in commands:
            os.chdir(stack.enter_context(tempfile.TemporaryDirectory(prefix="onward-bench-scripts.")))
            logs.append(os.path.abspath("output"))
            jobs.append(Job(command, logs[-1]))
            stack.callback(jobs[-1].end)
        await_true(lambda: all(job.has_ended for job in jobs))
        return [read_notes(log, int(command[-1])) for log, command in zip(logs, commands)]


def read_notes(log: str, last_step: int) -> Notes:
    with open(log, errors="replace") as file:
        text = file.read()
    found = re.findall(r"\b(step|kill) (\d+) (\d+\.\d+)$", text, re.MULTILINE)
    notes = {(kind, int(step)): float(time_s) for kind, step, time_s in found}
    if ("step", last_step) not in notes or "kill" in text and ("step", last_step + 1) not in notes:
        sys.exit(f"a job has ended early:\n{text[-4000:]}")
    return notes


def script(case: str, step: int) -> List[str]:
    return ["--nproc-per-node", "2", SCRIPT, case, str(step)]


def measure_pause_s(launcher: List[str], case: str, step: int) -> float:
    notes = run([*launcher, *script(case, step)])[0]
    return notes["step", step + 1] - notes["kill", step + 1]


def measure(onward: List[str], case: str) -> str:
    if case == "trainer":
        own_s = measure_pause_s([*onward, "--checkpoint", "4"], case, 4)
        peer_s = measure_pause_s([*TORCHRUN, "--max-restarts", "1"], "saving-trainer", 4)
        return f"from a kill to a new step {own_s:.1f} s, torchrun {peer_s:.1f} s: {own_s / peer_s:.2f} x"
    if case == "loader":
        early_s, late_s = (measure_pause_s([*onward, "--checkpoint", str(step)], case, step)
                           for step in (100, 100_000))
        return f"from a kill to a new step {early_s:.2f} s at step 100, {late_s:.2f} s at step 100,000"
    steps = STEADY_STEPS[case]
    own_ms, peer_ms = (1000 * (notes["step", steps] - notes["step", WARM_STEPS]) / (steps - WARM_STEPS)
                       for notes in run([*onward, *script(case, steps)], [*TORCHRUN, *script(case, steps)]))
    return f"a step {own_ms:.1f} ms, torchrun {peer_ms:.1f} ms: {own_ms / peer_ms:.3f} x"


def main() -> None:
    os.environ.update(PYTHON_EXEC=sys.executable, OMP_NUM_THREADS="1")
    onward = [os.path.abspath(os.path.join(sys.argv[1], "onward")), "torchrun"]
    for case in sys.argv[2:] or (*STEADY_STEPS, "trainer", "loader"):
        print(f"{case}: {measure(onward, case)}", flush=True)


main()
