"""Trainers without ranks: the parts give the model of one process, or the task says that they do not."""
import copy
import importlib
import types

import pytest

torch, tf = pytest.importorskip("torch"), pytest.importorskip("transformers")
pl = pytest.importorskip("lightning.pytorch")
shared, of_lightning = map(importlib.import_module, ("onward.transformers", "onward.lightning"))
nn, ROWS = torch.nn, list(torch.randn(16, 5, 2, generator=torch.Generator().manual_seed(0)))
pytestmark = pytest.mark.filterwarnings("ignore")


def train(base, folder, loss_of, collate=lambda rows: {"x": torch.stack(rows)}):
    class Own(base):
        batches = 0

        def compute_loss(self, model, inputs, **_):
            self.batches += 1
            model(inputs["x"])
            return loss_of(self.outputs.pop() * self.batches + loose)

    torch.manual_seed(0)
    model, loose = nn.Linear(2, 2), nn.Parameter(torch.ones(2))
    args = tf.TrainingArguments(str(folder), use_cpu=True, report_to="none", disable_tqdm=True, max_steps=3,
                                save_strategy="no", remove_unused_columns=False, max_grad_norm=0)
    optimizer = torch.optim.SGD([*model.parameters(), loose], 0.01)
    trainer = Own(model, args, collate, ROWS, optimizers=(optimizer, None))
    trainer.outputs = outputs = []
    model.register_forward_hook(lambda _module, _inputs, output: outputs.append(output))
    trainer.train()
    return [*model.weight.flatten().tolist(), *loose.tolist()]


def doubts(task):
    return [each for each in task.script.warnings if "% off" in each and "--ranks" in each]


@pytest.mark.parametrize("case", [
    (lambda y: y.square().sum() / 9,),
    (lambda y: torch.sub(*y.chunk(2)).sigmoid().mean(),
     lambda rows: {"x": torch.stack(rows + [-each for each in rows])}),
    (lambda y: y.square().mean(), lambda rows: {"x": torch.cat(rows)[None]}),
    (lambda y: y.square().mean(), lambda rows: {"x": torch.stack(rows).view(8, 5, 2)})],
    ids=["sum", "pairs", "flat", "full batches"])
def test_the_trainer_finds_a_way(start, tmp_path, case):
    task = start()
    result = train(shared.Trainer, tmp_path, *case)
    assert result == pytest.approx(train(tf.Trainer, tmp_path, *case), abs=1e-6) and not doubts(task)


def test_a_newcomer_gets_the_counter_the_loose_weight_and_the_generator(alike, tmp_path):
    class Noisy:
        def __init__(self):
            self.generator = torch.Generator().manual_seed(1)

        def __call__(self, rows):
            return {"x": torch.stack(rows) + torch.randn((), generator=self.generator)}

    result = alike(lambda _task: train(shared.Trainer, tmp_path, lambda y: y.square().mean(), Noisy()))
    expected = train(tf.Trainer, tmp_path, lambda y: y.square().mean(), Noisy())
    assert result == pytest.approx(expected, abs=1e-6)


@pytest.mark.parametrize("loss_of, count", [(lambda y: y.mean(0).square().sum(), 1),
                                            (lambda y: (y * torch.randn_like(y)).mean(), 0)])
def test_the_trainer_warns_of_a_loss_across_items_and_not_of_noise(start, tmp_path, loss_of, count):
    task = start()
    train(shared.Trainer, tmp_path, loss_of)
    assert len(doubts(task)) == count


class Module(pl.LightningModule):
    def __init__(self, *layers):
        super().__init__()
        torch.manual_seed(0)
        self.net = nn.Sequential(nn.Linear(2, 2), *layers)
        self.teacher = copy.deepcopy(self.net[0]).requires_grad_(False)

    def training_step(self, batch, _index):
        self.teacher.weight.data.lerp_(self.net[0].weight.data, 0.3)
        return (self.net(batch) + self.teacher(batch)).square().mean()

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), 0.02)


def fit(strategy, module, rows=ROWS, **options):
    trainer = pl.Trainer(strategy=strategy, accelerator="cpu", max_epochs=2, barebones=True)
    trainer.fit(module, torch.utils.data.DataLoader(rows, 8, **options))
    return torch.cat([each.flatten() for each in module.parameters()]).tolist()


class OverTime(Module):
    def transfer_batch_to_device(self, batch, _device, _index):
        return batch

    def training_step(self, batch, index):
        return super().training_step(getattr(batch, "x", batch).cumsum(0), index)


class Stream(torch.utils.data.IterableDataset):
    def __iter__(self):
        return iter(ROWS)


@pytest.mark.parametrize("options", [
    {"collate_fn": nn.utils.rnn.pad_sequence}, {"collate_fn": nn.utils.rnn.pad_sequence, "rows": Stream()},
    {"collate_fn": lambda rows: types.SimpleNamespace(x=torch.stack(rows, 1))}],
    ids=["time", "stream", "object"])
def test_the_strategy_finds_a_way_and_moves_a_teacher_once(start, options):
    task = start(losses=[1, 2])
    assert fit("onward", OverTime(), **options) == pytest.approx(fit("auto", OverTime(), **options), abs=1e-6)
    assert not doubts(task)


def test_the_strategy_warns_of_a_queue_and_not_of_dropout_or_batchnorm(start):
    class Counting(nn.Module):
        def forward(self, x):
            self.filled += len(x) * self.training
            return x

    task, counting = start(), Counting()
    fit("onward", Module(nn.Dropout(), nn.BatchNorm1d(2)), [each[0] for each in ROWS[:14]])
    assert not doubts(task)
    task = start()
    counting.register_buffer("filled", torch.tensor(0))
    fit("onward", Module(nn.Dropout(), counting))
    assert "the buffer `filled'" in doubts(task)[0]


def test_a_private_name_that_is_gone_is_named(monkeypatch, tmp_path):
    monkeypatch.delattr(pl.utilities.data, "_extract_batch_size")
    with pytest.raises(RuntimeError, match="has no utilities.data._extract_batch_size"):
        fit("onward", Module())
    monkeypatch.setitem(shared.private.NAMES, "Trainer", "_renamed")
    with pytest.raises(RuntimeError, match="has no Trainer._renamed"):
        train(shared.Trainer, tmp_path, torch.sum)
