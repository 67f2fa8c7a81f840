"""Habits of training scripts that the loop of python_train.py does not have.

    usual        load(step, part) draws random numbers, a step is skipped, the state has NumPy's scalars and a
                 Counter, and one tensor is large
    accumulate   the optimizer steps in every second run of the body
"""
import collections
import sys

import onward

task = onward.Task(steps=12, parts=4)

import numpy  # noqa: E402: the process that leads the others does not come here
import torch  # noqa: E402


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
for x in task.batches(lambda step, part: torch.rand(2, 600), model=model, optimizer=optimizer, tally=tally):
    if sys.argv[1] == "usual" or task.step % 2 == 0:
        model.zero_grad()
    model(x).pow(2).mean().backward()
    if task.step % 2 == 1:
        optimizer.step()
    if sys.argv[1] == "usual":
        tally.update()
