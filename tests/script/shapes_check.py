"""Scripts for the check of a restore: healthy ones that vary, and ones with state that no copy can have."""
import os
import random
import sys
import time

import torch
from torch.utils.data import DataLoader, Dataset

from shapes import STEPS, begin, main, tick, update


def chance():
    with open("/dev/urandom", "rb") as source:
        return random.Random(source.read(8)).random()


def hidden(name):
    """Is 0 in the first five calls of a process. The count is the process's name, which no copy has."""
    with open("/proc/self/comm") as file:
        count = file.read().strip()
    count = int(count) + 1 if count.isdigit() else 1
    with open("/proc/self/comm", "w") as file:
        file.write(str(count))
    return max(0, count - 5) if os.environ.get("HIDDEN") == name else 0


def ordinary():
    model, optimizer = begin()
    began = time.time()
    with open("log.csv", "w") as table:
        print("step,loss,span_time,tally", file=table)
        for step in range(1, STEPS + 1):
            amount, where = hidden(os.environ.get("HIDDEN", "")), os.environ.get("HIDDEN")
            if where == "raises" and step > 10 and not amount:
                raise KeyError("lost")
            loss = update(model, optimizer, torch.randn(4, 4) * (1 + amount * (where == "loss")))
            if where == "state":
                optimizer.state[model[0].weight]["exp_avg_sq"].add_(1e-12 * amount)
            print(f"{time.ctime()} step {step} loss {loss:.4f} tally {amount * (where == 'output')} "
                  f"took {chance():.3f}, {int(1000 * chance())} it/s", chance())
            print(f"\r{chance()}", end="", file=sys.stderr)
            print(f"{step},{loss},{time.time() - began},{amount * (where == 'file')}", file=table)
            torch.save(model.state_dict(), f"step-{step}.pt")
    open("finished", "w").close()
    return model


def backward_raises():
    model, _ = begin()
    for _ in range(STEPS):
        loss = model(torch.randn(4, 4)).square().mean()
        loss.backward()
        loss.backward()


def loss_is_seen_twice():
    """As under a CUDA graph, only the first steps of a process show their loss."""
    model, optimizer = begin()
    for _ in range(STEPS):
        optimizer.zero_grad()
        loss = model(torch.randn(4, 4)).square().mean()
        is_replayed = hidden(os.environ["HIDDEN"]) > 0
        loss.expand(2).backward(torch.tensor([1.0, 0.0])) if is_replayed else loss.backward()
        optimizer.step()
        tick()
    return model


class Unseeded(Dataset):
    def __len__(self):
        return 4 * STEPS

    def __getitem__(self, index):
        return torch.full((4,), index / 100 + chance())


def unseeded_data():
    model, optimizer = begin()
    for x in DataLoader(Unseeded(), 4):
        update(model, optimizer, x)
    return model


def noisy_gradients():
    """The noise is too small to change Adam's first update. The loss is chaotic, as a sampled reward is."""
    model, optimizer = begin()
    model[-1].bias.register_hook(lambda gradient: gradient * (1 + 1e-3 * chance()))
    for _ in range(STEPS):
        scale = 1 + model[-1].bias.detach().view(torch.int32).item() % 7 + hidden("loss")
        update(model, optimizer, torch.randn(4, 4) * scale)
    return model


def configured():
    """The variables stand for inputs of which onward keeps no first version."""
    torch.set_num_threads(int(os.environ.get("THREADS", 1)))
    model, _ = begin()
    optimizer = torch.optim.AdamW(model.parameters(), weight_decay=float(os.environ.get("DECAY", 0)))
    samples = list(torch.randn(STEPS, 4, 4))
    samples.sort(key=lambda _: chance() if "ORDER" in os.environ else 0)
    for step in range(STEPS):
        update(model, optimizer, samples[step] + samples[step - 1] / 2 + samples[step - 2] / 3)
        model[0].weight.data *= float(os.environ.get("SHRINK", 1))
    return model


def varies_later():
    model, optimizer = begin()
    for step in range(STEPS):
        update(model, optimizer, torch.randn(4, 4) + (chance() if step > 10 else 0))
    return model


def by_hand():
    weights = torch.randn(4, requires_grad=True)
    for step in range(STEPS):
        gradient, = torch.autograd.grad((weights - torch.randn(4)).square().sum(), weights)
        amount, where = hidden(os.environ["HIDDEN"]), os.environ["HIDDEN"]
        weights.data -= (0.1 + 1e-4 * amount * (where == "weights")) * gradient
        print(step, amount * (where == "output"))
    return weights


def tracked():
    import mlflow
    os.environ["MLFLOW_ALLOW_FILE_STORE"] = "true"
    mlflow.set_tracking_uri(f"file:{os.getcwd()}/mlruns")
    model, optimizer = begin()
    with mlflow.start_run():
        for step in range(1, 13):
            update(model, optimizer, torch.randn(4, 4))
            mlflow.log_metric(os.environ.get("METRIC", "old"), step, step)
    return model


if __name__ == "__main__":
    main(globals())
