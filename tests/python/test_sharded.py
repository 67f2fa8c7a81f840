"""Sharded state in one process. tests/mpi/sharded has the losses of real workers."""
import copy
import io
import itertools
import random
from types import SimpleNamespace

import pytest

torch = pytest.importorskip("torch", minversion="2.16")
from torch import nn  # noqa: E402
from torch.distributed.fsdp import CPUOffloadPolicy, fully_shard  # noqa: E402

import onward  # noqa: E402
from onward.sharded import first_values, kernels, operations, private  # noqa: E402
from onward.sharded.cut import Cut  # noqa: E402
from onward.sharded.journal import Journal  # noqa: E402
from onward.sharded.mirroring import Verifier  # noqa: E402


def make_model():
    torch.manual_seed(3)
    return nn.Sequential(nn.Linear(5, 9), nn.Tanh(), nn.Linear(9, 3))


def sharded(task, model, **options):
    for module in (model[0], model):
        fully_shard(module, mesh=task.mesh, **options)
    return model


def whole(model):
    return [getattr(each, "full_tensor", each.detach)() for each in model.parameters()]


def train(task, model, optimizer, after_split=lambda: None, loss_of=lambda loss: loss, **kept):
    task.keep(model=model, optimizer=optimizer, **kept)
    for _ in task.steps(range(4)):
        for x in task.split(torch.randn(10, 5)):
            loss_of(model(x).square().mean()).backward()
        if not after_split():
            optimizer.step()
        optimizer.zero_grad()
    return whole(model)


OPTIMIZERS = {"adamw": lambda each: torch.optim.AdamW(each, 0.1, amsgrad=True),
              "foreach": lambda each: torch.optim.Adam(each, 0.1, foreach=True, weight_decay=0.1),
              "fused": lambda each: torch.optim.AdamW(each, 0.1, fused=True),
              "sgd": lambda each: torch.optim.SGD(each, 0.1, momentum=0.9, nesterov=True),
              "adagrad": lambda each: torch.optim.Adagrad(each, 0.1),
              "adamax": lambda each: torch.optim.Adamax(each, 0.1),
              "rmsprop": lambda each: torch.optim.RMSprop(each, 0.1, centered=True),
              "adafactor": lambda each: torch.optim.Adafactor(each, 0.1)}


@pytest.mark.parametrize("name", OPTIMIZERS)
def test_sharding_does_not_change_what_is_trained(name):
    results = []
    for kind in "whole", "fsdp", "zero":
        task = onward.Task(parts=4, shard_optimizer=kind == "zero")
        model = sharded(task, make_model()) if kind == "fsdp" else make_model()
        optimizer = OPTIMIZERS[name](model.parameters())
        results.append(train(task, model, optimizer,
                             lambda: nn.utils.clip_grad_norm_(model.parameters(), 0.1) is None))
        moments = [each for each in optimizer.state[model[0].bias].values() if each.dim()]
        assert moments and all(hasattr(each, "cell") == (kind != "whole") for each in moments)
    torch.testing.assert_close(results[1:], results[:1] * 2)


def test_an_overflow_leaves_out_the_step():
    results = []
    for is_sharded in False, True:
        task = onward.Task(parts=4)
        model = sharded(task, make_model()) if is_sharded else make_model()
        optimizer, scaler = torch.optim.SGD(model.parameters(), 0.1), torch.amp.GradScaler("cpu", 4.0)
        results.append(train(task, model, optimizer, lambda: (scaler.step(optimizer), scaler.update()),
                             lambda loss: scaler.scale(loss * (torch.inf if task.step == 1 else 1)),
                             scaler=scaler))
        assert scaler.get_scale() == 2
    torch.testing.assert_close(*results)


@pytest.mark.parametrize("name", sorted(set(OPTIMIZERS) - {"adafactor", "adagrad"}))
@pytest.mark.parametrize("dtype", [torch.float32, torch.bfloat16])
def test_the_journal_makes_the_owners_bits_in_any_cut(name, dtype):
    def rows_after_steps(size):
        """This worker owns shard 0, and mirrors all others."""
        state = onward.Task().step_loop.shard()
        state.cut, state.journal = Cut(range(size), size - 1), Journal(range(1, size))
        torch.manual_seed(1)
        weights = [operations.shard(state, torch.randn(shape).to(dtype)) for shape in ((41, 7), (3,), (130,))]
        optimizer = OPTIMIZERS[name](weights)
        for _ in range(3):
            for each in weights:
                each.grad = operations.shard(state, torch.randn(each.shape).to(dtype)).exp().sin()
                each.grad.mul_(torch.rand(()))
            optimizer.step()
        return [torch.cat([state.rows_of(each.cell, shard) for shard in range(size)]) for each in weights]

    for size in 2, 3, 5:
        torch.testing.assert_close(rows_after_steps(size), rows_after_steps(1), rtol=0, atol=0)


def test_the_squares_of_a_row_do_not_depend_on_the_other_rows():
    rows = torch.randn(7, 3, 11117)
    squares = kernels.squares_of_rows(rows)
    assert squares.tolist() == [kernels.squares_of_rows(rows[i:i + 1]).item() for i in range(7)]
    torch.testing.assert_close(squares.double(), rows.double().square().sum((1, 2)), rtol=1e-6, atol=0)


def test_a_model_on_the_meta_device_gets_the_values_of_a_whole_one():
    def make():
        return nn.ModuleList([nn.Embedding(9, 8, padding_idx=2), nn.BatchNorm1d(8),
                              nn.TransformerEncoderLayer(8, 2, 13)])

    def initialize(model):
        first_values.reset_parameters(model)
        resident.append(sum(each.untyped_storage().nbytes() > 0 for each in model.parameters()
                            if not each.is_meta))

    resident, expected, task = [], make(), onward.Task()
    with torch.device("meta"):
        model = make()
    for each in model:
        fully_shard(each, mesh=task.mesh)
    task.initialize(model, initialize)
    task.keep(model=model)
    torch.manual_seed(5)
    next(iter(task.steps(range(1))))
    first_values.reset_parameters(expected)
    torch.testing.assert_close([*whole(model), *model.buffers()], [*whole(expected), *expected.buffers()],
                               rtol=0, atol=0)
    assert max(resident) == 1


def test_the_manuals_function_loads_pretrained_weights(tmp_path):
    def load(model):
        with safetensors.safe_open(tmp_path / "model.safetensors", "pt") as file:
            for name, parameter in model.named_parameters():
                parameter.copy_(file.get_tensor(name))

    safetensors, task = pytest.importorskip("safetensors"), onward.Task()
    pytest.importorskip("safetensors.torch").save_model(make_model(), str(tmp_path / "model.safetensors"))
    with torch.device("meta"):
        model = make_model()
    task.initialize(sharded(task, model), load)
    task.keep(model=model)
    next(iter(task.steps(range(1))))
    torch.testing.assert_close(whole(model), whole(make_model()), rtol=0, atol=0)


def test_a_parameter_without_first_values_is_named():
    task = onward.Task()
    with torch.device("meta"):
        model = make_model()
        model.places = nn.Parameter(torch.empty(4))
    with pytest.raises(ValueError, match="places was made on the meta device"):
        train(task, sharded(task, model), torch.optim.SGD(model.parameters()))


def change_local(task, model):
    model[0].weight.to_local().zero_()


def use_old(task, model, old=[]):
    old.append(model[0].weight.clone())
    old[0].add(1)


@pytest.mark.parametrize("mistake, text", [
    (change_local, "to_local.. was changed"), (use_old, "expected that task.keep"),
    (lambda task, model: model[0].weight[0].zero_(), "would be a view"),
    (lambda task, model: torch.save(model.state_dict(), io.BytesIO()), "ckpt export"),
    (lambda task, model: task.once(lambda: model[0].weight.full_tensor()), "inside task.once"),
    (lambda task, model: task.once(lambda: model(torch.ones(5))), "inside task.once"),
    (lambda task, model: torch.enable_grad()(lambda: model(torch.ones(5)).sum().backward())(),
     "outside of task.split")])
def test_what_a_partner_could_not_repeat_is_refused(mistake, text):
    task = onward.Task(parts=2)
    model = sharded(task, make_model())
    with pytest.raises((RuntimeError, TypeError), match=text):
        train(task, model, torch.optim.SGD(model.parameters()), torch.no_grad()(lambda: mistake(task, model)))


def test_other_operations_work_on_the_whole_tensor():
    task, plain = onward.Task(parts=2), make_model()
    model = sharded(task, copy.deepcopy(plain))
    task.keep(model=model)
    next(iter(task.steps(range(1))))
    results = []
    for weight in model[0].weight, plain[0].weight:
        torch.manual_seed(2)
        weight.data = weight.data + torch.randn_like(weight)
        nn.init.uniform_(noise := copy.deepcopy(weight))
        results.append([weight.abs().max(), weight.norm(), weight.norm(1), (weight * noise).sum(0)])
    torch.testing.assert_close(*results)


def test_settings_that_cannot_work_are_refused(monkeypatch):
    task = onward.Task()
    model = sharded(task, make_model(), offload_policy=CPUOffloadPolicy(pin_memory=False))
    with pytest.raises(ValueError, match="CPUOffloadPolicy"):
        train(task, model, torch.optim.SGD(model.parameters()))
    monkeypatch.delattr(torch.distributed.fsdp.FSDPModule, "set_all_reduce_hook")
    with pytest.raises(RuntimeError, match=f"lacks .*set_all_reduce_hook.* {private.TESTED}"):
        onward.Task().mesh


def test_a_cut_outlives_any_hosts_that_may_fail():
    draw = random.Random(1)
    for _ in range(200):
        hosts, failures = [draw.randrange(5) for _ in range(draw.randint(1, 9))], draw.randint(0, 3)
        cut, count = Cut(hosts, failures), draw.randint(0, 20)
        assert all(len(each) == min(failures + 1, len(hosts)) for each in cut.holders)
        for lost in itertools.combinations(set(hosts), min(failures, len(set(hosts)) - 1)):
            assert all(cut.living_holders([i for i, host in enumerate(hosts) if host not in lost]))
        wanted = range(count)[draw.randint(0, 20):draw.randint(0, 20)]
        assert [(shard, row) for shard, rows in cut.overlaps(count, wanted) for row in rows] == \
            [(shard, row) for shard in range(cut.size) for row in cut.rows(count, shard) if row in wanted]


def test_the_least_number_of_workers_follows_the_free_memory():
    cut = Cut(range(4), 1)
    assert [cut.least_workers(1200, room, None) for room in (0, 1399, 1400, 1800, 3600)] == [4, 4, 3, 2, 1]
    assert [cut.least_workers(1200, 10 ** 6, free) for free in (99, 100, 300)] == [4, 3, 2]


class ThroughViews(torch.optim.SGD):
    @torch.no_grad()
    def step(self):
        for each in self.param_groups[0]["params"]:
            turned = each.T
            each.mul_(0.9)
            turned[0].sub_(each.grad.T[1])
            each.add_(0.1)
            each.view(-1)[:3].mul_(2)


@pytest.mark.parametrize("make", [torch.optim.Muon, ThroughViews])
def test_an_optimizer_may_take_views(make):
    results = []
    for kind in "whole", "fsdp", "zero":
        task = onward.Task(parts=4, shard_optimizer=kind == "zero")
        model = sharded(task, make_model()) if kind == "fsdp" else make_model()
        results.append(train(task, model, make([model[0].weight, model[2].weight], lr=0.02)))
    torch.testing.assert_close(results[1:], results[:1] * 2, atol=1e-3, rtol=0)


@pytest.mark.parametrize("checks, is_doubt", [([[1]], True), ([[], [0, 1]], True), ([[0, 1], [0, 1]], False)])
def test_a_mirror_that_differs_is_a_doubt_unless_all_always_do(tmp_path, checks, is_doubt):
    warnings = []
    runtime = SimpleNamespace(setting=lambda _name: "auto", verify_every_steps=lambda _steps: 1,
                              is_launched=True, directory=str(tmp_path), warn=warnings.append)
    state = SimpleNamespace(
        member=SimpleNamespace(step=0, runtime=runtime),
        cut=SimpleNamespace(size=2, holders=[[0, 1], [1, 0]]),
        collectives=SimpleNamespace(meetings=SimpleNamespace(rank=0), in_round=lambda own, _length: own()))
    verifier = Verifier(state, runtime)
    for differing in checks:
        state.member.step += 1
        verifier.check_mirrors(SimpleNamespace(find_differing=lambda: differing))
    assert "made different bits of shard 1" in warnings[-1]
    assert (tmp_path / "doubt.txt").exists() == is_doubt
