"""Trainings for torchrun, one after the other, without a word of onward. Usage: FOLDER [CASE...]

The main process writes FOLDER/result.json, with the change of the weights and the logged numbers of each.
With `compare ORACLE FOLDER' it compares two such files, up to rounding.
"""
import json
import math
import os
import pathlib
import signal
import sys


def compare(oracle, folder):
    wanted, found = (json.loads(pathlib.Path(each, "result.json").read_text()) for each in (oracle, folder))
    faults = []
    for case, (change, logs) in found.items():
        wanted_change, wanted_logs = wanted[case]
        error = math.dist(change, wanted_change) / math.hypot(*wanted_change)
        print(f"{case}: the update is {error:.1e} off; {len(logs)} logged numbers")
        faults += [f"{case}: the weights"] if not error < 1e-3 else []
        faults += [f"{case}: {name} is {logs.get(name)}, expected {wanted_logs.get(name)}"
                   for name in {**logs, **wanted_logs} if not math.isclose(
                       logs.get(name, math.nan), wanted_logs.get(name, math.nan), rel_tol=1e-3, abs_tol=2e-4)]
    sys.exit("\n".join(faults) if faults or not found else 0)


def main(folder, *names):
    import python_ranks_lightning
    import python_ranks_transformers
    import torch.distributed
    torch.distributed.init_process_group("gloo")
    cases = {**python_ranks_transformers.CASES, **python_ranks_lightning.CASES}
    results = {name: cases[name](f"{folder}/{name}") for name in names or cases}
    torch.distributed.barrier()
    if torch.distributed.get_rank() == 0:
        if "DIE_AT_END" in os.environ and not os.path.exists(f"{folder}/died"):
            pathlib.Path(folder, "died").touch()
            os.kill(os.getpid(), signal.SIGKILL)
        with open(f"{folder}/result.json", "x") as file:
            json.dump(results, file, indent=0, sort_keys=True)


if __name__ == "__main__":
    compare(*sys.argv[2:]) if sys.argv[1] == "compare" else main(*sys.argv[1:])
