"""Ordinary scripts on GPUs, with habits that onward has to follow: habits.py NOTES HABIT [dies]

graph       replays forward, backward and the update from one CUDA graph, as in PyTorch's manual
lazy_graph  captures that graph in the loop, after three steps
numbered    names its GPU in each call, and never makes it the current one
lstm        has dropout between the layers of an LSTM, whose random state is cuDNN's
reseeded    the same, and seeds the generators behind every fourth step
downloads   fetches numbers with non_blocking=True, also in a second stream, and reads them at the end
"""
import torch
from torch import nn

from common import double, has, pace, report


class Recurrent(nn.LSTM):
    def forward(self, x):
        return super().forward(x)[0]


device = torch.device("cuda", 1 if has("numbered") else 0)
torch.manual_seed(0)
model = nn.Sequential(nn.Linear(16, 300), nn.Dropout(0.1 * has("numbered")), nn.Linear(300, 300),
                      nn.Linear(300, 4))
if has("lstm") or has("reseeded"):
    if double:
        double.enable_cudnn()
    model = nn.Sequential(Recurrent(16, 16, 3, dropout=0.5), nn.Dropout(0.1), nn.Linear(16, 4))
model.to(device)
optimizer = torch.optim.SGD(model.parameters(), 0.01, 0.9)
x = torch.ones(8, 16, device=device)


def compute():
    optimizer.zero_grad()
    loss = (model(x) - x[:, :4]).square().mean()
    loss.backward()
    optimizer.step()
    return loss.detach()


class Graphed:
    def __init__(self, warm_steps):
        self.warm_steps, self.graph, self.loss = warm_steps, None, None

    def capture(self):
        self.graph = torch.cuda.CUDAGraph()
        with torch.cuda.graph(self.graph):
            self.loss = compute()

    def __call__(self):
        if self.warm_steps:
            self.warm_steps -= 1
            return compute()
        if self.graph is None:
            self.capture()
        self.graph.replay()
        return self.loss


train = Graphed(3 * has("lazy_graph")) if has("graph") or has("lazy_graph") else compute
if has("graph"):
    for _ in range(3):
        compute()
    train.capture()
total, fetched, side = 0.0, [], torch.cuda.Stream() if has("downloads") else None


def fetch_late(tensor):
    if double:
        double.stall(0.05)
    else:
        torch.cuda._sleep(10 ** 8)
    return tensor.to("cpu", non_blocking=True)


for step in range(50):
    x.copy_(torch.randn(8, 16))
    total += train().item()
    if has("reseeded") and step % 4 == 3:
        torch.manual_seed(step)
    pace(step)
    if side:
        norm = model[0].weight.detach().abs().sum().reshape(1)
        fetched.append(fetch_late(norm))
        side.wait_stream(torch.cuda.current_stream())
        with torch.cuda.stream(side):
            fetched.append(fetch_late(norm).numpy())
        norm.record_stream(side)
if side:
    torch.cuda.synchronize()
    total += sum(each.item() for each in fetched)
report(model, total=total, contexts=double.counts()["contexts"] if double else 0)
