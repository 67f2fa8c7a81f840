"""What the programs on GPUs share. Their first argument is a folder for notes, and the others are words."""
import hashlib
import json
import os
import pathlib
import signal
import sys
import time

import torch

NOTES, WORDS = pathlib.Path(sys.argv[1]), sys.argv[2:]
NOTES.mkdir(exist_ok=True)
has = WORDS.__contains__
double = sys.modules.get("gpu_double")  # None on real GPUs
if "ONE_GPU_AS_MANY" in os.environ:  # NCCL refuses two ranks on one GPU only if they name the same host.
    os.environ["NCCL_HOSTID"] = f"host{os.getpid()}"
    torch.cuda.set_device = lambda _device, set_device=torch.cuda.set_device: set_device(0)


def number(default):
    return next((int(each) for each in WORDS if each.isdecimal()), default)


def note(name, text):
    with open(NOTES / name, "a") as file:
        file.write(f"{text}\n")


def is_first(name):
    """Whether no process has asked for this name before."""
    try:
        (NOTES / name).touch(exist_ok=False)
    except FileExistsError:
        return False
    return True


def pace(step):
    """Ends a step of a script for comes_back in lib.sh."""
    time.sleep(float(os.environ.get("PAUSE_S", 0)))
    if step > 26 and os.path.exists(os.environ.get("TRIAL_END_HELD", "")):  # The stop comes before the end.
        time.sleep(0.3 * (step - 26))
    if has("dies") and step == 20 and os.environ["TORCHELASTIC_RESTART_COUNT"] == "0":
        os.kill(os.getpid(), signal.SIGKILL)


def whole(tensor):
    return (tensor.full_tensor() if hasattr(tensor, "full_tensor") else tensor).detach().cpu()


def report(model, **more):
    """Adds a line of JSON to the file `results'."""
    peak, digest = torch.cuda.max_memory_allocated(), hashlib.sha256()
    for each in model.state_dict().values():
        digest.update(whole(each).contiguous().view(-1).view(torch.uint8).numpy())
    note("results", json.dumps({"bits": digest.hexdigest()[:16], "peak_bytes": peak,
                                "gpu": torch.cuda.get_device_properties().pci_bus_id,
                                "counts": double and double.counts(), **more}))


note("starts", os.getpid())
