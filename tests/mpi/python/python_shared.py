"""An unchanged script that accumulates six batches. Usage: python_shared.py FOLDER

FOLDER/result has the weights and losses of each training, and FOLDER/batches.PID a line for each batch that a
process has computed. A process kills itself at its batch number DIE_AT, if it is the first to get there.
"""
import contextlib
import os
import random
import sys
import time
from typing import Any, Dict

import torch
import transformers

folder = sys.argv[1]
os.makedirs(folder, exist_ok=True)


def note_batch(kind: str, step: int) -> None:
    with open(f"{folder}/batches.{os.getpid()}", "a+") as file:
        print(kind, step, file=file)
        file.seek(0)
        if len(file.readlines()) == int(os.environ.get("DIE_AT", 0)):
            with contextlib.suppress(FileExistsError), open(f"{folder}/died", "x"):
                os.kill(os.getpid(), 9)


class Net(torch.nn.Module):
    def __init__(self, kind: str) -> None:
        super().__init__()
        self.kind, self.calls = kind, 0
        norm = torch.nn.BatchNorm1d(8) if kind == "buffer" else torch.nn.Identity()
        self.layers = torch.nn.Sequential(torch.nn.Linear(4, 8), norm, torch.nn.Dropout(),
                                          torch.nn.Linear(8, 1))
        self.rare = torch.nn.Parameter(torch.ones(1))

    def forward(self, x: torch.Tensor, labels: torch.Tensor) -> Dict[str, Any]:
        note_batch(self.kind, trainer.state.global_step)
        time.sleep(0.03 * (self.kind == "plain"))
        self.calls += self.kind == "counter"
        guess = self.layers(x) * (self.rare if random.random() < 0.2 else 1) + self.calls / 100
        return {"loss": (guess - labels).square().mean()}


results = []
for kind, steps in ("plain", 10), ("counter", 5), ("buffer", 5):
    transformers.set_seed(0)
    data = [{"x": each, "labels": each[:1]} for each in torch.randn(400, 4)]
    arguments = transformers.TrainingArguments(
        f"{folder}/out", max_steps=steps, per_device_train_batch_size=2, gradient_accumulation_steps=6,
        learning_rate=0.1, use_cpu=True, save_strategy="no", report_to=[], disable_tqdm=True, logging_steps=1)
    options = {"onward_settings": {"backend": os.environ["BACKEND"]}} if "BACKEND" in os.environ else {}
    trainer = transformers.Trainer(Net(kind), arguments, train_dataset=data, **options)
    trainer.train()
    results.append([[each.tolist() for each in trainer.model.state_dict().values()],
                    [each.get("loss") for each in trainer.state.log_history]])
if trainer.is_world_process_zero():
    with open(f"{folder}/result", "w") as file:
        print(results, file=file)
