"""A compiled model whose newcomer compiles for many seconds. Each process has a cache of its own.

    python_compile.py FOLDER SECONDS
"""
import os
import sys
import time

folder, seconds = sys.argv[1], float(sys.argv[2])
os.environ["TORCHINDUCTOR_CACHE_DIR"] = f"{folder}/cache.{os.getpid()}"

import torch  # noqa: E402
from torch._dynamo.utils import counters  # noqa: E402
from torch._inductor.compile_fx import compile_fx  # noqa: E402

import onward  # noqa: E402


def compile_slowly(graph, inputs):
    if task.step > 1:
        time.sleep(seconds)
    return compile_fx(graph, inputs)


task = onward.Task(parts=2, seed=0, backend="gloo")
model = torch.nn.Linear(4, 1)
optimizer = torch.optim.SGD(model.parameters(), 0.01)
loss_of = torch.compile(lambda x: model(x).square().mean(), backend=compile_slowly)
task.keep(model=model, optimizer=optimizer)
for _ in task.steps(range(10 ** 6)):
    for x in task.split(torch.randn(8, 4)):
        loss_of(x).backward()
    optimizer.step()
    optimizer.zero_grad()
    time.sleep(0.1)
    if task.once(lambda: task.step > 5 and task.workers == 2):
        break
print("misses", counters["inductor"]["fxgraph_cache_miss"], flush=True)
