"""What a training with ranks changes beside its model reaches a newcomer. Else the script is refused."""
import importlib
import inspect
import os
import random

import numpy
import pytest

import onward
from onward._ranks.world import world
from onward._runtime.alone import Alone

torch, pl = pytest.importorskip("torch", minversion="2.0"), pytest.importorskip("lightning.pytorch")
OnwardStrategy = importlib.import_module("onward.lightning").OnwardStrategy
data = torch.utils.data
pytestmark = pytest.mark.filterwarnings("ignore")


@pytest.fixture(autouse=True)
def without_earlier_questions():
    world.numbers = 0


class Module(pl.LightningModule):
    def __init__(self):
        super().__init__()
        self.weight = torch.nn.Parameter(torch.zeros(()))

    def training_step(self, batch, _index):
        return -self.weight * batch.sum()

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), 1)


def fit(module, loader, **options):
    """The weight is the sum of the steps' factors, as a mean over two ranks."""
    pl.seed_everything(0, workers=True, verbose=False)
    pl.Trainer(strategy=OnwardStrategy(ranks=2), devices=2, accelerator="cpu", barebones=True,
               **{"max_epochs": 1, **options}).fit(module, loader)
    return module.weight.item()


def test_values_that_hooks_anneal(alike):
    class Annealing(Module):
        def __init__(self):
            super().__init__()
            self.layer, self.table = torch.nn.Dropout(0.5), torch.full((2000,), 8.0)
            self.hparams.beta = self.layer.temperature = 8
            self.register_buffer("noise", torch.tensor(8.0), persistent=False)

        def training_step(self, *_):
            return -self.weight * (self.layer.temperature + self.noise + self.hparams.beta + self.table[-1])

        def on_train_batch_end(self, *_):
            self.layer.temperature -= 1
            self.noise -= 1
            self.hparams.beta -= 1
            self.table -= 1

    assert alike(lambda _task: fit(Annealing(), data.DataLoader(torch.ones(6)))) == 4 * (8 + 7 + 6)


@pytest.mark.parametrize("hook, workers, expected", [("on_train_epoch_end", 0, 12),
                                                     ("on_train_epoch_start", 1, 18)])
def test_a_dataset_that_epochs_change(alike, hook, workers, expected):
    class Sequences(data.Dataset):
        length = 1

        def __len__(self):
            return 4

        def __getitem__(self, _index):
            return torch.ones(self.length)

    def grow(module):
        module.trainer.train_dataloader.dataset.length += 1

    def program(_task):
        module = type("Growing", (Module,), {hook: grow})()
        return fit(module, data.DataLoader(Sequences(), num_workers=workers), max_epochs=3)

    assert alike(program, steps=[3, 4]) == expected


def test_each_rank_keeps_its_counts(alike):
    class Counting(Module):
        def __init__(self):
            super().__init__()
            self.large, self.inner = torch.zeros(70000), {"seen": set(), "noise": random.Random(0)}

        def training_step(self, batch, _index):
            self.large[-1] += batch.sum()
            self.inner["seen"].add(int(batch))
            self.inner["noise"].random()
            return -self.weight * (self.large[-1].item() + sum(self.inner["seen"]))

    def program(_task):
        rows, module = range(6), Counting()
        weight = fit(module, data.DataLoader(rows, sampler=data.DistributedSampler(rows, 2, 0, False)))
        return weight, module.inner["noise"].random()

    noise = random.Random(0)
    assert alike(program) == ((0 + 2 + 6) + (1 + 4 + 9), [noise.random() for _ in range(4)][-1])


def test_a_reset_between_steps_holds_for_all_ranks_and_only_for_its_count(alike):
    class Counting(Module):
        reset = kept = 0

        def training_step(self, _batch, _index):
            self.reset, self.kept = self.reset + self.global_rank, self.kept + self.global_rank
            return -self.weight * (self.reset + 10 * self.kept)

        def on_train_epoch_end(self):
            self.reset = 0

    weight = alike(lambda _task: fit(Counting(), data.DataLoader(torch.ones(4)), max_epochs=2))
    assert weight == (1 + 2 + 1 + 2 + 10 * (1 + 2 + 3 + 4)) / 2


RARE = None


def fit_rarely(monkeypatch, make, steps=(3,), hook=lambda _index: None):
    """In these steps each rank adds 1 to RARE[0]. Of 12 steps, 0, 1, 2, 4 and 8 are thorough."""
    class Rare(Module):
        def training_step(self, _batch, index):
            if index in steps:
                RARE[0] += 1
            return -self.weight * float(RARE[0])

        def on_train_batch_end(self, _output, _batch, index):
            hook(index)

    monkeypatch.setitem(globals(), "RARE", make())
    return fit(Rare(), data.DataLoader(torch.ones(24)))


@pytest.mark.parametrize("make", [lambda: [0], lambda: {0: 0}, lambda: torch.zeros(1), lambda: numpy.zeros(1),
                                  lambda: onward.keep(numpy.zeros(40000))])
def test_a_rare_change_of_a_global(alike, monkeypatch, make):
    monkeypatch.setattr(importlib.import_module("onward._variables.choices"), "is_used", True)
    monkeypatch.setattr(importlib.import_module("onward._variables.choices"), "kept", kept := [])
    assert alike(lambda _task: kept.clear() or fit_rarely(monkeypatch, make), steps=[3, 6]) == 9


def test_a_rare_change_of_a_global_that_a_hook_has_made(monkeypatch):
    def replace(index):
        if index == 4:
            globals()["RARE"] = [0]

    assert fit_rarely(monkeypatch, lambda: [0], (6,), replace) == 6


@pytest.mark.parametrize("make", [lambda: numpy.zeros(40000), lambda: [0] * 300])
def test_a_rare_change_of_bulk_is_told_and_another_refused(start, monkeypatch, make):
    task = start()
    task.script.next = lambda *arguments: Alone.next(task.script, *arguments)  # No checkpoint looks.
    fit_rarely(monkeypatch, make, (10,))
    assert any(each.startswith("RARE has changed") for each in task.script.warnings)
    start()
    with pytest.raises(ValueError, match="the step changes RARE, and an earlier change"):
        fit_rarely(monkeypatch, make, (3, 8))


def test_memory_that_is_too_large_to_undo_is_refused(monkeypatch):
    class Bank(Module):
        def training_step(self, batch, index):
            self.bank[0] += 1
            return super().training_step(batch, index)

    monkeypatch.setattr(importlib.import_module("onward._variables.watch"), "COPIED_BYTES", 1 << 20)
    module = Bank()
    module.bank = torch.zeros(1 << 20)
    with pytest.raises(ValueError, match="the step changes self.bank in place"):
        fit(module, data.DataLoader(torch.ones(4)))


class Noise(data.IterableDataset):
    """Has random numbers, and variables that count the passes."""

    def __init__(self):
        self.inner = {"passes": 0}

    def __iter__(self):
        self.inner["passes"] += 1
        return (torch.rand(()) + 10 * self.inner["passes"] for _ in range(2))


@pytest.mark.parametrize("options", [{}, {"num_workers": 1, "persistent_workers": True}])
def test_a_stream_goes_on_from_pass_to_pass(alike, options):
    weight = alike(lambda _task: fit(Module(), data.DataLoader(Noise(), **options), max_epochs=3),
                   steps=[3, 4])
    assert 120 < weight < 126


def test_a_stream_that_does_not_repeat_is_refused():
    class Unseeded(data.IterableDataset):
        def __iter__(self):
            return iter([random.SystemRandom().random()] * 2)

    with pytest.raises(ValueError, match="other batches when it is read again"):
        fit(Module(), data.DataLoader(Unseeded()))


def test_data_that_the_script_has_shared_out_as_rank_0_are_refused():
    def fit_share(choose):
        OnwardStrategy(ranks=2)
        loader = data.DataLoader(choose(), collate_fn=lambda items: torch.rand(1) + items[0])
        return fit(Module(), loader, use_distributed_sampler=False)

    assert fit_share(lambda: range(4) if torch.distributed.get_rank() == 0 else None) > 6
    with pytest.raises(ValueError, match="all ranks would train on the same items"):
        fit_share(lambda: range(4)[torch.distributed.get_rank()::2])


def test_a_model_that_saves_more_than_it_loads(alike):
    class Quantized(Module):
        def __init__(self):
            super().__init__()
            self.scale = torch.ones(())

        def _save_to_state_dict(self, destination, prefix, keep_vars):
            super()._save_to_state_dict(destination, prefix, keep_vars)
            destination[prefix + "weight.scale"] = self.scale

    assert alike(lambda _task: fit(Quantized(), data.DataLoader(torch.ones(4)))) == 2


def test_a_model_that_cannot_load_its_state_is_refused_before_the_first_update():
    class Stubborn(Module):
        def _load_from_state_dict(self, *_):
            raise NotImplementedError("no way")

    module = Stubborn()
    with pytest.raises(ValueError, match="could not save and load the model, a Stubborn: NotImpl"):
        fit(module, data.DataLoader(torch.ones(4)))
    assert module.weight == 0


def test_a_tensor_that_wraps_others_is_packed():
    from torch.testing._internal.two_tensor import TwoTensor

    from onward._steps import parcels
    moment = parcels.unwrap(parcels.wrap({"moment": TwoTensor(torch.ones(3), torch.zeros(3))}))["moment"]
    assert type(moment) is TwoTensor and (moment.a.tolist(), moment.b.tolist()) == ([1] * 3, [0] * 3)


def test_a_newcomer_begins_its_callbacks_as_the_main_process(start, tmp_path):
    class Log(pl.Callback):
        def on_train_start(self, trainer, _module):
            self.lines = 0
            if trainer.is_global_zero:
                self.file = open(tmp_path / "log", "w", buffering=1)
                print("head", file=self.file)

        def on_train_batch_end(self, *_):
            self.lines += 1
            print(self.lines, file=self.file)

    def program(_task):
        fit(Module(), data.DataLoader(torch.ones(6)), callbacks=[Log()])

    first = start()
    program(first)
    os.truncate(tmp_path / "log", len("head\n1\n"))
    program(start(arrival=first.script.states[1], is_stored=True))
    assert (tmp_path / "log").read_text() == "head\n1\n2\n3\n"


def test_the_trainer_has_the_parameters_of_transformers():
    tf = pytest.importorskip("transformers")
    for name in "__init__", "train", "log", "evaluation_loop":
        ours = getattr(importlib.import_module("onward.transformers").Trainer, name)
        assert inspect.signature(ours) == inspect.signature(getattr(tf.Trainer, name))


def test_a_patch_of_the_trainer_never_bypasses_onward(monkeypatch):
    pytest.importorskip("transformers")
    module = importlib.import_module("onward.transformers.trainer")
    plain, shown = module.private.Trainer, type("Trainer", (module._Shared,), {})
    monkeypatch.setattr("transformers.trainer.Trainer", shown)
    monkeypatch.setattr(plain, "_save_checkpoint", plain._save_checkpoint)
    names = {"kept": shown.log}
    exec("def log(self, logs): kept(self, logs)", names)
    shown.log, shown._save_checkpoint = names["log"], fit
    module._pass_on_rewritten()
    assert shown.log is names["log"], "a wrapper stays in front"
    assert shown._save_checkpoint is module._Shared._save_checkpoint and plain._save_checkpoint is fit


def test_an_ignored_object_stays_out_of_the_state(start):
    def largest_state(mark):
        class Caching(Module):
            def on_train_batch_end(self, *_):
                self.cache["rows"] = torch.ones(1 << 18)

        task, module = start(), Caching()
        module.cache = mark({})
        fit(module, data.DataLoader(torch.ones(4)))
        return max(len(content) for _, content in task.script.states.values())

    assert largest_state(onward.ignore) < 1 << 20 < largest_state(dict)
