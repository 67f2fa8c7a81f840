"""export_gpt2.py train: trains a small GPT-2 in bfloat16, which every worker holds whole.
export_gpt2.py RUN FOLDER TYPE: checks an export against its checkpoint, and prints the weights' digest.
"""
import hashlib
import sys

import torch
from transformers import AutoModelForCausalLM, GPT2Config, GPT2LMHeadModel

import onward


def print_digest(model):
    digest = hashlib.sha256()
    for each in model.parameters():
        digest.update(each.detach().view(torch.uint8).numpy())
    print("weights", digest.hexdigest()[:12])


def train():
    task = onward.Task(parts=2, seed=0)
    model = GPT2LMHeadModel(GPT2Config(vocab_size=256, n_positions=8, n_embd=64, n_layer=1, n_head=1,
                                       bos_token_id=0, eos_token_id=0)).to(torch.bfloat16)
    optimizer = torch.optim.AdamW(model.parameters(), 1e-2)
    task.keep(gpt=model, optimizer=optimizer)
    for _ in task.steps(range(2)):
        for rows in task.split(torch.randint(256, (4, 8))):
            model(rows, labels=rows).loss.backward()
        optimizer.step()
        optimizer.zero_grad()
    task.once(lambda: print_digest(model))


def check(run, folder, kind):
    model, faults = AutoModelForCausalLM.from_pretrained(folder, dtype="auto", output_loading_info=True)
    assert not any(faults.values()), faults
    assert model.dtype == getattr(torch, kind) and model.lm_head.weight is model.transformer.wte.weight
    state = onward.load(run)
    name = "gpt" if "gpt" in state else "model"
    assert all(torch.equal(each, state[name][key]) for key, each in model.state_dict().items())
    one = onward.load(run, keys=[f"{name}/transformer.ln_f.bias"])
    assert list(one) == [name] and list(one[name]) == ["transformer.ln_f.bias"]
    assert torch.equal(one[name]["transformer.ln_f.bias"], model.transformer.ln_f.bias)
    model.load_state_dict(state[name])
    print_digest(model)


if sys.argv[1] == "train":
    train()
else:
    check(*sys.argv[1:])
