#!/usr/bin/env python3
"""Stands in for a code with restart files of its own, which stops when the file STOPCAR appears.

    relax.py INPUT      with the lines STEPS = N, PAUSE = SECONDS, and perhaps START = 1, EVERY = N, FAIL = N, SLOW_STOP = SECONDS

It appends a frame to TRAJ in each step. STATE is written slowly and in place, so a kill can tear it. Only rank 0 works.
"""
import os
import sys
import time


def save(step: int, value: int) -> None:
    with open("STATE", "w") as state:
        print(step, file=state, flush=True)
        while os.path.exists(f"tear.{step}"):
            time.sleep(0.05)
        print(value, file=state)


def main() -> None:
    text = open(sys.argv[1]).read() if sys.argv[1:] else sys.stdin.read()
    pairs = [line.split("#")[0].split("=") for line in text.splitlines()]
    given = {pair[0].strip(): float(pair[1]) for pair in pairs if len(pair) == 2}
    if int(os.environ.get("SLURM_PROCID", 0)) > 0:
        begun_s = time.time()
        while not os.path.exists("OUTCAR") or os.path.getmtime("OUTCAR") < begun_s - 1:
            time.sleep(0.05)
        return
    step, value = map(int, open("STATE").read().split()) if given.get("START") else (0, 1)
    while step < given["STEPS"] and not os.path.exists("STOPCAR"):
        step, value = step + 1, value * 48271 % 2147483647
        if step == given.get("FAIL"):
            sys.exit(7)
        with open("TRAJ", "a") as frames:
            print(f"step {step}\n{value}", file=frames)
        print("step", step, flush=True)
        if step % given.get("EVERY", 1e9) == 0:
            save(step, value)
        time.sleep(given["PAUSE"])
        while os.path.exists(f"hold.{step}") and not os.path.exists("STOPCAR"):
            time.sleep(0.05)
    if step < given["STEPS"]:
        time.sleep(given.get("SLOW_STOP", 0))
    save(step, value)
    with open("OUTCAR", "w") as report:
        print("reached the last step" if step == given["STEPS"] else "stopped", file=report)


main()
