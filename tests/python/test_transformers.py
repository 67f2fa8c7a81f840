"""onward's Trainer gives what that of transformers gives, also after losses and on a newcomer."""
import importlib
import os
import pathlib
import runpy

import pytest

from onward._ranks.world import world

tf, torch = pytest.importorskip("transformers"), pytest.importorskip("torch")
pytest.importorskip("accelerate")
shared = importlib.import_module("onward.transformers")
pytestmark = pytest.mark.filterwarnings("ignore")


def sentences(count, seed=0):
    generator = torch.Generator().manual_seed(seed)
    for _ in range(count):
        start, length = (int(torch.randint(*ends, (), generator=generator)) for ends in ((0, 30), (2, 9)))
        mask = torch.arange(8) < length
        tokens = (1 + (start + torch.arange(8)) % 31) * mask
        yield {"input_ids": tokens, "attention_mask": mask.long(), "labels": tokens.masked_fill(~mask, -100)}


def gpt(dropout=0.0):
    return tf.GPT2LMHeadModel(tf.GPT2Config(vocab_size=32, n_positions=8, n_embd=8, n_layer=1, n_head=2,
                                            bos_token_id=0, eos_token_id=0, resid_pdrop=dropout,
                                            embd_pdrop=dropout, attn_pdrop=dropout))


def bert(kind):
    return kind(tf.BertConfig(vocab_size=32, hidden_size=8, num_hidden_layers=1, num_attention_heads=2,
                              intermediate_size=8, hidden_dropout_prob=0, attention_probs_dropout_prob=0))


def train(kind, folder, make=gpt, data=None, more=dict, resume=None, arguments=tf.TrainingArguments,
          **options):
    """Returns the weights and the log. Adam would magnify the rounding of gradients that are zero."""
    tf.set_seed(0)
    world.size = 0  # The Trainer of transformers must not see the ranks of an earlier training.
    options = {"use_cpu": True, "report_to": "none", "disable_tqdm": True, "num_train_epochs": 2,
               "learning_rate": 0.3, "per_device_train_batch_size": 5, "per_device_eval_batch_size": 3,
               "logging_steps": 2, "save_strategy": "no", "optim": "sgd", "warmup_steps": 2, **options}
    data = list(sentences(23)) if data is None else data
    trainer = kind(make(), arguments(str(folder), **options), train_dataset=data,
                   eval_dataset=data[:14] if isinstance(data, list) else None, **more())
    trainer.train(resume)
    result = {"steps": trainer.state.global_step, "flos": trainer.state.total_flos}
    result.update({(i, name): value for i, line in enumerate(trainer.state.log_history)
                   for name, value in line.items() if not name.endswith(("time", "per_second"))})
    for name, each in trainer.model.named_parameters():
        result.update({(name, i): number for i, number in enumerate(each.flatten().tolist())})
    return result


@pytest.fixture
def same(alike, tmp_path):
    def check(kinds=(shared.Trainer, tf.Trainer), tolerance=2e-5, **options):
        result = alike(lambda _task: train(kinds[0], tmp_path / "shared", **options))
        assert result == pytest.approx(train(kinds[1], tmp_path / "alone", **options), abs=tolerance)
        return result
    return check


def accuracy():
    return {"compute_metrics": lambda told: {"right": int((told.predictions == told.label_ids).sum()),
                                             "rows": len(told.predictions)},
            "preprocess_logits_for_metrics": lambda logits, _labels: logits.argmax(-1)}


def test_padded_labels_accumulation_and_evaluation(same):
    result = same(gradient_accumulation_steps=2, eval_strategy="steps", eval_steps=2, eval_on_start=True,
                  more=accuracy, include_num_input_tokens_seen="all")
    assert result["steps"] == 6 and result[0, "eval_rows"] == 14


def test_dropout_keeps_its_bits(alike, tmp_path):
    assert alike(lambda _task: train(shared.Trainer, tmp_path, lambda: gpt(0.2), optim="adamw_torch",
                                     dataloader_num_workers=1, per_device_train_batch_size=3,
                                     more=lambda: {"ranks": 4}))["steps"] == 4


def test_saving_early_stopping_and_the_best_model(same, tmp_path):
    class Counter(tf.TrainerCallback):
        def __init__(self):
            self.steps = []

        def on_step_end(self, args, state, control, **_):
            self.steps.append(state.global_step)
            control.should_log |= len(self.steps) == 3

    result = same(eval_strategy="steps", eval_steps=2, save_strategy="steps", save_steps=2,
                  num_train_epochs=9, load_best_model_at_end=True,
                  more=lambda: {"callbacks": [tf.EarlyStoppingCallback(2, 10.0), Counter()]})
    assert result["steps"] == 6
    files = [sorted(os.path.relpath(os.path.join(path, name), tmp_path / side)
                    for path, _, names in os.walk(tmp_path / side) for name in names)
             for side in ("shared", "alone")]
    assert files[0] == files[1] and "checkpoint-6/model.safetensors" in files[0]


def test_a_checkpoint_of_the_trainer_is_resumed(same, tmp_path):
    train(tf.Trainer, tmp_path / "first", save_strategy="steps", save_steps=3)
    assert same(resume=str(tmp_path / "first" / "checkpoint-3"))["steps"] == 10


@pytest.mark.parametrize("stop, short, long", [
    (3, {"num_train_epochs": 2}, {"num_train_epochs": 3}),
    (None, {"num_train_epochs": 1}, {"num_train_epochs": 2}),
    (None, {"max_steps": 4}, {"max_steps": 7}), (None, {"max_steps": 4}, {"max_steps": 4})])
def test_a_stopped_or_complete_task_trains_longer(start, reopen, tmp_path, stop, short, long):
    def run(**options):
        result = train(shared.Trainer, tmp_path, lr_scheduler_type="constant", eval_strategy="epoch",
                       **options)
        return {key: each for key, each in result.items() if "train_loss" not in key}

    start()
    expected, first = run(**long), start()
    run(**short)
    reopen(first, stop)
    assert run(**long) == expected


def test_a_resume_takes_a_new_rate(start, reopen, tmp_path):
    first = start()
    train(shared.Trainer, tmp_path)
    reopen(first, 3)
    result = train(shared.Trainer, tmp_path, learning_rate=0.03)
    assert result[2, "learning_rate"] == pytest.approx(0.03 * 5 / 8)


def test_a_loss_that_is_a_mean_over_masked_tokens(same):
    same(make=lambda: bert(tf.BertForMaskedLM), gradient_accumulation_steps=2)


def test_a_subclass_with_its_own_loss(same):
    def subclass(base):
        class Own(base):
            def compute_loss(self, model, inputs, return_outputs=False, num_items_in_batch=None):
                labels = inputs.pop("labels")
                return torch.nn.functional.cross_entropy(model(**inputs).logits, labels, label_smoothing=0.1)
        return Own

    data = [{**each, "labels": each["input_ids"][0] % 2} for each in sentences(23)]
    same((subclass(shared.Trainer), subclass(tf.Trainer)), data=data,
         make=lambda: bert(tf.BertForSequenceClassification))


def test_a_streamed_dataset(same):
    datasets = pytest.importorskip("datasets")
    rows = [{name: value.tolist() for name, value in each.items()} for each in sentences(20)]
    stream = datasets.Dataset.from_list(rows).to_iterable_dataset(2).shuffle(seed=1, buffer_size=7)
    assert same(data=stream, max_steps=5, gradient_accumulation_steps=2)["steps"] == 5


def test_lora_with_activation_checkpointing(same):
    peft = pytest.importorskip("peft")

    def make():
        model = peft.get_peft_model(gpt(), peft.LoraConfig(task_type="CAUSAL_LM", r=2, fan_in_fan_out=True))
        model.gradient_checkpointing_enable({"use_reentrant": False})
        return model

    same(make=make, learning_rate=3.0)


def test_bfloat16(same, monkeypatch):
    monkeypatch.setenv("ACCELERATE_MIXED_PRECISION", "no")  # transformers 4 sets it for the whole process.
    same(bf16=True, tolerance=0.02)


def test_generation_with_the_trainer_for_sequences(same):
    def make():
        return tf.T5ForConditionalGeneration(tf.T5Config(
            vocab_size=32, d_model=8, d_kv=4, d_ff=8, num_layers=1, num_heads=2, dropout_rate=0,
            decoder_start_token_id=0))

    same((shared.Seq2SeqTrainer, tf.Seq2SeqTrainer), make=make, arguments=tf.Seq2SeqTrainingArguments,
         num_train_epochs=1, eval_strategy="epoch", predict_with_generate=True, generation_max_length=4,
         more=lambda: {"compute_metrics": lambda told: {"sum": int(told.predictions.sum())}})


def test_refusals(tmp_path, monkeypatch):
    with pytest.raises(ValueError, match="does not support auto_find_batch_size"):
        train(shared.Trainer, tmp_path, auto_find_batch_size=True)
    with pytest.raises(ValueError, match="take no parts="):
        train(shared.Trainer, tmp_path, more=lambda: {"parts": 4})
    monkeypatch.setitem(shared.private.NAMES, "Trainer", "_renamed")
    with pytest.raises(RuntimeError, match="has no Trainer._renamed"):
        train(shared.Trainer, tmp_path)


def test_a_newcomer_gets_a_counter_and_a_weight_outside_of_the_model(alike, tmp_path):
    rows = list(torch.randn(16, 5, 2, generator=torch.Generator().manual_seed(0)))

    def program(base):
        class Own(base):
            batches = 0

            def compute_loss(self, model, inputs, **_):
                self.batches += 1
                model(inputs["x"])
                return (self.outputs.pop() * self.batches + loose).square().mean()

        torch.manual_seed(0)
        world.size = 0
        model, loose = torch.nn.Linear(2, 2), torch.nn.Parameter(torch.ones(2))
        args = tf.TrainingArguments(str(tmp_path), use_cpu=True, report_to="none", max_steps=3,
                                    save_strategy="no", remove_unused_columns=False, max_grad_norm=0)
        trainer = Own(model, args, lambda some: {"x": torch.stack(some)}, rows,
                      optimizers=(torch.optim.SGD([*model.parameters(), loose], 0.01), None))
        trainer.outputs = outputs = []
        model.register_forward_hook(lambda _module, _inputs, output: outputs.append(output))
        trainer.train()
        return [*model.weight.flatten().tolist(), *loose.tolist()]

    assert alike(lambda _task: program(shared.Trainer)) == pytest.approx(program(tf.Trainer), abs=1e-6)


def test_the_example_for_accelerate(alike):
    example = runpy.run_path(str(pathlib.Path(__file__).parents[2] / "examples" / "accelerate_loop.py"))
    accuracy = alike(lambda task: example["train"](task, epochs=2), steps=[1, 13])
    assert 0.85 < accuracy <= 1
