"""distilgpt2 with LoRA under the Trainer of Hugging Face.

    lora.py NOTES [tiny]    A step takes up to PATIENCE_S longer from the step in the file NOTES/hold on.
"""
import time

import peft
import torch
import transformers
from onward.transformers import Trainer

from common import NOTES, has, note, report

STEPS, PATIENCE_S = 32, 10


def is_held(step):
    try:
        return step >= int((NOTES / "hold").read_text() or 0)
    except FileNotFoundError:
        return False


class Pace(transformers.TrainerCallback):
    def on_step_end(self, args, state, control, **_):
        limit = time.monotonic() + PATIENCE_S
        note("steps", state.global_step)
        while is_held(state.global_step) and time.monotonic() < limit:
            time.sleep(0.1)


if has("tiny"):
    model = transformers.GPT2LMHeadModel(transformers.GPT2Config(
        vocab_size=500, n_positions=16, n_embd=128, n_layer=1, n_head=2, bos_token_id=0, eos_token_id=0))
else:
    model = transformers.AutoModelForCausalLM.from_pretrained("distilbert/distilgpt2")
model = peft.get_peft_model(model,
                            peft.LoraConfig(task_type="CAUSAL_LM", lora_dropout=0.1, fan_in_fan_out=True))
first_tokens = torch.randint(4 if has("tiny") else 400, (4 * STEPS, 1))  # A random model learns only a few.
data = [{"input_ids": each, "labels": each} for each in first_tokens + torch.arange(6)]
arguments = transformers.TrainingArguments(
    str(NOTES / "out"), max_steps=STEPS, per_device_train_batch_size=1, learning_rate=3e-3, logging_steps=8,
    save_strategy="no", disable_tqdm=True, report_to=[])
trainer = Trainer(model, arguments, train_dataset=data, callbacks=[Pace()], ranks=4)
trainer.train()
losses = [each["loss"] for each in trainer.state.log_history if "loss" in each]
report(model, reserved_mb=torch.cuda.max_memory_reserved() >> 20, gain=losses[0] - losses[-1])
