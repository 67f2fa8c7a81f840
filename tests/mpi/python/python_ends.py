"""Counts. Argument: `all` or the rank of a worker: it raises an exception in step 20. `slow`: for 10 s.
`busy`: one worker is busy for 4 s, and another throws a step away. `stuck`: it does so each time."""
import os
import sys
import time

import onward

task = onward.Task(steps=100, parts=3)
x = task.array("x", 4)
how = sys.argv[1] if len(sys.argv) > 1 else ""
is_thrown = False
for step in task:
    if step == 20 and how in ("all", str(task.rank)):
        raise ValueError("a bug\nwith advice in a second line")
    if how == "busy" and step == 20 and task.rank == 0:
        task.busy(120)
        time.sleep(13)
    if step == 30 and task.rank == 1 and (how == "stuck" or how == "busy" and not is_thrown):
        is_thrown = True
        task.discard()
    x += task.sum(lambda part: x * 0.01 + part)
    if how == "slow" and not os.path.exists(os.path.join(task.directory, "hurry")):
        time.sleep(0.5)
