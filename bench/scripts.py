"""What `onward torchrun` costs an unchanged script on two ranks, beside torchrun. Run it with a Python
that has transformers:

    python3 bench/scripts.py BUILD [10MB] [1GB] [modules] [names] [trainer] [loader]
"""
import os
import re
import sys
import tempfile
from typing import Dict, List, Sequence, Tuple

from turns import Job, await_true

SCRIPT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "scripts_train.py")
# A task's first copies come at steps 1, 2, 4 and so on. The second half of these runs has the lasting cost.
STEADY_STEPS = {"10MB": 600, "1GB": 4200, "modules": 2100, "names": 600}
PEER_STEPS, WARM_STEPS = 300, 10
TORCHRUN = [sys.executable, "-m", "torch.distributed.run", "--standalone"]

Notes = Dict[Tuple[str, int], float]  # the last time of each step, and that of the kill


def run(command: Sequence[str]) -> Notes:
    with tempfile.TemporaryDirectory(prefix="onward-bench-scripts.") as folder:
        os.chdir(folder)
        job = Job(command, "output")
        try:
            await_true(lambda: job.has_ended)
        finally:
            job.end()
        return read_notes("output", int(command[-1]))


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
    notes = run([*launcher, *script(case, step)])
    return notes["step", step + 1] - notes["kill", step + 1]


def mean_step_ms(notes: Notes, first: int, last: int) -> float:
    return 1000 * (notes["step", last] - notes["step", first]) / (last - first)


def measure(onward: List[str], case: str) -> str:
    if case == "trainer":
        own_s = measure_pause_s([*onward, "--checkpoint", "4"], case, 4)
        peer_s = measure_pause_s([*TORCHRUN, "--max-restarts", "1"], "saving-trainer", 4)
        return f"from a kill to a new step {own_s:.1f} s, torchrun {peer_s:.1f} s: {own_s / peer_s:.2f} x"
    if case == "loader":
        early_s, late_s = (measure_pause_s([*onward, "--checkpoint", "100"], case, batch)
                           for batch in (100, 100_000))
        return f"from a kill to a new step {early_s:.2f} s at batch 100, {late_s:.2f} s at batch 100,000"
    steps = STEADY_STEPS[case]
    peer_ms = mean_step_ms(run([*TORCHRUN, *script(case, PEER_STEPS)]), WARM_STEPS, PEER_STEPS)
    notes = run([*onward, *script(case, steps)])
    own_ms, whole_ms = (mean_step_ms(notes, first, steps) for first in (steps // 2, 1))
    longest_ms = max(mean_step_ms(notes, step, step + 1) for step in range(steps // 2, steps))
    return (f"a step {own_ms:.1f} ms, torchrun {peer_ms:.1f} ms: {own_ms / peer_ms:.3f} x; the longest "
            f"{longest_ms:.0f} ms; with the first half {whole_ms / peer_ms:.3f} x")


def main() -> None:
    # In the store of torchrun's agent, restarted workers would find their predecessors' addresses.
    os.environ.update(PYTHON_EXEC=sys.executable, OMP_NUM_THREADS="1", TORCH_DISABLE_SHARE_RDZV_TCP_STORE="1")
    onward = [os.path.abspath(os.path.join(sys.argv[1], "onward")), "torchrun"]
    for case in sys.argv[2:] or (*STEADY_STEPS, "trainer", "loader"):
        print(f"{case}: {measure(onward, case)}", flush=True)


main()
