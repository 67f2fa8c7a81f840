"""Prints the verdict of a rehearsal. src/cli/doctor/rehearsal.c starts this.

    -m onward.rehearsal ONWARD drill BACKEND
    -m onward.rehearsal ONWARD doctor DIR JOB HOSTS AGENT     HOSTS has no ranges, and may be empty

JOB is empty unless HOSTS are those of a batch job.
"""
import os
import platform
import shutil
import subprocess
import sys
import tempfile
from typing import List, NoReturn, Tuple

_COMMAND, _VERB = sys.argv[1:3]


def _refuse(text: str) -> NoReturn:
    sys.exit(f"onward: {_VERB}: {text}")


try:
    import numpy  # noqa: F401
    import torch

    from .trials import Failure, Trials
except ImportError as missing:
    _refuse(f"{sys.executable} has no module {missing.name}; expected a python3 with PyTorch and NumPy")


def _count_gpus(least: int, advice: str) -> int:
    count: int = torch.cuda.device_count()
    if count < least:
        _refuse(f"PyTorch finds {count} GPUs here; expected at least {least}, or {advice}")
    return count


def _drill(backend: str) -> None:
    if backend == "nccl":
        _count_gpus(2, "--rehearse gloo")
    print(f"PyTorch {torch.__version__}, {backend}: one worker will be killed in a sum, and one will fall "
          "silent", flush=True)
    trials = Trials(_COMMAND, backend, tempfile.gettempdir(), ["-n", "2"], [2])
    try:
        trials.faults()
        print(f"passed: 2 faults, no step lost, and {trials.resume()}")
    except Failure as failure:
        _refuse(f"{failure}; the logs are in {trials.folder}")
    shutil.rmtree(trials.folder)


def _placement(job: str, hosts: str, agent: str) -> Tuple[List[str], List[int]]:
    """onward's options for one worker on each GPU, and the workers of each host.

    A host without slots is taken to have as many GPUs as this one.
    """
    if not hosts:
        count = _count_gpus(2, "--hosts, or a batch job")
        return ["-n", str(count)], [count]
    entries = [each if ":" in each else f"{each}:{_count_gpus(1, '--hosts NAME:GPUS')}"
               for each in hosts.split(",")]
    slots = [int(each.partition(":")[2]) for each in entries]
    return [] if job else ["--agent", agent, "--hosts", ",".join(entries)], slots


def _print_software() -> None:
    onward = subprocess.run([_COMMAND, "--version"], capture_output=True, text=True).stdout.partition("\n")[0]
    has_nccl = torch.distributed.is_available() and torch.distributed.is_nccl_available()
    nccl = ".".join(map(str, torch.cuda.nccl.version())) if has_nccl else "missing"
    toolkit = f"ROCm {torch.version.hip}" if torch.version.hip else f"CUDA {torch.version.cuda}"
    print(f"{onward}, Python {platform.python_version()}, PyTorch {torch.__version__}, {toolkit}, "
          f"NCCL {nccl}, Linux {platform.release()}")
    variables = [f"{name}={value}" for name, value in sorted(os.environ.items()) if name.startswith("NCCL_")]
    print("variables:", " ".join(variables) or "none of NCCL", flush=True)


def _doctor(directory: str, job: str, hosts: str, agent: str) -> None:
    placement, slots = _placement(job, hosts, agent)
    try:
        os.makedirs(directory, exist_ok=True)
        trials = Trials(_COMMAND, "nccl", directory, placement, slots)
    except OSError as error:
        _refuse(f"{directory}: {error.strerror}; expected a --dir that all hosts can write")
    _print_software()
    failures = 0
    for name, trial in (("torchrun", trials.torchrun), ("faults", trials.faults),
                        ("workers", trials.workers), ("resume", trials.resume), ("memory", trials.memory),
                        ("exact=True", trials.exact), ("exact=False", trials.inexact)):
        try:
            print(f"ok      {name:12} {trial()}", flush=True)
        except Failure as failure:
            print(f"FAILED  {name:12} {failure}", flush=True)
            failures += 1
            if name == "faults":  # All later trials compare with its results.
                break
    if failures:
        print(f"the logs are in {trials.folder}")
        sys.exit(1)
    print("training with recovery works on these GPUs")
    shutil.rmtree(trials.folder)


try:
    if _VERB == "drill":
        _drill(*sys.argv[3:])
    else:
        _doctor(*sys.argv[3:])
except KeyboardInterrupt:  # The task has got the signal, too.
    sys.exit(130)
