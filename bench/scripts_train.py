"""The unchanged scripts of bench/scripts.py: scripts_train.py CASE [STEP].

Rank 0 prints the number and the time of each step. Behind STEP the last rank kills itself, once.
"""
import os
import signal
import sys
import time

import torch
import torch.distributed as dist

CASE, LAST = sys.argv[1], int(sys.argv[2])
RANK = int(os.environ["RANK"])
SLEEP_S = 0.1  # It stands for the work of a GPU.
SAVING_S = 30  # Both launchers get this time to finish the checkpoint before the kill.


def now_s():
    """After a restore, a script's time.time() leaves out the pause that is to be measured."""
    return time.clock_gettime(time.CLOCK_REALTIME)


def note(step):
    if RANK == 0:
        print("step", step, now_s(), flush=True)


def kill_once(step):
    if step == LAST + 1 and RANK == 1 and os.environ["TORCHELASTIC_RESTART_COUNT"] == "0":
        time.sleep(SAVING_S)
        print("kill", step, now_s(), flush=True)
        os.kill(os.getpid(), signal.SIGKILL)


def train_steadily():
    """Each step changes every weight's storage, and the ranks' weights differ. So a copy has to take all."""
    dist.init_process_group("gloo")
    count, numbers = {"1GB": (16, 1 << 24), "modules": (10_000, 4)}.get(CASE, (10, 1 << 18))
    model = torch.nn.Sequential(*(torch.nn.Embedding(numbers // 4, 4) for _ in range(count)))
    names = [f"images/{index:08}.jpg" for index in range(1_000_000 if CASE == "names" else 1)]
    corners = [each.data[0] for each in model.parameters()][:16]  # Tiny weights are copied in any case.
    bias = torch.nn.Parameter(torch.zeros(1))
    optimizer = torch.optim.SGD([bias], 0.1)
    for step in range(1, LAST + 1):
        time.sleep(SLEEP_S)
        (bias - len(names[step % len(names)])).square().sum().backward()
        dist.all_reduce(bias.grad)
        optimizer.step()
        optimizer.zero_grad()
        torch._foreach_add_(corners, RANK + 1)
        note(step)
    dist.destroy_process_group()  # PyTorch may abort at the exit otherwise.


def train_on_loader():
    dist.init_process_group("gloo")
    weights = torch.nn.Parameter(torch.zeros(4))
    optimizer = torch.optim.SGD([weights], 1e-3)
    for step, batch in enumerate(torch.utils.data.DataLoader(torch.randn(800_000, 4), 4, shuffle=True), 1):
        # A hundred updates keep the way to batch LAST short. A restart repeats the first, of one batch.
        if 100 <= step < LAST:
            continue
        kill_once(step)
        (batch @ weights - 1).square().mean().backward()
        dist.all_reduce(weights.grad)
        optimizer.step()
        optimizer.zero_grad()
        note(step)
        if step > LAST + 1:
            break


def train_with_trainer(saves):
    import transformers

    class Notes(transformers.TrainerCallback):
        def on_step_begin(self, args, state, control, **_):
            kill_once(state.global_step + 1)

        def on_step_end(self, args, state, control, **_):
            note(state.global_step)

    transformers.set_seed(0)
    model = transformers.AutoModelForCausalLM.from_pretrained("distilbert/distilgpt2")
    data = [{"input_ids": each, "labels": each} for each in torch.randint(50_000, (64, 32))]
    settings = transformers.TrainingArguments(
        "out", per_device_train_batch_size=1, max_steps=LAST + 1, save_strategy="steps" if saves else "no",
        save_steps=LAST, use_cpu=True, ddp_backend="gloo", report_to=[], disable_tqdm=True)
    resumes = saves and os.path.exists(f"out/checkpoint-{LAST}")
    transformers.Trainer(model, settings, train_dataset=data, callbacks=[Notes()]).train(resumes)


if CASE in ("trainer", "saving-trainer"):
    train_with_trainer(CASE == "saving-trainer")
elif CASE == "loader":
    train_on_loader()
else:
    train_steadily()
