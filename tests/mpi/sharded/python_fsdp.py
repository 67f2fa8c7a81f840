"""A sharded model whose workers die at chosen points. Prints the number of steps, and a hash of them all.

    python_fsdp.py NOTES FEATURES STEPS [FAULT ...]

FEATURES are words with commas between them; see has(). The loop runs for STEPS steps at least, and until each
FAULT has happened, one after the other, among all workers. A fault is RANK:WHEN:PLACE, where the place is a
word of a collective call's name, or transfer, or optimizer. With a leading + it strikes during the recovery
from the one before. The loop does not end while NOTES.hold exists. Each process notes its start and the
steps that it begins in the file NOTES.
"""
import ctypes
import hashlib
import os
import resource
import signal
import sys
import time

import torch
from torch import nn
from torch.distributed.fsdp import MixedPrecisionPolicy, fully_shard
from torch.utils.checkpoint import checkpoint

import onward
from onward._runtime.free_memory import read_field
from onward._torch import transfer
from onward.sharded import collectives

NOTES, FEATURES, STEPS, FAULTS = sys.argv[1], sys.argv[2].split(","), int(sys.argv[3]), sys.argv[4:]
WORKERS, WORDS = int(os.environ.get("FSDP_WORKERS", "3")), 37
STARTED_S = time.time()  # A host that boots again gives the same process IDs again.
has = FEATURES.__contains__
transfer.CALL_BYTES = transfer.CALL_BYTES if has("large") else 9000


def note(text):
    with open(NOTES, "a", encoding="utf-8") as file:
        file.write(f"{text} {os.uname().nodename} {os.getpid()} {STARTED_S}\n")


def next_fault():
    return next((i for i in range(len(FAULTS)) if not os.path.exists(f"{NOTES}.{i}")), None)


def strike(when, place):
    number, state = next_fault(), task.step_loop.sharded
    if number is None:
        return
    who, wanted_when, word = FAULTS[number].lstrip("+").split(":")
    is_whole = task.runtime.role.size == WORKERS == state.cut.size and state.collectives.is_intact
    is_ripe = task.runtime.role.size < WORKERS if FAULTS[number][0] == "+" else \
        task.runtime.role.size == WORKERS if word == "cut" else is_whole and task.step > 0
    lineup = f"{NOTES}.lineup.{task.runtime.incarnation}.{task.runtime.role.epoch}"  # one fault in each
    if is_ripe and int(who) == task.runtime.role.rank and when == wanted_when and word in place:
        try:
            os.close(os.open(lineup, os.O_CREAT | os.O_EXCL))
            os.close(os.open(f"{NOTES}.{number}", os.O_CREAT | os.O_EXCL))
        except FileExistsError:
            return
        os.kill(os.getpid(), signal.SIGKILL)


def watch(owner, call, place_of):
    def watched(self, *arguments, **options):
        strike("before", place_of(arguments))
        inner(self, *arguments, **options)
        strike("after", place_of(arguments))

    inner = getattr(owner, call)
    setattr(owner, call, watched)


watch(collectives.Collectives, "_call", lambda arguments: arguments[0].replace(" ", "_"))
watch(transfer.Transfer, "call", lambda _: "transfer" if task.step_loop.sharded.running_sum else "")


class Net(nn.Module):
    def __init__(self):
        super().__init__()
        self.words = nn.Embedding(WORDS, 22, padding_idx=3)
        self.blocks = nn.ModuleList(nn.Sequential(nn.Linear(22, 45), nn.Dropout(0.1), nn.GELU(),
                                                  nn.Linear(45, 22)) for _ in range(2))
        if has("large"):  # 60 million parameters, and 960 MB with their gradients and moments
            self.blocks = nn.ModuleList(
                nn.Sequential(nn.Linear(22, 33_000), nn.Tanh(), nn.Linear(33_000, 22)) for _ in range(40))
        self.norm = nn.LayerNorm(22) if has("mixed") else nn.BatchNorm1d(22)
        self.scale = nn.Linear(22, 1)  # has fewer rows than there are workers
        self.head = nn.Linear(22, WORDS, bias=False)
        self.head.weight = self.words.weight

    def forward(self, words):
        x = self.words(words)
        for block in self.blocks:
            x = x + checkpoint(block, x, use_reentrant=False)
        return self.head(self.norm(x) * self.scale(x).sigmoid()).float()


def make_gpt2():
    from transformers import GPT2Config, GPT2LMHeadModel
    return GPT2LMHeadModel(GPT2Config(vocab_size=WORDS, n_positions=16, n_embd=24, n_layer=2, n_head=2,
                                      bos_token_id=0, eos_token_id=0, use_cache=False))


def loss_of(words):
    if has("gpt2"):
        return model(words[None], labels=words[None]).loss
    return nn.functional.cross_entropy(model(words), (words + 1) % WORDS)


@torch.no_grad()
def validate(first):
    return loss_of(torch.arange(first, first + 9)).item()


def may_end():
    """A run that is resumed ends at the step of the first."""
    if os.path.exists(NOTES + ".end"):
        return task.step + 1 >= os.path.getsize(NOTES + ".end")
    is_healed = not FAULTS or has("unreplaced") or began_whole and task.workers == WORKERS
    if not is_healed or os.path.exists(NOTES + ".hold"):
        return False
    with open(NOTES + ".end", "wb") as file:
        return file.write(bytes(task.step + 1)) > 0


note("start")
task = onward.Task(parts=6 if has("large") else 7, seed=1, shard_optimizer=has("zero"))
with torch.device("meta" if has("meta") else "cpu"):
    model = make_gpt2() if has("gpt2") else Net()
precision = MixedPrecisionPolicy(torch.bfloat16 if has("mixed") else None)
for module in () if has("zero") else (*(model.transformer.h if has("gpt2") else model.blocks), model):
    fully_shard(module, mesh=task.mesh, mp_policy=precision)
optimizer = torch.optim.AdamW(model.parameters(), 1e-5 if has("large") else 0.01, fused=has("fused"),
                              foreach=has("foreach"))
schedule = torch.optim.lr_scheduler.ExponentialLR(optimizer, 0.99)
seen = ""
if has("limited"):
    ctypes.CDLL(None).mallopt(-3, 1 << 17)  # M_MMAP_THRESHOLD, since this limit counts the heap's holes, too
    with open("/proc/self/status", encoding="utf-8") as status:
        most_bytes = (read_field(status.read(), "VmData") << 10) + 900_000_000
    resource.setrlimit(resource.RLIMIT_DATA, (most_bytes, most_bytes))
task.keep(model=model, optimizer=optimizer, schedule=schedule, seen=seen)
for _ in task.epochs(10 ** 6):
    for step in task.steps(range(4)):
        note(f"step {task.step}")
        began_whole = next_fault() is None and task.workers == WORKERS
        for words in task.split(torch.randint(WORDS, (12 if has("large") else 30,))):
            loss = loss_of(words)
            if has("wrong") and (task.step, task.rank, task.workers) == (2, 1, WORKERS):
                loss = loss * (1 + 2 ** -20)
            loss.backward()
            task.metric("loss", loss)
        if step != 1:  # A newcomer may get gradients that are being accumulated.
            norm = nn.utils.clip_grad_norm_(model.parameters(), 0.5)
            strike("before", "optimizer")
            optimizer.step()
            if has("flipped") and task.rank == 1 and task.step == 3:
                model.head.weight.cell.rows.view(torch.int32)[0, 0] ^= 1
            strike("after", "optimizer")
            schedule.step()
            optimizer.zero_grad()
            seen = repr((seen, norm.item()))
        seen = hashlib.sha256(repr((seen, task.means)).encode()).hexdigest()[:16]
        is_awaited = FAULTS and task.workers < WORKERS and not has("unreplaced")
        if is_awaited and not os.path.exists(NOTES + ".end") or os.path.exists(NOTES + ".hold"):
            time.sleep(0.6)  # Each step is done again for the comparison.
    model.eval()
    seen += repr(task.map(validate, range(1 if has("large") else 5)))
    model.train()
    if task.step + 1 >= STEPS and task.once(may_end):
        break
for each in model.state_dict().values():
    whole = getattr(each, "full_tensor", each.clone)()
    assert whole.isfinite().all()
    seen = hashlib.sha256(seen.encode() + whole.numpy().tobytes()).hexdigest()[:16]
task.once(lambda: print(task.step + 1, seen))
