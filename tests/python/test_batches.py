"""task.batches() runs its body for each part. Bodies for which that is wrong are mended or refused."""
import collections
import copy

import pytest

import onward

torch = pytest.importorskip("torch")
nn = torch.nn


def train(body, model=None, optimizer=None, load=None, **named):
    """Runs body(step, x, model, optimizer) alone. Returns the model."""
    torch.manual_seed(0)
    model = model or nn.Sequential(nn.Linear(4, 4), nn.Linear(4, 1))
    optimizer = optimizer or torch.optim.SGD(model.parameters(), lr=0.1)
    task = onward.Task(steps=6, parts=4)
    load = (lambda step: torch.randn(8, 4)) if load is None else load
    for x in task.batches(load, model=model, optimizer=optimizer, **named):
        body(task, x, model, optimizer)
    return model


def usual(_task, x, model, optimizer):
    optimizer.zero_grad()
    model(x).square().mean().backward()
    optimizer.step()


def test_a_schedule_for_each_part_is_refused():
    def body(*arguments):
        usual(*arguments)
        arguments[3].param_groups[0]["lr"] *= 0.9

    with pytest.raises(ValueError, match="learning rate changed from one part to the next.*task.split"):
        train(body)


def test_a_schedule_by_the_step_is_not():
    def body(task, x, model, optimizer):
        optimizer.param_groups[0]["lr"] = 0.1 * 0.9 ** task.step
        usual(task, x, model, optimizer)

    train(body)


def test_an_average_for_each_part_is_refused():
    average = nn.Linear(4, 4)

    def body(*arguments):
        usual(*arguments)
        average.weight.data.lerp_(arguments[2][0].weight.data, 0.001)

    with pytest.raises(ValueError, match="changes tensors of the state in each part"):
        train(body, average=average)


def test_a_part_that_drops_the_step_is_refused():
    parts = iter(range(99))
    with pytest.raises(ValueError, match="only 3 of 4 parts called backward"):
        train(lambda *arguments: next(parts) == 5 or usual(*arguments))


def test_unfreezing_in_a_step_is_refused():
    model = nn.Sequential(nn.Linear(4, 4).requires_grad_(False), nn.Linear(4, 1))

    def body(task, *arguments):
        model[0].requires_grad_(task.step >= 2)
        usual(task, *arguments)

    with pytest.raises(ValueError, match="unfrozen or added in the middle of a step"):
        train(body, model)


def test_a_sum_in_the_body_is_refused():
    with pytest.raises(RuntimeError, match="while gradients are summed"):
        train(lambda task, *_: task.sum(float))


def test_gradients_have_the_strides_of_the_parameter():
    model, strides = nn.Conv2d(3, 4, 3).to(memory_format=torch.channels_last), set()

    def body(*arguments):
        usual(*arguments)
        strides.add(model.weight.grad.stride())

    train(body, model, load=lambda step: torch.randn(4, 3, 5, 5))
    assert strides == {model.weight.stride()}


def test_sparse_adam():
    model, items = nn.Embedding(9, 2, sparse=True), torch.tensor([1, 2, 2, 7])
    plain = copy.deepcopy(model)
    optimizer = torch.optim.SparseAdam(list(plain.parameters()), lr=0.1)
    for _ in range(6):
        usual(None, items, plain, optimizer)
    train(usual, model, torch.optim.SparseAdam(list(model.parameters()), lr=0.1), lambda step: items)
    torch.testing.assert_close(model.weight, plain.weight)


def test_a_batch_sampler_is_told_the_epoch():
    class Sampler:
        def set_epoch(self, epoch):
            self.epoch = epoch

        def __iter__(self):
            return iter([[self.epoch] * 4] * 2)

    seen = []
    train(lambda task, x, *rest: seen.append(int(x[0, 0]) // 4) or usual(task, x / 99, *rest),
          load=torch.utils.data.DataLoader(torch.arange(16.0).view(4, 4), batch_sampler=Sampler()))
    assert seen == [0] * 8 + [1] * 8 + [2] * 8


def test_a_mapping_that_is_no_dict_is_cut():
    sizes = set()
    train(lambda task, batch, *rest: (sizes.add(len(batch.data["x"])), usual(task, batch["x"], *rest)),
          load=lambda step: collections.UserDict(x=torch.randn(8, 4)))
    assert sizes == {2}


def test_the_body_may_save_a_schedule_and_change_the_dataset():
    model, rows, seen = nn.Linear(4, 1), torch.zeros(12, 4), {}
    optimizer = torch.optim.SGD(model.parameters(), lr=0.1)
    schedule = torch.optim.lr_scheduler.StepLR(optimizer, 1)

    def body(task, x, *rest):
        usual(task, x, *rest)
        assert not any(map(callable, schedule.state_dict().values()))
        seen[task.step] = x.mean().item()
        rows.fill_(task.step)

    train(body, model, optimizer, torch.utils.data.DataLoader(rows, 4, num_workers=1), schedule=schedule)
    assert list(seen.values()) == [0, 0, 0, 2, 2, 2]
