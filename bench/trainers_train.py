"""One training of bench/trainers.py: trainers_train.py lightning|transformers LOG

Each process appends the number and the time of each step to LOG.PID.
"""
import os
import sys
import time
from typing import Any, List

import torch
from torch import nn

trainer_name, log_name = sys.argv[1:]
log = open(f"{log_name}.{os.getpid()}", "a", buffering=1)


def note(step: int) -> None:
    print(step, time.time(), file=log)


def train_lightning() -> None:
    """The network of PyTorch's example for MNIST, with batches of 256."""
    import lightning.pytorch as pl

    class Net(pl.LightningModule):
        def __init__(self) -> None:
            super().__init__()
            self.net = nn.Sequential(nn.Conv2d(1, 32, 3), nn.ReLU(), nn.Conv2d(32, 64, 3), nn.ReLU(),
                                     nn.MaxPool2d(2), nn.Dropout(0.25), nn.Flatten(), nn.Linear(9216, 128),
                                     nn.ReLU(), nn.Dropout(0.5), nn.Linear(128, 10))

        def training_step(self, batch: List[torch.Tensor]) -> torch.Tensor:
            loss = nn.functional.cross_entropy(self.net(batch[0]), batch[1])
            self.log("train_loss", loss, on_epoch=True)
            return loss

        def on_train_batch_end(self, *_: Any) -> None:
            note(self.global_step)

        def configure_optimizers(self) -> torch.optim.Optimizer:
            return torch.optim.AdamW(self.parameters())

    pl.seed_everything(0)
    data = torch.utils.data.TensorDataset(torch.randn(51200, 1, 28, 28), torch.randint(10, (51200,)))
    pl.Trainer(accelerator="cpu", logger=False, enable_checkpointing=False, enable_progress_bar=False,
               strategy="ddp", devices=2).fit(Net(), torch.utils.data.DataLoader(data, 128, shuffle=True))


def train_transformers() -> None:
    """A GPT-2 of 2.6 million parameters, with batches of 32 times 64 tokens."""
    import transformers

    class Noting(transformers.TrainerCallback):
        def on_step_end(self, _args: Any, state: Any, *_: Any, **__: Any) -> None:
            note(state.global_step)

    transformers.set_seed(0)
    rows = [{"input_ids": each, "labels": each} for each in torch.randint(4096, (32000, 64))]
    model = transformers.GPT2LMHeadModel(transformers.GPT2Config(
        vocab_size=4096, n_positions=64, n_embd=256, n_layer=2, n_head=4))
    arguments = transformers.TrainingArguments(
        f"{log_name}-saved", use_cpu=True, per_device_train_batch_size=16, save_strategy="no",
        report_to="none", disable_tqdm=True, ddp_find_unused_parameters=False, ddp_backend="gloo")
    transformers.Trainer(model, arguments, train_dataset=rows, callbacks=[Noting()]).train()


{"lightning": train_lightning, "transformers": train_transformers}[trainer_name]()
