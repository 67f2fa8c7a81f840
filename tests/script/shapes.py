"""Training loops as people write them: python shapes.py NAME. No shape knows of onward, unless it says so.

A shape calls tick() in each step, and returns what has to come out equal. With KILL=N it dies in step N.
"""
import asyncio
import collections
import csv
import ctypes
import dataclasses
import datetime
import enum
import glob
import hashlib
import itertools
import json
import logging
import os
import random
import signal
import sys
import time
import uuid

import numpy
import torch
from torch import nn
from torch.nn.functional import mse_loss
from torch.utils.data import DataLoader, Dataset, IterableDataset

STEPS = 36
counts = sys.modules.setdefault("shape_counts", type(sys)("shape_counts"))  # no state, as a library's global
counts.ticks = counts.items = 0
TOTAL = {"loss": 0.0}


def tick():
    counts.ticks += 1
    if counts.ticks == int(os.environ.get("KILL", 0)):
        # After os.kill, onward would keep a new, empty file as the mark of a rehearsed failure.
        ctypes.CDLL("libc.so.6").kill(os.getpid(), int(signal.SIGKILL))


def network():
    return nn.Sequential(
        nn.Linear(4, 40), nn.BatchNorm1d(40), nn.Dropout(0.2), nn.Linear(40, 40), nn.Linear(40, 1)
    )


def begin():
    model = network()
    return model, torch.optim.AdamW(model.parameters(), 1e-2)


def update(model, optimizer, x):
    loss = mse_loss(model(x), x.sin().sum(1, keepdim=True))
    optimizer.zero_grad()
    loss.backward()
    optimizer.step()
    tick()
    return loss.item()


class Items(Dataset):
    def __init__(self, count=40, noise=0.0):
        self.x, self.noise = torch.randn(count, 4), noise

    def __len__(self):
        return len(self.x)

    def __getitem__(self, index):
        counts.items += 1
        return self.x[index] + self.noise * random.random() if self.noise else self.x[index]


def epochs(**options):
    model, optimizer = begin()
    schedule = torch.optim.lr_scheduler.StepLR(optimizer, 1, 0.5)
    loader, means = DataLoader(Items(noise=options.pop("noise", 0)), 4, shuffle=True, **options), []
    checks = DataLoader(Items(8), 4, **options)
    for _ in range(4):
        losses = []
        for _, x in enumerate(loader):
            losses.append(update(model.train(), optimizer, x))
        with torch.no_grad():
            means.append((numpy.mean(losses), [model.eval()(x).sum().item() for x in checks]))
        schedule.step()
    return model, means


def augmented():
    return epochs(noise=0.1)


def loading_processes():
    return epochs(num_workers=2)


def persistent_processes():
    return epochs(num_workers=1, persistent_workers=True)


def own_generator():
    return epochs(generator=torch.Generator().manual_seed(3))


def endless(loader):
    while True:
        yield from loader


def endless_shuffled():
    model, optimizer = begin()
    batches, step = endless(DataLoader(Items(20, 0.1), 4, shuffle=True)), 0
    while step < STEPS:
        update(model, optimizer, next(batches))
        step += 1
    return model


def opened_again():
    model, optimizer = begin()
    loader = DataLoader(Items(), 4, shuffle=True, generator=torch.Generator().manual_seed(1))
    batches = iter(loader)
    for _ in range(STEPS):
        try:
            x = next(batches)
        except StopIteration:
            batches = iter(loader)
            x = next(batches)
        update(model, optimizer, x)
    return model


def one_epoch(data, size):
    yield from data[torch.randperm(len(data))].split(size)


def generator_made_again():
    model, optimizer = begin()
    data = torch.randn(40, 4)
    batches = one_epoch(data, 4)
    for _ in range(STEPS):
        x = next(batches, None)
        if x is None:
            batches = one_epoch(data, size=4)
            x = next(batches)
        update(model, optimizer, x)
    return model


def sliced():
    model, optimizer = begin()
    batches = endless(DataLoader(Items(28), 4, shuffle=True))
    for _ in range(4):
        for x in itertools.islice(batches, 9):
            update(model, optimizer, x)
    return model


def cycled():
    model, optimizer = begin()
    for _, x in zip(range(STEPS), itertools.cycle(DataLoader(Items(80), 4, shuffle=True))):
        update(model, optimizer, x)
    return model


class Cycle:
    def __init__(self, loader):
        self.loader, self.batches = loader, iter(loader)

    def __iter__(self):
        return self

    def __next__(self):
        try:
            return next(self.batches)
        except StopIteration:
            self.batches = iter(self.loader)
            return next(self.batches)


def cycled_by_class():
    batches = Cycle(DataLoader(Items(28), 4, shuffle=True))
    return over(itertools.islice(batches, STEPS))


def loading_ahead(loader):
    batches = iter(loader)
    current = next(batches)
    for following in batches:
        yield current
        current = following
    yield current


def prefetched():
    model, optimizer = begin()
    loader = DataLoader(Items(48, 0.1), 4, shuffle=True)
    for _ in range(3):
        for x in loading_ahead(loader):
            update(model, optimizer, x)
    return model


def two_loaders():
    model, optimizer = begin()
    one, other = DataLoader(Items(), 4, shuffle=True), DataLoader(Items(48), 4, shuffle=True)
    for _ in range(3):
        for x, y in zip(one, other):
            update(model, optimizer, x + y)
    return model


class Stream(IterableDataset):
    def __iter__(self):
        numbers = torch.Generator().manual_seed(5)
        for _ in range(4 * STEPS):
            counts.items += 1
            yield torch.randn(4, generator=numbers)


class StatefulStream(IterableDataset):
    position = first = 0

    def __iter__(self):
        for self.position in range(self.first + 1, 4 * STEPS + 1):
            counts.items += 1
            yield torch.arange(4.0).add(self.position).sin()

    def state_dict(self):
        return {"position": self.position}

    def load_state_dict(self, state):
        self.first = state["position"]


def over(batches):
    model, optimizer = begin()
    for x in batches:
        update(model, optimizer, x)
    return model


def stream():
    return over(DataLoader(Stream(), 4))


def stateful_stream():
    return over(DataLoader(StatefulStream(), 4))


def stateful_stream_ahead():
    return over(loading_ahead(DataLoader(StatefulStream(), 4)))


def stateful_loader():
    from torchdata.stateful_dataloader import StatefulDataLoader
    return over(endless_once(StatefulDataLoader(StatefulStream(), 4)))


class ForeignStream(StatefulStream):
    def state_dict(self, batches_taken):
        raise AssertionError("only its own loader knows the argument")


def foreign_stream():
    return over(DataLoader(ForeignStream(), 4))


class PackedStream(IterableDataset):
    """It packs documents into rows, and a resumed one reads a document before it looks at its buffer."""

    def __init__(self):
        self.documents, self.index, self.buffer = torch.randn(12, 100).tolist(), 0, []

    def __iter__(self):
        while True:
            for document in self.documents[self.index:]:
                self.buffer.extend(document)
                self.index += 1
                while len(self.buffer) >= 4:
                    row, self.buffer = self.buffer[:4], self.buffer[4:]
                    yield torch.tensor(row)
            self.index = 0

    def state_dict(self):
        return {"index": self.index, "buffer": self.buffer}

    def load_state_dict(self, state):
        self.index, self.buffer = state["index"], state["buffer"]


def packed():
    from torchdata.stateful_dataloader import StatefulDataLoader

    def batches(loader):
        iterator = iter(loader)
        while True:
            yield next(iterator)

    model, optimizer = begin()
    loader, positions = StatefulDataLoader(PackedStream(), 4), []
    items = batches(loader)
    for _ in range(STEPS):
        update(model, optimizer, next(items))
        positions.append(loader.state_dict()["_num_yielded"])
    return model, positions


class History:
    @dataclasses.dataclass
    class __Entry:
        loss: float

    def __init__(self):
        self.entries = collections.deque()

    def add(self, loss):
        self.entries.append(self.__Entry(loss))


def hidden_classes():
    class Local:
        pass

    model, optimizer = begin()
    history, others = History(), []
    for step in range(STEPS):
        history.add(update(model, optimizer, torch.randn(4, 4)))
        others.append(Local())
        others[-1].step = step
    return model, [each.loss for each in history.entries], [each.step for each in others]


def endless_once(loader):
    yield from loader


def long_loader():
    return over(DataLoader(Items(4 * STEPS), 4, shuffle=True))


def accumulating():
    model, optimizer = begin()
    for _ in range(STEPS):
        for micro in range(3):
            model(torch.randn(4, 4)).square().mean().backward()
            if micro == 2:
                optimizer.step()
                optimizer.zero_grad()
        tick()
    return model


def adversarial():
    (maker, maker_optimizer), (critic, critic_optimizer) = begin(), begin()
    for _ in range(9):
        for _ in range(3):
            update(critic, critic_optimizer, torch.randn(4, 4) + maker(torch.randn(4, 4)).detach())
        update(maker, maker_optimizer, torch.randn(4, 4) + critic(torch.randn(4, 4)).detach())
    return maker, critic


def siblings():
    (one, one_optimizer), (other, other_optimizer) = begin(), begin()
    for epoch in range(3):
        for _ in range(5):
            last = update(one, one_optimizer, torch.randn(4, 4))
        for _ in range(5 + epoch):
            update(other, other_optimizer, torch.randn(4, 4) * last)
    return one, other


def phases():
    model, step = network(), 0
    optimizer = torch.optim.SGD(model[-1].parameters(), 1e-2, momentum=0.9)
    while step < 12:
        update(model, optimizer, torch.randn(4, 4))
        step += 1
    torch.save(model.state_dict(), "first.pt")
    teacher, optimizer = network(), torch.optim.Adam(model.parameters(), 1e-3)
    teacher.load_state_dict(torch.load("first.pt"))
    for step in range(step, STEPS):
        update(model, optimizer, torch.randn(4, 4) + teacher(torch.randn(4, 4)).detach())
    return model, teacher


def folds():
    scores = []
    for _ in range(3):
        model, optimizer = begin()
        for _ in range(2):
            for x in torch.randn(6, 4, 4):
                update(model, optimizer, x)
        scores.append(model.state_dict())
    return scores


class Mood(enum.Enum):
    CALM, WILD = 1, 2


@dataclasses.dataclass
class Sample:
    x: torch.Tensor
    mood: Mood


class Agent:
    __slots__ = ("memory", "numbers", "seen", "ring", "best")
    noise = 1.0

    def __init__(self):
        self.memory, self.numbers = collections.deque(maxlen=5), numpy.random.default_rng()
        self.seen, self.ring, self.best = collections.defaultdict(set), numpy.zeros((600, 4), "float32"), None


def odd_variables():
    model, optimizer = begin()
    agent, order, average, aliases = Agent(), list(range(2000)), None, None
    for step in itertools.count():
        Agent.noise *= 0.99
        random.shuffle(order)
        agent.ring[order[0] % 600] = numpy.random.rand(4)
        agent.memory.append(Sample(torch.randn(4, 4) * Agent.noise, random.choice(list(Mood))))
        agent.seen[step % 3].add(order[1])
        TOTAL["loss"] += update(model, optimizer, agent.memory[0].x + float(agent.ring.sum()) / 100)
        if step == 7:
            average, aliases = torch.optim.swa_utils.AveragedModel(model), model.state_dict()
            agent.best = (step, datetime.timedelta(seconds=step), numpy.float32(1.5), {(1, 2): b"x"})
        if average:
            average.update_parameters(model)
        model[0].weight.data = model[0].weight.data * 0.999
        if step == STEPS:
            break
    seen = {key: sorted(each) for key, each in agent.seen.items()}
    return model, average, aliases, seen, agent.best, agent.memory[0].mood, TOTAL, Agent.noise


def by_hand():
    weights = torch.randn(4, 1, requires_grad=True)
    for _ in range(STEPS):
        x = torch.randn(8, 4)
        gradient, = torch.autograd.grad(mse_loss(x @ weights, x[:, :1]), weights)
        weights = (weights - 0.1 * gradient).detach().requires_grad_()
        tick()
    return weights


class Curriculum(Items):
    level = 1

    def __getitem__(self, index):
        return self.x[index] * self.level


def curriculum():
    model, optimizer = begin()
    data = Curriculum()
    for _ in range(4):
        for x in DataLoader(data, 4, shuffle=True):
            last = update(model, optimizer, x)
        data.level += last / 10
        data.x = data.x[:-4]
    return model


def timed():
    """Lightning's Throughput refuses a time that goes back."""
    model, optimizer = begin()
    time.sleep(float(os.environ.get("SETUP_S", 0)))
    clocks = time.perf_counter, time.monotonic
    begun, passed = [clock() for clock in clocks], [[0, 0]]
    for _ in range(STEPS):
        update(model, optimizer, torch.randn(4, 4))
        time.sleep(0.01)
        passed.append([clock() - first for clock, first in zip(clocks, begun)])
    return model, bool((numpy.diff(passed, axis=0) > 0).all())


def kept_locals(rate=0.5):
    options = locals()
    model, optimizer = begin()
    for _ in range(STEPS):
        update(model, optimizer, torch.randn(4, 4) * options["rate"])
    return model


def optimizer_for_each_weight():
    """As in Pyro: the table's order depends on the process."""
    weights = [nn.Parameter(torch.randn(4)) for _ in range(6)]
    optimizers = {each: torch.optim.Adam([each], 0.1) for each in random.SystemRandom().sample(weights, 6)}
    for _ in range(STEPS):
        (torch.stack(weights) * torch.randn(6, 4)).square().sum().backward()
        for each in weights:
            optimizers[each].step()
            optimizers[each].zero_grad()
        tick()
    return weights


def optimizer_after_the_first_gradients():
    model, optimizer = network(), None
    for _ in range(STEPS):
        for _ in range(2):
            model(torch.randn(4, 4)).square().mean().backward()
        optimizer = optimizer or torch.optim.Rprop(model.parameters())
        optimizer.step()
        optimizer.zero_grad()
        tick()
    return model


def broken_off():
    model, optimizer = begin()
    for step in itertools.count(1):
        update(model, optimizer, torch.randn(4, 4))
        if step == 5:
            return model


def compiled():
    from torch._dynamo.utils import counters
    model, optimizer = begin()

    def layers(x):
        for layer in model:
            x = layer(x)
        return x + next(model.parameters()).sum()

    whole, step = (
        torch.compile(layers, backend="eager", fullgraph=True),
        torch.compile(optimizer.step, backend="eager"),
    )
    for _ in range(12):
        whole(torch.randn(4, 4)).square().mean().backward()
        step()
        optimizer.zero_grad()
        tick()
    return model, counters["stats"]["unique_graphs"]


def compiled_and_accumulating():
    model, optimizer = begin()
    forward = torch.compile(model, backend="eager")
    for index in range(STEPS):
        forward(torch.randn(4, 4)).square().mean().backward()
        if index % 3 == 2:
            optimizer.step()
            optimizer.zero_grad()
        tick()
    return model


def writing():
    model, optimizer = begin()
    folder = f"run-{datetime.datetime.now():%H%M%S.%f}-{time.time()}-{uuid.uuid4().hex}"
    os.mkdir(folder)
    logging.basicConfig(filename=f"{folder}/log.txt", level="INFO", format="%(message)s", force=True)
    late = None
    with open(f"{folder}/log.csv", "w", newline="") as file:
        table = csv.writer(file)
        for step in range(STEPS):
            print("begins", step)
            if step % 10 == 0:
                torch.save(model.state_dict(), f"{folder}/last.pt")
            if step == 5:
                late = open(f"{folder}/late.txt", "w")
            loss = update(model, optimizer, torch.randn(4, 4))
            table.writerow([step, loss])
            logging.info("step %d", step)
            print("ends", step, file=late)
    late.close()
    texts = [
        open(path).read()
        for name in ("log.csv", "log.txt", "late.txt")
        for path in glob.glob(f"run-*/{name}")
    ]
    return model, texts, torch.load(f"{folder}/last.pt")


def tensorboard():
    from tensorboard.backend.event_processing.event_file_loader import LegacyEventFileLoader
    from torch.utils.tensorboard import SummaryWriter
    model, optimizer = begin()
    writer = SummaryWriter()
    for step in range(STEPS):
        writer.add_scalar("loss", update(model, optimizer, torch.randn(4, 4)), step)
    writer.close()
    return len(glob.glob("runs/*")), [
        (event.step, value.simple_value)
        for path in sorted(glob.glob("runs/*/*"))
        for event in LegacyEventFileLoader(path).Load()
        for value in event.summary.value
    ]


def mlflow_run():
    import mlflow
    os.environ["MLFLOW_ALLOW_FILE_STORE"] = "true"
    mlflow.set_tracking_uri(f"file:{os.getcwd()}/mlruns")
    model, optimizer = begin()
    with mlflow.start_run() as run:
        mlflow.log_param("rate", 0.01)
        for step in range(STEPS):
            mlflow.log_metric("loss", update(model, optimizer, torch.randn(4, 4)), step)
    client = mlflow.MlflowClient()
    history = client.get_metric_history(run.info.run_id, "loss")
    return len(client.search_runs([run.info.experiment_id])), [(each.step, each.value) for each in history]


def wandb_run():
    import wandb
    model, optimizer = begin()
    run = wandb.init(mode="disabled")
    for _ in range(STEPS):
        run.log({"loss": update(model, optimizer, torch.randn(4, 4))})
    return run.id


def hugging_face():
    from transformers import Trainer, TrainingArguments

    class Model(nn.Module):
        def __init__(self):
            super().__init__()
            self.inner = network()

        def forward(self, x):
            return {"loss": self.inner(x).square().mean()}

    def collate(items):
        return {"x": torch.stack(items)}

    trainer = Trainer(Model(), TrainingArguments(
        "out", per_device_train_batch_size=2, gradient_accumulation_steps=2, num_train_epochs=3, save_steps=7,
        save_total_limit=2, logging_steps=4, use_cpu=True, report_to=[], remove_unused_columns=False),
        train_dataset=Items(), data_collator=collate)
    trainer.train()
    return (
        trainer.model,
        [each.get("loss") for each in trainer.state.log_history],
        sorted(glob.glob("out/*/*")),
    )


def lightning():
    import lightning

    class Model(lightning.LightningModule):
        def __init__(self):
            super().__init__()
            self.inner = network()

        def training_step(self, x):
            tick()
            loss = self.inner(x).square().mean()
            self.log("loss", loss, on_epoch=True)
            return loss

        def validation_step(self, x):
            self.log("check", self.inner(x).mean())

        def configure_optimizers(self):
            return torch.optim.AdamW(self.parameters(), 1e-2)

    model = Model()
    lightning.Trainer(
        max_epochs=3, accelerator="cpu", logger=lightning.pytorch.loggers.CSVLogger("."), log_every_n_steps=2
    ).fit(model, DataLoader(Items(), 4, shuffle=True), DataLoader(Items(8), 4))
    return model, [open(path).read() for path in glob.glob("*/*/metrics.csv")], glob.glob("*/*/checkpoints/*")


def unseeded():
    torch.seed()
    random.seed()
    model, optimizer = begin()
    split = torch.randn(2000, 4) * numpy.random.default_rng().random() * random.Random().random()
    for step in range(STEPS):
        update(model, optimizer, split[step:step + 4])
    return model


def hidden_state():
    model, optimizer = begin()
    digest = hashlib.sha256()
    if os.environ.get("KEEP"):
        import onward
        onward.keep(counts, lambda: counts.ticks, lambda ticks: setattr(counts, "ticks", ticks))
        onward.ignore(digest)
    for _ in range(STEPS):
        digest.update(b"x")
        update(model, optimizer, torch.randn(4, 4) * (1 + counts.ticks))
    return model


class Handle:
    def __del__(self):
        pass


def late_handle():
    model, optimizer = begin()
    handles = []
    for step in range(STEPS):
        handles += [Handle()] if step == 5 else []
        update(model, optimizer, torch.randn(4, 4))
    return model


def frozen():
    model, optimizer = begin()
    names, table = [f"file-{index}" for index in range(100000)], nn.Embedding(50000, 4).requires_grad_(False)
    if os.environ.get("OTHER_TABLE"):
        table.weight[100:] = 1
    for step in range(STEPS):
        update(model, optimizer, table(torch.arange(4) + 100 * step) * len(names[step]))
    return model


def in_coroutine():
    async def steps():
        model, optimizer = begin()
        for _ in range(STEPS):
            update(model, optimizer, torch.randn(4, 4))
        return model
    return asyncio.run(steps())


def in_library():
    import library_with_loop
    model, optimizer = begin()
    torch.autograd.grad(model(torch.ones(2, 4)).sum(), model[0].bias)  # A gradient may precede the loop.
    library_with_loop.repeat(lambda: update(model, optimizer, torch.randn(4, 4)), STEPS)
    return model


def raising():
    for step in range(3):
        print(1 / (2 - step))


def describe(value):
    if isinstance(value, nn.Module):
        value = value.state_dict()
    if isinstance(value, dict):
        return [(repr(key), describe(each)) for key, each in value.items()]
    if isinstance(value, (list, tuple)):
        return [describe(each) for each in value]
    return (
        hashlib.sha256(value.detach().numpy().tobytes()).hexdigest()[:8]
        if torch.is_tensor(value)
        else repr(value)
    )


def main(shapes):
    torch.manual_seed(0)
    random.seed(0)
    numpy.random.seed(0)
    result = {"value": describe(shapes[sys.argv[1]]()), "ticks": counts.ticks, "items": counts.items}
    with open(f"{os.getcwd()}.result", "w") as result_file:
        json.dump(result, result_file)


if __name__ == "__main__":
    main(globals())
