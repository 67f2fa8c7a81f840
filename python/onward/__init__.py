"""Training that keeps going when processes or hosts are lost.

    task = onward.Task(parts=8)
    task.keep(model=model, optimizer=optimizer)
    for epoch in task.epochs(10):
        for batch in task.steps(loader):        # once a step, on every worker
            for x, y in task.split(batch):      # this worker's parts; a loss is handled in here
                loss_of(model(x), y).backward()
            optimizer.step()
            optimizer.zero_grad()
    task.once(lambda: torch.save(model.state_dict(), "model.pt"))

Start it by `onward run -n 4 -- python3 train.py`, or by `python3 train.py` alone.
See doc/users/reference/python.md.
"""
from ._ranks.left_group import allow_process_group
from ._runtime.library import Error
from ._variables.choices import ignore, keep
from .checkpoint import Checkpoint, load, metrics
from .task import Task

__all__ = ["Checkpoint", "Error", "Task", "ignore", "keep", "load", "metrics"]

allow_process_group()
