"""With their settings for FSDP, both trainers give the numbers and files that they give without sharding."""
import contextlib
import functools
import types

import pytest
import test_lightning as lit
import test_transformers as hf

pl, tf, torch, nn = lit.pl, hf.tf, hf.torch, lit.nn
pytest.importorskip("torch", minversion="2.16")
fsdp, wrap = pytest.importorskip("torch.distributed.fsdp"), pytest.importorskip("torch.distributed.fsdp.wrap")
pytestmark = pytest.mark.filterwarnings("ignore")


def units(model):
    return [type(each).__name__.removeprefix("FSDP") for each in model.modules()
            if isinstance(each, fsdp.FSDPModule)]


def is_sharded(tensor):
    return hasattr(tensor, "cell")


@pytest.fixture(autouse=True)
def whole_in_results(monkeypatch):
    """train() and fit() flatten the weights for their results."""
    from onward.sharded.tensor import ShardedTensor
    monkeypatch.setattr(ShardedTensor, "flatten", lambda each: each.full_tensor().flatten(), raising=False)


@pytest.fixture
def as_newcomer(start, monkeypatch):
    """as_newcomer(program, step): the same result from that step on, with the shard of a checkpoint."""
    def check(program, step):
        script, states, shards = start().script, [], []
        go_on = script.next

        def save_and_go_on(*arguments):
            shards.append(bytearray(states[0].offer().shard_bytes))
            if shards[-1]:
                states[0].write(0, memoryview(shards[-1]))
            return go_on(*arguments)

        def read(shard_at, _count, row_bytes, rows, room):
            room[:] = shards[step][shard_at + rows.start * row_bytes:][:len(room)]

        script.next, script.keep_shards = save_and_go_on, lambda _handle, state: states.append(state)
        expected = program()
        file = contextlib.nullcontext(types.SimpleNamespace(read=read))
        monkeypatch.setattr("onward.checkpoint.ShardFile.open", lambda *_: file)
        start(arrival=script.states[step], is_stored=True)
        assert program() == expected
    return check


@pytest.mark.parametrize("is_zero", [False, True])
def test_newcomers(as_newcomer, tmp_path, is_zero):
    settings = {"shard_optimizer": is_zero}
    as_newcomer(lambda: hf.train(hf.shared.Trainer, tmp_path, lambda: hf.gpt(0.1), fsdp=not is_zero,
                                 max_steps=3, optim="adamw_torch",
                                 more=lambda: {"onward_settings": settings}), 2)
    policy = {} if is_zero else {"auto_wrap_policy": {nn.Linear}}
    as_newcomer(lambda: lit.fit(lit.OnwardStrategy(**settings, **policy), lit.Classifier, max_epochs=2,
                                accumulate_grad_batches=2), 4)


# ---- transformers --------------------------------------------------------------------------------
@pytest.fixture
def like_plain(start, tmp_path):
    """Returns the sharded trainer, after comparing it with that of transformers."""
    def check(sharded, kinds=(hf.shared.Trainer, tf.Trainer), tolerance=2e-5, settings=None, **options):
        made = []

        def make(*arguments, **named):
            made.append(kinds[0](*arguments, onward_settings=settings, **named))
            return made[0]

        start(losses=range(3, 200, 7))
        result = hf.train(make, tmp_path / "sharded", **sharded, **options)
        assert result == pytest.approx(hf.train(kinds[1], tmp_path / "plain", **options), abs=tolerance)
        return made[0]
    return check


def config(**named):
    return {"fsdp": True, "fsdp_config": named}


def test_accumulation_evaluation_and_the_best_model(like_plain, tmp_path):
    trainer = like_plain({"fsdp": "full_shard auto_wrap"}, gradient_accumulation_steps=3, eval_on_start=True,
                         eval_strategy="steps", eval_steps=2, save_strategy="steps", save_steps=2,
                         load_best_model_at_end=True, metric_for_best_model="loss", greater_is_better=True,
                         label_smoothing_factor=0.1, more=hf.accuracy)
    assert units(trainer.model) == ["GPT2LMHeadModel", "GPT2Block"]
    assert trainer.state.best_model_checkpoint.endswith("checkpoint-2") and trainer.state.global_step == 4
    trainer.save_model(tmp_path / "saved")
    loaded = tf.AutoModelForCausalLM.from_pretrained(tmp_path / "saved")
    assert loaded.lm_head.weight is loaded.transformer.wte.weight
    assert all(torch.equal(each, trainer.model.get_parameter(name).full_tensor())
               for name, each in loaded.named_parameters())


@pytest.mark.parametrize("sharded, settings", [(config(), None), ({}, {"shard_optimizer": True})])
def test_checkpoints_are_those_of_the_plain_trainer(like_plain, tmp_path, sharded, settings):
    options = {"optim": "adamw_torch", "adam_epsilon": 1e-3, "learning_rate": 0.01, "num_train_epochs": 1}
    like_plain(sharded, settings=settings, save_strategy="steps", save_steps=3, **options)
    sides = [torch.load(tmp_path / side / "checkpoint-3" / "optimizer.pt") for side in ("sharded", "plain")]
    torch.testing.assert_close(*(each["state"] for each in sides))
    trainer = like_plain(sharded, settings=settings, resume=str(tmp_path / "sharded" / "checkpoint-3"),
                         **options)
    assert all(is_sharded(each["exp_avg"]) for each in trainer.optimizer.state.values())


@pytest.mark.parametrize("sharded, options, expected", [
    (config(transformer_layer_cls_to_wrap="GPT2MLP", activation_checkpointing=True), {}, ["GPT2MLP"]),
    (config(min_num_params=250), {"gradient_checkpointing": True}, ["GPT2Attention", "Conv1D", "Conv1D"]),
    ({"fsdp": "shard_grad_op"}, {"bf16": True, "tolerance": 0.03}, ["GPT2Block"])])
def test_ways_to_wrap(like_plain, sharded, options, expected):
    assert units(like_plain(sharded, num_train_epochs=1, **options).model)[1:] == expected


def test_lora(like_plain, tmp_path):
    peft = pytest.importorskip("peft")
    lora = peft.LoraConfig(task_type="CAUSAL_LM", r=2, fan_in_fan_out=True)
    like_plain(config(), make=lambda: peft.get_peft_model(hf.gpt(), lora), learning_rate=3.0, max_steps=4,
               eval_strategy="steps", eval_steps=2, save_strategy="steps", save_steps=2,
               load_best_model_at_end=True, metric_for_best_model="loss", greater_is_better=True)
    torch.testing.assert_close(*(peft.load_peft_weights(str(tmp_path / side / "checkpoint-4"))
                                 for side in ("sharded", "plain")))


def test_a_second_stage_of_a_sharded_model(tmp_path):
    def stages(kind, **options):
        tf.set_seed(0)
        model = hf.gpt()
        return [hf.train(kind, tmp_path, lambda: model, max_steps=2, **options) for _ in range(2)][1]

    assert stages(hf.shared.Trainer, fsdp=True) == pytest.approx(stages(tf.Trainer), abs=2e-5)


def test_generation(like_plain):
    t5 = tf.T5Config(vocab_size=32, d_model=8, d_kv=4, d_ff=8, num_layers=1, num_heads=2, dropout_rate=0,
                     decoder_start_token_id=0)
    like_plain(config(), (hf.shared.Seq2SeqTrainer, tf.Seq2SeqTrainer), max_steps=2, eval_strategy="epoch",
               make=lambda: tf.T5ForConditionalGeneration(t5), arguments=tf.Seq2SeqTrainingArguments,
               predict_with_generate=True, generation_max_length=4,
               more=lambda: {"compute_metrics": lambda told: {"sum": int(told.predictions.sum())}})


def test_a_model_that_model_init_makes_on_the_meta_device(tmp_path):
    def make():
        with torch.device("meta"):
            return tf.LlamaForCausalLM(tf.LlamaConfig(vocab_size=32, hidden_size=8, intermediate_size=8,
                                                      num_hidden_layers=1, num_attention_heads=2))

    result = hf.train(hf.shared.Trainer, tmp_path, lambda: None, more=lambda: {"model_init": make}, fsdp=True)
    assert 3.3 < result[0, "loss"] < 3.6 and result[4, "loss"] < result[0, "loss"] - 0.05


def test_a_model_whose_weights_are_offloaded_is_refused(tmp_path):
    hf.gpt().save_pretrained(tmp_path)
    places = {"transformer.h": "disk", "lm_head": "cpu",
              **{f"transformer.{name}": "cpu" for name in ("wte", "wpe", "ln_f")}}
    model = tf.GPT2LMHeadModel.from_pretrained(tmp_path, device_map=places, offload_folder=tmp_path / "off")
    with pytest.raises(ValueError, match="FSDP would give them random values"):
        hf.train(hf.shared.Trainer, tmp_path, lambda: model, fsdp=True)


@pytest.mark.parametrize("options, message", [
    ({"fsdp": "full_shard offload"}, "not support fsdp with cpu_offload"),
    ({"fsdp": "hybrid_shard", "fsdp_config": {"version": 1}}, "not support fsdp with hybrid_shard"),
    (config(transformer_layer_cls_to_wrap=["Block"]), "names Block; expected a class of the model: GPT2LM")])
def test_refusals_of_the_trainer(tmp_path, options, message):
    with pytest.raises(ValueError, match=message):
        hf.train(hf.shared.Trainer, tmp_path, **options)


# ---- Lightning -----------------------------------------------------------------------------------
class Configured(lit.Simple):
    """As for ModelParallelStrategy."""

    def configure_model(self):
        if self.device_mesh is not None and not units(self):
            fsdp.fully_shard(self.net[0], mesh=self.device_mesh["data_parallel"])
            fsdp.fully_shard(self.net, mesh=self.device_mesh)

    def validation_step(self, batch):
        self.log("val_loss", lit.F.cross_entropy(self.net(batch[0]), batch[1]))

    test_step = validation_step


@pytest.mark.parametrize("make, settings, expected", [
    (lit.Classifier, {"auto_wrap_policy": {nn.Linear}, "activation_checkpointing_policy": {nn.Sequential}},
     ["Linear", "Linear"]),
    (lit.Classifier, {"auto_wrap_policy": functools.partial(wrap.size_based_auto_wrap_policy,
                                                            min_num_params=50),
                      "sharding_strategy": fsdp.ShardingStrategy.SHARD_GRAD_OP}, ["Linear"]),
    (Configured, {}, ["Sequential", "Linear"]), (lit.Classifier, {"shard_optimizer": True}, [])])
def test_lightning_with_clipping_accumulation_and_checkpoints(start, tmp_path, make, settings, expected):
    def fit(strategy, side, resumes=False):
        def after(trainer):
            module, best = trainer.lightning_module, trainer.checkpoint_callback.best_model_path
            if side == "sharded":
                assert units(module) == expected
                assert all(is_sharded(each) for state in trainer.optimizers[0].state.values()
                           for each in state.values() if each.dim())
            loaded = make.load_from_checkpoint(best).net[0].weight.sum().item()
            return {"loaded": loaded, **trainer.test(module, lit.loaders()[1], "best", verbose=False)[0]}

        saver = pl.callbacks.ModelCheckpoint(tmp_path / side, "{epoch}", "val_loss", save_top_k=-1,
                                             mode="max")
        other = tmp_path / ("plain" if side == "sharded" else "sharded")
        first = str(other / "epoch=0.ckpt") if resumes else None
        return lit.fit(strategy, make, lambda: (*lit.loaders(), None, first), after, callbacks=[saver],
                       enable_checkpointing=True, max_epochs=2, gradient_clip_val=0.3,
                       accumulate_grad_batches=2)

    for resumes in False, True:
        start(losses=range(3, 200, 7))
        assert fit(lit.OnwardStrategy(**settings), "sharded", resumes) \
            == pytest.approx(fit("auto", "plain", resumes), abs=2e-5)


def test_lightning_on_the_meta_device_with_mixed_precision():
    class Net(lit.Simple):
        def forward(self, x):
            return self.net(x)

    pl.seed_everything(0, verbose=False)
    strategy = lit.OnwardStrategy(auto_wrap_policy=wrap.ModuleWrapPolicy({nn.Tanh, nn.Linear}),
                                  mixed_precision=fsdp.MixedPrecision(torch.bfloat16))
    trainer = pl.Trainer(strategy=strategy, accelerator="cpu", max_epochs=9, logger=False,
                         enable_checkpointing=False, enable_progress_bar=False, gradient_clip_val=0.5,
                         gradient_clip_algorithm="value")
    with trainer.init_module(empty_init=True):
        module = Net()
    assert module.net[0].weight.is_meta
    trainer.fit(module, lit.loaders()[0])
    assert trainer.callback_metrics["train_loss_epoch"] < 0.6
    assert module(torch.zeros(1, 6)).dtype == torch.bfloat16


def test_refusals_of_the_strategy():
    for settings in {"sharding_strategy": "HYBRID_SHARD"}, {"cpu_offload": True}:
        with pytest.raises(ValueError, match="does not support " + next(iter(settings))):
            lit.OnwardStrategy(**settings)
    module = lit.Simple()
    module.automatic_optimization = False
    with pytest.raises(ValueError, match="manual optimization of a sharded module"):
        lit.fit(lit.OnwardStrategy(sharding_strategy="FULL_SHARD"), lambda: module)
