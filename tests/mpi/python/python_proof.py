"""Usage: python_proof.py FOLDER KIND. In the KIND "other", a successor's setup makes another constant.

In "random" no process repeats its numbers. The steps are slow from the loss until a successor has computed.
In "other" they stay slow until a fourth successor has begun.
"""
import os
import pathlib
import sys
import time

import numpy

import onward

mark, kind, is_successor = pathlib.Path(sys.argv[1]) / "computed", sys.argv[2], "ONWARD_SPAWNED" in os.environ
scale = 1 + 1e-9 * (is_successor and kind == "other")
if is_successor:
    mark.with_name(f"successor.{os.getpid()}").touch()
task = onward.Task(parts=4)
state = task.keep(weights=numpy.zeros(2))
for batch in task.steps(numpy.arange(800.0).reshape(100, 4, 2) / 800):
    for piece in task.split(batch, like=state.weights):
        task.add((state.weights - scale * piece).mean(0) + (kind == "random") * os.urandom(1)[0] / 1e6)
        if is_successor:
            mark.touch()
    state.weights = state.weights - 0.1 * task.gradient
    is_early = not mark.exists() or kind == "other" and len(list(mark.parent.glob("successor.*"))) < 4
    time.sleep(0.5 * (task.step > 3 and is_early))
task.once(lambda: mark.with_name("result").write_text(state.weights.tobytes().hex()))
