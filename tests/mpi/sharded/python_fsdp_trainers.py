"""Runs a trainer's program, whose first writer dies while it gathers the tensors of a checkpoint.

    python_fsdp_trainers.py PROGRAM FOLDER
"""
import itertools
import os
import runpy
import signal
import sys

from onward.trainers import gathering

del sys.argv[0]
append, appended, mark = gathering._Scratch.append, itertools.count(), sys.argv[1] + ".killed"


def append_or_die(*arguments):
    if next(appended) == 3 and not os.path.exists(mark):
        os.mkdir(mark)
        os.kill(os.getpid(), signal.SIGKILL)
    append(*arguments)


gathering._Scratch.append = append_or_die
runpy.run_path(sys.argv[0], run_name="__main__")
