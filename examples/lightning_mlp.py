"""A LightningModule that outlives its workers. It learns which of ten numbers is the largest.

    onward run -n 3 --inject kill:worker=0@step=100 -- python3 lightning_mlp.py
"""
import hashlib
from typing import List

import lightning as L
import torch
from torch import nn
from torch.utils.data import DataLoader, TensorDataset

from onward.lightning import OnwardStrategy


class Classifier(L.LightningModule):
    def __init__(self) -> None:
        super().__init__()
        self.net = nn.Sequential(nn.Linear(10, 64), nn.ReLU(), nn.Dropout(0.1), nn.Linear(64, 10))

    def training_step(self, batch: List[torch.Tensor]) -> torch.Tensor:
        return nn.functional.cross_entropy(self.net(batch[0]), batch[1])

    def validation_step(self, batch: List[torch.Tensor]) -> None:
        self.log("accuracy", (self.net(batch[0]).argmax(1) == batch[1]).float().mean())

    def configure_optimizers(self) -> torch.optim.Optimizer:
        return torch.optim.AdamW(self.parameters(), lr=0.01)


def make_loader(count: int, shuffle: bool) -> DataLoader:
    x = torch.randn(count, 10)
    return DataLoader(TensorDataset(x, x.argmax(1)), batch_size=25, shuffle=shuffle)


L.seed_everything(0, verbose=False)
model = Classifier()
trainer = L.Trainer(strategy=OnwardStrategy(ranks=4), max_epochs=4, enable_progress_bar=False)
trainer.fit(model, make_loader(6000, shuffle=True), make_loader(1000, shuffle=False))
if trainer.is_global_zero:
    digest = hashlib.sha256(b"".join(each.numpy().tobytes() for each in model.state_dict().values()))
    print(f"accuracy {trainer.callback_metrics['accuracy']:.3f}, weights {digest.hexdigest()[:12]}")
