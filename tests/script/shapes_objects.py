"""Trainings that make or change objects after their first step: python shapes_objects.py NAME."""
import array
import collections
import concurrent.futures
import configparser
import contextlib
import contextvars
import csv
import dataclasses
import decimal
import functools
import graphlib
import hashlib
import itertools
import logging
import mmap
import multiprocessing
import os
import queue
import random
import re
import sched
import subprocess
import sys
import tempfile
import threading
import types
import weakref
import xml.etree.ElementTree

import numpy
import torch
from torch import nn
from torch.utils.data import DataLoader

from shapes import Items, begin, main, network, update

STEPS = 14


def train(model, optimizer, scale=1.0):
    return update(model, optimizer, torch.randn(4, 4) * scale)


def counter():
    count = 0

    def add():
        nonlocal count
        count += 1

    return add, lambda: count


def closures():
    model, optimizer = begin()
    add, read = early = counter()
    scale, seen, late = 1.0, [], {}
    for step in range(STEPS):
        if step == 4:
            def halve(by=2, *, times=1):
                nonlocal scale
                scale /= by * times

            def fall(n):
                return n and 1 + fall(n - 1)

            add, read = counter()
            late = {"halve": halve, "scale": lambda: scale, "step": lambda: step, "fall": fall,
                    "partial": functools.partial(max, 3, key=lambda each: -each), "append": seen.append,
                    "method": model.train, "relu": torch.relu, "sin": numpy.sin,
                    "eval": eval("lambda x: x + 1"),
                    "weak": weakref.ref(model), "proxy": weakref.proxy(optimizer), "dead": weakref.ref(set()),
                    "table": weakref.WeakKeyDictionary({model: 1}), "module": re, "add": torch.ops.aten.add,
                    "cached": functools.lru_cache(2)(lambda x: x * 2), "early": early[1]}
        add()
        if late:
            late["halve"](1.1)
            late["append"]((read(), late["scale"](), late["step"](), late["fall"](3), late["partial"](step),
                            late["method"]() is model is late["weak"](), late["eval"](1), late["dead"](),
                            late["proxy"].defaults["lr"], late["table"][model], late["cached"](step),
                            late["sin"] is numpy.sin, late["relu"] is torch.relu, late["module"] is re,
                            late["add"] is torch.ops.aten.add, late["early"]()))
        train(model, optimizer, scale)
    return model, seen


def classes():
    model, optimizer = begin()
    late, seen = None, []
    for step in range(STEPS):
        if step == 4:
            class Base:
                calls = 0

                def __call__(self):
                    Base.calls += 1
                    return Base.calls

            @dataclasses.dataclass
            class Late(Base):
                size: int = 3

                @property
                def twice(self):
                    return 2 * super().__call__()

            class Double(nn.Module):
                def forward(self, weight):
                    return 2 * weight

            late = Late(), collections.namedtuple("Pair", "a b")(1, 2), dataclasses.MISSING
            nn.utils.parametrize.register_parametrization(model[0], "weight", Double())
        if late:
            seen.append((late[0].twice, late[0] == Late(3), isinstance(late[0], Base), late[1].b,
                         late[2] is dataclasses.MISSING))
        train(model, optimizer)
    return model, seen


def hooks():
    model, optimizer = begin()
    early = model[3].weight.register_hook(lambda gradient: gradient * 0.5)
    handles, seen = [model[0].register_forward_hook(lambda _, __, out: out + 1)], []
    for step in range(STEPS):
        if step % 4 == 3:
            for handle in (early, *handles):
                handle.remove()
            handles = [
                model[0].weight.register_hook(lambda gradient, step=step: gradient.clamp(-0.01, step / 100)),
                model[3].bias.register_post_accumulate_grad_hook(lambda bias: seen.append(bias.grad.sum())),
                model[0].register_forward_hook(lambda _, __, out: out * (1 + step / 10)),
                model[3].register_full_backward_hook(lambda _, inputs, __: (inputs[0] * 0.9,)),
                optimizer.register_step_post_hook(lambda *_: seen.append(len(seen))),
                nn.modules.module.register_module_forward_hook(lambda _, __, out: out * 0.99)]
        if step == 12:
            model[0].register_forward_hook(lambda _, __, out: out - 1)
        train(model, optimizer)
    return model, seen


def late_training():
    model = network()
    optimizer = torch.optim.SGD(model[-1].parameters(), 1e-2)
    schedule = torch.optim.lr_scheduler.StepLR(optimizer, 2, 0.9)
    batches = iter(DataLoader(Items(), 4))
    for step in range(STEPS):
        if step == 4:
            optimizer = torch.optim.AdamW(model.parameters(), 1e-3)
            schedule = torch.optim.lr_scheduler.LambdaLR(optimizer, lambda index: 1 / (1 + index))
        if step % 5 == 4:
            sampler = torch.utils.data.WeightedRandomSampler(torch.rand(40), 40)
            batches = iter(DataLoader(Items(), 4, sampler=sampler,
                                      collate_fn=lambda rows: torch.stack(rows) * 2))
        update(model, optimizer, next(batches))
        schedule.step()
    return model


def late_wrapper():
    torch.distributed.init_process_group("gloo", store=torch.distributed.HashStore(), rank=0, world_size=1)
    plain, seen = network(), []
    plain[0].requires_grad_(False)
    model = nn.parallel.DistributedDataParallel(plain)
    optimizer = torch.optim.SGD(plain.parameters(), 1e-2)

    def note(state, bucket):
        state.append([tuple(each.shape) for each in bucket.parameters()])
        future = torch.futures.Future()
        future.set_result(bucket.buffer() * 0.5)
        return future

    for step in range(STEPS):
        if step == 3:
            model = nn.parallel.DistributedDataParallel(plain.requires_grad_(True), bucket_cap_mb=0.001)
            if hasattr(model, "_comm_hooks"):  # An older PyTorch hides its hooks, and a copy says so.
                model.register_comm_hook(seen, note)
        train(model, optimizer)
    return plain, seen


def late_models_in_epochs():
    """The step that a restart repeats in the saved epoch needs the average and the new optimizer."""
    model, average = network(), None
    optimizer = torch.optim.SGD(model[-1].parameters(), 1e-2)
    schedule = torch.optim.lr_scheduler.StepLR(optimizer, 2, 0.9)
    for epoch in range(4):
        if epoch == 1:
            average = torch.optim.swa_utils.AveragedModel(model)
            optimizer = torch.optim.SGD([{"params": model[index].parameters()} for index in (0, 4)], 1e-2,
                                        0.9)
            schedule = torch.optim.lr_scheduler.LambdaLR(optimizer,
                                                         [lambda _: 0.5, lambda index: 1 / (1 + index)])
        for _ in range(3):
            train(model, optimizer)
            schedule.step()
            if epoch > 0:
                average.update_parameters(model)
    return model, average


class Bar:
    """As the progress bar of Ultralytics, it holds the iterator that the loop drains."""

    def __init__(self, items):
        self.items = items

    def __iter__(self):
        yield from self.items


def inner_iterators():
    model, optimizer = begin()
    for epoch in range(3):
        bar, weights = Bar(enumerate(each for each in torch.randn(4, 4, 4))), model.parameters()
        for _, x in bar:
            update(model, optimizer, x)
    return model, next(weights)


def arrays():
    model, optimizer = begin()
    ring, weights = numpy.zeros(2400).reshape(600, 4), model[0].bias.detach()
    records, things = numpy.zeros(STEPS, [("step", "i4"), ("loss", "f4")]), numpy.empty(STEPS, object)
    masked, mapped, late = numpy.ma.masked_all(STEPS), numpy.frombuffer(mmap.mmap(-1, 8)), None
    for step in range(STEPS):
        loss = train(model, optimizer)
        records[step], things[step], masked[step] = (step, loss), [step], loss
        things[0].append(step)
        mapped += loss
        if step == 4:
            young, shared = numpy.zeros((3, 5), order="F"), numpy.zeros(3)
            late = types.SimpleNamespace(
                column=ring[::-2, 1], bias=weights.numpy(), row=young[1], young=young,
                record=records[2].copy(),
                tensor=torch.from_numpy(ring[7]), other=torch.from_numpy(shared), shared=shared,
                things=numpy.array([{"a": 1}, None]), records=records.copy().view(numpy.recarray),
                masked=numpy.ma.masked_less([1.0, 5.0], 2), dates=numpy.array(["2020-01-01"], "M8[D]"))
        if late:
            late.column += 1
            late.bias *= 0.9
            late.row += 1
            late.tensor += 1
            late.other += 1
            late.records.step += 1
    return model, ring.sum(0), records, things, masked, mapped, vars(late), late.young.strides


def tables():
    import pandas
    model, optimizer = begin()
    history, constant = pandas.DataFrame(columns=["step", "loss"]), pandas.DataFrame({"name": ["a", "b"]})
    counts, alias, means = pandas.Series([0, 0], ["a", "b"]), [history], None
    for step in range(STEPS):
        history.loc[len(history)] = step, train(model, optimizer)
        counts[constant.name[step % 2]] += 1
        if step % 4 == 3:
            means = history.assign(kind=pandas.Categorical(history.step % 2),
                                   at=pandas.Timestamp(0, tz="UTC"))
    return alias[0].to_csv(), counts.to_csv(), means.to_csv()


def arrow_tables():
    import datasets
    datasets.disable_progress_bars()
    model, optimizer = begin()
    datasets.Dataset.from_dict({"x": torch.randn(40000, 4).tolist()}).save_to_disk("table")
    mapped, small = \
        datasets.load_from_disk("table"), datasets.Dataset.from_dict({"x": torch.randn(8, 4).tolist()})
    for step in range(STEPS):
        if step % 4 == 3:
            mapped = mapped.select(range(1, len(mapped)))
            small = small.shuffle(seed=step).with_format("torch")
        update(model, optimizer, torch.tensor(mapped[:4]["x"]) + torch.as_tensor(small[:4]["x"]))
    return model


class Worker(threading.Thread):
    def run(self):
        self.result = 7


def concurrency():
    model, optimizer = begin()
    best, simple, locks, done = \
        queue.PriorityQueue(), queue.SimpleQueue(), collections.deque(), threading.Event()
    shared, local, late = multiprocessing.Value("i", 0), threading.local(), None
    for step in range(STEPS):
        best.put((train(model, optimizer), step))
        simple.put(step)
        locks.append(threading.Lock())
        shared.value += 1
        local.sum = getattr(local, "sum", 0) + step
        if step == 4:
            done.set()
            pool = concurrent.futures.ThreadPoolExecutor(1, initializer=setattr, initargs=(local, "sum", -1))
            late = [queue.LifoQueue(3), threading.Condition(), threading.Semaphore(2), pool.submit(abs, -3),
                    Worker(),
                    subprocess.Popen(["true"]), multiprocessing.get_context("fork").Process(target=int)]
            late[0].put(1), late[3].result(), late[4].start(), late[4].join(), late[5].wait()
            late[6].start(), late[6].join()
            forks = multiprocessing.get_context("fork").Pool(1, lambda: os.environ.update(FORKED="yes"))
    with late[1], late[2], locks[5]:
        late[4].join(), late[6].join()
        return ([best.get() for _ in range(STEPS)], simple.qsize(), len(locks), done.is_set(), shared.value,
                local.sum, late[0].get(), late[3].result(), late[4].result, late[5].wait(), late[6].exitcode,
                pool.submit(getattr, local, "sum").result(), forks.apply(os.getenv, ["FORKED"]))


def loggers():
    model, optimizer = begin()
    logging.getLogger("early").setLevel(logging.ERROR)
    logging.getLogger("early").addHandler(logging.FileHandler("early.log"))
    for step in range(STEPS):
        train(model, optimizer)
        if step == 4:
            logging.getLogger("early").setLevel(logging.INFO)
            logging.getLogger("late").addHandler(logging.FileHandler("late.log"))
            logging.getLogger("late").addHandler(logging.StreamHandler(sys.stdout))
            logging.getLogger("late").handlers[0].setFormatter(logging.Formatter("%(name)s %(message)s"))
        logging.getLogger("early").info(step)
        logging.getLogger("late").warning(step)
    return [open(name).read() for name in ("early.log", "late.log")]


def settings():
    model, optimizer = begin()
    os.environ["EARLY"] = "1"
    for step in range(STEPS):
        train(model, optimizer)
        if step == 4:
            os.makedirs("inner", exist_ok=True)
            os.chdir("inner")
            os.umask(0o27)
            os.environ["LATE"] = os.environ.pop("EARLY")
            sys.path.append("late")
            sys.setrecursionlimit(1234)
            torch.set_float32_matmul_precision("high")
            torch.use_deterministic_algorithms(True, warn_only=True)
            torch.backends.cudnn.benchmark = True
            torch.set_printoptions(precision=2)
            torch.set_default_dtype(torch.float64)
            model.double(), optimizer.state.clear()
            numpy.seterr(over="raise")
            __import__("gc").disable()
    folder = os.path.basename(os.getcwd())
    os.chdir("..")
    return (folder, os.umask(0), os.environ.get("EARLY"), os.environ.get("LATE"), sys.path[-1],
            sys.getrecursionlimit(), torch.get_float32_matmul_precision(), torch.backends.cudnn.benchmark,
            torch.are_deterministic_algorithms_enabled(), str(torch.ones(1) / 3), numpy.geterr(), model,
            __import__("gc").isenabled(), torch.is_grad_enabled())


class Wrapped(torch.Tensor):
    """As Transformer Engine's tensors, it has a storage without memory."""

    @staticmethod
    def __new__(cls, inner):
        tensor = torch.Tensor._make_wrapper_subclass(cls, inner.shape, dtype=inner.dtype)
        tensor.inner = inner
        return tensor

    @classmethod
    def __torch_dispatch__(cls, *_):
        raise NotImplementedError


class Sealed:
    count = 0

    @property
    def __dict__(self):
        raise AttributeError("__dict__")

    @property
    def __class__(self):
        raise RuntimeError("__class__")


class Connected:
    """Its protocol leaves out what cannot be copied."""

    def __init__(self):
        self.digest, self.count = hashlib.md5(), 0

    def __getstate__(self):
        return {"count": self.count}


def odd_objects():
    model, optimizer = begin()
    scaler = torch.cuda.amp.GradScaler(growth_interval=3)
    if hasattr(torch.amp, "GradScaler"):  # That of an older PyTorch needs a GPU, and stays off.
        torch.amp.GradScaler.__init__(scaler, "cpu", growth_interval=3)
    wrapped, sealed, sparse = [Wrapped(torch.zeros(2000))], [Sealed()], torch.eye(3).to_sparse()
    numbers, take, late, seen = itertools.count(), itertools.count().__next__, None, []
    pairs = {"it": enumerate(iter(list(range(100, 200)))).__next__}
    for step in range(STEPS):
        optimizer.zero_grad()
        scaler.scale(model(torch.randn(4, 4)).square().mean()).backward()
        scaler.step(optimizer)
        scaler.update()
        wrapped[-1].inner += 1
        sealed[-1].count += 1
        sparse.mul_(2)
        if step == 4:
            wrapped.append(Wrapped(torch.ones(3)))
            sealed.append(Sealed())
            with open("table.csv", "w") as file, contextlib.ExitStack() as stack:
                writer = csv.writer(file)
            chain = None
            for index in range(400):
                chain = [chain, index]
            late = [zip(range(50), "abcdefghijklmnopqrstuvw").__next__, Connected(), re.search("b+", "abbc"),
                    KeyError(3), {1: 2}.items(), chain, bytes(range(256)) * 9, sparse * 2, stack, writer]
        seen.append((numbers.__next__(), take(), pairs["it"](), late and late[0]()))
    return (model, scaler.get_scale(), [each.inner for each in wrapped], [each.count for each in sealed],
            seen,
            sparse.to_dense(), late[1].count, late[2].span(), late[3:5], late[5][1], late[6],
            late[7].to_dense())


@dataclasses.dataclass
class Batch:
    x: torch.Tensor
    names: list


def take_turns():
    one, other = torch.randn(4, 4), torch.randn(4, 4)
    while True:
        yield one
        yield other


def from_a_list(knobs):
    kept = [Batch(torch.randn(4, 4), [index]) for index in range(5)]
    while True:
        for each in kept:
            yield each, knobs["scale"]


def retained_batches():
    """A variable has a batch that another holder keeps. `knobs` is the same object for all its holders."""
    import drawing_library
    import onward
    model, optimizer = begin()
    pairs = itertools.cycle(DataLoader(list(zip(Items(20).x, range(20))), 4, shuffle=True))
    tables = itertools.cycle({"x": torch.randn(4, 4), "more": [index]} for index in range(3))
    shared, turns, seen = itertools.cycle(DataLoader(Items(12), 4, num_workers=1)), take_turns(), []
    left_out = onward.ignore({index: [torch.randn(4, 4)] for index in range(5)})
    for epoch in range(2):
        knobs = {"scale": 1.0}
        listed = from_a_list(knobs)
        for pair, table, x, turn, (batch, scale) in itertools.islice(
                zip(pairs, tables, shared, turns, listed), 3 + 12 * epoch):
            ignored, cached = left_out[len(seen) % 5], drawing_library.look_up(len(seen) % 5)
            update(model, optimizer, pair[0] + table["x"] + x + turn + batch.x + ignored[0] + cached[0])
            seen.append((pair[1].tolist(), table["more"][0], batch.names[0], scale))
            knobs["scale"] *= 0.9
    return model, seen


def kept_batches_of_processes():
    model, optimizer = begin()
    kept, late = [], None
    for x in DataLoader(Items(4 * STEPS), 4, num_workers=1):
        update(model, optimizer, x)
        kept.append(x)
        late = torch.zeros(2).share_memory_() if len(kept) == 4 else late
    return [each.is_shared() for each in (late, *kept)]


@functools.lru_cache(maxsize=4, typed=True)
def noise(index, *_, scale=1):
    return torch.randn(4, 4) * scale


class Cached:
    @functools.cache
    def __getitem__(self, index):
        return [random.random()]

    @property
    @functools.lru_cache(1)
    def late(self):
        return random.random()

    @functools.cached_property
    def lazy(self):
        return random.random()


def caches():
    model, optimizer = begin()
    items, draw, seen = Cached(), functools.cache(random.randrange), []
    show = functools.singledispatch(lambda _: "any")
    for step in range(STEPS):
        if step == 4:
            @functools.lru_cache(3)
            def walk(n):
                return n and walk(n - 1) + random.random()

            show.register(int, lambda _: "int")
        if step == 5:
            del items.lazy
        update(model, optimizer, noise(random.randrange(3)) + noise(1.0, "a", scale=step % 2))
        items[step % 5].append(step)
        seen.append((items[step % 5][:], items.lazy, draw(99 + step % 6), show(step),
                     step >= 4 and (items.late, walk(step % 5))))
    return model, seen, noise.cache_info(), walk.cache_info(), walk.__name__


def exit_stacks():
    model, optimizer = begin()
    seen = []

    @contextlib.contextmanager
    def block(name):
        yield
        seen.append(name)

    with contextlib.ExitStack() as stack:
        stack.enter_context(block("early"))
        for epoch in range(2):
            with contextlib.ExitStack() as inner:
                inner.enter_context(block(epoch))
                for step in range(STEPS // 2):
                    train(model, optimizer)
                    inner.callback(seen.append, (epoch, step))
                    if (epoch, step) == (0, 4):
                        file, other = stack.enter_context(open("late", "w")), contextlib.ExitStack()
                        stack.callback(lambda: print(len(seen), file=file))
                        other.push(lambda *_: seen.append("pushed"))
                        weakref.finalize(other, lambda: None)
                        last = weakref.finalize(model, lambda word: seen.append(word), "finalized")
    other.close(), last()
    return seen, file.closed, open("late").read()


def standard_containers():
    def make():
        return types.SimpleNamespace(
            chain=collections.ChainMap({}, {}), counter=collections.Counter(), user=collections.UserList(),
            array=array.array("i"), weak=weakref.WeakValueDictionary(), members=weakref.WeakSet(),
            proxy=types.MappingProxyType({"steps": []}), view={"steps": []}.values(),
            context=contextvars.ContextVar("step", default=-1), options=configparser.ConfigParser(),
            events=sched.scheduler(), graph=graphlib.TopologicalSorter(), permits=threading.Semaphore(0),
            tree=xml.etree.ElementTree.Element("steps"))

    model, optimizer = begin()
    all_made, alive, spooled = [make()], [], tempfile.SpooledTemporaryFile()
    for step in range(STEPS):
        train(model, optimizer)
        alive.append(Cached())
        if step == 4:
            all_made.append(make())
            decimal.getcontext().prec = 5
        for each in all_made:
            each.chain[step] = each.weak[step] = alive[-1]
            each.counter.update([step % 3]), each.user.append(step), each.array.append(step)
            each.members.add(alive[-1]), each.proxy["steps"].append(step), list(each.view)[0].append(step)
            each.context.set(each.context.get() + step), each.options.add_section(str(step))
            each.events.enterabs(step, 0, abs), each.graph.add(step, step + 1), each.permits.release()
            xml.etree.ElementTree.SubElement(each.tree, "step"), spooled.write(b"x")
    return decimal.Decimal(1) / 3, spooled.tell(), [
        (list(each.chain), each.counter, each.user, each.array, list(each.weak), len(each.members),
         each.proxy, each.view, each.context.get(), each.options.sections(), len(each.events.queue),
         each.permits._value, list(each.graph.static_order()), len(each.tree)) for each in all_made]


def iterator_tools():
    """Code that nobody counts takes the items, or a step that a restart skips has made the iterator."""
    def make():
        return [itertools.count(0.5, 2), itertools.repeat(1, 11), itertools.repeat(2), itertools.cycle("abc"),
                itertools.cycle(range(99)), itertools.islice(range(99), 2, 40, 3), itertools.islice("ab", 9),
                itertools.chain("abcd", "efgh", range(99)), itertools.starmap(pow, zip(range(99), range(99))),
                itertools.filterfalse(None, [0, 1, ""] * 99), itertools.compress(range(99), [0, 1] * 99)]

    model, optimizer = begin()
    uncounted, counted, seen = make(), [], []
    for step in range(STEPS):
        train(model, optimizer)
        if step == 4:
            uncounted, counted = uncounted + make(), make()
        seen.append([list(itertools.islice(each, 1)) for each in uncounted])
        seen.append([next(each, None) for each in counted])
    return seen


def late_module():
    model, optimizer = begin()
    for step in range(STEPS):
        train(model, optimizer)
        if step >= 4:
            __import__("late_helper").note(step)
    return sys.modules["late_helper"].seen, sys.modules["late_helper"].Tally.count


def installed_project():
    import my_project
    model, optimizer = begin()
    for step in range(STEPS):
        my_project.seen.append(train(model, optimizer))
    return my_project.seen


def globals_of_a_library():
    import drawing_library
    model, optimizer = begin()
    for _ in range(STEPS):
        train(model, optimizer, drawing_library.draw())
    return model


def counters_of_a_library():
    import drawing_library
    if os.environ.get("IGNORE"):
        import onward
        onward.ignore(drawing_library)
    model, optimizer = begin()
    for _ in range(STEPS):
        train(model, optimizer, drawing_library.count())
    return model


def list_with_a_finalizer():
    model, optimizer = begin()
    held = [type("Last", (), {"__del__": lambda _: print("finalized")})()]
    for _ in range(STEPS):
        train(model, optimizer)
    return len(held)


def expression_behind_a_method():
    model, optimizer = begin()
    draw = (index / 9 for index in itertools.count()).__next__
    for _ in range(STEPS):
        train(model, optimizer, draw())
    return model


def edited_constant():
    model, optimizer = begin()
    weight, limits = \
        torch.tensor(float(os.environ.get("WEIGHT", 1))), numpy.full(2, os.environ.get("WEIGHT", "1"))
    for _ in range(STEPS):
        train(model, optimizer)
    return weight.item(), limits.tolist()


def uncopyable():
    model, optimizer = begin()
    server, shared = subprocess.Popen(["sleep", "60"], stdout=subprocess.PIPE), mmap.mmap(-1, 8)
    envs = [multiprocessing.get_context("fork").Process(target=threading.Event().wait, args=(60,),
                                                        daemon=True)]
    envs[0].start()
    board, unused = numpy.frombuffer(mmap.mmap(-1, 1 << 27)), mmap.mmap(-1, 8)
    draw, parser = (index for _ in range(2) for index in itertools.count()).__next__, None
    stack = contextlib.ExitStack()
    for step in range(6):
        train(model, optimizer)
        board[0] += draw()
        if step == 3:
            parser = {"late": __import__("argparse").ArgumentParser()}
            stack.enter_context(contextlib.contextmanager(lambda: (yield))())
    envs[0].kill(), server.kill()
    return len(unused), len(shared), bool(parser), bool(stack)


if __name__ == "__main__":
    main(globals())
