"""The training of a rehearsal. It runs as a script, and leaves its results as files in the folder of that.

    training.py BACKEND faults    calm steps, then a killed and a stopped worker, each with a successor
    training.py BACKEND inexact   the calm steps with Task(exact=False)
    training.py BACKEND ddp NAME  the calm steps with DistributedDataParallel, as a script of torchrun

A resumed task finds the result of `faults', and repeats its steps without faults.
"""
import hashlib
import json
import os
import pathlib
import signal
import socket
import statistics
import sys
import time
from typing import Any, Dict, List

import torch

import onward
from onward.trainers.process import first_workers

CALM_STEPS = 20
FAULTS = signal.SIGKILL, signal.SIGSTOP  # The sockets of a stopped process stay open and silent.
_WHOLE_STEPS = 3  # with all workers, before and after each fault
_LAYERS, _PAUSE_S = 6, 1
_FOLDER = pathlib.Path(__file__).parent


class Training:
    """A network whose size follows that of the GPU, so that a step takes tens of milliseconds."""

    def __init__(self, backend: str, local_rank: int) -> None:
        self.device, self._width, self._name = torch.device("cpu"), 128, "CPU"
        if backend == "nccl":
            self.device = torch.device("cuda", local_rank)
            torch.cuda.set_device(self.device)
            gpu = torch.cuda.get_device_properties(self.device)
            self._width, self._name = 32 * min(gpu.multi_processor_count, 128), gpu.name
        torch.manual_seed(1)
        layers = [(torch.nn.Linear(self._width, self._width), torch.nn.Tanh()) for _ in range(_LAYERS)]
        self.model = torch.nn.Sequential(*(each for pair in layers for each in pair)).to(self.device)
        self.optimizer = torch.optim.SGD(self.model.parameters(), lr=0.1, momentum=0.9)
        self._first = self._sample()
        self._times_s: List[float] = []

    def _sample(self) -> torch.Tensor:
        return torch.cat([each.detach().view(-1)[-64:] for each in self.model.parameters()]).cpu()

    def backward(self, model: Any, step: int, part: int) -> None:
        """Computes the gradient of one part, or of one rank."""
        generator = torch.Generator(self.device).manual_seed(step << 16 | part)
        x = torch.randn(self._width // 2, self._width, device=self.device, generator=generator)
        (model(x) - x.abs()).square().mean().backward()

    def update(self) -> None:
        """Ends a step, and notes its time."""
        self.optimizer.step()
        self.optimizer.zero_grad()
        if self.device.type == "cuda":
            torch.cuda.current_stream().synchronize()
        self._times_s.append(time.monotonic())

    def report(self, name: str, steps: int) -> None:
        """Writes this process's result."""
        times_s, digest = self._times_s[-CALM_STEPS // 2:], hashlib.sha256()
        for each in self.model.parameters():
            digest.update(each.detach().cpu().numpy())
        result: Dict[str, Any] = {
            "steps": steps, "bits": digest.hexdigest()[:16],
            "update": (self._sample() - self._first).tolist(),
            "step_s": statistics.median([end - begin for begin, end in zip(times_s, times_s[1:])] or [0]),
            "peak_bytes": torch.cuda.max_memory_allocated() if self.device.type == "cuda" else 0,
            "parameters": sum(each.numel() for each in self.model.parameters()),
            "host": socket.gethostname(), "device": self._name}
        (_FOLDER / f"{name}.{os.urandom(8).hex()}.json").write_text(json.dumps(result))


def results(folder: pathlib.Path, name: str) -> List[Dict[str, Any]]:
    """The reports of all processes."""
    return [json.loads(path.read_text()) for path in folder.glob(f"{name}.*.json")]


def _train_by_ddp(backend: str, name: str) -> None:
    training = Training(backend, int(os.environ["LOCAL_RANK"]))
    torch.distributed.init_process_group(backend, device_id=training.device)
    model = torch.nn.parallel.DistributedDataParallel(training.model)
    for step in range(CALM_STEPS):
        training.backward(model, step, torch.distributed.get_rank())
        training.update()
    training.report(name, CALM_STEPS)
    torch.distributed.destroy_process_group()


def first_checkpoint(folder: pathlib.Path) -> int:
    """The step of the oldest checkpoint, or 0."""
    return min((int(path.stem.partition("-")[2]) for path in folder.glob("faults/ckpt/step-*.h5")), default=0)


def _struck() -> int:
    return len(list(_FOLDER.glob("struck.*")))


def _train(backend: str, name: str) -> None:
    workers, earlier = first_workers(), results(_FOLDER, name)
    steps = CALM_STEPS if name == "inexact" else earlier[0]["steps"] if earlier else None
    task = onward.Task(parts=workers, backend=backend, exact=name != "inexact")
    if workers < 2:
        raise ValueError("the task has one worker; expected a job with a task for each of two or more GPUs")
    training, whole_steps = Training(backend, task.local_rank), 0
    task.keep(model=training.model, optimizer=training.optimizer, whole_steps=whole_steps)
    for step in task.steps(range(steps or 10 ** 6)):
        if not steps and step == CALM_STEPS:
            training.report("calm", step)
        struck = 0
        if not steps and step > CALM_STEPS:
            # A loss would cancel the checkpoint from which the task is resumed later.
            is_whole, struck = task.once(lambda: (task.workers == workers and first_checkpoint(_FOLDER) > 0,
                                                  _struck()))
            whole_steps = whole_steps + 1 if is_whole else 0
            time.sleep(0 if is_whole else _PAUSE_S)  # The resumed task repeats each step, so few are done.
        for part, in task.split(list(range(workers))):
            training.backward(training.model, step, part)  # The first buckets are on their way by now.
            if whole_steps == _WHOLE_STEPS and struck < len(FAULTS) and (task.rank,
                                                                         task.workers) == (0, workers):
                (_FOLDER / f"struck.{struck}").touch()
                os.kill(os.getpid(), FAULTS[struck])
        training.update()
        whole_steps %= _WHOLE_STEPS
        if whole_steps == _WHOLE_STEPS - 1 and struck == len(FAULTS):
            break
    training.report("resumed" if earlier else name, task.step + 1)


if __name__ == "__main__":
    if sys.argv[2] == "ddp":
        _train_by_ddp(sys.argv[1], sys.argv[3])
    else:
        _train(*sys.argv[1:])
