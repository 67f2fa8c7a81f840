"""run.py WORK PARTITIONS SEED...: runs each job without onward, and struck with it. See generated.slurm."""
import os
import queue
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import Fault, Queue, Run
from compare import differences
from compose import LOST_NODE, Composer, Job

work, partition_count, seeds = Path(sys.argv[1]), int(sys.argv[2]), [int(seed) for seed in sys.argv[3:]]
variables = {"PATH": os.environ["JOB_PATH"], "PYTHONPATH": os.environ["PYTHONPATH"],
             "PYTHONDONTWRITEBYTECODE": "1", "OMP_NUM_THREADS": "1",
             "GLOO_SOCKET_IFNAME": "eth0",
             "MPIR_CVAR_CH4_NETMOD": "ofi", "FI_PROVIDER": "tcp"}  # ../tally.sh tells why
slurm_queue = Queue()
partitions: queue.SimpleQueue[str] = queue.SimpleQueue()


def prepare(job: Job, partition: str, folder: Path) -> Run:
    folder.mkdir(parents=True)
    (folder / "job.sh").write_text(job.script)
    (folder / "data").write_text("3 5\n")
    return Run(slurm_queue, partition, folder, work / "programs", edits="scontrol requeue" not in job.script)


def find_faults(job: Job, partition: str, folder: Path) -> list[str]:
    plain, struck = (prepare(job, partition, folder / name) for name in ("plain", "struck"))
    expected = plain.go({**variables, "ONWARD": ""}, [])
    lines = sorted(file.stem for file in plain.cues.glob("*.steps"))
    table = plain.folder / "table"
    if not table.exists() or len(table.read_text().splitlines()) != job.script.count("$PROGRAMS"):
        return [f"the script fails without onward: {expected}"]
    found = struck.go({**variables, "ONWARD": "onward"}, job.strikes)
    faults = []
    if (found.state, found.exit_code) != (expected.state, expected.exit_code):
        faults.append(f"ended as {found}, expected {expected}")
    # A line that begins anew can leave the right files too. Only a lost node may take all of a state along.
    # A training passes through step 0 at each restart, before its state is loaded.
    for line in lines:
        losses = sum(strike.kind == LOST_NODE and line in strike.lines for strike in job.strikes)
        if struck.steps(line).count(1) > 1 + losses:
            faults.append(f"line {line} began anew")
    slurm_keeps_log = "--open-mode=append" in job.script or found.restarts == "0"
    return faults + list(differences(plain.folder, struck.folder, slurm_keeps_log))


def is_right(seed: int) -> bool:
    job, folder, partition = Composer(seed).job(), work / f"seed-{seed}", partitions.get()
    try:
        faults = find_faults(job, partition, folder)
    except Fault as fault:
        faults = [str(fault)]
    finally:
        partitions.put(partition)
    story = ", ".join(f"{strike.kind} in {strike.lines}" for strike in job.strikes) or "undisturbed"
    verdict = "\n    ".join(["WRONG", *faults]) if faults else "right"
    print(f"seed {seed} ({story}): {verdict}\n", end="", flush=True)
    if not faults:
        shutil.rmtree(folder)
    return not faults


for number in range(partition_count):
    partitions.put(f"p{number}")
with ThreadPoolExecutor(partition_count) as pool:
    wrong = [seed for seed, right in zip(seeds, pool.map(is_right, seeds)) if not right]
print(f"{len(seeds) - len(wrong)} of {len(seeds)} jobs are right; wrong:", *wrong or ["none"])
sys.exit(bool(wrong))
