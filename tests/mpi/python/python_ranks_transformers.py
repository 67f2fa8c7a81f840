"""The cases of python_ranks.py for transformers, TRL and sentence-transformers. FSDP=yes shards the model."""
import copy
import inspect
import os
import random
import textwrap

import datasets
import tokenizers
import torch
import transformers

WORDS = ["<pad>", "<eos>", "<unk>", *(f"w{i}" for i in range(21))]


def tokenizer():
    core = tokenizers.Tokenizer(tokenizers.models.WordLevel({w: i for i, w in enumerate(WORDS)}, "<unk>"))
    core.pre_tokenizer = tokenizers.pre_tokenizers.WhitespaceSplit()
    return transformers.PreTrainedTokenizerFast(tokenizer_object=core, pad_token="<pad>", eos_token="<eos>")


def tokens(seed, length=None):
    draw = random.Random(seed)
    return [draw.randrange(5, len(WORDS)) for _ in range(length or draw.randint(3, 9))]


def texts(*columns, count=20):
    return datasets.Dataset.from_list([{name: "".join(f" {WORDS[each]}" for each in tokens(f"{name}{row}"))
                                        for name in columns} for row in range(count)])


def model(kind=transformers.LlamaForCausalLM, **more):
    torch.manual_seed(1)
    return kind(kind.config_class(
        vocab_size=len(WORDS), hidden_size=8, intermediate_size=8, num_hidden_layers=1, num_attention_heads=2,
        pad_token_id=0, eos_token_id=1, bos_token_id=None, initializer_range=0.3, **more))


def settings(folder, kind=transformers.TrainingArguments, **more):
    return kind(folder, **{
        "per_device_train_batch_size": 2, "per_device_eval_batch_size": 2, "max_steps": 4, "optim": "sgd",
        "learning_rate": 0.1, "logging_steps": 2, "save_strategy": "no", "report_to": [], "use_cpu": True,
        "bf16": False, "disable_tqdm": True, **({"fsdp": True} if "FSDP" in os.environ else {}), **more})


def weights(module):
    return torch.cat([(each.full_tensor() if hasattr(each, "full_tensor") else each).flatten().double()
                      for each in module.state_dict().values()])


def train(trainer):
    trainer.remove_callback(transformers.PrinterCallback)
    before = weights(trainer.model)
    trainer.train()
    if trainer.eval_dataset:
        trainer.evaluate()
    return (weights(trainer.model) - before).tolist(), {
        f"{name} {number}": value for number, line in enumerate(trainer.state.log_history)
        for name, value in line.items() if not name.endswith(("time", "second"))}


def causal(folder):
    """Uneven tokens, a short last step, a schedule over epochs, an evaluation, and the best checkpoint."""
    rows = [{"input_ids": tokens(i)} for i in range(17)]
    trainer = transformers.Trainer(
        model(), settings(folder, max_steps=-1, num_train_epochs=2, gradient_accumulation_steps=2,
                          eval_strategy="epoch", save_strategy="epoch", load_best_model_at_end=True,
                          include_num_input_tokens_seen="all", include_for_metrics=["inputs"]),
        transformers.DataCollatorForLanguageModeling(tokenizer(), mlm=False), rows, rows[:9],
        preprocess_logits_for_metrics=lambda logits, _labels: logits.argmax(-1),
        compute_metrics=lambda told: {"sum": told.predictions[told.inputs > 0].sum(), "n": len(told.inputs)})
    result = train(trainer)
    if "FSDP" in os.environ or trainer.accelerator.is_main_process:
        trainer.save_model(f"{folder}/final")
    trainer.accelerator.wait_for_everyone()
    assert os.path.exists(f"{folder}/final/model.safetensors")
    return result


def stream(folder):
    rows = datasets.Dataset.from_list([dict.fromkeys(("input_ids", "labels"), tokens(i, 5))
                                       for i in range(14)]).to_iterable_dataset(2)
    return train(transformers.Trainer(model(), settings(folder), eval_dataset=rows,
                                      train_dataset=rows.shuffle(seed=1, buffer_size=5)))


def rewrite(name):
    """As axolotl patches the Trainer: by the source of a method."""
    names = dict(vars(transformers.trainer))
    exec(textwrap.dedent(inspect.getsource(getattr(transformers.Trainer, name))), names)
    setattr(transformers.Trainer, name, names[name])


rewrite("_maybe_log_save_evaluate")


def distilled(folder):
    """The trainer has a counter, a mean of each rank, and a teacher."""
    class Distilling(transformers.Trainer):
        batches, mean = 0, 0.0

        def compute_loss(self, model, inputs, **_):
            for slow, fast in zip(self.teacher.parameters(), model.parameters()):
                slow.data.lerp_(fast.data, 0.3)
            logits = model(**inputs).logits
            self.batches, self.mean = self.batches + 1, self.mean / 2 + logits.mean().item()
            return (logits * self.batches - self.teacher(**inputs).logits - self.mean).square().mean()

    trainer = Distilling(model(), settings(folder, gradient_accumulation_steps=2, dataloader_num_workers=1),
                         train_dataset=[{"input_ids": tokens(i, 5)} for i in range(50)])
    trainer.teacher = copy.deepcopy(trainer.model).requires_grad_(False)
    return train(trainer)


def vision(folder):
    def collate(numbers):
        ids = torch.tensor([[4, 3, *tokens(each, 5)] for each in numbers])
        return {"input_ids": ids, "labels": ids.masked_fill(ids < 5, -100),
                "pixel_values": torch.cat([(torch.arange(96.0) * n).sin().view(4, 24) for n in numbers]),
                "mm_token_type_ids": (ids == 3).int(), "image_grid_thw": torch.tensor([[1, 2, 2]] * len(ids))}

    torch.manual_seed(1)
    config = transformers.Qwen2VLConfig(
        image_token_id=3, vision_start_token_id=4, video_token_id=2,
        text_config=dict(vocab_size=24, hidden_size=16, intermediate_size=8, num_hidden_layers=1,
                         num_attention_heads=2, num_key_value_heads=2, bos_token_id=None, eos_token_id=1,
                         rope_parameters=dict(rope_type="default", rope_theta=1e4, mrope_section=[2, 1, 1])),
        vision_config=dict(depth=1, embed_dim=8, hidden_size=16, num_heads=2, patch_size=2))
    return train(transformers.Trainer(transformers.Qwen2VLForConditionalGeneration(config),
                                      settings(folder, remove_unused_columns=False), collate, range(20)))


def of_trl(name, folder, rows, **parts):
    import trl
    args = settings(folder, getattr(trl, f"{name}Config"), gradient_accumulation_steps=2)
    return train(getattr(trl, f"{name}Trainer")(args=args, processing_class=tokenizer(), train_dataset=rows,
                                                eval_dataset=rows.select(range(9)), **parts))


def sft(folder):
    return of_trl("SFT", folder, texts("text"), model=model())


def dpo(folder):
    return of_trl("DPO", folder, texts("prompt", "chosen", "rejected"), model=model(), ref_model=model())


def reward(folder):
    return of_trl("Reward", folder, texts("chosen", "rejected"),
                  model=model(transformers.LlamaForSequenceClassification, num_labels=1))


def grpo(folder):
    """A prompt's answers lie on several ranks, and last for two steps. A seed makes them torchrun's."""
    import trl

    class Seeded(trl.GRPOTrainer):
        def training_step(self, *arguments):
            torch.manual_seed(100 * self.state.global_step + self.accelerator.process_index)
            return super().training_step(*arguments)

    def ones(completions, **_):
        return [float(each.count("1")) for each in completions]

    args = settings(folder, trl.GRPOConfig, num_generations=3, max_completion_length=4,
                    steps_per_generation=2)
    return train(Seeded(model(), ones, args, texts("prompt"), processing_class=tokenizer()))


def sentences(folder):
    """The negatives of all ranks, with their gradients."""
    import sentence_transformers as st
    model(transformers.BertModel, hidden_dropout_prob=0.0, attention_probs_dropout_prob=0.0,
          max_position_embeddings=16).save_pretrained(f"{folder}/first")
    if torch.distributed.get_rank() == 0:
        tokenizer().save_pretrained(f"{folder}/first")
    torch.distributed.barrier()
    encoder = st.SentenceTransformer(f"{folder}/first", device="cpu", local_files_only=True)
    loss = st.sentence_transformer.losses.MultipleNegativesRankingLoss(encoder, gather_across_devices=True)
    args = settings(folder, st.SentenceTransformerTrainingArguments, batch_sampler="no_duplicates")
    rows = texts("anchor", "positive")
    return train(st.SentenceTransformerTrainer(encoder, args, rows, rows.select(range(12)), loss))


CASES = {each.__name__: each
         for each in (causal, stream, distilled, vision, sft, dpo, reward, grpo, sentences)}
