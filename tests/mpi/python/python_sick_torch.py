"""A loop or a trainer that falls ill: python_sick_torch.py loop|transformers|lightning NOTES [hydra]

The files NOTES/ILLNESS name what happens. Each training accumulates gradients, and stops early.
"""
import contextlib
import hashlib
import os
import pathlib
import sys

import torch
from torch import nn

KIND, NOTES, HAS_HYDRA = sys.argv[1], pathlib.Path(sys.argv[2]), "hydra" in sys.argv
ROWS = [{"x": torch.arange(4.0).add(i).sin(), "labels": torch.tensor(i)} for i in range(96)]


def strikes(illness):
    with contextlib.suppress(FileNotFoundError):
        return (NOTES / illness).unlink() is None


class Net(nn.Module):
    def __init__(self):
        super().__init__()
        self.layers = nn.Sequential(nn.Linear(4, 8), nn.BatchNorm1d(8), nn.Dropout(0.1), nn.Linear(8, 1))

    def forward(self, x, labels):
        loss, items = (self.layers(x)[:, 0] - labels.cos()).square().mean(), labels.tolist()
        if not self.training:
            return {"loss": 0 * loss}
        if 34 in items and strikes("error") or 58 in items and (NOTES / "bad-item").exists():
            raise LookupError("no such item")
        if 42 in items and strikes("wrong"):
            os.environ["IS_WRONG"] = "yes"  # A variable would be the rank's, and follow it to other workers.
        is_wrong = "IS_WRONG" in os.environ
        return {"loss": loss * (torch.nan if 66 in items and strikes("nan") else 1.01 if is_wrong else 1)}


def loop(net):
    import onward
    task, optimizer, count = onward.Task(parts=4), torch.optim.Adam(net.parameters()), 0
    task.keep(net=net, optimizer=optimizer, count=count)
    for batch in task.steps(torch.utils.data.DataLoader(ROWS, 8)):
        count += 1
        optimizer.param_groups[0]["lr"] *= 0.9 + torch.rand(()).item() / 10
        for part in task.split(batch):
            net(**part)["loss"].backward()
        if count % 2 == 0:
            optimizer.step()
            optimizer.zero_grad()


def transformers(net):
    from onward.transformers import Trainer
    from transformers import EarlyStoppingCallback, TrainingArguments

    class InOrder(Trainer):
        def _get_train_sampler(self, *_):
            return torch.utils.data.SequentialSampler(ROWS)

    settings = TrainingArguments(
        NOTES / "out", per_device_train_batch_size=2, gradient_accumulation_steps=2, num_train_epochs=9,
        eval_strategy="epoch", save_strategy="epoch", metric_for_best_model="loss", report_to=[],
        use_cpu=True, disable_tqdm=True)
    InOrder(net, settings, train_dataset=ROWS, eval_dataset=ROWS[:8], ranks=4,
            callbacks=[EarlyStoppingCallback()]).train()


def lightning(net):
    import lightning as pl
    from onward.lightning import OnwardStrategy

    class Module(pl.LightningModule):
        def training_step(self, batch):
            self.log("level", 1.0, on_epoch=True, batch_size=1)
            return self.net(**batch)["loss"]

        def on_before_optimizer_step(self, _optimizer):
            if self.global_step == 1 and strikes("error"):  # outside of any part
                raise LookupError("no such item")

        def configure_optimizers(self):
            return torch.optim.Adam(self.parameters())

    module = Module()
    module.net = net
    in_order = torch.utils.data.DistributedSampler(ROWS, 4, 0, shuffle=False)
    pl.Trainer(strategy=OnwardStrategy(ranks=4), max_epochs=9, accumulate_grad_batches=2, logger=False,
               callbacks=pl.pytorch.callbacks.EarlyStopping("level", patience=1), enable_checkpointing=False,
               enable_progress_bar=False).fit(module, torch.utils.data.DataLoader(ROWS, 2, sampler=in_order))


def main(_settings=None):
    torch.manual_seed(0)
    globals()[KIND](net := Net())
    bits = b"".join(each.numpy().tobytes() for each in net.state_dict().values())
    with open(NOTES / "bits", "a") as file:
        print(hashlib.sha256(bits).hexdigest(), file=file)


if HAS_HYDRA:
    import hydra
    sys.argv[1:] = [f"hydra.run.dir='{NOTES}/hydra'"]
    main = hydra.main(version_base=None)(main)
main()
