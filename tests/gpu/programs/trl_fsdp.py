"""TRL loads a model by its name, for FSDP and ranks. The whole model must never be on one GPU.

    trl_fsdp.py NOTES
"""
import datasets
import tokenizers
import torch
import transformers
import trl

from common import NOTES, report, whole


class Trainer(trl.SFTTrainer):
    def compute_loss(self, model, inputs, **_):
        """TRL's own loss needs Triton, which the double lacks."""
        return model(**inputs).loss


folder = NOTES / "model"
transformers.set_seed(0)
saved = transformers.LlamaForCausalLM(transformers.LlamaConfig(
    vocab_size=32, hidden_size=32, intermediate_size=64, num_hidden_layers=3, num_attention_heads=2))
saved.save_pretrained(folder)
words = tokenizers.Tokenizer(tokenizers.models.WordLevel({"end": 0}, "end"))
trainer = Trainer(
    str(folder), trl.SFTConfig(str(NOTES / "out"), fsdp=True, max_steps=2, per_device_train_batch_size=2,
                               learning_rate=1e-5, bf16=False, save_strategy="no", report_to=[]),
    train_dataset=datasets.Dataset.from_dict({"input_ids": torch.randint(1, 32, (8, 6)).tolist()}),
    processing_class=transformers.PreTrainedTokenizerFast(tokenizer_object=words, eos_token="end"))
loaded_bytes = torch.cuda.max_memory_allocated()
trainer.train()
moved = max(float((whole(each) - saved.get_parameter(name)).abs().max())
            for name, each in trainer.model.named_parameters())
report(trainer.model, loaded_bytes=loaded_bytes, moved=moved)
