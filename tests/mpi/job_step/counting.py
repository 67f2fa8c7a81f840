#!/usr/bin/env python3
"""counting.py torch|files sums the numbers up to 30, as one kind of program, and writes the file `result'.

It takes the cues of sweep.c, under the name `a'. steps.lock gets a line for each step of any start.
"""
import contextlib
import os
import signal
import sys
import time

pause_s = 0.05


def end_step(step):
    global pause_s
    with open("steps.lock", "a") as file:
        print(step, file=file)
    for cue, pid, number in (("kill", os.getpid(), signal.SIGKILL),
                             ("stop", int(os.environ["SCRIPT_PID"]), signal.SIGTERM)):
        with contextlib.suppress(FileNotFoundError):  # Only one of two workers gets the cue.
            os.remove(f"{os.environ['SWEEP_CUES']}/a.{cue}.{step}")
            os.kill(pid, number)
            pause_s = 1
    time.sleep(pause_s)


def write(name, text):
    with open(name + ".new", "w") as file:
        file.write(text)
    os.replace(name + ".new", name)


def with_torch():
    import torch
    weight = torch.zeros((), requires_grad=True)
    for step in range(1, 31):
        (-step * weight).backward()
        weight.data -= weight.grad
        weight.grad = None
        end_step(step)
    write("result", str(int(weight.detach())))


def with_files():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    done, total = map(int, open("state").read().split()) if os.path.exists("state") else (0, 0)
    for step in range(done + 1, 31):
        total += step
        write("state", f"{step} {total}")
        end_step(step)
    write("result", str(total))


if __name__ == "__main__":
    (with_torch if sys.argv[1] == "torch" else with_files)()
