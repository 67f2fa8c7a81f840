"""The time to the tenth step of code bases whose loop is in an installed package, with and without onward.
Run it with a Python that has optuna, nnunetv2 and neuralforecast:

    python3 bench/scripts_start.py BUILD [optuna] [nnunet] [neuralforecast]
"""
import json
import os
import re
import statistics
import subprocess
import sys
import tempfile
import time
from typing import List

RUNS, LIMIT_S = 3, 600
CLOCK = """
import itertools, sys, time, torch
from torch.optim.optimizer import register_optimizer_step_post_hook
steps = itertools.count(1)
def note_step(*_):
    if next(steps) == 10:
        print("tenth step at", time.clock_gettime(time.CLOCK_MONOTONIC), flush=True)
        sys.exit(0)
register_optimizer_step_post_hook(note_step)
"""
SCRIPTS = {
    "optuna": """
import optuna
def score(trial):
    model = torch.nn.Linear(8, 1)
    optimizer = torch.optim.Adam(model.parameters(), trial.suggest_float("rate", 1e-3, 1e-1))
    for _ in range(20):
        optimizer.zero_grad()
        model(torch.randn(8, 8)).square().mean().backward()
        optimizer.step()
    return 0
optuna.create_study(storage="sqlite:///rates.db").optimize(score, 5)
""",
    "nnunet": """
from nnunetv2.run.run_training import run_training
run_training("1", "2d", 0, device=torch.device("cpu"))
""",
    "neuralforecast": """
from neuralforecast import NeuralForecast
from neuralforecast.models import MLP, NHITS
from neuralforecast.utils import AirPassengersDF
models = [kind(h=12, input_size=24, max_steps=50, num_lr_decays=1) for kind in (MLP, NHITS)]
NeuralForecast(models, "ME").fit(AirPassengersDF)
"""}


def prepare_images(folder: str) -> None:
    import numpy
    from PIL import Image
    os.environ.update(nnUNet_raw=f"{folder}/raw", nnUNet_preprocessed=f"{folder}/prepared",
                      nnUNet_results="results", nnUNet_n_proc_DA="1")
    dataset, images = f"{folder}/raw/Dataset001_Noise", numpy.random.randint(0, 255, (10, 32, 32), "u1")
    for name, ending, arrays in (("imagesTr", "_0000", images), ("labelsTr", "", images // 128)):
        os.makedirs(f"{dataset}/{name}")
        for index, array in enumerate(arrays):
            Image.fromarray(array).save(f"{dataset}/{name}/case{index}{ending}.png")
    with open(f"{dataset}/dataset.json", "w") as file:
        json.dump({"channel_names": {"0": "grey"}, "labels": {"background": 0, "bright": 1},
                   "numTraining": len(images), "file_ending": ".png"}, file)
    subprocess.run([os.path.join(os.path.dirname(sys.executable), "nnUNetv2_plan_and_preprocess"),
                    *"-d 1 -c 2d -np 1 -npfp 1".split()], check=True, stdout=sys.stderr, timeout=LIMIT_S)
    os.environ["nnUNet_n_proc_DA"] = "0"  # The training loads its own data, and the planner refuses that.


def measure_s(command: List[str]) -> float:
    with tempfile.TemporaryDirectory(prefix="onward-bench-starts.") as folder:
        begin_s = time.monotonic()
        text = subprocess.run(command, cwd=folder, text=True, timeout=LIMIT_S, stdin=subprocess.DEVNULL,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
    found = re.search(r"tenth step at (\d+\.\d+)", text)
    if not found or "starts once more" in text:
        sys.exit(f"{' '.join(command)}: expected ten steps in one start:\n{text[-4000:]}")
    return float(found[1]) - begin_s


def main() -> None:
    if len(sys.argv) < 2 or set(sys.argv[2:]) - set(SCRIPTS):
        sys.exit(__doc__)
    source = os.path.dirname(os.path.dirname(os.path.abspath(__file__)))
    os.environ.update(PYTHON_EXEC=sys.executable, PYTHONPATH=f"{source}/python", OMP_NUM_THREADS="1")
    launchers = {"python": [sys.executable],
                 "torchrun": [sys.executable, "-m", "torch.distributed.run", "--standalone"],
                 "onward torchrun": [os.path.abspath(f"{sys.argv[1]}/onward"), "torchrun"]}
    for case in sys.argv[2:] or SCRIPTS:
        with tempfile.TemporaryDirectory(prefix="onward-bench-starts.") as folder:
            if case == "nnunet":
                prepare_images(folder)
            with open(f"{folder}/train.py", "w") as file:
                file.write(CLOCK + SCRIPTS[case])
            runs = [[measure_s([*words, file.name]) for words in launchers.values()] for _ in range(RUNS)]
        for name, times_s in zip(launchers, zip(*runs)):
            print(f"{case}, {name}: {statistics.median(times_s):.1f} s ({min(times_s):.1f} to "
                  f"{max(times_s):.1f})", flush=True)


if __name__ == "__main__":
    main()
