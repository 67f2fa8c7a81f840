"""The pauses of a fine-tuning beside so many MB of frozen weights. A step sleeps 50 ms.

    onward run -q -n 2 --checkpoint 40 --inject kill:worker=1@step=220 -- python3 bench/python_frozen.py 2500
"""
import resource
import statistics
import sys
import time

import torch

import onward

task = onward.Task(parts=2, seed=0)
model = torch.nn.Linear(1000, 1000)
optimizer = torch.optim.AdamW(model.parameters())
model.base = torch.nn.ParameterList(torch.nn.Parameter(torch.full((2500, 5000), 1.0 + i), requires_grad=False)
                                    for i in range(int(sys.argv[1]) // 50))
task.keep(model=model, optimizer=optimizer)
times_s, last_s, first_kb = [], time.monotonic(), 0
for step in task.steps(range(10 ** 6)):
    for x in task.split(torch.ones(4, 1000)):
        model(x).square().mean().backward()
    optimizer.step()
    optimizer.zero_grad()
    time.sleep(0.05)
    times_s.append(time.monotonic() - last_s)
    last_s += times_s[-1]
    peak_kb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    first_kb = peak_kb if step == 20 else first_kb
    if step > 221 and task.workers == 2:
        break
if first_kb:
    usual_s = statistics.median(times_s[:220])
    print(f"first step {times_s[0]:.1f} s; pause at a checkpoint "
          f"{statistics.median(times_s[40:220:40]) - usual_s:.3f} "
          f"s, at the join {times_s[-1] - usual_s:.3f} s; the peak grew by {(peak_kb - first_kb) >> 10} MB")
