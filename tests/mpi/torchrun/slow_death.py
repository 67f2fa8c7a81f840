"""slow_death.py PID FILE: once that process is killed, one of its threads stays until FILE is gone.

So does a process whose last thread frees pinned memory. Here the thread waits for this program, its tracer.
"""
import ctypes
import os
import sys
import time

SEIZE = 0x4206
thread = max(map(int, os.listdir(f"/proc/{sys.argv[1]}/task")))
if ctypes.CDLL(None).ptrace(ctypes.c_long(SEIZE), ctypes.c_long(thread), None, None):
    sys.exit(77)
open(sys.argv[2], "w").close()
for _ in range(3000):
    time.sleep(0.1 * os.path.exists(sys.argv[2]))
