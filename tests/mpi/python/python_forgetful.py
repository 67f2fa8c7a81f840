"""Composes a loop over task.steps() from a seed. Its task.keep() leaves out a random part of the state.

    python_forgetful.py SEED all|some

prints a program. Its arguments are the file for a digest of its results, and the number of epochs.
"""
import random
import sys
import textwrap

# The names that a complete task.keep() has, the setup, and the code before an epoch, in a part, behind the
# update and behind an epoch.
PIECES = [
    ("schedule", "schedule = torch.optim.lr_scheduler.LambdaLR(optimizer, lambda step: 1 - step / 40)",
     "", "", "schedule.step()", ""),
    ("plateau", "plateau = torch.optim.lr_scheduler.ReduceLROnPlateau(optimizer, patience=0, threshold=0.5)",
     "", "", "", "task.once(lambda: plateau.step(score))"),
    ("average", "average = torch.optim.swa_utils.AveragedModel(model)",
     "", "", "average.update_parameters(model)", ""),
    ("means", "means = [each.detach().clone() for each in model.parameters()]", "", "",
     "for mean, each in zip(means, model.parameters()):\n    mean.lerp_(each.detach(), 0.1)", ""),
    ("head trainer", "head = nn.Sequential(nn.BatchNorm1d(2), nn.Linear(2, 1))\n"
     "trainer = torch.optim.SGD(head.parameters(), lr=0.05, momentum=0.9)",
     "", "loss = loss + head(output).square().mean()", "trainer.step()\ntrainer.zero_grad()", ""),
    ("noise", "noise = torch.Generator().manual_seed(5)",
     "", "loss = loss * (1 + torch.rand((), generator=noise))", "",
     "score += torch.rand((), generator=noise).item()"),
    ("window", "window = collections.deque(maxlen=3)", "", "",
     "window.append(task.means['loss'])\nmodel[0].bias.data += sum(window) / 100", ""),
    ("meter", "meter = Meter()", "meter.total = 0", "", "meter.total += task.means['loss']",
     "meter.epochs.append(meter.total)"),
    ("weight", "weight = 1.0", "weight *= 0.7", "loss = loss * weight", "", ""),
    ("best best_weights", "best, best_weights = 99.0, None", "", "", "",
     "def keep_best():\n    SCOPE best, best_weights\n    if score < best:\n"
     "        best, best_weights = score, copy.deepcopy(model.state_dict())\ntask.once(keep_best)"),
]
HEAD = """import collections, copy, hashlib, sys
import torch
from torch import nn
import onward

class Meter:
    def __init__(self):
        self.total, self.epochs = 0, []

def plain(value):
    if isinstance(value, torch.Generator):
        return value.get_state().tolist()
    if hasattr(value, "state_dict") or isinstance(value, Meter):
        return plain(vars(value) if isinstance(value, Meter) else value.state_dict())
    if isinstance(value, dict):
        return sorted((str(key), plain(each)) for key, each in value.items())
    if isinstance(value, (list, tuple, collections.deque)):
        return list(map(plain, value))
    return value.tolist() if hasattr(value, "tolist") else value

epochs = 3
if __name__ == "__main__":
    task, epochs = onward.Task(parts=4), int(sys.argv[2])
"""
SETUP = """torch.manual_seed(0)
x = torch.randn(32, 3)
loader = torch.utils.data.DataLoader(x, batch_size=8, shuffle=True)
model = nn.Sequential(nn.Linear(3, 4), nn.BatchNorm1d(4), nn.Tanh(), nn.Linear(4, 2))
optimizer = torch.optim.Adam(model.parameters(), lr=0.05)
"""


def compose(seed, forgets):
    """The choice of the pieces does not depend on `forgets`."""
    chance = random.Random(seed)
    pieces = chance.sample(PIECES, chance.randint(2, 6))
    in_function, has_inner_function = chance.random() < 0.5, chance.random() < 0.5
    names = ["model", "optimizer", *" ".join(each[0] for each in pieces).split()]
    kept = [name for name in names if chance.random() < 0.4 or not forgets]

    def code(column):
        return "".join(each[column] + "\n" for each in pieces if each[column])

    def within(text):
        return textwrap.indent(text, "    ")

    part = "output = model(piece)\nloss = (output - piece[:, :2].sin()).square().mean()\n" + code(3) \
        + "loss.backward()\ntask.metric('loss', loss)\n"
    step = "for piece in task.split(batch):\n" + within(part) \
        + "optimizer.step()\noptimizer.zero_grad()\ntotal += task.means['loss']\n" + code(4)
    steps, setup = "total = 0\nfor batch in task.steps(loader):\n" + within(step), SETUP + code(1)
    if has_inner_function:
        setup += "def train():\n" + within(steps + "return total\n")
    epoch = code(2) + ("score = train()\n" if has_inner_function else steps + "score = total\n") + code(5)
    program = setup + f"task.keep({', '.join(f'{name}={name}' for name in kept)})\nscores = []\n" \
        + "for epoch in task.epochs(epochs):\n" + within(epoch + "scores.append(score)\n")
    result = f"hashlib.sha256(repr(plain([scores, {', '.join(names)}])).encode()).hexdigest()\n"
    program = "def main():\n" + within(program + "return " + result) + "result = main()\n" if in_function \
        else program + "result = " + result
    return HEAD + program.replace("SCOPE", "nonlocal" if in_function else "global") \
        + "if __name__ == '__main__':\n    task.once(lambda: print(result, file=open(sys.argv[1], 'w')))\n"


if __name__ == "__main__":
    print(compose(int(sys.argv[1]), sys.argv[2] == "some"))
