"""Loops in generators and comprehensions, data that outlive an epoch, threads and clocks. See shapes.py."""
import concurrent.futures
import copy
import datetime
import glob
import itertools
import logging
import os
import queue
import random
import threading
import time

import numpy
import torch
from shapes import STEPS, Items, begin, counts, endless, epochs, loading_ahead, main, network, tick
from torch.nn.functional import mse_loss
from torch.utils.data import DataLoader, DistributedSampler, TensorDataset, WeightedRandomSampler


def update(model, optimizer, x):
    """As in shapes.py. Here it shows which generators train, so that no start has to learn that."""
    loss = mse_loss(model(x), x.sin().sum(1, keepdim=True))
    optimizer.zero_grad()
    loss.backward()
    optimizer.step()
    tick()
    return loss.item()


def train_steps(model, optimizer, count=STEPS):
    mean = 0.0
    for x in itertools.islice(endless(DataLoader(Items(), 4, shuffle=True)), count):
        mean = 0.9 * mean + update(model, optimizer, x)
        yield mean


def generator_in_loop():
    model, optimizer = begin()
    seen = []
    for number, mean in enumerate(train_steps(model, optimizer)):
        seen.append((number, mean))
    return model, seen


def generator_by_next():
    model, optimizer = begin()
    steps, seen = train_steps(model, optimizer), []
    while len(seen) < STEPS:
        seen.append(next(steps))
    return model, seen


def generator_in_slices():
    model, optimizer = begin()
    steps, seen = train_steps(model, optimizer), []
    for epoch in range(4):
        for mean in itertools.islice(steps, 9):
            seen.append((epoch, mean))
    return model, seen


def generator_for_each_epoch():
    model, optimizer = begin()
    seen = []
    for _ in range(4):
        for mean in train_steps(model, optimizer, 9):
            seen.append(mean)
    return model, seen


def generator_of_epochs():
    def run():
        for _ in range(4):
            for x in DataLoader(Items(36), 4, shuffle=True):
                last = update(model, optimizer, x)
            yield last

    model, optimizer = begin()
    seen = []
    for last in run():
        seen.append(last)
    return model, seen


def generator_with_epochs(wrap=lambda loader: loader, noise=0.0):
    def run():
        for epoch in range(4):
            for x in wrap(DataLoader(Items(36, noise), 4, shuffle=True)):
                yield epoch, update(model, optimizer, x)

    model, optimizer = begin()
    seen = []
    for each in run():
        seen.append(each)
    return model, seen


def generator_that_loads_ahead():
    return generator_with_epochs(loading_ahead, 0.1)


def generator_labels_with_untrained_models(delegates=False):
    def train(batches):
        for x in batches:
            yield update(model, optimizer, x)

    def run():
        nonlocal model, optimizer
        for model, optimizer in pairs:
            with torch.no_grad():
                labels = table + model(table)
            batches = [each.clone() for each in labels.split(4)]
            if delegates:
                yield from train(batches)
            else:
                for loss in train(batches):
                    yield loss

    model, optimizer, pairs, table = None, None, [begin() for _ in range(4)], torch.randn(36, 4)
    seen = []
    for each in run():
        seen.append(each)
    return model, seen


def generator_delegates_its_epochs():
    return generator_labels_with_untrained_models(True)


def generator_fills_a_table():
    def run():
        for _ in range(4):
            for x in DataLoader(Items(36), 4, shuffle=True):
                losses[len(seen)] = update(model, optimizer, x)
                yield len(seen)

    model, optimizer = begin()
    losses, seen = 36 * [None], []
    for each in run():
        seen.append(each)
    return model, losses


def generator_in_list():
    def run():
        for _ in range(4):
            yield from train_steps(model, optimizer, 9)

    model, optimizer = begin()
    return list(run()), model


def generator_then_loop():
    model, optimizer = begin()
    total = sum(train_steps(model, optimizer, 8))
    for _ in range(STEPS - 8):
        update(model, optimizer, torch.randn(4, 4) * total)
    return model, total


def trained(rate, steps=9):
    model = network()
    optimizer = torch.optim.SGD(model.parameters(), rate)
    for _ in range(steps):
        update(model, optimizer, torch.randn(4, 4))
    return model


def comprehension_of_models():
    return {(rate, twin): trained(rate) for rate in (0.1, 0.01, 0.5) if rate < 0.2 for twin in range(2)}


def comprehension_of_steps():
    model, optimizer = begin()
    loader, means = DataLoader(Items(36), 4, shuffle=True), []
    for _ in range(2):
        means.append(numpy.mean([update(model, optimizer, x) for x in loader]))
        means.append(sum(update(model, optimizer, x) for x in loader))
    return model, means


def hidden_training():
    """No name tells that the comprehension trains."""
    works = [eval("trained")] * 4
    return [work(0.01) for work in works]


def hidden_loop_after_a_training():
    model, optimizer = begin()
    for _ in range(3):
        update(model, optimizer, torch.randn(4, 4))
    work = eval("update")
    for _ in range(STEPS):
        work(model, optimizer, torch.randn(4, 4))
    return model


def noise():
    numbers = torch.Generator().manual_seed(2)
    while True:
        yield torch.randn(4, 4, generator=numbers)


def total_of_three(batches):
    total = 0.0
    for number, x in enumerate(batches):
        total += x.sum().item()
        if number == 2:
            break
    return total


def evaluation_shares_a_generator():
    (model, optimizer), batches, totals = begin(), noise(), []
    for step in range(STEPS):
        update(model, optimizer, next(batches))
        if step % 5 == 4:
            totals.append(total_of_three(batches))
    return model, totals


def gather_two(rows):
    batch = []
    for row in rows:
        batch.append(row)
        if len(batch) == 2:
            break
    return torch.cat(batch)


def helper_breaks_off_a_library_generator():
    """eval hides where the generators come from, as a library does."""
    (model, optimizer), rows, others, totals = begin(), eval("noise()"), eval("noise()"), []
    for _ in range(STEPS):
        update(model, optimizer, gather_two(rows))
        totals.append(total_of_three(others))
    return model, totals


def setup_takes_many_items():
    (model, optimizer), batches, total = begin(), noise(), 0.0
    for x in itertools.islice(batches, 200):
        total += x.sum().item()
    for x in itertools.islice(batches, STEPS):
        update(model, optimizer, x)
    return model, total


def engine_gradient():
    model, optimizer = begin()
    for _ in range(STEPS):
        optimizer.zero_grad()
        loss = model(torch.randn(4, 4)).square().mean()
        torch.autograd.Variable._execution_engine.run_backward(
            (loss,), (torch.ones_like(loss),), False, False, (), allow_unreachable=True, accumulate_grad=True)
        optimizer.step()
        tick()
    return model


def without_autograd():
    weights = torch.randn(4, 1)
    optimizer = torch.optim.Adam([weights], 0.1)
    for _ in range(STEPS):
        x = torch.randn(8, 4)
        weights.grad = x.T @ (x @ weights - x[:, :1])
        optimizer.step()
        tick()
    return weights


OWN_NUMBERS = numpy.random.default_rng(7)


class Augmented(Items):
    """Each worker has four generators, and mixes in the samples that it has seen last."""

    def __init__(self, count=40):
        super().__init__(count)
        self.numbers, self.recent = numpy.random.default_rng(3), []

    def __getitem__(self, index):
        time.sleep(float(os.environ.get("ITEM_S", 0)))
        with open(os.environ.get("ITEM_LOG", os.devnull), "a") as log:
            log.write(".")
        self.recent = [*self.recent[-3:], index]
        noise = random.random() + numpy.random.rand() + self.numbers.random() + OWN_NUMBERS.random()
        return self.x[index] + self.x[random.choice(self.recent)] + noise * torch.randn(4)


def over_epochs(loader, count=4, checks=()):
    model, optimizer = begin()
    sums = []
    for epoch in range(count):
        if isinstance(loader.sampler, DistributedSampler):
            loader.sampler.set_epoch(epoch)
        for x in loader:
            update(model, optimizer, x)
        for x in checks:
            sums.append(x.sum())
    return model, sums


def augmenting_workers():
    return over_epochs(DataLoader(Augmented(), 4, shuffle=True, num_workers=2))


def long_epoch_of_workers():
    return over_epochs(DataLoader(Augmented(4 * STEPS), 4, num_workers=2), 1)


def persistent_augmenting_workers():
    options = {"num_workers": 2, "persistent_workers": True}
    return over_epochs(DataLoader(Augmented(), 4, shuffle=True, **options), 4,
                       DataLoader(Augmented(8), 4, **options))


class NoisyStream(torch.utils.data.IterableDataset):
    def __init__(self, count):
        self.count = count

    def __iter__(self):
        shift = random.random()
        return (torch.randn(4) + shift for _ in range(self.count))


def persistent_stream():
    options = {"num_workers": 2, "persistent_workers": True}
    return over_epochs(DataLoader(NoisyStream(20), 4, **options), 4, DataLoader(NoisyStream(4), 4, **options))


def persistent_stream_broken_off():
    model, optimizer = begin()
    loader = DataLoader(NoisyStream(1000), 4, num_workers=1, persistent_workers=True)
    for _ in range(2):
        for x in itertools.islice(loader, 3):
            update(model, optimizer, x)
    return model


def workers_ahead():
    model, optimizer = begin()
    loader = DataLoader(Augmented(), 4, shuffle=True, num_workers=2, persistent_workers=True)
    for _ in range(4):
        for x in loading_ahead(loader):
            update(model, optimizer, x)
    return model


class Again:
    def __init__(self, sampler):
        self.sampler = sampler

    def __iter__(self):
        while True:
            yield from self.sampler


class Lasting(DataLoader):
    """One iterator serves all epochs, until reset() is called."""

    def __init__(self, *arguments, **options):
        super().__init__(*arguments, **options)
        object.__setattr__(self, "batch_sampler", Again(self.batch_sampler))
        self.iterator = super().__iter__()

    def __iter__(self):
        for _ in range(len(self.batch_sampler.sampler)):
            yield next(self.iterator)

    def reset(self):
        self.iterator = self._get_iterator()


def lasting_iterator():
    return over_epochs(Lasting(Items(36), 4, shuffle=True))


def lasting_workers():
    data = Augmented(36)
    return over_epochs(Lasting(data, 4, sampler=DistributedSampler(data, 1, 0), num_workers=2))


def lasting_workers_after_a_look():
    """The generator of the look stays alive, and no longer tells where the workers are."""
    model, optimizer = begin()
    sampler = DistributedSampler(Augmented(36), 1, 0)
    loader = Lasting(sampler.dataset, 4, sampler=sampler, num_workers=1)
    look = iter(loader)
    first = next(look)
    for step in range(36):
        if step % 9 == 0:
            sampler.set_epoch(step // 9)
            taken = iter(loader)
        update(model, optimizer, next(taken))
    return model, first


def lasting_workers_and_late_optimizer():
    model, optimizer = begin()
    sampler = DistributedSampler(Augmented(36), 1, 0)
    loader = Lasting(sampler.dataset, 4, sampler=sampler, num_workers=1)
    for epoch in range(4):
        sampler.set_epoch(epoch)
        for x in loader:
            update(model, optimizer, x)
        optimizer = torch.optim.SGD(model.parameters(), 0.01, 0.9)
    return model


def lasting_workers_in_a_generator():
    """The copy from the outer loop's top gives the sampler a later epoch before its batches are skipped."""
    model, optimizer = begin()
    sampler = DistributedSampler(Augmented(36), 1, 0)
    loader = Lasting(sampler.dataset, 4, sampler=sampler, num_workers=1)

    def steps():
        for epoch in range(4):
            sampler.set_epoch(epoch)
            for x in loader:
                yield update(model, optimizer, x)

    losses = []
    for loss in steps():
        losses.append(loss)
    return model, losses


def logger_for_a_while():
    """A new start repeats the step that adds the handler, and skips the one that removes it."""
    model, optimizer = begin()
    for epoch in range(4):
        for turn in range(9):
            loss, log = update(model, optimizer, torch.randn(4, 4)), f"epoch{epoch}"
            if epoch and turn == 0:
                logging.getLogger(log).addHandler(logging.FileHandler("seen.log"))
            logging.getLogger(log).error("%s", loss)
            if turn == 1:
                logging.getLogger(log).handlers.clear()
    return model, open("seen.log").read()


def lasting_workers_by_next():
    """Each epoch's generator ends, and the loader's iterator behind it goes on."""
    loader = Lasting(Augmented(36), 4, num_workers=1)
    model, optimizer = begin()
    for _ in range(4):
        batches = iter(loader)
        while (x := next(batches, None)) is not None:
            update(model, optimizer, x)
    return model


def lasting_workers_reset():
    data = Augmented(24)
    loader = Lasting(data, 4, sampler=DistributedSampler(data, 1, 0), num_workers=1)
    model, optimizer = begin()
    for epoch in range(6):
        loader.sampler.set_epoch(epoch)
        if epoch == 2:
            data.x = data.x * 2
            loader.reset()
        for x in loader:
            update(model, optimizer, x)
    return model


class Epochs:
    """As in Keras: a generator in a field opens the next epoch's loader at the end of each epoch."""

    def __init__(self, data):
        self.data, self.batches, self.turns = data, None, None

    def count(self):
        self.batches = iter(DataLoader(self.data, 4, shuffle=True))
        yield from range(len(self.data) // 4)
        self.batches = iter(DataLoader(self.data, 4))

    def __iter__(self):
        self.turns = self.count()
        return self

    def __next__(self):
        next(self.turns)
        return next(self.batches)


def generator_in_field():
    model, optimizer = begin()
    training, checks, sums = Epochs(Items(36)), Epochs(Items(8)), []
    for _ in range(4):
        for x in training:
            update(model, optimizer, x)
        sums += [x.sum() for x in checks]
    return model, sums


def shuffled_stream():
    import datasets
    table = datasets.Dataset.from_dict({"x": torch.randn(48, 4).tolist()})
    stream = table.to_iterable_dataset(3).shuffle(seed=1, buffer_size=8).with_format("torch")
    model, optimizer = begin()
    for epoch in range(3):
        stream.set_epoch(epoch)
        for batch in DataLoader(stream, 4):
            update(model, optimizer, batch["x"])
    return model


def labels_from_the_model():
    model, optimizer = begin()
    data = torch.randn(36, 4)
    for _ in range(4):
        with torch.no_grad():
            scores = model(data)
        sampler = WeightedRandomSampler(scores[:, 0].softmax(0), len(data))
        for x, in DataLoader(TensorDataset(data + scores), 4, sampler=sampler, num_workers=1):
            update(model, optimizer, x)
    return model


def labels_from_a_changing_model(spare=1):
    model, optimizer = begin()
    data, handle, tap = torch.randn(36, 4), None, None
    for epoch in range(4):
        with torch.no_grad():
            scores = model(data) + (tap[-1] if tap else 0)
        for turn, x in enumerate([each.clone() for each in (data + scores).split(4)]):
            update(model, optimizer, x)
            if turn == 4:  # Each change lies between a head and some of the copies from its epoch.
                handle and handle.remove()
                tap = []
                handle = model[3].register_forward_hook(
                    lambda _, __, out, seen=tap, by=epoch: seen.append(out.mean().item()) or out * (2 + by))
                model[2].p += 0.1
                model.append(torch.nn.Linear(1, 1))
                model[-1].weight.data = model[-1].weight.data.repeat(spare, 1)[:1]  # in a larger storage
                optimizer.add_param_group({"params": model[-1].parameters()})
    return model


def labels_from_a_model_that_grows_much():
    return labels_from_a_changing_model(3 << 20)


def large_labels_from_the_epoch_before():
    model, optimizer = begin()
    data = torch.randn(36, 1 << 16)
    for _ in range(4):
        for x, in DataLoader(TensorDataset(data * 2), 4, num_workers=1):
            last = update(model, optimizer, x[:, :4])
        data = data + last
    return model


def teacher_from_the_first_phase():
    model, optimizer = begin()
    for _ in range(8):
        update(model, optimizer, torch.randn(4, 4))
    data = torch.randn(4 * (STEPS - 8), 4)
    for x in (data + model(data).detach()).split(4):
        update(model, optimizer, x)
    return model


def _pieces(*tables, **options):
    for table in tables:
        yield from table.split(**options)


def late_expressions():
    model, optimizer = begin()
    one, other = (DataLoader(Items(28, 0.1), 4, shuffle=True) for _ in range(2))
    shared, noise = endless(DataLoader(Items(12), 4, shuffle=True)), None
    for step in range(STEPS):
        if step % 7 == 0:
            pairs = (a + b for a, b in zip(one, other))
            scaled = (x * step for x in (next(shared) for turn in range(99) if turn % 2))
            nested = (row + turn for turn in range(4) for row in torch.ones(2, 4))
            pieces = _pieces(torch.randn(16, 4), torch.randn(16, 4), split_size=4)
        if step == 5:
            noise = (torch.randn(4, 4) + sum([x.mean() for x in pair]) for pair in zip(endless(one), shared))
        x = next(pairs) + next(scaled) / 9 + next(nested) + next(pieces)
        update(model, optimizer, x + next(noise) if noise else x)
    return model


def expression_for_three_epochs():
    model, optimizer = begin()
    loader = DataLoader(Items(72, 0.1), 4, shuffle=True)
    for epoch in range(6):
        if epoch % 3 == 0:
            batches = (x * 2 for x in loader)
        for x in itertools.islice(batches, 6):
            update(model, optimizer, x)
    return model


def _shuffled(table):
    while True:
        yield from table[torch.randperm(len(table))]


def expressions_share_a_generator(is_wanted=None):
    model, optimizer = begin()
    shared = _shuffled(torch.randn(5, 4, 4))
    for _ in range(4):
        for x in (x * 2 for x in itertools.islice(shared, 9)) if not is_wanted else \
                (x for x in itertools.islice(shared, 9) if is_wanted(x)):
            update(model, optimizer, x)
    return model


def zip_of_endless_loaders(kind=Items, **options):
    model, optimizer = begin()
    labeled = DataLoader(Items(36), 4, shuffle=True)
    one, other = (endless(DataLoader(kind(count), 4, True, **options)) for count in (12, 24))
    for _ in range(4):
        for x, y, z in zip(labeled, one, other):
            update(model, optimizer, x + y * z)
    return model


def zip_of_endless_workers():
    return zip_of_endless_loaders(Augmented, num_workers=1, generator=torch.Generator().manual_seed(2))


def filters_share_a_generator():
    return expressions_share_a_generator(lambda x: x.sum() > -3)


def late_expression_of_two_streams():
    model, optimizer = begin()
    for step in range(STEPS):
        if step % 8 == 0:
            rows = (row for table in iter(lambda: torch.randn(3, 4, 4), None) for row in table)
        update(model, optimizer, next(rows))
    return model


def produce(ready):
    numbers = numpy.random.default_rng(1)
    while True:
        ready.put(torch.tensor(numbers.normal(size=(4, 4)), dtype=torch.float32))


def thread_prefetches():
    model, optimizer = begin()
    ready = queue.Queue(3)
    threading.Thread(target=produce, args=(ready,), daemon=True).start()
    for _ in range(STEPS):
        update(model, optimizer, ready.get())
    return model


class Prefetcher(threading.Thread):
    def __init__(self, seed):
        super().__init__(daemon=True)
        self.ready, self.numbers, self.made = queue.Queue(2), torch.Generator().manual_seed(seed), 0
        self.start()

    def run(self):
        while self.made < 9:
            self.made += 1
            self.ready.put(torch.randn(4, 4, generator=self.numbers) * self.made)
        self.ready.put(None)


def thread_for_each_epoch():
    model, optimizer = begin()
    for epoch in range(4):
        prefetcher = Prefetcher(epoch)
        while (x := prefetcher.ready.get()) is not None:
            update(model, optimizer, x)
    return model


def thread_drains_generator():
    def fill(batches):
        for x in batches:
            ready.put(x)

    model, optimizer = begin()
    ready, order = queue.Queue(2), torch.Generator().manual_seed(1)
    batches = endless(DataLoader(Items(), 4, shuffle=True, generator=order))
    threading.Thread(target=fill, args=(batches,), daemon=True).start()
    for _ in range(STEPS):
        update(model, optimizer, ready.get())
    while not ready.not_full._waiters:  # The count of loaded items is final only once the thread is blocked.
        time.sleep(0.001)
    return model


def executor_prefetches():
    model, optimizer = begin()
    pool = concurrent.futures.ThreadPoolExecutor(1)
    loader = DataLoader(Items(36), 4, shuffle=True, generator=torch.Generator().manual_seed(1))
    for _ in range(4):
        batches = iter(loader)
        following = pool.submit(next, batches, None)
        while (x := following.result()) is not None:
            following = pool.submit(next, batches, None)
            update(model, optimizer, x)
    return model


def steps_by_map():
    model, optimizer = begin()
    losses = []
    for source in (DataLoader(Items(72), 4, shuffle=True), torch.randn(18, 4, 4).unbind()):
        for loss in map(lambda x: update(model, optimizer, x), source):
            losses.append(loss)
    return model, losses


def steps_without_loop():
    model, optimizer = begin()
    return list(map(lambda x: update(model, optimizer, x), torch.randn(20, 4, 4)))


def steps_in_a_thread():
    return concurrent.futures.ThreadPoolExecutor(1).submit(trained, 0.01, 20).result()


def thread_serves():
    def serve():
        total = 0.0
        while (loss := losses.get()) is not None:
            total += loss
            with open("totals.txt", "a") as file:
                print(total, file=file)

    model, optimizer = begin()
    losses = queue.Queue()
    servant = threading.Thread(target=serve)
    servant.start()
    for _ in range(STEPS):
        losses.put(update(model, optimizer, torch.randn(4, 4)))
    losses.put(None)
    servant.join()
    return model, open("totals.txt").read()


def saves_in_the_background():
    def save(weights, step):
        os.makedirs(f"unfinished-{step}")
        time.sleep(0.03)
        torch.save(weights, f"unfinished-{step}/model.pt")
        os.rename(f"unfinished-{step}", f"saved-{step}")

    model, optimizer = begin()
    pool, futures, threads = concurrent.futures.ThreadPoolExecutor(1), [], []
    for step in range(STEPS):
        update(model, optimizer, torch.randn(4, 4))
        if step % 9 == 0:
            futures.append(pool.submit(save, copy.deepcopy(model.state_dict()), step))
        if step % 9 == 1:
            threads.append(threading.Thread(target=save, args=(copy.deepcopy(model.state_dict()), step)))
            threads[-1].start()
    for each in futures:
        each.result()
    for each in threads:
        each.join()
    return {path: torch.load(path) for path in sorted(glob.glob("*/model.pt"))}, sorted(glob.glob("*"))


def busy_thread():
    def beat():
        for _ in itertools.count():
            time.sleep(0.01)

    threading.Thread(target=beat, name="heart", daemon=True).start()
    return epochs()


def budget_of_time():
    """With QUEUE_S, a later start waits in the queue."""
    model, optimizer = begin()
    clocks = time.time, time.monotonic, time.perf_counter, lambda: datetime.datetime.now().timestamp()
    began, longest_s = [clock() for clock in clocks], 0.0
    for step in range(STEPS):
        update(model, optimizer, torch.randn(4, 4))
        if step == 0 and "QUEUE_S" in os.environ:
            time.sleep(float(os.environ["QUEUE_S"]))
        longest_s = max(longest_s, *(clock() - first for clock, first in zip(clocks, began)))
    counts.items = longest_s
    return model


def clock_of_libraries():
    import library_with_clock
    model, optimizer = begin()
    name = time.strftime("%H%M%S", library_with_clock.local_time(logging.makeLogRecord({}).created))
    counts.items = library_with_clock.sign()
    for step in range(STEPS):
        loss = update(model, optimizer, torch.randn(4, 4))
        if step % 5 == 4:
            with open(f"{name}.log", "a") as file:
                print(loss, file=file)
    return [open(each).read() for each in glob.glob("*.log")]


def cycle_behind_a_wrapper():
    """No record sees the cycle, which serves all epochs."""
    def wrapped(items):
        yield from items

    model, optimizer = begin()
    labelled = itertools.cycle(DataLoader(Items(28), 4, shuffle=True))
    for _ in range(4):
        for x, y in wrapped(itertools.islice(zip(labelled, DataLoader(Items(80), 4, shuffle=True)), 9)):
            update(model, optimizer, x + y)
    return model


class Found(Exception):
    pass


def search_ends_by_exception():
    """As Lightning's lr_find does. The lines behind the search's loop never run."""
    model, optimizer = begin()
    try:
        for step in range(STEPS):
            loss = update(model, optimizer, torch.randn(4, 4))
            if step == 7:
                raise Found(loss)
        raise AssertionError("the search has found nothing")
    except Found as found:
        optimizer = torch.optim.SGD(model.parameters(), found.args[0] / 100)
    for _ in range(STEPS - 8):
        update(model, optimizer, torch.randn(4, 4))
    return model


def spins_behind_its_limit():
    (model, optimizer), step = begin(), 0
    for _ in range(5):
        for x in torch.randn(3, 4, 4):
            if step == 6:
                break
            update(model, optimizer, x)
            step += 1
    return model


def ends_by_a_flag():
    (model, optimizer), step, is_done = begin(), 0, False
    while not is_done:
        update(model, optimizer, torch.randn(4, 4))
        is_done = (step := step + 1) == 6
    return model


def trials_in_a_range():
    for _ in range(2):
        model, optimizer = begin()
        for _ in range(3):
            update(model, optimizer, torch.randn(4, 4))
    return model


if __name__ == "__main__":
    main(globals())
