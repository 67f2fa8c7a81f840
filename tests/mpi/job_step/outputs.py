"""A training that prints its steps, and obeys the cues a.stop and a.crash of outputs.c."""
import os
import time

import torch

STEPS = 300


def on_cue(cue, command):
    os.system(f'! rm "$CUES/{cue}" 2>/dev/null || {command}')


torch.manual_seed(0)
model = torch.nn.Linear(1, 1)
for step in range(STEPS):
    model.zero_grad()
    model(torch.ones(1)).square().backward()
    for weight in model.parameters():  # An optimizer would import for seconds.
        weight.data -= 0.01 * weight.grad
    print("line", step, model.bias.item(), flush=True)
    if step == 5:
        on_cue("a.stop", 'kill "$(cat "$CUES/launcher" 2>/dev/null || echo "$SLURM_TASK_PID")"')
    if step == STEPS - 2:
        on_cue("a.crash", 'pkill -KILL -s "$SLURM_TASK_PID"')
    if os.environ.get("SLURM_RESTART_COUNT") == "0":
        time.sleep(0.2)  # The stop must come before the end.
