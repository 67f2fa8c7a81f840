"""steady.py as a PyTorch training with a DataLoader's process: the same arguments, and the same files."""
import hashlib
import os
import socket
import sys
import time

import onward
import torch


def note(suffix, text):
    with open(sys.argv[1] + suffix, "a", encoding="utf-8") as file:
        file.write(text + "\n")


task = onward.Task(parts=6, seed=0)
name = f"{socket.gethostname()} {os.getpid()}"
note(".notes", f"start {name}")
data = torch.utils.data.TensorDataset(torch.randn(120000, 4), torch.randn(120000, 1))
model = torch.nn.Sequential(torch.nn.Linear(4, 8), torch.nn.Dropout(0.1), torch.nn.Linear(8, 1))
optimizer = torch.optim.Adam(model.parameters())
state = {"steps": 0}
task.keep(model=model, optimizer=optimizer, state=state)
for batch in task.steps(torch.utils.data.DataLoader(data, batch_size=12, shuffle=True, num_workers=1)):
    for x, y in task.split(batch):
        torch.nn.functional.mse_loss(model(x), y).backward()
    optimizer.step()
    optimizer.zero_grad()
    state["steps"] += 1
    note(".notes", f"step {name} {state['steps']} {time.time()}")
    time.sleep(0 if sys.argv[2:] else 0.3)
    if task.once(lambda: os.path.exists(sys.argv[1] + ".end") or sys.argv[2:] == [str(state["steps"])]):
        break
bits = hashlib.sha256(b"".join(each.detach().numpy().tobytes() for each in model.parameters()))
task.once(lambda: note(".model", f"{state['steps']} {bits.hexdigest()}"))
