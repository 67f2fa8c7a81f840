"""Scripts that pass many of onward's hooks. shapes.py has the rules."""
import concurrent.futures
import datetime
import gzip
import importlib
import mmap
import os
import queue
import random
import signal
import sqlite3
import sys
import tempfile
import threading
import time
import weakref

import h5py
import torch
from shapes import Items, begin, main, tick
from shapes import update as train_step
from torch.utils.data import DataLoader


def write_files():
    with tempfile.TemporaryDirectory() as folder, gzip.open(f"{folder}/log.gz", "wt") as log:
        log.write("a line")
    with open("mapped", "w+b") as file:
        file.truncate(8)
        with mmap.mmap(file.fileno(), 8) as mapping:
            mapping[:2] = b"ab"
    with h5py.File("table.h5", "w") as table:
        table["column"] = [1, 2]
    base = sqlite3.connect("rows.db")
    base.execute("drop table if exists t")
    base.execute("create table t (a)")
    base.executemany("insert into t values (?)", [(1,), (2,)])
    base.commit()
    return base.execute("select * from t").fetchall(), open("mapped").read()


def produce(ready):
    for number in range(6):
        ready.put(number)


def all_hooks():
    time.time(), datetime.datetime.now(), random.Random(), torch.seed(), torch.manual_seed(0)
    torch.nn.GRU(1, 1, 2, dropout=0.5)
    sys.modules.pop("sweeper", None)
    importlib.import_module("sweeper")
    (model, optimizer), notes, ready = begin(), [write_files()], queue.Queue(2)
    threading.Thread(target=produce, args=(ready,), daemon=True).start()
    pool, numbers = concurrent.futures.ThreadPoolExecutor(1), iter(range(99))
    loaders = [DataLoader(Items(8, 0.1), 4, shuffle=True, num_workers=each) for each in (0, 1, 0)]

    def steps(loader):
        for x in loader:
            yield train_step(model, optimizer, x), next(numbers), ready.get(timeout=300)

    for loader in loaders:
        notes.append(model(loader.dataset.x).sum().item())
        notes.append(list(steps(loader)))
        notes.append(pool.submit(abs, -1).result())
        print("an epoch")
    torch.func.jacfwd(torch.sin)(torch.ones(2))
    return model, notes


class Broken(Items):
    def __getitem__(self, index):
        if index == 9:
            raise KeyError("the script's own")
        return super().__getitem__(index)


class Alarming(torch.optim.AdamW):
    """A signal arrives while onward looks at this optimizer."""
    def __hash__(self):
        if sys._getframe(2).f_code.co_name == "_prepare_update" and os.environ.pop("ALARM", ""):
            signal.raise_signal(signal.SIGALRM)
        return id(self)


def own_errors():
    def give_up(*_):
        raise TimeoutError

    signal.signal(signal.SIGALRM, give_up)
    model, caught = begin()[0], []
    optimizer = Alarming(model.parameters())

    def train():
        for x in DataLoader(Broken(12), 4):
            train_step(model, optimizer, x)

    for work in (train, train, lambda: sqlite3.connect("absent/rows.db"), lambda: next(iter(())),
                 lambda: sqlite3.connect("rows.db").execute(7), lambda: iter(7),
                 lambda: gzip.open("absent/log.gz", "w")):
        try:
            work()
        except Exception as error:
            caught.append(type(error).__name__)
    tick()
    return caught


def argument_of_a_generator():
    def halves(x):
        yield from x.split(2)

    def measure(x):
        for half in halves(x):
            half.sum()
        return weakref.ref(x)

    return measure(torch.randn(8, 4))() is None


def stored_in_a_class():
    class Tools:
        opener, seed, clock = open, random.seed, time.time

    Tools().seed(3)
    with Tools().opener(__file__) as file:
        return file.readline(), random.random(), Tools().clock() > 0


if __name__ == "__main__":
    main(globals())
