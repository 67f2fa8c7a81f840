"""Lightning with OnwardStrategy gives what Lightning alone gives, also after losses and on a newcomer."""
import copy
import csv
import importlib
import os
import tempfile

import pytest

pl = pytest.importorskip("lightning.pytorch")
torch, torchmetrics = pytest.importorskip("torch"), pytest.importorskip("torchmetrics")
OnwardStrategy = importlib.import_module("onward.lightning").OnwardStrategy
nn, F, DataLoader = torch.nn, torch.nn.functional, torch.utils.data.DataLoader
pytestmark = pytest.mark.filterwarnings("ignore")


def rows(count, seed=0):
    x = torch.randn(count, 6, generator=torch.Generator().manual_seed(seed))
    return list(zip(x, (x[:, :3] + x[:, 3:]).argmax(1)))


def loaders():
    return DataLoader(rows(27), batch_size=10, shuffle=True), DataLoader(rows(23, 1), batch_size=4)


class Classifier(pl.LightningModule):
    def __init__(self, is_rough=False):
        super().__init__()
        rough = [nn.BatchNorm1d(8), nn.Dropout(0.2)] if is_rough else []
        self.net = nn.Sequential(nn.Linear(6, 8), *rough, nn.Tanh(), nn.Linear(8, 3))
        self.train_f1, self.val_f1, self.step_f1 = (torchmetrics.F1Score("multiclass", num_classes=3,
                                                                         average="macro") for _ in range(3))
        self.auroc = torchmetrics.MetricCollection([torchmetrics.AUROC("multiclass", num_classes=3)])
        self.mean_loss = torchmetrics.MeanMetric()
        self.losses, self.predictions, self.history, self.ends = [], [], [], 0

    def training_step(self, batch, batch_idx):
        logits = self.net(batch[0])
        loss = F.cross_entropy(logits, batch[1])
        self.train_f1(logits, batch[1])
        self.mean_loss(loss)
        self.log("train_loss", loss, on_epoch=True)
        self.log("train_f1", self.train_f1, on_epoch=True)
        self.log_dict({"step_f1": self.step_f1(logits, batch[1]), "index": float(batch_idx)})
        self.log("items", float(len(logits)), reduce_fx="sum", on_epoch=True)
        self.log("mean_loss", self.mean_loss, on_step=False, on_epoch=True)
        self.losses.append(loss.detach())
        return {"loss": loss, "logits": logits.detach()}

    def on_train_batch_end(self, outputs, batch, batch_idx):
        self.history.append([outputs["loss"].item(), outputs["logits"].sum().item()])

    def on_train_epoch_end(self):
        self.log("listed", torch.stack(self.losses).mean())
        self.losses.clear()
        self.ends += 1

    def validation_step(self, batch, batch_idx):
        logits = self.net(batch[0])
        self.log("val_loss", F.cross_entropy(logits, batch[1]))
        self.val_f1.update(logits, batch[1])
        self.auroc.update(logits, batch[1])
        self.log("val_f1", self.val_f1)
        self.log_dict(self.auroc)
        self.predictions.append(logits * batch_idx)

    test_step = validation_step

    def on_validation_epoch_end(self):
        self.log("spread", torch.cat(self.predictions).std())
        self.predictions.clear()

    def configure_optimizers(self):
        optimizer = torch.optim.AdamW(self.parameters(), lr=0.05)
        plateau = torch.optim.lr_scheduler.ReduceLROnPlateau(optimizer, factor=0.7, patience=0, threshold=0.3)
        return [optimizer], [{"scheduler": plateau, "monitor": "train_loss_epoch", "reduce_on_plateau": True},
                             {"scheduler": torch.optim.lr_scheduler.StepLR(optimizer, 2, 0.9),
                              "interval": "step"}]


class Simple(pl.LightningModule):
    def __init__(self):
        super().__init__()
        self.net = nn.Sequential(nn.Linear(6, 8), nn.Tanh(), nn.Linear(8, 3))

    def training_step(self, batch):
        loss = F.cross_entropy(self.net(batch[0]), batch[1])
        self.log("train_loss", loss, on_epoch=True)
        return loss

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), lr=0.1, momentum=0.9)


def fit(strategy, make, data=loaders, after=lambda trainer: None, **options):
    """Returns the weights, and the numbers that the trainer ends with."""
    pl.seed_everything(0, verbose=False)
    module = make()
    options = {"max_epochs": 3, "logger": False, "enable_checkpointing": False, "enable_progress_bar": False,
               "enable_model_summary": False, "log_every_n_steps": 1, **options}
    trainer = pl.Trainer(strategy=strategy, accelerator="cpu", **options)
    trainer.fit(module, *data())
    result = {name: each.item() for name, each in trainer.callback_metrics.items()}
    for name, each in module.state_dict().items():
        result.update({f"{name}/{i}": number for i, number in enumerate(each.flatten().tolist())})
    result.update({f"history/{i}/{j}": number for i, each in enumerate(getattr(module, "history", []))
                   for j, number in enumerate(each)})
    return {**result, "steps": trainer.global_step, "ends": getattr(module, "ends", 0),
            **(after(trainer) or {})}


@pytest.fixture
def same(alike):
    """same(make, ...) compares with Lightning alone. `options` makes those of the Trainer."""
    def check(make, options=dict, tolerance=2e-5, **more):
        result = alike(lambda _task: fit(OnwardStrategy(), make, **options(), **more))
        assert result == pytest.approx(fit("auto", make, **options(), **more), abs=tolerance)
        return result
    return check


def test_schedulers_clipping_logs_and_metrics(same):
    result = same(Classifier, gradient_clip_val=0.3,
                  after=lambda trainer: trainer.test(trainer.model, loaders()[1], verbose=False)[0])
    assert result["steps"] == 9 and result["items_epoch"] == 27


def test_dropout_and_batchnorm_keep_their_bits(alike):
    def data():
        return DataLoader(rows(24), batch_size=3, shuffle=True, num_workers=1), loaders()[1]
    result = alike(lambda _task: fit(OnwardStrategy(ranks=4), lambda: Classifier(True), data, max_epochs=2))
    assert result["steps"] == 4


def test_accumulation_early_stopping_and_validation_within_an_epoch(same):
    result = same(Classifier, lambda: {"callbacks": [pl.callbacks.EarlyStopping("val_loss", 10.0, 2)]},
                  accumulate_grad_batches=2, val_check_interval=1, max_epochs=9)
    assert result["steps"] == 6


@pytest.mark.parametrize("stop, short, long", [
    (2, {"max_epochs": 2}, {"max_epochs": 3}), (None, {"max_epochs": 1}, {"max_epochs": 2}),
    (None, {"max_steps": 4}, {"max_steps": 7}), (None, {"max_steps": 3}, {"max_steps": 5})])
def test_a_stopped_or_complete_task_trains_longer(start, reopen, stop, short, long):
    start()
    expected, first = fit(OnwardStrategy(), Classifier, **long), start()
    fit(OnwardStrategy(), Classifier, **short)
    reopen(first, stop)
    assert fit(OnwardStrategy(), Classifier, **long) == expected


def test_mixed_precision(same):
    same(Simple, precision="bf16-mixed", tolerance=0.01, data=lambda: loaders()[:1])


def test_a_gradient_scaler(same):
    def options():
        scaler = torch.amp.GradScaler("cpu", init_scale=8.0, growth_interval=2)
        return {"plugins": [pl.plugins.MixedPrecision("16-mixed", "cpu", scaler)]}
    result = same(Simple, options, tolerance=0.01, data=lambda: loaders()[:1],
                  after=lambda trainer: {"scale": trainer.precision_plugin.scaler.get_scale()})
    assert result["scale"] == 128


class Stream(torch.utils.data.IterableDataset):
    def __iter__(self):
        return iter(rows(27))


def test_a_stream_without_a_length(same):
    result = same(Classifier, data=lambda: (DataLoader(Stream(), batch_size=10), DataLoader(Stream(), 5)),
                  max_epochs=2)
    assert result["steps"] == 6


def test_several_loaders_and_a_limit(same):
    class Two(Simple):
        def training_step(self, batch):
            return super().training_step(batch["a"]) + super().training_step(batch["b"])

        def validation_step(self, batch, batch_idx, dataloader_idx):
            self.log("val", self.net(batch[0]).mean() + batch_idx * dataloader_idx)

    def data():
        return ({"a": DataLoader(rows(40), 8), "b": DataLoader(rows(16, 2), 8)},
                [loaders()[1], DataLoader(rows(9), 2)])
    assert same(Two, data=data, limit_train_batches=3, limit_val_batches=5, max_steps=5)["steps"] == 5


def test_a_mean_over_tokens_and_a_batch_that_is_left_out(same):
    class Padded(Simple):
        def training_step(self, batch, batch_idx):
            if batch_idx == 1:
                return None
            loss = F.cross_entropy(self.net(batch[0]), batch[1], ignore_index=0)
            self.log("train_loss", loss, on_epoch=True)
            return loss

    same(Padded, data=lambda: loaders()[:1])


def test_hooks_that_change_the_batch_and_unfreeze(same):
    class Changing(Simple):
        def __init__(self):
            super().__init__()
            self.net[0].requires_grad_(False)

        def on_after_batch_transfer(self, batch, dataloader_idx):
            return batch[0] - batch[0].mean(0), batch[1]

        def on_train_epoch_start(self):
            if self.current_epoch == 1:
                self.net[0].requires_grad_(True)

    same(Changing, data=lambda: loaders()[:1])


def test_an_average_of_the_weights_and_a_generator_of_the_module(alike):
    class Average(pl.Callback):
        def setup(self, trainer, module, stage):
            self.average = torch.optim.swa_utils.AveragedModel(module.net)

        def on_train_batch_end(self, trainer, module, *_):
            self.average.update_parameters(module.net)

        def on_train_end(self, trainer, module):
            module.net.load_state_dict(self.average.module.state_dict())

    class Noisy(Simple):
        def __init__(self):
            super().__init__()
            self.noise = torch.Generator().manual_seed(1)

        def training_step(self, batch):
            return super().training_step((batch[0] + torch.rand(6, generator=self.noise), batch[1]))

    alike(lambda _task: fit(OnwardStrategy(ranks=2), Noisy, lambda: loaders()[:1], callbacks=[Average()],
                            max_epochs=2))


class Gan(pl.LightningModule):
    """The forger steps first, and the critic then judges what the forger made before."""

    def __init__(self, is_rough=False):
        super().__init__()
        self.automatic_optimization, self.is_rough = False, is_rough
        self.forger = nn.Sequential(nn.Linear(6, 6), *([nn.BatchNorm1d(6)] if is_rough else []))
        self.critic = nn.Sequential(nn.Linear(6, 5), nn.Tanh(), nn.Linear(5, 1))

    def training_step(self, batch):
        of_forger, of_critic = self.optimizers()
        self.toggle_optimizer(of_forger)
        fake = self.forger(torch.randn_like(batch[0]) if self.is_rough else batch[0].sin())
        forger_loss = F.softplus(-self.critic(fake)).mean()
        of_forger.zero_grad()
        self.manual_backward(forger_loss)
        of_forger.step()
        self.untoggle_optimizer(of_forger)
        of_critic.zero_grad()
        self.manual_backward(F.softplus(-self.critic(batch[0])).mean())
        critic_loss = F.softplus(self.critic(fake.detach())).mean()
        self.manual_backward(critic_loss)
        norm = nn.utils.clip_grad_norm_(self.critic.parameters(), 0.1)
        of_critic.step()
        self.lr_schedulers().step()
        self.log_dict({"forger": forger_loss, "critic": critic_loss, "norm": norm}, on_epoch=True)

    def configure_optimizers(self):
        optimizers = [torch.optim.Adam(each.parameters(), lr=0.05) for each in (self.forger, self.critic)]
        return optimizers, [torch.optim.lr_scheduler.StepLR(optimizers[0], 1, 0.8)]


def test_manual_optimization(same, alike):
    assert same(Gan, data=lambda: loaders()[:1], max_epochs=2)["steps"] == 12
    alike(lambda _task: fit(OnwardStrategy(ranks=4), lambda: Gan(True), lambda: [DataLoader(rows(24), 3)]))


def test_manual_optimization_logs_the_norm_of_all_ranks():
    expected = fit("auto", Gan, lambda: [DataLoader(rows(8), 8)])
    result = fit(OnwardStrategy(ranks=2), Gan, lambda: [DataLoader(rows(8), 4)])
    assert result["norm"] == pytest.approx(expected["norm"], abs=2e-5)


def written(strategy, folder):
    saver = pl.callbacks.ModelCheckpoint(monitor="val_loss", save_top_k=2, save_last="link")
    fit(strategy, Classifier, logger=pl.loggers.CSVLogger(folder), enable_checkpointing=True,
        enable_progress_bar=True, callbacks=[saver, pl.callbacks.LearningRateMonitor()])
    with open(os.path.join(folder, "lightning_logs", "version_0", "metrics.csv")) as file:
        cells = {(i, name): float(cell) for i, row in enumerate(csv.DictReader(file))
                 for name, cell in row.items() if cell}
    files = sorted(os.path.relpath(os.path.join(path, name), folder)
                   for path, _, names in os.walk(folder) for name in names)
    return files, cells, saver.best_model_path


def test_files_and_logs_are_those_of_one_process(start):
    with tempfile.TemporaryDirectory() as one, tempfile.TemporaryDirectory() as other:
        files, cells, _ = written("auto", one)
        start()
        shared = written(OnwardStrategy(), other)
        assert len(files) == 4 and shared[0] == files and shared[1] == pytest.approx(cells, abs=2e-5)


def test_a_checkpoint_of_lightning_is_resumed(alike, tmp_path):
    fit("auto", Classifier, max_epochs=1,
        after=lambda trainer: trainer.save_checkpoint(tmp_path / "one.ckpt"))

    def program(strategy):
        pl.seed_everything(0, verbose=False)
        module, trainer = Classifier(), pl.Trainer(strategy=strategy, max_epochs=3, logger=False,
                                                   enable_checkpointing=False, enable_progress_bar=False)
        trainer.fit(module, *loaders(), ckpt_path=tmp_path / "one.ckpt")
        return [trainer.global_step, *module.net[0].bias.tolist()]

    assert alike(lambda _task: program(OnwardStrategy())) == pytest.approx(program("auto"), abs=2e-5)


def test_a_validation_that_counts(same):
    class Counting(Simple):
        right = 0

        def validation_step(self, batch):
            self.right += int((self.net(batch[0]).argmax(1) == batch[1]).sum())

    assert same(Counting, after=lambda trainer: {"right": trainer.model.right})["right"] > 23


def test_a_metric_that_cannot_be_added_is_validated_by_every_worker(same, start):
    class Validating(Simple):
        def __init__(self):
            super().__init__()
            self.pearson = torchmetrics.PearsonCorrCoef()

        def validation_step(self, batch):
            self.pearson.update(self.net(batch[0])[:, 0], batch[0][:, 1])
            self.log("pearson", self.pearson)

    assert "pearson" in same(Validating)
    task = start()
    fit(OnwardStrategy(), Validating)
    assert task.script.warnings == ["every worker validates all batches, since that changes self.pearson"]


def test_a_teacher_moves_once_in_a_step(start):
    class Taught(Simple):
        def __init__(self):
            super().__init__()
            self.teacher = copy.deepcopy(self.net[0]).requires_grad_(False)

        def training_step(self, batch):
            self.teacher.weight.data.lerp_(self.net[0].weight.data, 0.3)
            return (self.net[0](batch[0]) + self.teacher(batch[0])).square().mean()

    expected = fit("auto", Taught, lambda: [DataLoader(rows(8), 8)])
    start(losses=[1, 2])
    assert fit(OnwardStrategy(ranks=4), Taught, lambda: [DataLoader(rows(8), 2)]) \
        == pytest.approx(expected, abs=1e-6)


class Correlating(Simple):
    def __init__(self):
        super().__init__()
        self.pearson = torchmetrics.PearsonCorrCoef()

    def training_step(self, batch):
        self.pearson.update(batch[0][:, 0], batch[0][:, 1])
        return super().training_step(batch)


@pytest.mark.parametrize("make, options, text", [
    (Simple, {"sync_batchnorm": True}, "sync_batchnorm"),
    (Simple, {"callbacks": [pl.callbacks.StochasticWeightAveraging(0.1)]}, "StochasticWeightAveraging"),
    (Correlating, {}, "the metric self.pearson")])
def test_refusals(make, options, text):
    with pytest.raises(ValueError, match=f"does not support {text}"):
        fit(OnwardStrategy(), make, lambda: loaders()[:1], **options)


def test_other_devices_than_the_ranks_are_refused():
    with pytest.raises(ValueError, match="devices=2 and num_nodes=1; expected 1 in all"):
        fit(OnwardStrategy(), Simple, devices=2)


@pytest.mark.parametrize("settings", [{"parts": 4}, {"weight": "sum", "ranks": 2}])
def test_settings_that_would_cut_a_batch_are_refused(settings):
    with pytest.raises(ValueError, match="take no (parts|weight)=; expected `onward run --ranks N'"):
        OnwardStrategy(**settings)


def test_a_private_name_that_is_gone_is_named(monkeypatch):
    monkeypatch.delattr(pl.utilities.data, "_extract_batch_size")
    with pytest.raises(RuntimeError, match="has no utilities.data._extract_batch_size"):
        fit("onward", Simple)
