"""Scripts with child processes and threads, and scripts that a person edits by the environment."""
import atexit
import fcntl
import hashlib
import itertools
import json
import multiprocessing
import os
import queue
import random
import socket
import subprocess
import sys
import threading
import time

import numpy
import torch
from torch.optim import lr_scheduler
from torch.utils.data import DataLoader, random_split

from onward._script.files import libfiles
from shapes import STEPS, Items, begin, main, update

episodes = 0


class Walk:
    resets = 0

    def __init__(self):
        self.place, self.chance = numpy.zeros(4, "f"), numpy.random.default_rng(1)

    def step(self):
        global episodes
        self.place += self.chance.normal(size=4)
        if abs(self.place).max() > 2:
            episodes, Walk.resets, self.place = episodes + 1, Walk.resets + 2, self.place / 3
        return self.place + episodes + Walk.resets


def serve(receive, send):
    walk, calls = Walk(), 0
    random.seed(2)
    while receive():
        calls += 1
        send(walk.step() + random.random() + calls / 10)


def serve_by_count(receive, send):
    for calls in itertools.count():
        receive()
        send(numpy.full(4, calls, "f"))


class Worker(multiprocessing.get_context("fork").Process):
    def __init__(self, pipe):
        super().__init__(daemon=True)
        self.pipe, self.calls = pipe, 0

    def run(self):
        for _ in iter(self.pipe.recv, None):
            self.calls += 1
            self.pipe.send(numpy.full(4, self.calls / 10, "f"))


def environment():
    """Each epoch's head collects the data, as in PPO."""
    form = os.environ["FORM"]
    context = multiprocessing.get_context(form if form in ("spawn", "forkserver") else "fork")
    here, there = context.Pipe()
    send, receive, ends = here.send, here.recv, (there.recv, there.send)
    if form == "queue":
        orders, answers = context.Queue(), context.Queue()
        send, receive, ends = orders.put, answers.get, (orders.get, answers.put)
    import shapes_doubts  # A child that is no fork cannot import a test's __main__.
    child = Worker(there) if form == "subclass" else context.Process(
        target=serve_by_count if form == "count" else shapes_doubts.serve, args=ends, daemon=True)
    child.start()
    model, optimizer = begin()
    if form == "ahead":
        send(True)
    for _ in range(STEPS // 3):
        seen = torch.tensor(numpy.array([send(True) or receive() for _ in range(4)], "f"))
        for _ in range(3):
            update(model, optimizer, seen + torch.randn(4, 4))
    child.kill()
    return model


def actors():
    """No variable holds the processes."""
    pipes = []
    for _ in range(2):
        here, there = multiprocessing.Pipe()
        multiprocessing.get_context("fork").Process(target=serve, args=(there.recv, there.send),
                                                    daemon=True).start()
        pipes.append(here)
    model, optimizer = begin()
    for _ in range(STEPS):
        seen = [each.send(True) or each.recv() for each in pipes]
        update(model, optimizer, torch.tensor(numpy.array(seen, "f")))
    for each in pipes:
        each.send(False)
    return model


def produce(items, seed, count, weight):
    chance = numpy.random.default_rng(seed)
    for _ in itertools.islice(itertools.count(), count):
        item = chance.normal(size=(4, 4)).astype("f") + weight.sum().item()
        items.put(item if count else torch.from_numpy(item))


def pass_on(lines, put):
    for each in itertools.cycle(lines):
        put(each.get())


def producers():
    """Two processes fill a queue each. With FORM `finite`, they end long before the loop."""
    form, context = os.environ["FORM"], multiprocessing.get_context("fork")
    model, optimizer = begin()
    weight = next(model.share_memory().parameters()).detach() if form == "shared" else torch.zeros(1)
    lines, batches, kept = [context.Queue(0 if form == "finite" else 2) for _ in range(2)], queue.Queue(2), []
    makers = [context.Process(target=produce, args=(each, seed, STEPS if form == "finite" else None, weight),
                              daemon=True) for seed, each in enumerate(lines)]
    for each in makers:
        each.start()
    if form == "thread":
        threading.Thread(target=pass_on, args=(lines, batches.put), daemon=True).start()
    for step in range(STEPS):
        if form == "other_thread":
            reader = threading.Thread(target=lambda: kept.append(lines[0].get() + lines[1].get()))
            reader.start(), reader.join()
        item = kept.pop() if kept else (batches if form == "thread" else lines[step % 2]).get()
        update(model, optimizer, torch.as_tensor(item))
    for each in makers:
        each.kill()
    return model


def vector_environments():
    import gymnasium
    envs = gymnasium.vector.AsyncVectorEnv([lambda: gymnasium.make("CartPole-v1")] * 2)
    model, optimizer = begin()
    envs.reset(seed=0)
    for _ in range(STEPS):
        update(model, optimizer, torch.tensor(envs.step(torch.randint(2, (2,)).numpy())[0]))
    envs.close()
    return model


def watch(stop, peaks):
    while not stop.wait(0.01):
        now = time.time()
        peaks["newest"] = now


def count(stop, peaks):
    turns = 0
    while not stop.wait(0.01):
        turns += 1
        peaks["turns"] = turns


def helpers():
    """Nothing of these reaches the training, unless FORM says so."""
    form, stop, peaks = os.environ.get("FORM"), threading.Event(), {}
    threading.Thread(target=count if form == "thread" else watch, args=(stop, peaks), daemon=True).start()
    monitor = multiprocessing.get_context("fork").Process(target=time.sleep, args=(60,), daemon=True)
    monitor.start()
    os.makedirs("onward/logs", exist_ok=True)  # The run directory has such names, too.
    with open("onward/logs/rank-0.txt", "w" if form == "file" else "a") as sent:
        uploader = subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=sent)
    with socket.create_server(("127.0.0.1", 0)) as listener:
        code = f"import socket; socket.create_connection({listener.getsockname()}).recv(1)"
        server = subprocess.Popen([sys.executable, "-c", code] if form == "socket" else ["sleep", "60"],
                                  stdout=subprocess.PIPE if form == "pipe" else None)
        connection = listener.accept()[0] if form == "socket" else None
    model, optimizer = begin()
    for _ in range(8):
        print(update(model, optimizer, torch.randn(4, 4)),
              file=open(uploader.stdin.fileno(), "w", closefd=False))
    stop.set(), monitor.kill(), uploader.kill(), server.kill()
    return model, bool(connection)


def background_job():
    model, optimizer = begin()
    job = None
    for step in range(1, 13):
        update(model, optimizer, torch.randn(4, 4))
        if step == 4:
            job = subprocess.Popen(["cat"], stdin=subprocess.PIPE)
        if step == 8:
            job.communicate()
    return model


def leftover():
    """A copy cannot hold a running hash. With FORM, a variable that is read again reaches that hash too."""
    model, optimizer = begin()
    kept = None
    for _ in range(12):
        hashes = [hashlib.sha256(repr(kept and kept[0].digest()).encode())]
        kept = hashes if "FORM" in os.environ else None
        update(model, optimizer, torch.randn(4, 4) + hashes[0].digest()[0] / 256)
    return model


SCHEDULES = {
    "none": lambda _: None,
    "step": lambda each: lr_scheduler.StepLR(each, 5, 0.8),
    "cosine": lambda each: lr_scheduler.CosineAnnealingLR(each, 60, 1e-4),
    "warm": lambda each: lr_scheduler.LambdaLR(each, lambda step: min(step / 30, 1)),
    "chain": lambda each: lr_scheduler.SequentialLR(
        each, [lr_scheduler.LinearLR(each, total_iters=4), lr_scheduler.ExponentialLR(each, 0.9)], [4]),
}


def edited():
    """Returns the rate of each step. With LATE, a first training has a rate of its own."""
    rate, form = float(os.environ.get("RATE", 0.01)), os.environ.get("FORM", "none")
    with open("config.json", "w") as file:
        json.dump({"rate": rate}, file)
    with open("log", "w") as file:
        print("rate", rate, file=file)
    model, optimizer = begin()
    for _ in range(3 * ("LATE" in os.environ)):
        update(model, optimizer, torch.randn(4, 4))
    optimizer = torch.optim.SGD(model.parameters(), 0.5 if form == "own" else rate)
    schedule, rates = SCHEDULES.get(form, SCHEDULES["none"])(optimizer), []
    if form == "own":
        optimizer.param_groups[0]["lr"] = rate
    loader = DataLoader(random_split(Items(200), [0.9, 0.1])[0], int(os.environ.get("BATCH", 4)))
    for x in itertools.islice(loader, STEPS):
        rates.append(round(optimizer.param_groups[0]["lr"], 12))
        with open("log", "a") as file:
            print(update(model, optimizer, x * float(os.environ.get("SCALE", 1))), file=file)
        if schedule:
            schedule.step()
        elif form in ("hand", "own"):
            optimizer.param_groups[0]["lr"] *= 0.9
    return rates


def listed():
    names = sorted(os.listdir("../data"))
    random.shuffle(names)
    model, optimizer = begin()
    for name in names[:STEPS // 2]:
        update(model, optimizer, torch.randn(4, 4) + int(name))
    return model, len(os.listdir("../data"))


def enter_row(form, key, value):
    with open("table.lock" if form != "locked" else "table.json", "a") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        with open("table.json") as file:
            table = {**json.load(file), key: value}
        with open(f"table.{key}" if form == "replaced" else "table.json", "w") as file:
            json.dump(table, file)
        if form == "replaced":
            os.replace(f"table.{key}", "table.json")


def run_of_sweep():
    name, every = os.environ["RUN"], int(os.environ["EVERY"])
    torch.manual_seed(int(name))
    model, optimizer = begin()
    for step in range(1, 25):
        loss = update(model, optimizer, torch.randn(4, 4))
        if step % every == 0:
            enter_row(os.environ["FORM"], f"{name}-{step}", loss)


def exit_handlers():
    atexit._clear()  # Those belong to pytest.
    model, optimizer = begin()
    losses, written = [], []
    atexit.register(written.append, "setup")
    for step in range(1, 13):
        losses.append(update(model, optimizer, torch.randn(4, 4)))
        if step % 3 == 1:
            atexit.register(lambda number: written.append((number, len(losses))), step)
        if step == 2:
            atexit.register(written.clear)
        if step == 8:
            atexit.unregister(written.clear)
    atexit._run_exitfuncs()
    return model, repr(written)


def exit_handlers_of_library():
    import library_with_reports as library
    atexit._clear()
    model, optimizer = begin()
    for step in range(1, 13):
        update(model, optimizer, torch.randn(4, 4))
        if step == 2:
            report = library.Report()
            library.sign("signed")
        if step >= 2:
            report.steps.append(step)
            library.use()
    atexit._run_exitfuncs()
    return model, repr(sorted(library.written))


def held_out():
    form = os.environ["FORM"]
    targets = torch.empty(3000) if form == "unfilled" else torch.zeros(8 if form == "small" else 3000)
    if form != "unfilled" or os.environ["TARGET"] == "1":  # The first start's rubbish is like no other.
        targets += float(os.environ["TARGET"])
    model, optimizer = begin()
    for _ in range(12):
        update(model, optimizer, torch.randn(4, 4))
    return model, 1.0 if form == "unfilled" else targets[0].item()


def input_of_each_step():
    model, optimizer = begin()
    for step in range(12):
        if step == 7:
            with libfiles.suspended():  # as somebody else
                os.remove("../scale")
        with open("../scale") as file:
            update(model, optimizer, torch.randn(4, 4) * int(file.read()))
    return model, None


def many_inputs():
    total = 0
    for number in range(300):
        with open(f"../data/{number}") as file:
            total += int(file.read())
    model, optimizer = begin()
    for _ in range(12):
        update(model, optimizer, torch.randn(4, 4))
    return model, total


if __name__ == "__main__":
    main(globals())
