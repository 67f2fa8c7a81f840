"""A program means what it means in one process, after losses and on a worker that joins at any step."""
import collections
import dataclasses
import os
import random

import pytest

import onward

torch = pytest.importorskip("torch")
nn = torch.nn


class Plain:
    """The calls of a task, with the meaning that they have in one process."""

    epochs, steps, enumerate = range, iter, enumerate

    def keep(self, **_named):
        pass

    def split(self, batch):
        return [batch]

    def once(self, work):
        return work()


def usual(task, is_rough):
    """Validation, early stopping, a counter, an average, accumulation, unfreezing, and a second loop."""
    torch.manual_seed(0)
    random.seed(0)
    x = torch.randn(30, 4, dtype=torch.float64)
    loader = torch.utils.data.DataLoader(list(zip(x[:22], x[:22, :1].sin())), batch_size=8, shuffle=True)
    rough = [nn.LayerNorm(6), nn.Dropout(0.3)] if is_rough else []
    model = nn.Sequential(nn.Linear(4, 6), *rough, nn.Tanh(), nn.Linear(6, 1)).double()
    model[0].requires_grad_(False)
    optimizer = torch.optim.Adam(model[-1].parameters(), lr=0.05)
    average = [each.detach().clone() for each in model.parameters()]
    count, best, history = 0, None, []
    task.keep(model=model, optimizer=optimizer, average=average, count=count, best=best, history=history)
    for epoch in task.epochs(9):
        scale = task.once(lambda: 1 + count / 10)
        for i, batch in task.enumerate(loader):
            count += 1
            optimizer.param_groups[0]["lr"] = 0.05 * 0.9 ** count * scale * (1 + random.random())
            for a, b in task.split(batch):
                nn.functional.mse_loss(model(a), b).backward()
            if i != 0:
                optimizer.step()
                optimizer.zero_grad()
            for mean, each in zip(average, model.parameters()):
                mean.lerp_(each.detach(), 0.1)
        if epoch == 0:
            model[0].requires_grad_(True)
            optimizer.add_param_group({"params": model[0].parameters()})
        if epoch == 1:
            model.eval()
        history.append(model(x[22:]).mean().item())
        best = {"epoch": epoch, "weight": model[0].weight.detach().clone()}
        if len(history) == 3:
            break
    last = torch.optim.SGD(model.parameters(), lr=0.1, momentum=0.5)
    task.keep(last=last)
    for a, b in task.steps(loader):
        last.zero_grad()
        for a, b in task.split((a, b)):
            nn.functional.mse_loss(model(a), b).backward()
        last.step()
    tensors = [*model.parameters(), *average, best["weight"]]
    return [count, best["epoch"], *history, *torch.cat([each.flatten() for each in tensors]).tolist()]


def test_the_result_is_that_of_one_process(start):
    assert usual(start(), False) == pytest.approx(usual(Plain(), False), abs=1e-12)


def test_losses_and_newcomers_change_no_bit(alike):
    assert alike(lambda task: usual(task, True))[:2] == [9, 2]


def test_two_optimizers_in_turn(start, alike):
    def program(task):
        torch.manual_seed(0)
        maker, judge = nn.Linear(2, 3).double(), nn.Linear(3, 1).double()
        nets = {"maker": maker, "judge": judge}
        optimizers = [torch.optim.Adam(each.parameters(), lr=0.1) for each in (judge, maker)]
        task.keep(nets=nets, optimizers=optimizers)
        for real in task.steps(torch.randn(4, 6, 3, dtype=torch.float64)):
            noise = torch.randn(6, 2, dtype=torch.float64)
            judge.zero_grad()
            for x, z in task.split((real, noise)):
                (judge(maker(z).detach()).square().mean() + (judge(x) - 1).square().mean()).backward()
            optimizers[0].step()
            maker.zero_grad()
            for z in task.split(noise):
                (judge(maker(z)) - 1).square().mean().backward()
            optimizers[1].step()
        return [*maker.weight.flatten().tolist(), *judge.weight.flatten().tolist()]

    assert alike(program) == pytest.approx(program(Plain()), abs=1e-12)


def test_code_outside_of_split_is_not_repeated(start):
    task, model, lines = start(losses=range(9)), nn.Linear(1, 1), []
    task.keep(model=model)
    for batch in task.steps(torch.ones(3, 4, 1)):
        lines.append("before")
        for x in task.split(batch):
            lines.append("part")
        lines.append("after")
    assert collections.Counter(lines) == {"before": 3, "part": 3 * (3 + 4), "after": 3}


@dataclasses.dataclass
class Meter:
    total: float = 0


total = 0


def test_kinds_of_values(alike):
    numpy = pytest.importorskip("numpy")

    def program(task):
        global total
        total, meter, window = 0, Meter(), collections.deque(maxlen=2)
        weights, rng = numpy.zeros(2), numpy.random.default_rng(0)
        alias, best = weights, weights
        counts = collections.defaultdict(int)
        state = task.keep(total=total, meter=meter, window=window, weights=weights, best=best, rng=rng,
                          counts=counts, other=0.5)
        for n in task.steps(range(4)):
            best = weights.copy()
            total += n
            meter.total += rng.random()
            window.append(n)
            weights += 1
            counts[n % 2] += 1
            state.other *= 2
        return total, meter, window, alias.tolist(), best.tolist(), counts, state.other

    result = alike(program)
    assert result[2:] == (collections.deque([2, 3]), [4, 4], [3, 3], {0: 2, 1: 2}, 8) and result[0] == 6


def test_a_value_that_cannot_be_followed_is_refused(start):
    task, best_loss = start(), 1.5
    task.keep(best=best_loss)
    with pytest.raises(ValueError, match="cannot see changes of best"):
        next(task.steps([1]))


def test_a_newcomer_gets_the_strides_of_the_optimizer(start):
    def program(task):
        model = nn.Conv2d(2, 2, 2).to(memory_format=torch.channels_last)
        optimizer = torch.optim.Adam(model.parameters())
        task.keep(model=model, optimizer=optimizer)
        for batch in task.steps(torch.ones(2, 4, 2, 3, 3)):
            for x in task.split(batch):
                model(x).mean().backward()
            optimizer.step()
        return optimizer.state[model.weight]["exp_avg"].stride() == model.weight.stride()

    first = start()
    assert program(first) and program(start(arrival=first.script.states[1]))


class Runs:
    """Unpickling it would make a folder."""

    def __init__(self, path):
        self.path = path

    def __reduce__(self):
        return os.mkdir, (self.path,)


@pytest.mark.parametrize("is_allowed", [False, True])
def test_a_checkpoint_runs_no_code_unless_allowed(start, tmp_path, is_allowed):
    def program(task):
        notes = []
        task.keep(notes=notes)
        for _ in task.steps(range(2)):
            notes.append(Runs(str(tmp_path / "ran")))

    first = start()
    program(first)
    resumed = start(arrival=first.script.states[1], is_stored=True, pickled=is_allowed)
    if is_allowed:
        program(resumed)
    else:
        with pytest.raises(ValueError, match="ONWARD_PICKLED"):
            program(resumed)
    assert (tmp_path / "ran").exists() == is_allowed


def test_another_program_is_refused(start):
    first = start()
    first.keep(a=[], b=[])
    list(first.steps(range(2)))
    other = start(arrival=first.script.states[1])
    other.keep(a=[])
    with pytest.raises(ValueError, match="the task keeps a, b, and this program a"):
        list(other.steps(range(2)))


@pytest.mark.parametrize("seeds, message", [((1, 0), "different weights"), ((0, 1), "different data")])
@pytest.mark.parametrize("splits_numbers", [False, True])
def test_workers_that_differ_are_found_before_the_first_step(start, seeds, message, splits_numbers):
    def program(task, seed_of_model, seed_of_data):
        torch.manual_seed(seed_of_model)
        model = nn.Linear(2, 2)
        torch.manual_seed(seed_of_data)
        train, _ = torch.utils.data.random_split(torch.arange(80.0).view(40, 2), [30, 10])
        task.keep(model=model, optimizer=torch.optim.SGD(model.parameters(), lr=1))
        for batch in task.steps(torch.utils.data.DataLoader(train, batch_size=30)):
            for x in task.split(range(30) if splits_numbers else batch):
                model(batch[list(x)] if splits_numbers else x).mean().backward()

    first = start(2)
    program(first, 0, 0)
    other = start(2)
    program(other, *seeds)
    half = 4 * onward._steps.notes.length(1)
    mixed = {0: first.script.totals[0][:-half] + other.script.totals[0][-half:]}
    with pytest.raises(ValueError, match=message):
        program(start(2, totals=mixed, missed=[0]), 0, 0)


def test_break_inside_split_is_refused(start):
    task = start()
    task.keep(model=nn.Linear(1, 1))
    with pytest.raises(RuntimeError, match="left by `break'"):
        for batch in task.steps(torch.ones(2, 4, 1)):
            for _ in task.split(batch):
                break


def test_two_loops_at_once_are_refused(start):
    task = start()
    with pytest.raises(RuntimeError, match="one at a time"):
        list(zip(task.steps(range(3)), task.steps(range(3))))


def test_a_limit_of_steps_ends_all_loops(start):
    task = start(steps=5)
    assert [(epoch, n) for epoch in task.epochs(9) for n in task.steps(range(2))] == [
        (0, 0), (0, 1), (1, 0), (1, 1), (2, 0)]


def test_a_progress_bar_knows_the_length(start):
    tqdm = pytest.importorskip("tqdm").tqdm
    task = start()
    bar = tqdm(task.steps(range(3)))
    assert bar.total == 3 and list(bar) == [0, 1, 2] and len(task.epochs(7)) == 7


def test_a_result_that_is_too_large_is_refused(start):
    with pytest.raises(ValueError, match="at most 65000 bytes"):
        start().once(lambda: bytes(70000))


def test_jax(alike):
    jax, optax = pytest.importorskip("jax"), pytest.importorskip("optax")
    adam = optax.adam(0.1)
    gradient_of = jax.grad(lambda weights, x: ((x @ weights["w"] + weights["b"] - 1) ** 2).mean())

    def program(task):
        weights, key = {"w": jax.numpy.ones(3), "b": jax.numpy.zeros(())}, jax.random.key(0)
        moments = adam.init(weights)
        task.keep(weights=weights, moments=moments, key=key)
        for _ in task.steps(range(3)):
            key, used = jax.random.split(key)
            batch = jax.random.normal(used, (6, 3))
            for x in [] if isinstance(task, Plain) else task.split(batch, like=weights):
                task.add(gradient_of(weights, x))
            gradient = gradient_of(weights, batch) if isinstance(task, Plain) else task.gradient
            updates, moments = adam.update(gradient, moments)
            weights = optax.apply_updates(weights, updates)
        return [*weights["w"].tolist(), float(weights["b"])]

    assert alike(program) == pytest.approx(program(Plain()), abs=1e-5)


def test_collected_values_come_in_the_order_of_the_parts(alike):
    def program(task):
        torch.manual_seed(0)
        model, seen = nn.Linear(1, 1), []
        task.keep(model=model, seen=seen)
        for size in task.steps([3, 8, 500]):
            for rows in task.split(torch.arange(float(size))):
                task.collect({"rows": rows, "name": "x" * len(rows)})
            seen.append([torch.cat([each["rows"] for each in task.collected]).tolist(),
                         [len(each["name"]) for each in task.collected]])
        return seen

    assert alike(program) == [
        [[0, 1, 2], [1, 1, 1]], [list(range(8)), [2] * 4], [list(range(500)), [125] * 4]]


def test_map_gives_all_results_and_leaves_the_generators(alike):
    def program(task):
        torch.manual_seed(0)
        results = [task.map(lambda size: b"\xff" * size, [1, 0, 70001])]
        task.keep(results=results)
        for count in task.steps([0, 3, 9]):
            drawn = task.map(lambda i: torch.rand(()).item(), range(count))
            results.append([task.map(lambda i: i * i, range(count)), len(set(drawn)), sum(drawn)])
        return results, torch.rand(()).item()

    results, drawn = alike(program)
    assert results[0] == [b"\xff", b"", b"\xff" * 70001]
    assert [each[:2] for each in results[1:]] == [[[i * i for i in range(n)], n] for n in (0, 3, 9)]
    torch.manual_seed(0)
    assert drawn == torch.rand(()).item()


def train_on(task, epochs, lines, rate=0.1, afterwards=lambda _model: None):
    """Has a large tensor, and code behind its loop that changes small values, the mode and the generator."""
    pytest.importorskip("torch", "2.0")  # It leaves the optimizer to the search for state.
    torch.manual_seed(0)
    loader = torch.utils.data.DataLoader(torch.randn(12, 600), batch_size=4, shuffle=True)
    model = nn.Sequential(nn.Linear(600, 500), nn.Dropout(0.5))
    optimizer = torch.optim.SGD(model.parameters(), lr=rate, momentum=0.5)
    schedule, count, losses = torch.optim.lr_scheduler.StepLR(optimizer, 2, 0.5), 0, []
    task.keep(model=model, count=count)
    for epoch in task.epochs(epochs):
        task.once(lambda: lines.append(f"begin {epoch}"))
        for batch in task.steps(loader):
            for x in task.split(batch):
                model(x).square().mean().backward()
            optimizer.step()
            optimizer.zero_grad()
            schedule.step()
            count += 1
        losses.append(model[0].bias.sum().item())
        task.once(lambda: lines.append(f"end {epoch}"))
    model.eval()
    count += 100 + torch.rand(()).item()
    afterwards(model)
    return count, losses[-1], optimizer.param_groups[0]["lr"]


@pytest.mark.parametrize("epochs, steps", [((2, 3), (None, None)), ((2, 2), (None, None)), ((9, 9), (4, 8)),
                                           ((9, 9), (3, 5)), ((9, 9), (4, 4))])
def test_a_complete_task_trains_on(start, reopen, monkeypatch, epochs, steps):
    monkeypatch.setitem(onward._variables.choices.ignored, id(lines := []), lines)
    expected = train_on(start(steps=steps[1]), epochs[1], lines)
    expected_lines, lines[:] = list(lines), []
    train_on(first := start(steps=steps[0]), epochs[0], lines)
    assert train_on(reopen(first, steps=steps[1]), epochs[1], lines) == expected
    assert lines == expected_lines or steps[0] == 4  # The limit has cut an epoch in two, which ends twice.


def test_a_task_that_cannot_train_on_refuses(start, reopen):
    train_on(first := start(), 1, [], afterwards=lambda model: model[0].weight.data.mul_(2))
    with pytest.raises(ValueError, match="behind its loop has changed model/0.weight; expected `onward res"):
        train_on(reopen(first), 2, [])
    for _ in (second := start()).steps(range(3)):
        break
    with pytest.raises(ValueError, match="cannot train on, since its training has not ended by a number"):
        list(reopen(second).steps(range(3)))


def test_more_epochs_for_a_loop_that_has_ended_are_refused(start):
    def program(task, first_epochs):
        for count in first_epochs, 2:
            for _ in task.epochs(count):
                list(task.steps(range(2)))

    program(first := start(), 1)
    with pytest.raises(ValueError, match="has ended this loop at 1"):
        program(start(arrival=first.script.states[3], is_stored=True), 2)


def test_only_a_persons_resume_takes_a_new_rate(start, reopen):
    train_on(first := start(), 2, [])
    assert train_on(edited := reopen(first, 3), 2, [], rate=0.4)[2] == pytest.approx(0.4 / 8)
    assert edited.script.warnings == [
        "the learning rate 0.1 has been edited to 0.4, so the task goes on with the rate 0.2"]
    assert train_on(start(arrival=first.script.states[3], is_stored=True), 2, [], rate=0.4)[2] == 0.1 / 8
