"""Fine-tunes distilgpt2 on the text of the GPL, as Debian ships it. Only Trainer and its ranks are onward's.

    onward run --hosts n0:1,n1:1,n2:1 -- python3 finetune_gpt2.py [OUTPUT_DIRECTORY]
"""
import hashlib
import pathlib
import sys

from transformers import AutoModelForCausalLM, AutoTokenizer, TrainingArguments

from onward.transformers import Trainer

NAME, LENGTH = "distilbert/distilgpt2", 64
folder = pathlib.Path(sys.argv[1] if len(sys.argv) > 1 else "gpl-gpt2")

text = " ".join(pathlib.Path("/usr/share/common-licenses/GPL-3").read_text().split())
tokens = AutoTokenizer.from_pretrained(NAME)(text, verbose=False)["input_ids"]
rows = [{"input_ids": tokens[at:at + LENGTH], "labels": tokens[at:at + LENGTH]}
        for at in range(0, len(tokens) - LENGTH, LENGTH)]
arguments = TrainingArguments(folder, max_steps=12, per_device_train_batch_size=1, learning_rate=1e-4,
                              logging_steps=4, eval_strategy="steps", eval_steps=12, eval_on_start=True,
                              per_device_eval_batch_size=1, save_strategy="no", disable_tqdm=True,
                              dataloader_pin_memory=False, report_to="none")
trainer = Trainer(AutoModelForCausalLM.from_pretrained(NAME), arguments, train_dataset=rows[:-9],
                  eval_dataset=rows[-9:], ranks=3)
trainer.train()
trainer.save_model()
if trainer.is_world_process_zero():
    print("weights", hashlib.sha256((folder / "model.safetensors").read_bytes()).hexdigest()[:12])
