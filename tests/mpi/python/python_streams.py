"""A training of Lightning on a stream that takes its share by RANK. Usage: FOLDER PROCESSES

Each item that is read adds a line to FOLDER/read.
"""
import os
import sys

import lightning
import torch

FOLDER, PROCESSES, ITEMS = sys.argv[1], int(sys.argv[2]), 120


class Stream(torch.utils.data.IterableDataset):
    def __iter__(self):
        for item in range(int(os.environ["RANK"]), ITEMS, int(os.environ["WORLD_SIZE"])):
            with open(f"{FOLDER}/read", "a") as file:
                print(item, file=file)
            yield item


class Module(lightning.LightningModule):
    def __init__(self):
        super().__init__()
        self.drawn = torch.nn.Parameter(torch.randn(3))
        self.weight = torch.nn.Parameter(torch.zeros(ITEMS))  # An item moves only its own weight.

    def training_step(self, batch, _index):
        return -6 * self.weight[batch].sum()

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), lr=1)


torch.manual_seed(int(os.environ["RANK"]))  # The workers get the main process's weights all the same.
os.makedirs(FOLDER, exist_ok=True)
module, trainer = Module(), lightning.Trainer(accelerator="cpu", devices=6, max_epochs=2, barebones=True)
trainer.fit(module, torch.utils.data.DataLoader(Stream(), 2, num_workers=PROCESSES,
                                                persistent_workers=PROCESSES > 0))
assert module.weight.tolist() == [2] * ITEMS, "not each item once in each epoch"
