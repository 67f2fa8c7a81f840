"""`onward drill --rehearse`: two workers train on a process group, and each is lost in the middle of a sum.

    rehearsal.py BACKEND ONWARD          runs the task by the command ONWARD, and judges it
    rehearsal.py BACKEND --work FOLDER   a worker of that task
"""
import hashlib
import json
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from typing import Any, Callable, List, NoReturn, Tuple

import onward

_FAULTS = signal.SIGKILL, signal.SIGSTOP  # The sockets of a stopped process stay open and silent.
_CALM_STEPS = 3  # with two workers, before and after each fault
_WIDTH = {"nccl": 3000, "gloo": 1100}  # so that one layer fills a bucket
_LIMIT_S, _PAUSE_S = 600, 1


def _train(backend: str, goes_on: Callable[[Any, int], bool], strike: Callable[[Any, int], None]) -> str:
    """Returns the number of steps and a hash of the model."""
    import torch
    task = onward.Task(parts=2, seed=1, backend=backend)
    device = torch.device("cuda", task.local_rank) if backend == "nccl" else torch.device("cpu")
    if backend == "nccl":
        torch.cuda.set_device(device)
    width, nn, calm = _WIDTH[backend], torch.nn, 0
    model = nn.Sequential(nn.Linear(16, width), nn.Tanh(), nn.Linear(width, width), nn.Tanh(),
                          nn.Linear(width, 1)).to(device)
    optimizer = torch.optim.SGD(model.parameters(), lr=1e-4, momentum=0.9)
    task.keep(model=model, optimizer=optimizer, calm=calm)
    for _ in task.steps(range(10 ** 6)):
        calm = calm + 1 if task.once(lambda: task.workers) == 2 else 0
        for x in task.split(torch.randn(8, 16).to(device)):
            (model(x) - x.mean()).square().mean().backward()
            strike(task, calm)  # The first bucket is on its way by now.
        optimizer.step()
        optimizer.zero_grad()
        if not goes_on(task, calm):
            break
    content = b"".join(each.detach().cpu().numpy().tobytes() for each in model.parameters())
    return f"{task.step + 1} {hashlib.sha256(content).hexdigest()[:16]}"


def _work(backend: str, folder: str) -> None:
    def done() -> int:
        return sum(name.startswith("fault") for name in os.listdir(folder))

    def strike(task: Any, calm: int) -> None:
        number = done()
        if calm >= _CALM_STEPS and number < len(_FAULTS) and task.workers == 2 and task.rank == 0:
            open(os.path.join(folder, f"fault.{number}"), "x").close()
            os.kill(os.getpid(), _FAULTS[number])

    def goes_on(task: Any, calm: int) -> bool:
        if not calm:
            time.sleep(_PAUSE_S)  # The judge repeats each step, so few are done until the newcomer is there.
        return calm <= _CALM_STEPS or task.once(lambda: done() < len(_FAULTS) or task.workers < 2)

    result = _train(backend, goes_on, strike)
    with open(os.path.join(folder, f"result.{os.getpid()}"), "w") as file:
        file.write(result)


def _refuse(text: str) -> NoReturn:
    sys.exit(f"onward: drill: {text}")


def _describe(backend: str) -> str:
    try:
        import numpy  # noqa: F401
        import torch
    except ImportError as error:
        _refuse(f"{sys.executable} has no module {error.name}; expected a python3 with PyTorch and NumPy")
    if backend == "gloo":
        return f"PyTorch {torch.__version__}, gloo on the CPU"
    count = torch.cuda.device_count()
    if count < 2:
        _refuse(f"PyTorch finds {count} GPUs here; expected two, or --rehearse gloo")
    return f"PyTorch {torch.__version__}, NCCL on {torch.cuda.get_device_name(0)}"


def _run_task(backend: str, command: str, folder: str) -> Tuple[int, List[str]]:
    """Returns the exit status of the task, and the result of each worker."""
    # A copy is run, since the modules beside this file would hide others of their names.
    script = shutil.copy(__file__, folder)
    with subprocess.Popen([command, "run", "-n", "2", "--dir", folder, "--task", "rehearsal", "--detect", "5",
                           "--", sys.executable, script, backend, "--work", folder],
                          stdin=subprocess.DEVNULL) as task:
        try:
            task.wait(_LIMIT_S)
        except subprocess.TimeoutExpired:
            task.terminate()
    paths = [os.path.join(folder, name) for name in os.listdir(folder) if name.startswith("result")]
    return task.returncode, [open(path).read() for path in paths]


def _judge(backend: str, command: str) -> None:
    print(f"{_describe(backend)}: one worker will be killed in a sum, and one will fall silent", flush=True)
    folder = tempfile.mkdtemp(prefix="onward-rehearsal.")
    status, results = _run_task(backend, command, folder)
    logs = f"the logs are in {os.path.join(folder, 'rehearsal')}"
    if status != 0 or not results:
        _refuse(f"the rehearsal ended with status {status}, and {len(results)} results; {logs}")
    with open(os.path.join(folder, "rehearsal", "events.jsonl")) as file:
        events = [json.loads(line) for line in file]
    if any(each.get("steps_lost") or each.get("incarnation", 1) > 1 for each in events):
        _refuse(f"the workers lost steps, or had to be started again; {logs}")
    steps, digest = results[0].split()
    alone = _train(backend, lambda task, _calm: task.step + 1 < int(steps), lambda _task, _calm: None)
    if set(results) != {alone}:
        _refuse(f"steps and bits are {' and '.join(results)}, and those of one worker {alone}; {logs}")
    shutil.rmtree(folder)
    print(f"passed: {len(_FAULTS)} faults, no step lost, and after {steps} steps the bits of one worker "
          f"({digest})")


if __name__ == "__main__":
    os.environ.setdefault("CUBLAS_WORKSPACE_CONFIG", ":4096:8")  # cuBLAS needs it for equal bits
    os.environ.setdefault("OMP_NUM_THREADS", "1")  # as in the workers, since the bits depend on it
    os.environ["ONWARD_SLOW"] = "name"  # The rehearsal waits for two workers, even if one is slow.
    if sys.argv[2] == "--work":
        _work(sys.argv[1], sys.argv[3])
    else:
        _judge(sys.argv[1], sys.argv[2])
