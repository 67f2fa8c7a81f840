"""The cases of python_ranks.py for Lightning. FSDP=yes shards the model."""
import collections
import copy
import csv
import os
import random
import types

import lightning.pytorch as pl
import numpy
import torch
import torch.distributed as dist
import torchmetrics
from python_ranks_transformers import weights
from torch import nn
from torch.utils.data import DataLoader, DistributedSampler, IterableDataset


def items(count):
    x = torch.randn(count, 4, generator=torch.Generator().manual_seed(count))
    return list(zip(x, x.argmax(1)))


class Plain(pl.LightningModule):
    def __init__(self):
        super().__init__()
        torch.manual_seed(1)
        self.net = nn.Sequential(nn.Linear(4, 4), nn.BatchNorm1d(4))

    def training_step(self, batch, _index):
        loss = nn.functional.cross_entropy(self.net(batch[0]), batch[1])
        self.log("loss", loss)
        self.log("mean", loss, sync_dist=True, on_epoch=True)
        return loss

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), lr=0.05 * self.trainer.num_devices, momentum=0.5)

    def train_dataloader(self):
        return DataLoader(items(20), batch_size=4)


def fit(folder, module, package=pl, **more):
    before = weights(module)
    trainer = package.Trainer(
        accelerator="cpu", devices=int(os.environ["WORLD_SIZE"]), log_every_n_steps=1, max_epochs=2,
        strategy="fsdp" if "FSDP" in os.environ else "ddp_find_unused_parameters_true",
        logger=package.loggers.CSVLogger(folder, version=0), enable_progress_bar=False,
        enable_model_summary=False, **more)
    trainer.fit(module)
    trainer.strategy.barrier()
    with open(f"{trainer.logger.log_dir}/metrics.csv") as file:
        logs = {f"{name} {number}": float(value) for number, row in enumerate(csv.DictReader(file))
                for name, value in row.items() if value}
    return (weights(module) - before).tolist(), logs


class Validated(Plain):
    """Metrics, and what each rank collects for the end of an epoch."""

    def __init__(self):
        super().__init__()
        self.seen, self.accuracy = (torchmetrics.Accuracy("multiclass", num_classes=4) for _ in range(2))
        self.outputs, self.right = [], 0

    def on_after_batch_transfer(self, batch, _loader):
        return batch[0] * 2, batch[1]

    def training_step(self, batch, index):
        self.seen(self.net[0](batch[0]), batch[1])
        self.log("seen", self.seen, on_epoch=True)
        return super().training_step(batch, index)

    def val_dataloader(self):
        return DataLoader(items(14), batch_size=3)

    def validation_step(self, batch, _index):
        scores = self.net(batch[0])
        self.outputs.append(scores)
        self.right += int((scores.argmax(1) == batch[1]).sum())
        self.log("own", scores.mean())
        self.log("all", scores.mean(), sync_dist=True)
        return scores

    def on_validation_batch_end(self, outputs, batch, _index):
        self.accuracy.update(outputs, batch[1])

    def on_validation_epoch_end(self):
        self.log("accuracy", self.accuracy)
        self.log("spread", self.all_gather(torch.cat(self.outputs)).std())
        self.log("right", float(self.right), sync_dist=True, reduce_fx="sum")
        self.outputs.clear()
        self.right = 0


class Contrast(nn.Module):
    def __init__(self):
        super().__init__()
        self.rank = dist.get_rank()

    def forward(self, own, others):
        return nn.functional.cross_entropy(own @ others.T, torch.arange(len(own)) + self.rank * len(own))


class Moco(Plain):
    """A teacher, gathered negatives with gradients, and a queue of the keys of all ranks."""

    def __init__(self):
        super().__init__()
        self.teacher, self.contrast = copy.deepcopy(self.net).requires_grad_(False), Contrast()
        self.register_buffer("queue", torch.zeros(32, 4))

    def training_step(self, batch, _index):
        with torch.no_grad():
            for slow, fast in zip(self.teacher.parameters(), self.net.parameters()):
                slow.lerp_(fast, 0.2)
        own, key = self.net(batch[0]), self.teacher(batch[0])
        keys = [torch.empty_like(key) for _ in range(dist.get_world_size())]
        dist.all_gather(keys, key)
        others = self.all_gather(own + key, sync_grads=True).flatten(0, 1)
        loss = self.contrast(own, torch.cat([others, self.queue]))
        self.queue.copy_(torch.cat([*keys, self.queue])[:32])
        self.log("loss", loss)
        return loss


class Stream(IterableDataset):
    def __iter__(self):
        return iter(items(24)[dist.get_rank()::dist.get_world_size()])


class Sharding(Plain):
    """Two loaders that know their rank themselves."""

    def train_dataloader(self):
        return {"stream": DataLoader(Stream(), batch_size=4),
                "sampled": DataLoader(items(23), batch_size=4, sampler=DistributedSampler(items(23), seed=3))}

    def training_step(self, batch, index):
        return super().training_step([torch.cat(each) for each in zip(*batch.values())], index)


class Manual(Plain):
    def __init__(self):
        super().__init__()
        self.automatic_optimization = False

    def training_step(self, batch, index):
        self.optimizers().zero_grad()
        self.manual_backward(super().training_step(batch, index))
        self.optimizers().step()


SEEN = {"labels": 0}


class Remembering(nn.Module):
    def __init__(self):
        super().__init__()
        self.last, self.recent = torch.zeros(()), collections.deque(maxlen=2)

    def forward(self, x):
        self.recent.append(x.sum().item())
        scale, self.last = 1 + self.last + sum(self.recent) / 50, x.mean().detach()
        return x * scale


class Counting(Plain):
    """Each rank keeps counts of its own in all sorts of places, and the loss reads them."""

    def __init__(self):
        super().__init__()
        self.layer = Remembering()
        self.many, self.large = dict.fromkeys(range(1000), 0), torch.zeros(70000)
        self.stats = types.SimpleNamespace(array=numpy.zeros(70000), known=set(), by_label=[0] * 4,
                                           noise=random.Random(1))

    def training_step(self, batch, index):
        for label in batch[1].tolist():
            for counts in self.many, self.large, self.stats.array, self.stats.by_label:
                counts[label] += 1
            self.stats.known.add(label)
            SEEN["labels"] += label
        counted = (self.many[label] + self.large[label] + self.stats.array[label] + self.stats.by_label[label]
                   + len(self.stats.known) + SEEN["labels"]
                   + sum(self.stats.noise.random() for _ in range(label)))
        self.log("counted", counted, sync_dist=True)
        return super().training_step((self.layer(batch[0]), batch[1]), index) * counted / 30

    def on_train_epoch_end(self):
        self.large.zero_()
        self.stats.known.clear()


class Shares(Plain):
    """The rank chooses the data in setup(), and by the variable RANK in a stream with processes."""

    def setup(self, stage):
        self.own = items(24)[self.global_rank::self.trainer.world_size]

    def train_dataloader(self):
        return {"own": DataLoader(self.own, batch_size=4),
                "stream": DataLoader(Rotating(), batch_size=4, num_workers=1, persistent_workers=True)}

    def training_step(self, batch, index):
        return super().training_step([torch.cat(each) for each in zip(*batch.values())], index)


class Rotating(IterableDataset):
    passes = 0

    def __iter__(self):
        self.passes += 1
        return iter(items(24)[(int(os.environ["RANK"]) + self.passes) % 3::3])


def old_name(folder):
    import pytorch_lightning
    methods = {name: each for name, each in vars(Plain).items() if not name.startswith("_")}
    module = type("Old", (pytorch_lightning.LightningModule,), methods)()
    module.net = Plain().net
    return fit(folder, module, pytorch_lightning, accumulate_grad_batches=2, gradient_clip_val=0.5)


CASES = {**{kind.__name__.lower(): lambda folder, kind=kind: fit(folder, kind())
            for kind in (Validated, Moco, Sharding, Manual, Counting)}, "old_name": old_name,
         "shares": lambda folder: fit(folder, Shares(), use_distributed_sampler=False)}
