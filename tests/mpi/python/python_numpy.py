"""Power iteration in NumPy: the largest eigenvalue of a matrix, whose rows are the parts of each step.
`comm`: summed by mpi4py on the workers of the step."""
import sys

import onward

task = onward.Task(steps=200, parts=8)

import numpy as np  # noqa: E402: the process that leads the others does not come here

n = 64
a = np.random.default_rng(1).random((n, n))
a += a.T
x = task.array("x", n)
x[:] = 1


def product(part):
    """The rows of this part, times x."""
    rows = slice(part * n // 8, (part + 1) * n // 8)
    result = np.zeros(n)
    result[rows] = a[rows] @ x
    return result


for step in task:
    if "comm" in sys.argv:
        total = np.zeros(n)
        if not task.attempt(lambda: task.comm.Allreduce(sum(map(product, task.own_parts)), total)):
            continue
    else:
        total = task.sum(product)
    x[:] = total / np.linalg.norm(total)
if task.rank == 0:
    print(f"eigenvalue {x @ a @ x:.9f} is {np.linalg.eigvalsh(a)[-1]:.9f}")
