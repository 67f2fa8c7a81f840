"""A loop whose workers die, or fall silent, in the calls of their process group. Prints a hash of all steps.

    python_group.py NOTES BACKEND STEPS [FAULT ...]

The loop runs for STEPS steps at least, and until each FAULT has happened among three workers, one after the
other. A fault is SIGNAL:WHO:WHEN:CALL. Each process notes the steps that it begins in the file NOTES.
If NOTES.unplug exists, the first newcomer has no network for gloo.
"""
import hashlib
import os
import signal
import sys
import time

import torch
from torch import nn

import onward
from onward._torch import store, transfer, tree_sum
from onward._sums import group_sum

NOTES, BACKEND, STEPS, FAULTS = sys.argv[1], sys.argv[2], int(sys.argv[3]), sys.argv[4:]
group_sum.BUCKET_BYTES["cpu"] = 8000
has_stepped = False


def note(text):
    with open(NOTES, "a", encoding="utf-8") as file:
        file.write(f"{text} {os.getpid()}\n")


def next_fault():
    return next((i for i in range(len(FAULTS)) if not os.path.exists(f"{NOTES}.{i}")), None)


def strike(when, call, rank):
    number = next_fault()
    if number is None or task.runtime.role.size < 3 or has_stepped and task.step < 2:
        return
    name, who, place = FAULTS[number].split(":", 2)
    is_new = task.runtime.is_joining
    is_meant = is_new if who == "new" else not is_new and (who == "old" or int(who) == rank)
    lineup = f"{NOTES}.lineup.{task.runtime.incarnation}.{task.runtime.role.epoch}"  # one fault in each
    if is_meant and place == f"{when}:{call}":
        try:
            os.close(os.open(lineup, os.O_CREAT | os.O_EXCL))
            os.close(os.open(f"{NOTES}.{number}", os.O_CREAT | os.O_EXCL))
        except FileExistsError:
            return
        os.kill(os.getpid(), getattr(signal, f"SIG{name}"))


def watch(owner, call):
    def watched(self, *arguments):
        strike("before", call, task.runtime.role.rank)
        result = inner(self, *arguments)
        strike("after", call, task.runtime.role.rank)
        return result

    inner = getattr(owner, call)
    setattr(owner, call, watched)


watch(tree_sum.TreeSum, "_scatter")
watch(tree_sum.TreeSum, "_gather")
watch(transfer.Transfer, "call")
watch(store.Store, "set")
watch(group_sum.GroupSum, "end_share")
watch(group_sum.GroupSum, "end")


class Net(nn.Module):
    def __init__(self):
        super().__init__()
        self.words, self.rare = nn.Embedding(50, 24, sparse=True), nn.Linear(24, 24)
        self.layers = nn.Sequential(nn.Linear(24, 70), nn.BatchNorm1d(70), nn.Dropout(0.2), nn.Tanh(),
                                    nn.Linear(70, 70), nn.Tanh(), nn.Linear(70, 5))
        self.outside = nn.Parameter(torch.ones(5))  # of the optimizers

    def forward(self, words):
        x = self.words(words)
        return self.layers(self.rare(x) if words[0] % 7 == 0 else x) * self.outside


note("start")
if os.path.exists(NOTES + ".unplug") and next_fault() != 0:
    os.remove(NOTES + ".unplug")
    os.environ["GLOO_SOCKET_IFNAME"] = "missing0"
task = onward.Task(parts=7, seed=1, backend=BACKEND)
model = Net()
dense = torch.optim.AdamW([*model.layers.parameters(), *model.rare.parameters()])
sparse = torch.optim.SGD(model.words.parameters(), lr=0.1)
scaler = torch.amp.GradScaler("cpu", 2.0 ** 126, growth_interval=9) if hasattr(torch.amp, "GradScaler") else \
    torch.cuda.amp.GradScaler(enabled=False)
seen = ""
task.keep(model=model, dense=dense, sparse=sparse, scaler=scaler, seen=seen)
for _ in task.epochs(10 ** 6):
    for step in task.steps(range(10)):
        note(f"step {task.step}")
        has_stepped = True
        # task.workers is that of the newest round, so a worker that dies behind it is missed until the next.
        began_whole = next_fault() is None and task.workers == 3
        batch = torch.randint(50, (23,))
        for words in task.split(batch):
            loss = nn.functional.cross_entropy(model(words), words % 5)
            scaler.scale(loss).backward()
            task.metric("loss", loss)
            if step == 6 and words[1] % 2:
                task.skip()
        if step % 2 and not task.skipped:  # A newcomer may get gradients that are being accumulated.
            for optimizer in (dense, sparse):
                scaler.step(optimizer)
            scaler.update()
            model.zero_grad(set_to_none=True)
        numbers = b"".join(each.numpy().tobytes() for each in model.state_dict().values())
        seen = hashlib.sha256(repr((seen, task.means)).encode() + numbers).hexdigest()[:16]
        if FAULTS and task.workers < 3:
            time.sleep(0.3)  # Each step is done again for the comparison.
    if task.step + 1 >= STEPS and task.once(lambda: not FAULTS or began_whole and task.workers == 3):
        break
assert all(each.isfinite().all() for each in model.parameters())
task.once(lambda: print(task.step + 1, seen))
