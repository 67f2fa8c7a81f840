"""Runs the tasks of a rehearsal, and judges what they leave."""
import json
import math
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
from typing import Any, Dict, List

from . import training

_LIMIT_S, _STOP_S = 300, 30
_KILLED_STEP = 14  # between two copies, and before the last of the calm steps
_MOST_DIFFERENCE, _MOST_MEMORY = 1e-3, 1.05
Results = List[Dict[str, Any]]


class Failure(Exception):
    """A trial has not shown what it should."""


def _most(results: Results, key: str) -> float:
    return max(each[key] for each in results)


class Trials:
    """Each trial returns its finding, or raises a Failure. All hosts have to see `parent`."""

    def __init__(self, command: str, backend: str, parent: str, placement: List[str],
                 slots: List[int]) -> None:
        self._command, self._placement = command, placement
        self._nodes, self._node_ranks = len(slots), min(slots)
        self.folder = pathlib.Path(tempfile.mkdtemp(prefix="onward-rehearsal.", dir=parent)).resolve()
        # A copy is run, since the modules beside the original would hide others of their names.
        self._script = [str(shutil.copy(training.__file__, self.folder)), backend]
        self._program = ["--", sys.executable, *self._script]
        self._calm: Results = []
        self._hurt: Results = []

    def _run(self, name: str, verb: str, *arguments: str) -> Results:
        log = self.folder / f"{name}.log"
        # cuBLAS needs a fixed workspace for equal bits. The training waits for all workers, even slow ones.
        variables = {"CUBLAS_WORKSPACE_CONFIG": ":4096:8", **os.environ, "ONWARD_SLOW": "name",
                     "PYTHON_EXEC": sys.executable}
        is_by_node = "--nnodes" in arguments and "-n" in self._placement  # torchrun's options replace -n.
        line = [self._command, verb, "--dir", str(self.folder), *([] if is_by_node else self._placement),
                *arguments]
        with open(log, "w") as output, subprocess.Popen(line, stdin=subprocess.DEVNULL, stdout=output,
                                                        stderr=output, env=variables) as task:
            try:
                task.wait(_LIMIT_S)
            except subprocess.TimeoutExpired:
                _stop(task)
                raise Failure(f"the task did not end within {_LIMIT_S} s") from None
        results = training.results(self.folder, name)
        if task.returncode != 0 or not results:
            last = log.read_text(errors="replace").strip().rpartition("\n")[2]
            raise Failure(f"the task ended with status {task.returncode}: {last}")
        if len({each["bits"] for each in results}) > 1:
            raise Failure("the workers ended with different weights")
        return results

    def _events(self, task: str) -> Results:
        lines = (self.folder / task / "events.jsonl").read_text().splitlines()
        return [json.loads(line) for line in lines if line]

    def torchrun(self) -> str:
        """Kills a rank of an unchanged script. `onward gang` gives the weights of an undisturbed run."""
        shape = ["--nnodes", str(self._nodes), "--nproc-per-node", str(self._node_ranks),
                 *self._script, "ddp"]
        plain = self._run("plain", "gang", "--task", "plain", "--max-restarts", "0", *shape, "plain")[0]
        hurt = self._run("script", "torchrun", "--task", "script", "--inject",
                         f"kill:worker=1@step={_KILLED_STEP}", *shape, "script")[0]
        step = max(event.get("resume_step", 0) for event in self._events("script"))
        if not step:
            raise Failure("the script did not go on from a copy")
        if hurt["bits"] != plain["bits"]:
            raise Failure(f"the bits are {hurt['bits']} with a killed rank, and {plain['bits']} without")
        return (f"one of {self._nodes * self._node_ranks} ranks was killed in step {_KILLED_STEP}; "
                f"from the copy of step {step} the bits of an undisturbed run ({hurt['bits']})")

    def faults(self) -> str:
        """Comes before the trials below."""
        every = str(training.CALM_STEPS)
        self._hurt = self._run("faults", "run", "--task", "faults", "--detect", "5", "--checkpoint", every,
                               "--keep", "100", *self._program, "faults")
        self._calm = training.results(self.folder, "calm")
        lost = sum(event.get("steps_lost", 0) for event in self._events("faults"))
        if lost or len(self._calm) != len(self._hurt):
            raise Failure(f"{lost} steps lost, and {len(self._hurt)} of {len(self._calm)} workers are left")
        return "one worker was killed in a sum, and one stopped; both successors joined; no step lost"

    def workers(self) -> str:
        """Describes the task."""
        hosts, devices = (sorted({each[key] for each in self._calm}) for key in ("host", "device"))
        return (f"{len(self._calm)} on {len(hosts)} host{'s' * (len(hosts) > 1)}, {' and '.join(devices)}; "
                f"{self._calm[0]['parameters'] / 1e6:.1f} million parameters")

    def resume(self) -> str:
        """The steps with the faults are done again, undisturbed."""
        resumed = self._run("resumed", "resume", "--from", str(training.first_checkpoint(self.folder)),
                            "faults")
        self._hurt += resumed
        bits = self._hurt[0]["bits"]
        if resumed[0]["bits"] != bits:
            raise Failure(f"the bits are {bits} with the faults, and {resumed[0]['bits']} without")
        return f"after {resumed[0]['steps']} steps the bits of a resumed, undisturbed run ({bits})"

    def memory(self) -> str:
        """Compares the peaks of PyTorch's allocator."""
        calm_bytes = _most(self._calm, "peak_bytes")
        ratio = _most(self._hurt, "peak_bytes") / calm_bytes
        text = f"{calm_bytes / 1e6:.0f} MB on a GPU undisturbed, and {ratio:.2f} x that in the recoveries"
        if ratio > _MOST_MEMORY:
            raise Failure(text)
        return text

    def _beside_ddp(self, own: Results) -> str:
        ddp = training.results(self.folder, "ddp") or self._run(
            "ddp", "gang", "--task", "ddp", "--max-restarts", "0", "-n", str(len(own)), *self._program, "ddp",
            "ddp")
        difference = math.dist(own[0]["update"], ddp[0]["update"]) / math.hypot(*ddp[0]["update"])
        own_s, ddp_s = _most(own, "step_s"), _most(ddp, "step_s")
        text = (f"{ddp_s / own_s:.2f} x DDP's speed ({1e3 * own_s:.1f} and {1e3 * ddp_s:.1f} ms a step); "
                f"the updates differ by {difference:.0e}")
        if not difference < _MOST_DIFFERENCE:
            raise Failure(text)
        return text

    def exact(self) -> str:
        """Compares the calm steps with PyTorch's own."""
        return self._beside_ddp(self._calm)

    def inexact(self) -> str:
        """The same with NCCL's all-reduce."""
        return self._beside_ddp(self._run("inexact", "run", "--task", "inexact", *self._program, "inexact"))


def _stop(task: "subprocess.Popen[bytes]") -> None:
    task.terminate()
    try:
        task.wait(_STOP_S)
    except subprocess.TimeoutExpired:
        task.kill()
