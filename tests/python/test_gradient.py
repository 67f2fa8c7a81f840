"""After task.split() each .grad is what one process would have."""
import copy

import pytest

torch = pytest.importorskip("torch")
nn, F = torch.nn, torch.nn.functional


def network():
    torch.manual_seed(0)
    return nn.Sequential(nn.Linear(5, 7), nn.Tanh(), nn.Linear(7, 3))


def data():
    torch.manual_seed(1)
    return torch.randn(11, 5), torch.tensor([0, 1, 2, -100, -100, -100, 1, -100, 2, 0, 1])


def gradients(start, model, loss_of, batch, weight="items", parts=4, **kept):
    """Checks the gradient against that of the whole batch, and returns it."""
    plain = copy.deepcopy(model)
    loss_of(plain, *batch).backward()
    task = start(parts, losses=[0])
    task.keep(model=model, **kept)
    for whole in task.steps([batch]):
        for part in task.split(whole, weight):
            loss_of(model, *part).backward()
    for ours, theirs in zip(model.parameters(), plain.parameters()):
        assert (ours.grad is None) == (theirs.grad is None)
        if ours.grad is not None:
            assert ours.grad.layout == theirs.grad.layout
            loose = {"atol": 0.02, "rtol": 0.05} if ours.dtype == torch.bfloat16 else {}
            torch.testing.assert_close(ours.grad.to_dense(), theirs.grad.to_dense(), **loose)
    return [each.grad for each in model.parameters()]


@pytest.mark.parametrize("parts", [1, 3, 4, 16])
def test_mean_over_items(start, parts):
    gradients(start, network(), lambda model, x, y: model(x).square().mean(), data(), parts=parts)


def test_mean_over_tokens_with_a_part_of_padding_alone(start):
    gradients(start, network(), lambda model, x, y: F.cross_entropy(model(x), y), data(),
              lambda part: (part[1] >= 0).sum())


def test_sum(start):
    gradients(start, network(), lambda model, x, y: F.cross_entropy(model(x), y, reduction="sum"),
              data(), "sum")


@pytest.mark.parametrize("dtype", [torch.float64, torch.bfloat16, torch.complex64])
def test_types(start, dtype):
    model = nn.Linear(5, 3, dtype=dtype)
    found = gradients(start, model, lambda model, x: model(x).abs().mean(), (data()[0].to(dtype),))
    assert found[0].dtype == dtype


def test_strides_are_the_parameters(start):
    model = nn.Conv2d(3, 4, 3).to(memory_format=torch.channels_last)
    found = gradients(start, model, lambda model, x: model(x).square().mean(), (torch.randn(3, 3, 6, 6),))
    assert found[0].stride() == model.weight.stride() != model.weight.contiguous().stride()


def test_sparse(start):
    model = nn.Embedding(20, 3, sparse=True)
    found = gradients(start, model, lambda model, x: model(x).square().mean(),
                      (torch.tensor([1, 5, 5, 9, 2]),))
    assert found[0].coalesce().indices().tolist() == [[1, 2, 5, 9]]


def test_unused_and_frozen_parameters_get_no_gradient(start):
    model = nn.ModuleList([network(), nn.Linear(2, 2)])
    model[0][0].requires_grad_(False)
    found = gradients(start, model, lambda model, x, y: model[0](x).mean(), data())
    assert [each is None for each in found] == [True, True, False, False, True, True]


def test_parameters_outside_of_the_optimizer(start):
    model = network()
    gradients(start, model, lambda model, x, y: model(x).square().mean(), data(),
              optimizer=torch.optim.SGD(model[2].parameters(), lr=1))


@pytest.mark.parametrize("is_reentrant", [True, False])
def test_activation_checkpointing(start, is_reentrant):
    from torch.utils.checkpoint import checkpoint
    gradients(start, network(),
              lambda model, x, y: checkpoint(model[2], model[:2](x), use_reentrant=is_reentrant).mean(),
              data())


@pytest.mark.skipif(not hasattr(torch, "compile"), reason="needs PyTorch 2")
def test_compile(start):
    compiled = torch.compile(lambda model, x, y: model(x).square().mean(), backend="aot_eager")
    gradients(start, network(), compiled, data())


@pytest.mark.skipif(not hasattr(torch.amp, "GradScaler"), reason="needs a GradScaler for the CPU")
def test_autocast_with_a_scaler(start, alike):
    def program(task):
        model, scaler = network(), torch.amp.GradScaler("cpu", init_scale=2.0 ** 19)
        optimizer = torch.optim.SGD(model.parameters(), lr=0.1)
        if task:
            task.keep(model=model, optimizer=optimizer, scaler=scaler)
        batches = [data()[0] * 3] * 6
        for batch in task.steps(batches) if task else batches:
            for x in task.split(batch) if task else [batch]:
                with torch.autocast("cpu", torch.float16):
                    loss = model(x).float().square().mean()
                scaler.scale(loss).backward()
            scaler.step(optimizer)
            scaler.update()
            optimizer.zero_grad()
        assert not task or not task.script.warnings
        return scaler.get_scale(), model[0].weight.tolist()

    scale, weights = alike(program)
    assert scale < 2.0 ** 19 and weights != network()[0].weight.tolist()
    torch.testing.assert_close(torch.tensor(weights), torch.tensor(program(None)[1]), atol=0.05, rtol=0)


def test_buffers_change_by_the_mean_of_the_parts(start):
    model, x = nn.BatchNorm1d(5), data()[0]
    model.register_buffer("large", torch.zeros(70000))
    task = start(4, losses=[0, 7])
    task.keep(model=model)
    for batch in task.steps([x] * 7):
        for part in task.split(batch):
            model(part).square().mean().backward()
            if task.step == 6:
                model.large += len(part)
        if task.step == 0:
            torch.testing.assert_close(model.running_mean, 0.1 * x.mean(0))
    assert model.num_batches_tracked == 7
    torch.testing.assert_close(model.large, torch.full((70000,), (3 * 9 + 4) / 11))


def test_means_are_of_the_whole_batch(start):
    task, model = start(4), network()
    task.keep(model=model)
    for batch in task.steps([torch.arange(11.0)]):
        for part in task.split(batch):
            task.metric("mean", part.mean() + 0 * model[0].bias[0])
        assert task.means == {"mean": 5}
        for part in task.split(batch, "sum"):
            task.metric("sum", part.sum())
        assert task.means == {"sum": 55}


def test_skip_drops_the_step(start):
    task, model = start(4), network()
    optimizer = torch.optim.SGD(model.parameters(), lr=1, momentum=0.9)
    task.keep(model=model, optimizer=optimizer)
    moved = []
    for batch in task.steps([data()[0]] * 3):
        before = model[0].weight.clone()
        for x in task.split(batch):
            model(x).mean().backward()
            if task.step == 1 and len(x) == 2:
                task.skip()
        optimizer.step()
        optimizer.zero_grad(set_to_none=False)
        moved.append((task.skipped, not model[0].weight.equal(before)))
    assert moved == [(False, True), (True, False), (False, True)]


def test_the_first_bad_gradient_is_named(start):
    task, model, good = start(4), network(), data()[0]
    optimizer = torch.optim.SGD(model.parameters(), lr=1)
    task.keep(model=model, optimizer=optimizer)
    bad = good.clone()
    bad[7, 0] = float("nan")
    for batch in task.steps([good, good, bad, good]):
        for x in task.split(batch):
            model(x).mean().backward()
        optimizer.step()
    assert len(task.script.warnings) == 1 and "step 2, part 2," in task.script.warnings[0]
    assert [each.get(b"not_finite") for each in task.script.metrics.values()] == [None, None, None, 1]


@pytest.mark.parametrize("to_none", [True, False])
def test_zero_grad_inside_is_refused(start, to_none):
    task, model = start(4), network()
    optimizer = torch.optim.SGD(model.parameters(), lr=1)
    task.keep(model=model, optimizer=optimizer)
    with pytest.raises(RuntimeError, match="zero_grad.. was called inside"):
        for batch in task.steps([data()[0]] * 2):
            for x in task.split(batch):
                optimizer.zero_grad(set_to_none=to_none)
                model(x).mean().backward()


def test_a_step_inside_is_refused(start):
    task, model = start(4), network()
    optimizer = torch.optim.SGD(model.parameters(), lr=1)
    task.keep(model=model, optimizer=optimizer)
    with pytest.raises(RuntimeError, match="a part changed the weights"):
        for batch in task.steps([data()[0]]):
            for x in task.split(batch):
                model(x).mean().backward()
                optimizer.step()


def test_a_part_cannot_change_the_batch(alike):
    def program(task):
        model = network()
        task.keep(model=model)
        for batch in task.steps([data()[0], data()[0]]):
            for x in task.split(batch):
                model(x.mul_(2)).mean().backward()
        return model[0].weight.grad.tolist()

    alike(program)


def test_a_model_that_changes_between_steps_gets_the_plain_gradients(start):
    torch.manual_seed(0)
    task, model = start(1), torch.nn.Sequential(torch.nn.Linear(2, 2), torch.nn.Linear(2, 2))
    task.keep(model=model)
    changes = [id, lambda each: each.add_module("2", torch.nn.Linear(2, 3)),
               lambda each: each[0].requires_grad_(False),
               lambda each: setattr(each[1], "bias", torch.nn.Parameter(torch.ones(2))),
               lambda each: each.requires_grad_(), lambda each: each.double()]
    for step in task.steps(range(len(changes))):
        model.zero_grad(set_to_none=True)
        changes[step](model)
        x = torch.ones(1, 2, dtype=model[0].weight.dtype)
        trained = [each for each in model.parameters() if each.requires_grad]
        expected = torch.autograd.grad(2 * model(x).sum(), trained)
        for part in task.split(x, lambda _part: 3):
            (2 * model(part).sum()).backward()
        torch.testing.assert_close([each.grad for each in trained], list(expected))
