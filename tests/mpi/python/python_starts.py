"""Loses one worker in step 3: by a kill, by a lack of memory that it hides as Hydra does, or by a file."""
import atexit
import contextlib
import errno
import os
import pathlib
import signal
import sys

import numpy

import onward


@atexit.register
def upload():
    print("resident," if "OMPI_COMM_WORLD_SIZE" not in os.environ else "an MPI process,",
          "after" if task.runtime.phase == "ended" else "before", "the task is complete")


def fail_once():
    with contextlib.suppress(FileExistsError):
        pathlib.Path(task.directory, "failed").touch(exist_ok=False)
        if sys.argv[1] == "kill":
            os.kill(os.getpid(), signal.SIGKILL)
        raise MemoryError() if sys.argv[1] == "memory" else OSError(errno.ESTALE, "Stale file handle")


task, total = onward.Task(parts=4), numpy.zeros(1)
task.keep(total=total)
try:
    for step, batch in task.enumerate([numpy.ones(8)] * 8):
        for x in task.split(batch, "sum", like=total):
            if step == 3:
                fail_once()
            task.add(x.sum(keepdims=True))
        total += task.gradient
except MemoryError:
    sys.exit(1)
assert total[0] == 64
if sys.argv[2:] == ["doubt"]:
    task.step_parts.doubts.record("a doubt")
