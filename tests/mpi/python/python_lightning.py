"""A LightningModule with dropout, logs and checkpoints. Usage: python_lightning.py FOLDER

FOLDER/result.txt gets all that must not depend on the workers and their losses.
Each step pauses for PAUSE_S, until a file matches the pattern PAUSE_UNTIL.
SHARDS may name what is sharded: model or optimizer.
"""
import glob
import hashlib
import os
import signal
import sys
import time

import lightning.pytorch as pl
import torch
import torchmetrics
from torch import nn
from torch.utils.data import DataLoader

from onward.lightning import OnwardStrategy

folder, pause_s = sys.argv[1], float(os.environ.get("PAUSE_S", 0))


class Net(pl.LightningModule):
    def __init__(self):
        super().__init__()
        self.net = nn.Sequential(nn.Linear(8, 16), nn.BatchNorm1d(16), nn.Dropout(0.2), nn.Tanh(),
                                 nn.Linear(16, 3))
        self.f1 = torchmetrics.F1Score("multiclass", num_classes=3, average="macro")

    def training_step(self, batch):
        if "KEEPER_OF_ONWARD" in os.environ:
            assert signal.getsignal(signal.SIGTERM) != signal.SIG_DFL, "a preemption would lose the state"
        loss = nn.functional.cross_entropy(self.net(batch[0]), batch[1])
        self.log("train_loss", loss, on_epoch=True)
        return loss

    def on_train_batch_end(self, *_):
        if not glob.glob(os.environ.get("PAUSE_UNTIL", "")):
            time.sleep(pause_s)

    def validation_step(self, batch):
        self.f1.update(self.net(batch[0]), batch[1])
        self.log("f1", self.f1)

    test_step = validation_step

    def configure_optimizers(self):
        optimizer = torch.optim.AdamW(self.parameters(), lr=0.02)
        return [optimizer], [torch.optim.lr_scheduler.StepLR(optimizer, 1, 0.8)]


x = torch.randn(260, 8)  # without a seed, as in many programs
rows = list(zip(x, (x[:, :3] + 0.5 * torch.randn(260, 3)).argmax(1)))
model, held_out = Net(), DataLoader(rows[200:], batch_size=7)
settings = {"backend": os.environ["BACKEND"]} if "BACKEND" in os.environ else {}
settings.update({"model": {"auto_wrap_policy": {nn.Linear}}, "optimizer": {"shard_optimizer": True}}
                .get(os.environ.get("SHARDS"), {}))
trainer = pl.Trainer(strategy=OnwardStrategy(ranks=4, **settings), max_epochs=6, log_every_n_steps=1,
                     logger=pl.loggers.CSVLogger(folder, name="logs"), accumulate_grad_batches=2,
                     callbacks=[pl.callbacks.ModelCheckpoint(monitor="f1", mode="max", save_top_k=2,
                                                             enable_version_counter=False)])
trainer.fit(model, DataLoader(rows[:200], batch_size=6, shuffle=True), held_out)
trainer.save_checkpoint(f"{folder}/final.ckpt")
weights = Net.load_from_checkpoint(f"{folder}/final.ckpt").state_dict().values()
digest = hashlib.sha256(b"".join(each.numpy().tobytes() for each in weights))
tested = trainer.test(dataloaders=held_out, ckpt_path="best")
if trainer.is_global_zero:
    with open(f"{folder}/result.txt", "w") as result, open(f"{folder}/logs/version_0/metrics.csv") as log:
        files = sorted(os.path.relpath(each, folder) for each in glob.glob(f"{folder}/logs/*/*/*.ckpt"))
        print(trainer.global_step, "steps", digest.hexdigest(), tested, files, log.read(), file=result)
