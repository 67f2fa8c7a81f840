"""A NumPy loop over task.steps(). Each process notes its start in the file that the first argument names.

The steps are slow until that name exists with `.hurry' at its end. A second argument names a fault.
"""
import os
import sys
import time

import numpy as np

import onward

notes, fault = sys.argv[1], sys.argv[2:]


def note(text):
    with open(notes, "a", encoding="utf-8") as file:
        file.write(f"{text} {os.getpid()}\n")


def is_first(name):
    try:
        os.close(os.open(f"{notes}.{name}", os.O_CREAT | os.O_EXCL))
    except FileExistsError:
        return False
    return True


def save():
    if fault == ["writer"] and is_first("writer"):
        os.kill(os.getpid(), 9)
    print("result", x.tobytes().hex(), count)


note("start")
task = onward.Task(parts=4, seed=None if fault == ["unseeded"] else 1)
assert 0 <= task.rank < task.workers
x, count = np.random.rand(8), 0
task.keep(x=x, count=count, **({"more": []} if os.path.exists(notes + ".edit") else {}))
for epoch in task.epochs(40):
    for _ in task.steps(range(25)):
        count += 1
        for part in task.split(np.random.rand(6), like=x):
            if fault == ["memory"] and count == 30 and is_first("memory"):
                raise MemoryError("none is left")
            is_bad = (fault, count, len(part)) == (["nan"], 900, 1) and not os.path.exists(notes + ".ok")
            task.add(np.cos(x * part.sum()) * (np.nan if is_bad else 1))
        x += 0.01 * task.gradient
        if not os.path.exists(notes + ".hurry"):
            time.sleep(0.03 if count < 600 else 0.5)  # The scenario may be late, on a busy machine.
        elif fault == ["nan"] and count > 850:
            time.sleep(0.01)
task.once(save)
if fault == ["status"]:
    sys.exit(3)
