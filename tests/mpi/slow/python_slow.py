"""A NumPy loop whose parts sleep. It compares each gradient with that of one worker, until the file `enough'
is in the run directory. It notes each part in the file `computed'."""
import itertools
import os
import time

import numpy as np

import onward

task = onward.Task(parts=8, seed=1)
x = np.random.rand(8)
task.keep(x=x)
for _ in task.steps(itertools.repeat(0)):
    batch = np.random.rand(8)
    for part in task.split(batch, "sum", like=x):
        time.sleep(0.008)
        with open(os.path.join(task.directory, "computed"), "a", encoding="utf-8") as file:
            file.write(f"{task.step} {part[0]} p{os.getpid()}\n")
        task.add(np.cos(x * part[0]))
        task.metric("enough", os.path.exists(os.path.join(task.directory, "enough")))
    terms = [np.cos(x * each) for each in batch]
    while len(terms) > 1:
        terms = [left + right for left, right in zip(terms[::2], terms[1::2])]
    assert task.gradient.tobytes() == terms[0].tobytes()
    x += 0.01 * task.gradient
    if task.means["enough"]:
        break
