"""Each item is trained on once an epoch, in the order of the plain loader, whenever a worker joins."""
import random

import pytest

torch = pytest.importorskip("torch")
data = torch.utils.data
ITEMS = 14


class Buckets:
    """A batch sampler whose epochs have different lengths. It counts them itself."""

    def __init__(self):
        self.epoch = 0

    def __iter__(self):
        self.epoch += 1
        order = torch.randperm(ITEMS, generator=torch.Generator().manual_seed(self.epoch))
        return (each.tolist() for each in order.split(3 + 2 * self.epoch))


class Stream(data.IterableDataset):
    def __iter__(self):
        worker = data.get_worker_info()
        items = list(range(ITEMS))[worker.id::worker.num_workers] if worker else list(range(ITEMS))
        random.shuffle(items)
        return iter(items)


class Prepared(data.Dataset):
    """Can be read only in a loading process that prepare() has seen."""

    def __len__(self):
        return ITEMS

    def __getitem__(self, i):
        return self.items[i]


def prepare(_number):
    data.get_worker_info().dataset.items = range(ITEMS)


def numbers(rows):
    return torch.tensor([row["n"] for row in rows])


def table():
    return pytest.importorskip("datasets").Dataset.from_dict({"n": list(range(ITEMS))})


def stateful(*arguments, **named):
    return pytest.importorskip("torchdata.stateful_dataloader").StatefulDataLoader(*arguments, **named)


def streamed():
    return table().to_iterable_dataset(num_shards=2).shuffle(seed=1, buffer_size=5)


LOADERS = {
    "shuffled": lambda: data.DataLoader(range(ITEMS), 5, shuffle=True),
    "own generator": lambda: data.DataLoader(range(ITEMS), 5, True,
                                             generator=torch.Generator().manual_seed(3)),
    "weighted": lambda: data.DataLoader(range(ITEMS), 5, sampler=data.WeightedRandomSampler(
        torch.ones(ITEMS), ITEMS, replacement=False)),
    "buckets": lambda: data.DataLoader(range(ITEMS), batch_sampler=Buckets()),
    "processes": lambda: data.DataLoader(range(ITEMS), 5, shuffle=True, num_workers=2),
    "persistent": lambda: data.DataLoader(range(ITEMS), 5, num_workers=1, persistent_workers=True),
    "prepared": lambda: data.DataLoader(Prepared(), 7, num_workers=1, worker_init_fn=prepare),
    "iterable": lambda: data.DataLoader(Stream(), 5),
    "iterable in processes": lambda: data.DataLoader(Stream(), 4, num_workers=2),
    "datasets": lambda: data.DataLoader(table(), 5, shuffle=True, collate_fn=numbers),
    "datasets, streamed": lambda: data.DataLoader(streamed(), 5, collate_fn=numbers),
    "stateful": lambda: stateful(range(ITEMS), 5, shuffle=True),
    "stateful, streamed": lambda: stateful(table().to_iterable_dataset(), 5, collate_fn=numbers),
    "stateful, streamed and shuffled": lambda: stateful(streamed(), 5, collate_fn=numbers),
}


def make(kind):
    torch.manual_seed(0)
    random.seed(0)
    return LOADERS[kind]()


def epochs(loader, numbers):
    for epoch in numbers:
        if hasattr(loader.dataset, "set_epoch"):
            loader.dataset.set_epoch(epoch)
        yield epoch


@pytest.mark.parametrize("kind", LOADERS)
def test_each_item_once_in_the_plain_order(alike, kind):
    def program(task):
        loader, uses, batches = make(kind), torch.zeros(ITEMS, requires_grad=True), []
        task.keep(uses=uses, batches=batches)
        for epoch in epochs(loader, task.epochs(2)):
            for batch in task.steps(loader):
                uses.grad = None
                for items in task.split(batch, "sum"):
                    uses[items].sum().backward()
                batches.append((epoch, [i for i, n in enumerate(uses.grad.tolist()) for _ in range(int(n))]))
        return batches

    found = alike(program, steps=[1, 3] if make(kind).num_workers else None)
    loader = make(kind)
    assert found == [(epoch, sorted(each.tolist())) for epoch in epochs(loader, range(2)) for each in loader]
    for epoch in range(2):
        assert sorted(i for number, batch in found if number == epoch for i in batch) == list(range(ITEMS))


class Logged(data.Dataset):
    def __init__(self):
        self.read = []

    def __len__(self):
        return 48

    def __getitem__(self, i):
        self.read.append(i)
        return torch.tensor([i + random.random()])


def test_a_worker_loads_only_its_own_parts(start):
    def program(task):
        model, dataset = torch.nn.Linear(1, 1), Logged()
        task.keep(model=model, optimizer=torch.optim.SGD(model.parameters(), lr=0))
        task.script.save = lambda: None
        for batch in task.steps(data.DataLoader(dataset, 8)):
            dataset.read.clear()
            for x in task.split(batch):
                if task.step == 5:
                    return dataset.read

    assert program(start(4, losses=[5])) == [42, 43]


class OpensLazily(data.Dataset):
    file = None

    def __len__(self):
        return ITEMS

    def __getitem__(self, i):
        self.file = "open"
        return i


def test_a_dataset_for_loading_processes_is_not_read_in_the_program(start):
    task, dataset = start(losses=[1]), OpensLazily()
    task.keep(model=torch.nn.Linear(1, 1))
    for batch in task.steps(data.DataLoader(dataset, 7, num_workers=1)):
        assert list(task.split(batch)) and len(batch) == 7
    assert dataset.file is None


def test_the_whole_batch_has_the_items_of_the_parts(start):
    task = start(3)
    task.keep(model=torch.nn.Linear(1, 1))
    for batch in task.steps(data.DataLoader(Logged(), 8)):
        parts = list(task.split(batch))
        assert len(batch) == 8 and torch.cat(parts).equal(batch.whole) and batch.shape == (8, 1)


def test_a_sampler_without_an_end(alike):
    def forever():
        while True:
            yield [random.randrange(ITEMS) for _ in range(4)]

    def program(task):
        random.seed(0)
        torch.manual_seed(0)
        seen = []
        task.keep(seen=seen)
        for batch in task.steps(data.DataLoader(range(ITEMS), batch_sampler=forever())):
            seen.append((batch.tolist(), random.random()))
            if len(seen) == 140:
                return seen

    assert len({tuple(batch) for batch, _ in alike(program, steps=[63, 64, 130])}) > 130


def test_data_that_cannot_be_read_again_are_refused(start):
    first = start()
    list(first.steps([1, 2, 3]))
    with pytest.raises(ValueError, match="batch 1 of this worker is not the one"):
        list(start(arrival=first.script.states[1]).steps([1, 5, 3]))


def test_a_distributed_sampler_is_refused(start):
    loader = data.DataLoader(range(8), 2, sampler=data.DistributedSampler(range(8), num_replicas=2, rank=0))
    with pytest.raises(TypeError, match="in place of its DistributedSampler"):
        next(start().steps(loader))


def test_texts_and_dicts_are_cut_too(start):
    task = start(2)
    task.keep(model=torch.nn.Linear(1, 1))
    for batch in task.steps([{"x": torch.arange(3), "names": ["a", "b", "c"], "scale": torch.tensor(2)}]):
        parts = [(part["x"].tolist(), part["names"], int(part["scale"])) for part in task.split(batch)]
    assert parts == [([0, 1], ["a", "b"], 2), ([2], ["c"], 2)]
