"""Trains a GPT-2 under FSDP2 on the bytes of the GPL, as Debian ships it. No worker ever has the whole model.

    onward run --hosts n0:1,n1:1,n2:1,n3:1 --task gpt2 -- python3 fsdp_gpt2.py [STEPS [LAYERS [WIDTH]]]
"""
import hashlib
import pathlib
import sys

import torch
from torch.distributed.fsdp import fully_shard
from transformers import GPT2Config, GPT2LMHeadModel

import onward

STEPS, LAYERS, WIDTH = [*map(int, sys.argv[1:]), *(100, 12, 768)[len(sys.argv) - 1:]]
LENGTH, ITEMS = 32, 8
text = torch.tensor(list(pathlib.Path("/usr/share/common-licenses/GPL-3").read_bytes()))


def initialize(model: torch.nn.Module) -> None:
    for name, parameter in model.named_parameters():
        if parameter.dim() > 1:
            parameter.normal_(0, 0.02)
        else:
            parameter.fill_(name.endswith("weight"))


task = onward.Task(parts=4, seed=0)
with torch.device("meta"):
    model = GPT2LMHeadModel(GPT2Config(vocab_size=256, n_positions=LENGTH, n_embd=WIDTH, n_layer=LAYERS,
                                       n_head=WIDTH // 64, bos_token_id=0, eos_token_id=0, use_cache=False))
for module in (*model.transformer.h, model):
    fully_shard(module, mesh=task.mesh)
optimizer = torch.optim.AdamW(model.parameters(), 3e-4)
task.initialize(model, initialize)
task.keep(model=model, optimizer=optimizer)

for _ in task.steps(range(STEPS)):
    batch = text[torch.randint(len(text) - LENGTH, (ITEMS, 1)) + torch.arange(LENGTH + 1)]
    for rows in task.split(batch):
        rows = rows.to(task.mesh.device_type)
        logits = model(rows[:, :-1]).logits
        loss = torch.nn.functional.cross_entropy(logits.flatten(0, 1), rows[:, 1:].flatten())
        loss.backward()
        task.metric("loss", loss)
    torch.nn.utils.clip_grad_norm_(model.parameters(), 1.0)
    optimizer.step()
    optimizer.zero_grad()

digest = hashlib.sha256()
for each in model.parameters():
    digest.update(each.full_tensor().cpu().numpy())
task.once(lambda: print("weights", digest.hexdigest()[:12]))
