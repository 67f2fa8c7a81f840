"""An ordinary script. It reads $CUES/data in each step, and writes into the folder $CUES/models at its end.

With the file $CUES/hang it once waits for ever in step 12, and with $CUES/nan its loss is NaN in step 25.
It does not pass step 20 while $CUES/hold exists.
"""
import os
import time

import torch

CUES = os.environ["CUES"]
torch.manual_seed(0)
model = torch.nn.Linear(8, 1)
for step in range(40):
    if step == 12 and os.path.exists(f"{CUES}/hang"):
        os.remove(f"{CUES}/hang")
        os.read(os.pipe()[0], 1)
    while step == 20 and os.path.exists(f"{CUES}/hold"):
        time.sleep(0.1)
    with open(f"{CUES}/data") as data:
        x = torch.randn(4, 8) * float(data.read())
    loss = (model(x) - x.sum(1, keepdim=True)).square().mean()
    (loss * float("nan" if step == 25 and os.path.exists(f"{CUES}/nan") else 1)).backward()
    for weight in model.parameters():
        weight.data -= 0.01 * weight.grad
        weight.grad = None
    time.sleep(0.1)
    print("step", step, flush=True)
torch.save(model.state_dict(), f"{CUES}/models/final.pt")
print("result", model.weight.sum().item())
