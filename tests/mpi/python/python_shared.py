"""An unchanged script that accumulates six batches on five ranks.

    python_shared.py transformers|lightning FOLDER [KIND...]
    python_shared.py compare FOLDER FOLDER

FOLDER/result.json has the weights and losses of each kind of training, and FOLDER/batches.PID a line for each
batch that a process has computed. A process kills itself at its batch number DIE_AT, if it is the first to
get there. `compare' allows for rounding in the trainings that the first folder has.
"""
import contextlib
import json
import os
import random
import sys
import time
from typing import Any, Dict, List, Tuple

import torch

framework, folder, *kinds = sys.argv[1:]
settings = {"backend": os.environ["BACKEND"]} if "BACKEND" in os.environ else {}
temperature = 1.0


def note_batch(kind: str, step: int) -> None:
    with open(f"{folder}/batches.{os.getpid()}", "a+") as file:
        print(kind, step, file=file)
        file.seek(0)
        if len(file.readlines()) == int(os.environ.get("DIE_AT", 0)):
            with contextlib.suppress(FileExistsError), open(f"{folder}/died", "x"):
                os.kill(os.getpid(), 9)


class Net(torch.nn.Module):
    """Only the kind "random" draws numbers, which are not those of torchrun."""

    def __init__(self, kind: str) -> None:
        super().__init__()
        self.kind, self.calls = kind, 0
        norm = torch.nn.BatchNorm1d(8) if kind == "buffer" else torch.nn.Identity()
        self.layers = torch.nn.Sequential(torch.nn.Linear(4, 8), norm,
                                          torch.nn.Dropout(0.5 * (kind == "random")), torch.nn.Linear(8, 1))
        self.rare = torch.nn.Parameter(torch.ones(1))

    def forward(self, x: torch.Tensor, labels: torch.Tensor) -> Dict[str, Any]:
        note_batch(self.kind, trainer.global_step if framework == "lightning" else trainer.state.global_step)
        time.sleep(0.05 * (self.kind in ("random", "plain")))
        self.calls += self.kind == "counter"
        is_rare = random.random() < 0.2 if self.kind == "random" else x[0, 0] > 1
        guess = self.layers(x) * (self.rare if is_rare else 1) + self.calls / 100
        return {"loss": (guess / temperature - labels).square().mean()}


def train_transformers(net: Net, data: List[Any], steps: int) -> Tuple[bool, List[float]]:
    global trainer
    import transformers
    arguments = transformers.TrainingArguments(
        f"{folder}/out", max_steps=steps, per_device_train_batch_size=2, gradient_accumulation_steps=6,
        learning_rate=0.1, use_cpu=True, save_strategy="no", report_to=[], disable_tqdm=True, logging_steps=1)
    trainer = transformers.Trainer(net, arguments, train_dataset=data,
                                   **({"onward_settings": settings} if settings else {}))
    trainer.train()
    return trainer.is_world_process_zero(), [each["loss"] for each in trainer.state.log_history[:-1]]


class Curriculum(torch.utils.data.Dataset):
    def __init__(self, items: List[Any]) -> None:
        self.items, self.scale = items, 1.0

    def __len__(self) -> int:
        return len(self.items)

    def __getitem__(self, index: int) -> Any:
        return {name: each * self.scale for name, each in self.items[index].items()}


def train_lightning(net: Net, data: List[Any], steps: int) -> Tuple[bool, List[float]]:
    """Each further kind changes something between two batches, which a batch that runs early would miss."""
    global trainer
    import lightning
    losses, dataset = [], Curriculum(data)

    class Counter(lightning.Callback):
        batches = 0

        def on_train_batch_end(self, trainer: Any, _module: Any, *_: Any) -> None:
            global temperature
            self.batches += net.kind == "callback"
            temperature += 0.01 * (net.kind == "global")
            dataset.scale += 0.01 * (net.kind == "dataset")
            net.rare.data *= 0.9 if net.kind == "weight" else 1
            if trainer.fit_loop.epoch_loop.batch_idx % 6 == 5:
                losses.append(float(trainer.callback_metrics["loss"]))

    class Module(lightning.LightningModule):
        def __init__(self) -> None:
            super().__init__()
            self.net = net

        def training_step(self, batch: Any, batch_idx: int) -> Any:
            done = self.trainer.fit_loop.total_batch_idx if net.kind == "progress" else counter.batches
            loss = self.net(**batch)["loss"] * (1 + (batch_idx + done + self.trainer.global_step) / 100)
            self.log("loss", loss, sync_dist=True, batch_size=2)
            return loss

        def configure_optimizers(self) -> Any:
            return torch.optim.SGD(self.parameters(), lr=0.05, momentum=0.5)

    counter, strategy = Counter(), "ddp_find_unused_parameters_true"
    if settings:
        from onward.lightning import OnwardStrategy
        strategy = OnwardStrategy(**settings)
    trainer = lightning.Trainer(
        accelerator="cpu", devices=5, strategy=strategy, max_steps=steps, accumulate_grad_batches=6,
        callbacks=[counter], logger=False, enable_checkpointing=False, enable_progress_bar=False)
    trainer.fit(Module(), torch.utils.data.DataLoader(dataset, batch_size=2))
    return trainer.is_global_zero, losses


if framework == "compare":
    expected, results = (json.load(open(f"{each}/result.json")) for each in (folder, *kinds))
    torch.testing.assert_close({kind: results[kind] for kind in expected}, expected, rtol=1e-4, atol=1e-4)
    sys.exit()
os.makedirs(folder, exist_ok=True)
results = {}
for kind in kinds:
    torch.manual_seed(0)
    data, net = [{"x": each, "labels": each[:1]} for each in torch.randn(400, 4)], Net(kind)
    train = train_lightning if framework == "lightning" else train_transformers
    is_main, losses = train(net, data, 10 if kind == "random" else 4)
    results[kind] = [[each.tolist() for each in net.state_dict().values()], losses]
if is_main:
    with open(f"{folder}/result.json", "w") as file:
        json.dump(results, file)
