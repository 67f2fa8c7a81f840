"""The sum of counting.py, by workers that re-rank."""
import onward
from counting import end_step, write

task, state = onward.Task(parts=2), {"sum": 0}
task.keep(state=state)
for step in task.steps(range(1, 31)):
    state["sum"] += step
    end_step(step)
task.once(lambda: write("result", str(state["sum"])))
