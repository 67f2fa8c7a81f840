"""Ranks in one process. tests/mpi/python/python_ranks.mpi compares the trainers with the real torchrun."""
import copy
import importlib
import os
import pathlib
import pickle
import subprocess
import sys

import pytest

import onward
from onward._ranks.deferred import Gathered, Tape
from onward._ranks.world import Rank, world

torch = pytest.importorskip("torch", minversion="2.0")
dist, data = torch.distributed, torch.utils.data
pytestmark = pytest.mark.filterwarnings("ignore")


def run_step(body, model=None):
    """Returns what body(rank) has given on each of three ranks, and the number of passes."""
    task, calls = onward.Task(ranks=3), []
    task.keep(model=model or torch.nn.Linear(1, 1))
    for batch in task.steps(range(6)):
        calls.clear()  # The first step also finds the size of the parcels.
        for _ in task.split(batch):
            calls.append(body(dist.get_rank()))
            task.collect(calls[-1])
    return task.collected, len(calls) // 3


def test_a_loop_has_the_batches_and_the_gradient_of_ddp(alike):
    rows = torch.randn(14, 2, generator=torch.Generator().manual_seed(0))

    def loader(*place):
        return data.DataLoader(rows, 3, sampler=data.DistributedSampler(rows, *place))

    def make():
        torch.manual_seed(0)
        model = torch.nn.Linear(2, 2)
        return model, torch.optim.SGD(model.parameters(), 0.1)

    def program(_task):
        task, (model, optimizer) = onward.Task(ranks=3), make()
        task.keep(model=model, optimizer=optimizer)
        for batch in task.steps(loader()):
            for x in task.split(batch):
                most = x.max()
                dist.all_reduce(most, dist.ReduceOp.MAX)
                model(x / most).std().backward()
            optimizer.step()
        return model.weight.tolist()

    model, optimizer = make()
    for batches in zip(*(loader(3, rank) for rank in range(3))):
        (sum(model(x / torch.cat(batches).max()).std() for x in batches) / 3).backward()
        optimizer.step()
    torch.testing.assert_close(torch.tensor(alike(program)), model.weight)


def test_calls_that_build_on_each_other():
    def body(rank):
        size, texts = torch.tensor(rank + 1), [f"of {rank}"]
        dist.all_reduce(size, dist.ReduceOp.MAX, async_op=True).wait()
        padded = torch.empty(3, int(size))
        dist.all_gather_into_tensor(padded, torch.full((int(size),), float(rank)))
        dist.broadcast_object_list(texts, src=2)
        return padded.sum().item(), texts[0]

    assert run_step(body) == ([(9, "of 2")] * 3, 3)
    assert run_step(lambda rank: rank) == ([0, 1, 2], 1)


def test_a_value_that_differs_in_each_pass_settles():
    def body(_rank):
        values = [None] * 3
        dist.all_gather_object(values, os.urandom(8))
        return values

    results, passes = run_step(body)
    assert results == [results[0]] * 3 and len(set(results[0])) == 3 and passes == 2


def test_a_counter_in_a_layer_counts_steps():
    class Counting(torch.nn.Linear):
        def count(self, _rank):
            self.calls += 1
            return self.calls

    model = Counting(1, 1)
    model.calls = 0
    assert run_step(model.count, model) == ([2, 2, 2], 1)


def test_what_has_no_result_is_refused():
    frozen = torch.nn.Linear(1, 1).requires_grad_(False)
    for text, *step in (("missing on rank 0, and all_reduce on rank 1",
                         lambda rank: rank and dist.all_reduce(torch.ones(1))),
                        (r"distributed.send\(\)", lambda _rank: dist.send(torch.ones(1), 1)),
                        (r"new_group\(\[0, 1\]\)", lambda _rank: dist.new_group([0, 1])),
                        ("SyncBatchNorm", int, torch.nn.SyncBatchNorm(1)),
                        ("each part leaves another value", frozen.bias.data.add_, frozen)):
        with pytest.raises((RuntimeError, ValueError), match=text):
            run_step(*step)
    with pytest.raises(ValueError, match="ranks is 0"):
        onward.Task(ranks=0)


def test_the_rank_between_steps_follows_the_writer(monkeypatch):
    rank = Rank()
    for is_writer in True, False:
        monkeypatch.setattr(world, "is_writer", lambda: is_writer)
        assert [rank == 0, not rank, rank in (-1, 0), rank < 1, copy.deepcopy(rank) == 0] == [is_writer] * 5
        assert 42 + rank == 42 and f"cuda:{rank}" == "cuda:0"


@pytest.mark.parametrize("use, expected", [
    (lambda x: 1 + (x.sum() / 2).item() if x.sum() > 0 else 0, 3), (lambda x: 1 if x.max() > 2 else 0, None),
    (lambda x: float(x.sum()), None), (lambda x: torch.ones(1) * x, None)])
def test_deferred_metrics_are_right_or_ask_for_passes(use, expected):
    records = []
    for own in torch.tensor([[1.0], [3.0]]):
        tape = Tape()
        deferred = use(tape.gather(own, lambda each: each.repeat(2)))
        result, record = pickle.loads(pickle.dumps((deferred, tape.dump())))
        records.append(record)
    gathered = Gathered(records, torch.cat)
    assert (gathered.resolve(result) if gathered.is_valid() else None) == expected


def test_a_loop_without_onward_does_not_train_alone():
    package = pathlib.Path(onward.__file__).parent
    code = "import torch; torch.optim.SGD([torch.ones(1)], 1).step()"
    environment = {**os.environ, "ONWARD_RANKS": "2", "PYTHONPATH": f"{package}/_site:{package.parent}"}
    ended = subprocess.run([sys.executable, "-c", code], env=environment, capture_output=True, text=True)
    assert ended.returncode == 1 and "each worker would train alone" in ended.stderr


def test_transformers_with_ranks_in_code(alike, tmp_path):
    """For a mean over tokens, two ranks are two accumulated batches."""
    from test_transformers import sentences, shared, tf, train
    options = {"data": list(sentences(20)), "logging_steps": 1}
    expected = train(tf.Trainer, tmp_path, gradient_accumulation_steps=2, **options)
    options["more"] = lambda: {"ranks": 2}
    result = alike(lambda _task: train(shared.Trainer, tmp_path, **options), steps=[3])
    assert result == pytest.approx(expected, abs=2e-5)


def test_a_count_in_the_state_of_the_trainer(alike, tmp_path):
    """As axolotl counts tokens. Each rank has its own, also on a newcomer."""
    from test_transformers import gpt, shared, tf

    class Counting(shared.Trainer):
        def compute_loss(self, *arguments, **options):
            self.state.counts = getattr(self.state, "counts", {"own": 0})
            self.state.counts["own"] += 1 + dist.get_rank()
            dist.all_reduce(total := torch.tensor(self.state.counts["own"]))
            self.state.total = int(total)
            return super().compute_loss(*arguments, **options)

    def program(_task):
        settings = tf.TrainingArguments(tmp_path, max_steps=5, per_device_train_batch_size=1, report_to=[],
                                        save_strategy="no", use_cpu=True)
        rows = [{"input_ids": [1, i], "labels": [1, i]} for i in range(12)]
        trainer = Counting(gpt(), settings, train_dataset=rows, ranks=2)
        trainer.train()
        return trainer.state.counts["own"], trainer.state.total

    assert alike(program, steps=[3]) == (5, 15)


def test_every_worker_has_the_numbers_that_only_the_writer_logs(monkeypatch, tmp_path):
    from test_transformers import sentences, shared, train
    session = importlib.import_module("onward.trainers.session").Session
    write = session.write

    def as_another_writer(*arguments):
        result = write(*arguments)
        return {**result, "memory": 7} if isinstance(result, dict) else result

    monkeypatch.setattr(session, "write", as_another_writer)
    result = train(shared.Trainer, tmp_path, data=list(sentences(20)), more=lambda: {"ranks": 2})
    assert result[0, "memory"] == 7


def test_lightning_with_ranks_in_code(alike):
    """Each rank has its own list, also on a newcomer."""
    pl = pytest.importorskip("lightning.pytorch")

    class Module(pl.LightningModule):
        def training_step(self, batch, _index):
            self.seen.append(batch)
            assert self.layer.rank + 0 == dist.get_rank()
            return self.weight * batch.sum()

        def on_train_epoch_end(self):
            self.all = sorted(self.all_gather(torch.cat(self.seen)).flatten().tolist())

        def configure_optimizers(self):
            return torch.optim.SGD(self.parameters(), 1)

    def program(_task):
        strategy = importlib.import_module("onward.lightning").OnwardStrategy(ranks=2)
        module = Module()
        module.layer = torch.nn.Identity()
        module.layer.rank = dist.get_rank()
        module.seen, module.weight = [], torch.nn.Parameter(torch.zeros(()))
        pl.Trainer(strategy=strategy, devices=2, accelerator="cpu", max_epochs=1,
                   barebones=True).fit(module, data.DataLoader(range(12), 2))
        return module.all, module.weight.item()

    assert alike(program) == (list(range(12)), -33)
