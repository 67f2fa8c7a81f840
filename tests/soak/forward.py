"""A loop over task.steps() for the soak: a short and a long sum in each step, and work that is done once."""
import time

import numpy as np

import onward

task = onward.Task(parts=4, seed=1, checkpoint="20")
short, wave, seen = np.ones(8), np.zeros(50_000), []
task.keep(short=short, wave=wave, seen=seen)
for epoch in task.epochs(100):
    for _ in task.steps(range(15)):
        batch = np.random.rand(6)
        for part in task.split(batch, like=short):
            task.add(np.cos(short * part.sum() + np.random.rand()))
        short += 0.01 * task.gradient
        for part in task.split(batch, like=wave):
            task.add(np.sin(wave + short[0] * part.sum()))
        wave += task.gradient
        time.sleep(0.005)
    seen.append(task.once(lambda: float(wave.sum())))
    if len(seen) == 10:
        break
