"""A NumPy loop whose bits depend on every step, with a short and a long sum.

Each process notes its start and its end in the file that the first argument names. The steps are slow until
that name exists with `.hurry' at its end. With `.fail' or `.edit', a new process raises or has another array.
With `.poison', part 1 of step 12 kills its process.
A second argument names an attribute of the task that step 10 reads.
"""
import contextlib
import os
import sys
import time

import onward

notes = sys.argv[1]


def note(text):
    """One write, so that the lines of several processes do not mix."""
    with open(notes, "a", encoding="utf-8") as file:
        file.write(f"{text} {os.getpid()}\n")


note("start")
task = onward.Task(steps=2000, parts=4)

import numpy as np  # noqa: E402

if os.path.exists(notes + ".fail"):
    raise OSError("the data are gone")
x = task.array("x", 9 if os.path.exists(notes + ".edit") else 8)
x[:] = np.arange(len(x))
wave = np.sin(np.arange(50_000))


def contribute(part):
    if (step, part) == (12, 1) and os.path.exists(notes + ".poison"):
        os.abort()
    return np.cos(x * (part + 1) + step)


for step in task:
    if step == 10 and len(sys.argv) > 2:
        with contextlib.suppress(ImportError):
            getattr(task, sys.argv[2])
    x += 0.01 * task.sum(contribute)
    if step % 4 == 0:
        x += 0.01 * task.sum(lambda part: wave * x[part])[-len(x):]
    if not os.path.exists(notes + ".hurry"):
        time.sleep(0.03 if step < 1400 else 0.5)  # The scenario may be late, on a busy machine.
with open("/proc/self/maps", encoding="utf-8") as maps:
    loaded = maps.read()
note("mpi" if any(f"/lib{name}" in loaded for name in ("mpi", "hdf5", "onward.so")) else "end")
if task.rank == 0:
    print("result", x.tobytes().hex())
