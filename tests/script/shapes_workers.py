"""Trainings with loading processes: FORM="WORD..." python shapes_workers.py loading.

The words choose the loader, the dataset, the memory that the processes share, and the loop.
"""
import gc
import importlib
import multiprocessing
import os
import random
from multiprocessing import shared_memory

import numpy
import torch
from torch.utils.data import DataLoader, Dataset, IterableDataset, get_worker_info

from shapes import begin, endless, loading_ahead, main, update


def has(word):
    return word in os.environ["FORM"].split()


class Board:
    """Three numbers in shared memory: the level of noise, and a count of samples for each worker."""

    def __init__(self):
        if has("tensor"):
            self.numbers = torch.zeros(3, dtype=torch.int32).share_memory_()
        elif has("view"):
            self.numbers = numpy.frombuffer(multiprocessing.RawArray("i", 3), "i")
        elif has("segment"):
            self.segment = shared_memory.SharedMemory(create=True, size=12)
            self.segment.unlink()
            self.numbers = numpy.ndarray(3, "i", self.segment.buf)
        else:
            self.numbers = multiprocessing.get_context("forkserver" if has("forkserver") else "fork").Array(
                "i", 3) if has("array") else [0] * 3

    def sample(self, index):
        if has("counts"):
            self.numbers[1 + get_worker_info().id] += 1
        noise = sum(random.random() for _ in range(1 + int(self.numbers[0])))
        return torch.arange(4.0).add(index).sin() + noise * torch.randn(4)


class Indexed(Dataset):
    def __init__(self, board):
        self.board, self.last = board, 0

    def __len__(self):
        return 40

    def __getitem__(self, index):
        self.last = (self.last + index) % 7
        return self.board.sample(index + self.last)


class Stream(IterableDataset):
    def __init__(self, board):
        self.board, self.position = board, 0

    def __iter__(self):
        while self.position < 20:
            self.position += 1
            yield self.board.sample(self.position)
        self.position = 0


class StreamWithState(Stream):
    def state_dict(self):
        return {"position": self.position}

    def load_state_dict(self, state):
        self.position = state["position"]


def make_loader():
    module = importlib.import_module("shapes_workers")  # A process that is no fork imports the classes.
    kind = module.StreamWithState if has("state") else module.Stream if has("stream") else module.Indexed
    options = {"num_workers": 1 if has("forkserver") else 2, "persistent_workers": has("persistent"),
               "multiprocessing_context": "forkserver" if has("forkserver") else "fork",
               "shuffle": kind is module.Indexed}
    if not has("torchdata"):
        return DataLoader(kind(module.Board()), 4, **options)
    from torchdata.stateful_dataloader import StatefulDataLoader
    loader = StatefulDataLoader(kind(module.Board()), 4, snapshot_every_n_steps=3 if has("seldom") else 1,
                                **options)
    if has("loaded"):
        next(iter(loader))
        loader.load_state_dict(loader.state_dict())
    return loader


def loading():
    model, optimizer = begin()
    for _ in range(2 * has("late")):
        update(model, optimizer, torch.randn(4, 4))
    loader, counts = make_loader(), []
    if has("endless"):
        batches = endless(loader)
        for step in range(30):
            update(model, optimizer, next(batches))
            if step == 9:  # The workers have no orders now.
                loader.dataset.board.numbers[0] = 2
        return model
    for epoch in range(3):
        loader.dataset.board.numbers[0] = epoch
        for x in loading_ahead(loader) if has("ahead") else loader:
            update(model, optimizer, x)
        counts.append([int(each) for each in loader.dataset.board.numbers])
    return model, counts


class GpuGarbage:
    """As a tensor that has been used in a second stream."""

    def __init__(self):
        self.cycle, self.pid = self, os.getpid()

    def __del__(self):
        if os.getpid() != self.pid:
            os.abort()


def collecting():
    model, optimizer = begin()
    loader = DataLoader(torch.randn(8, 4, 4), None, num_workers=1, worker_init_fn=lambda _: gc.collect())
    gc.disable()
    GpuGarbage()
    for x in loader:
        update(model, optimizer, x)
    return model


if __name__ == "__main__":
    main(globals())
