"""The ordinary scripts of bench/scripts_whole.py. None of them sleeps, or knows of onward.

    scripts_workloads.py WORKLOAD SCALE STEPS [kill]

Each trains the same network. With `kill`, the script kills itself once behind its last measured step.
"""
import collections
import glob
import importlib
import os
import resource
import signal
import sys
import time
from typing import Any, Callable, Iterable, List

import numpy
import torch

WORKLOAD, SCALE, STEPS = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
BATCH, WIDTH, EPOCH_STEPS = 256, 768, 50
FEATURES = 64
LEFT, RIGHT = torch.ones(BATCH, WIDTH), torch.ones(WIDTH, WIDTH // 2)
yardstick_s = 0.0


def tell(event: str) -> None:
    """After a restore, a script's time.time() leaves out the pause that is to be measured."""
    print("bench", event, time.clock_gettime(time.CLOCK_REALTIME),
          time.clock_gettime(time.CLOCK_PROCESS_CPUTIME_ID),
          resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024, yardstick_s, flush=True)


def note(step: int) -> None:
    """The speed of a virtual core varies by a half. One product in each step shows its present speed."""
    global yardstick_s
    begin_s = time.clock_gettime(time.CLOCK_THREAD_CPUTIME_ID)
    torch.mm(LEFT, RIGHT)
    yardstick_s += time.clock_gettime(time.CLOCK_THREAD_CPUTIME_ID) - begin_s
    if step == STEPS + 1 and "kill" in sys.argv and not os.path.exists("killed"):
        tell("kill")
        open("killed", "w").close()
        os.kill(os.getpid(), signal.SIGKILL)
    if event := {2: "first", STEPS // 2: "half", STEPS: "last", STEPS + 1: "again"}.get(step):
        tell(event)


def draw(_: int) -> Any:
    return torch.randn(BATCH, FEATURES)


def train(load: Callable[[int], Any] = draw, after_step: Callable[[int, float], Any] = lambda *_: None,
          after_epoch: Callable[[], Any] = lambda: None) -> None:
    torch.manual_seed(0)
    model = torch.nn.Sequential(torch.nn.Linear(FEATURES, WIDTH), torch.nn.ReLU(),
                                torch.nn.Linear(WIDTH, WIDTH), torch.nn.ReLU(), torch.nn.Linear(WIDTH, 1))
    optimizer, step = torch.optim.AdamW(model.parameters(), 1e-4), 0
    while step <= STEPS:
        for step in range(step + 1, min(step + EPOCH_STEPS, STEPS + 1) + 1):
            x = load(step)
            loss = (model(x) - x[:, :1]).square().mean()
            optimizer.zero_grad()
            loss.backward()
            optimizer.step()
            after_step(step, loss.item())
            note(step)
        after_epoch()


def count_words(texts: Iterable[str]) -> Any:
    counts: Any = collections.Counter()
    for text in texts:
        for word in text.split():
            counts[word.strip(".").lower()] += 1
    return counts


def preparing() -> None:
    counts = count_words(f"Text {index % 997} has some words, and then word{index % 89}."
                         for index in range(100_000 * SCALE))
    train(lambda step: draw(step) * counts["text"] / 100_000 / SCALE)


class Files(torch.utils.data.Dataset):  # type: ignore[type-arg]
    def __init__(self) -> None:
        self.paths = sorted(glob.glob("data/*/*"))

    def __len__(self) -> int:
        return len(self.paths)

    def __getitem__(self, index: int) -> Any:
        return torch.from_numpy(numpy.fromfile(self.paths[index], "float32")).view(-1, FEATURES)


def repeat_forever(loader: Any) -> Any:
    while True:
        yield from loader


def files() -> None:
    batches = repeat_forever(torch.utils.data.DataLoader(Files(), 32, shuffle=True, drop_last=True))

    def load(_: int) -> Any:
        return next(batches).flatten(0, 1)

    train(load)


def records() -> None:
    rows = [{"text": f"row {index}", "label": index % 7} for index in range(100_000 * SCALE)]
    train(lambda step: draw(step) + rows[step]["label"])


def array() -> None:
    table = numpy.full((800_000 * SCALE, FEATURES), 0.5, "float32")
    train(lambda step: draw(step) + torch.from_numpy(table[step * BATCH % 400_000:][:BATCH]))


def replay() -> None:
    buffer = torch.full((400_000 * SCALE, FEATURES), 0.5)

    def add_and_sample(step: int) -> Any:
        buffer[step] = torch.randn(FEATURES)
        return buffer[torch.randint(len(buffer), (BATCH,))]

    train(add_and_sample)


class Environment:
    def __init__(self) -> None:
        self.positions: List[float] = [0.0] * 200 * SCALE

    def step(self, action: float) -> None:
        for _ in range(10):
            for index, position in enumerate(self.positions):
                self.positions[index] = max(-1.0, min(1.0, position + action))


def environment() -> None:
    world = Environment()
    train(after_step=lambda _, loss: world.step(loss))


def printing() -> None:
    def report(step: int, loss: float) -> None:
        for line in range(10 * SCALE):
            print(f"step {step}, metric {line}: {loss:.5f}")

    train(after_step=report)


def modules() -> None:
    sys.path.insert(0, os.getcwd())
    importlib.import_module("project")
    train()


def outputs() -> None:
    def write(step: int, loss: float) -> None:
        for index in range(SCALE):
            with open(f"samples/{step}-{index}.txt", "w") as file:
                print(loss, file=file)

    os.mkdir("samples")
    train(after_step=write)


def saving() -> None:
    train(after_epoch=lambda: torch.save(torch.zeros(2_500_000 * SCALE), "last.pt"))


globals()[WORKLOAD]()
