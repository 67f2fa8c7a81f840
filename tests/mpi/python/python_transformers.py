"""A tiny GPT-2 with dropout, padding and checkpoints. Usage: python_transformers.py FOLDER

FOLDER/result.txt gets all that must not depend on the workers and their losses.
Each step pauses for PAUSE_S, until a file matches the pattern PAUSE_UNTIL.
SHARDS may name what is sharded: model or optimizer.
"""
import glob
import hashlib
import os
import pathlib
import sys
import time

import torch
import transformers

from onward.transformers import Trainer

folder, pause_s = sys.argv[1], float(os.environ.get("PAUSE_S", 0))


class Pause(transformers.TrainerCallback):
    def on_step_end(self, *_, **__):
        if not glob.glob(os.environ.get("PAUSE_UNTIL", "")):
            time.sleep(pause_s)


rows = []
for start, length in zip(torch.randint(31, (220,)), torch.randint(3, 13, (220,))):
    mask = torch.arange(12) < length
    tokens = (1 + (start + torch.arange(12)) % 31) * mask
    rows.append({"input_ids": tokens, "attention_mask": mask.long(),
                 "labels": tokens.masked_fill(~mask, -100)})
model = transformers.GPT2LMHeadModel(transformers.GPT2Config(
    vocab_size=32, n_positions=12, n_embd=16, n_layer=1, n_head=2, bos_token_id=0, eos_token_id=0))
arguments = transformers.TrainingArguments(
    f"{folder}/saved", use_cpu=True, report_to="tensorboard", num_train_epochs=6, learning_rate=0.01,
    per_device_train_batch_size=3, gradient_accumulation_steps=2, warmup_steps=3, logging_steps=4,
    eval_strategy="steps", eval_steps=6, save_steps=6, save_total_limit=2, load_best_model_at_end=True,
    **({"fsdp": True, "eval_on_start": True} if os.environ.get("SHARDS") == "model" else {}))
settings = {"backend": os.environ["BACKEND"]} if "BACKEND" in os.environ else {}
settings["shard_optimizer"] = os.environ.get("SHARDS") == "optimizer"
trainer = Trainer(model, arguments, train_dataset=rows[:200], eval_dataset=rows[200:], callbacks=[Pause()],
                  ranks=4, onward_settings=settings)
trainer.train()
trainer.save_model(f"{folder}/final")
final_loss = trainer.evaluate()["eval_loss"]
if trainer.is_world_process_zero():
    from tensorboard.backend.event_processing.event_accumulator import EventAccumulator
    run, = os.listdir(f"{folder}/saved/runs")
    points = EventAccumulator(f"{folder}/saved/runs/{run}").Reload().Scalars("train/loss")
    history = [[line.get(name) for name in ("step", "epoch", "loss", "eval_loss", "train_loss")]
               for line in trainer.state.log_history]
    transformers.AutoModelForCausalLM.from_pretrained(f"{folder}/final")
    digest = hashlib.sha256(pathlib.Path(f"{folder}/final/model.safetensors").read_bytes())
    with open(f"{folder}/result.txt", "w") as result:
        print(trainer.state.global_step, "steps", digest.hexdigest(), final_loss, history,
              sorted(os.listdir(f"{folder}/saved")), sorted({(each.step, each.value) for each in points}),
              file=result)
