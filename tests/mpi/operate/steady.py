"""A NumPy loop whose only state is in its processes.

    steady.py FILES [STEPS]     without STEPS it runs until FILES.end exists

FILES.notes gets a line for each start and step, and FILES.model the steps and the bits. A pool of processes
loads the data; POOL names its start method.
"""
import itertools
import multiprocessing
import os
import socket
import sys
import time

import numpy as np
import onward


def note(suffix, text):
    with open(sys.argv[1] + suffix, "a", encoding="utf-8") as file:
        file.write(text + "\n")


def main():
    task = onward.Task(parts=6)
    name, is_endless = f"{socket.gethostname()} {os.getpid()}", len(sys.argv) < 3
    note(".notes", f"start {name}")
    state = {"weights": np.zeros(8), "steps": 0}
    task.keep(state=state)
    with multiprocessing.get_context(os.environ.get("POOL", "fork")).Pool(1) as pool:
        loader = pool.apply(os.getpid)
        for batch in task.steps(np.arange(6) + 6 * step for step in itertools.count()):
            assert pool.apply(os.getpid) == loader, "the loading process has died"
            for items in task.split(batch, like=state["weights"]):
                task.add(np.cos(state["weights"] + items[0]))
            state["weights"] += 0.01 * task.gradient
            state["steps"] += 1
            note(".notes", f"step {name} {state['steps']} {time.time()}")
            time.sleep(0.05 * is_endless)
            is_last = sys.argv[2:] == [str(state["steps"])]
            if task.once(lambda: is_last or os.path.exists(sys.argv[1] + ".end")):
                break
        pool.apply_async(time.sleep, [3600])  # Only terminate() ends the pool now.
        time.sleep(0.1)
    task.once(lambda: note(".model", f"{state['steps']} {state['weights'].tobytes().hex()}"))
    print("the training is over")


if __name__ == "__main__":
    main()
