"""Habits of training scripts that the loop of python_train.py does not have.

The parts draw random numbers, a step is skipped, the state has NumPy's scalars and a Counter, and one tensor
is large. With the argument `accumulate', the gradients of two steps add up.
"""
import collections
import sys

import onward

task = onward.Task(steps=12, parts=4)

import numpy  # noqa: E402: the process that leads the others does not come here
import torch  # noqa: E402

from python_bits import write_bits  # noqa: E402


class Tally:
    """Relies on the types of what it has saved."""

    def __init__(self):
        self.state = {"seen": collections.Counter(), "best": 0.0}

    def update(self):
        assert isinstance(self.state["best"], float)
        self.state["seen"][task.step] += 1
        self.state["best"] = numpy.cos(task.step)

    def state_dict(self):
        return self.state

    def load_state_dict(self, state):
        self.state = state


torch.manual_seed(1)
model = torch.nn.Linear(600, 500)
optimizer = torch.optim.SGD(model.parameters(), lr=0.1, momentum=0.9)
tally = Tally()
task.keep(model=model, optimizer=optimizer, tally=tally)
for batch in task.steps([range(8)] * 12):
    if sys.argv[1] == "usual" or task.step % 2 == 0:
        model.zero_grad()
    for items in task.split(batch):
        model(torch.rand(len(items), 600)).pow(2).mean().backward()
    if task.step % 2 == 1:
        optimizer.step()
    tally.update()
write_bits(task, model, optimizer, tally)
