"""A loop over task.steps() with the files of tests/mpi/operate/steady.py, but no task.once() in its steps."""
import os
import socket
import sys
import time

import numpy as np
import onward


def note(suffix, text):
    with open(sys.argv[1] + suffix, "a", encoding="utf-8") as file:
        file.write(text + "\n")


task = onward.Task(parts=6, seed=1)
name = f"{socket.gethostname()} {os.getpid()}"
note(".notes", f"start {name}")
state = {"weights": np.zeros(8), "steps": 0}
task.keep(state=state)
for batch in task.steps(np.arange(600_000).reshape(-1, 6)):
    for _ in range(2):
        for items in task.split(batch, like=state["weights"]):
            task.add(np.cos(state["weights"] + items[0] + np.random.rand()))
            task.metric("ends", float(os.path.exists(sys.argv[1] + ".end")))
        state["weights"] += 0.01 * task.gradient
    state["steps"] += 1
    note(".notes", f"step {name} {state['steps']} {time.time()}")
    note(".bits", f"{state['steps']} {state['weights'].tobytes().hex()}")
    time.sleep(0 if sys.argv[2:] else 0.05)
    if task.means["ends"] or sys.argv[2:] == [str(state["steps"])]:
        break
