"""A training that falls ill in step 12. The argument names the illness, and SICK_HOST its host, if any."""
import hashlib
import os
import socket
import sys
import time

import numpy as np

import onward
from onward._runtime import channel, evidence

ILLNESS, SICK_HOST = sys.argv[1], os.environ.get("SICK_HOST")


def leave_file(kind, _limit_s, facts=None, step=None, **_):
    """The module of release 0.4 makes no calls."""
    evidence.write(task.directory, kind if step else f"{os.urandom(8).hex()}.json", facts or {"step": step})
    while step and os.path.exists(f"{task.directory}/evidence/rollback"):
        time.sleep(0.02)
    return True


if sys.argv[2:] == ["0.4"]:
    channel.ask, channel.has_keeper = leave_file, bool
task = onward.Task(parts=6, seed=0)
weights, is_sick = np.zeros(100), False
task.keep(weights=weights)


def is_first():
    try:
        os.mkdir(f"{task.directory}/fell-ill")
    except FileExistsError:
        return False
    return True


def count_calls():
    with open(f"{task.directory}/calls", "ab", buffering=0) as file:
        file.write(b".")
        return file.tell()


class Batches(list):
    def __iter__(self):
        for step, batch in enumerate(super().__iter__()):
            if ILLNESS == "bad-file" and step == 12:
                raise LookupError("no such item")
            yield batch


for batch in task.steps(Batches(np.arange(6 * int(os.environ.get("STEPS", 35))).reshape(-1, 6))):
    weights *= 0.99
    if task.step >= 12:
        is_sick |= socket.gethostname() == SICK_HOST if SICK_HOST else is_first()
    if SICK_HOST and not os.path.exists(f"{task.directory}/hurry"):
        time.sleep(0.1)
    for items in task.split(batch, like=weights):
        gradient = weights - np.random.default_rng(items[0]).normal(size=weights.size)
        if ILLNESS == "error" and is_sick or ILLNESS == "bad-item" and items[0] == 74:
            raise LookupError("no such item")
        if ILLNESS == "random":
            gradient = np.full(weights.size, 1.1 ** (count_calls() % 50))  # far from any recent one
        task.add(gradient * ({"nan": np.nan, "wrong": 1.01}.get(ILLNESS, 1) if is_sick else 1))
    if ILLNESS == "update" and is_sick or ILLNESS == "typo":
        raise LookupError("no such item")
    weights -= (0.1 if ILLNESS == "optimizer" and is_sick else 0.01) * task.gradient
    if ILLNESS == "uneven" and task.step == 12 and task.rank == 1:
        weights += 1
    if ILLNESS in ("saving", "break") and task.step == 20:
        break
if ILLNESS == "saving" and task.rank == 0:
    raise LookupError("no such item")
task.once(lambda: print(hashlib.sha256(weights.tobytes()).hexdigest()))
