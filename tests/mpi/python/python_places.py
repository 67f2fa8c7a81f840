"""Each worker prints its local_rank. Worker 1 leaves a child behind as it dies, as a DataLoader does.
The steps are slow until the replacement has printed its number."""
import os
import signal
import time

import onward

task = onward.Task(steps=1000, parts=3)
is_replacement = "ONWARD_SPAWNED" in os.environ
replaced = os.path.join(task.directory, "replaced")
os.write(1, f"{'new' if is_replacement else 'first'} {task.local_rank}\n".encode())
if is_replacement:
    os.mkdir(replaced)
for step in task:
    if step == 2 and task.local_rank == 1 and not is_replacement:
        if os.fork() != 0:
            os.kill(os.getpid(), signal.SIGKILL)
        time.sleep(2)
        os._exit(0)
    if not os.path.exists(replaced):
        time.sleep(0.1)
