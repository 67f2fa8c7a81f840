"""A loop on GPUs that suffers one fault after the other, each when all three workers are there.

    losses.py NOTES [fsdp|zero] [inexact] [stuck] [uneven] [STEPS] [HOW:PLACE ...]

With `stuck' each part waits in CUDA for NCCL, and with `uneven' one worker makes other calls.
HOW is a key of HARMS, and PLACE an argument of strike(). The loop does not end while NOTES/hold exists.
"""
import os
import signal
import threading
import time

import torch
from torch import nn

import onward
from common import NOTES, WORDS, double, has, is_first, note, number, report
from onward._state import saving, tail
from onward._sums import group_sum
from onward._torch import nccl, transfer, tree_sum

FAULTS = [each.split(":") for each in WORDS if ":" in each]
group_sum.BUCKET_BYTES["cuda"], transfer.CALL_BYTES, tail.LEAST_MODEL_BYTES = 30000, 100000, 0


def kill():
    os.kill(os.getpid(), signal.SIGKILL)


def break_gpu():
    (NOTES / f"broken.{double.physical()}").touch()
    kill()


def die_behind_sum():
    """As a worker that has ended its calls, while its last bytes have not left the host."""
    nccl.Nccl.exchange = lambda *_: None
    threading.Timer(1.5, kill).start()


HARMS = {"behind": die_behind_sum, "kill": kill, "stop": lambda: os.kill(os.getpid(), signal.SIGSTOP),
         "break": break_gpu,
         "late": lambda: (time.sleep(1.5), kill()),  # The other workers wait in NCCL by then.
         "ecc": lambda: double.fail(), "hang": lambda: double.stall(10 ** 6)}


def next_fault():
    return next((i for i in range(len(FAULTS)) if not (NOTES / f"fault.{i}").exists()), None)


def is_due(place):
    fault = next_fault()
    return fault is not None and FAULTS[fault][1] == place and task.runtime.role.size == 3


def strike(place):
    fault, lineup = next_fault(), f"lineup.{task.runtime.incarnation}.{task.runtime.role.epoch}"
    if is_due(place) and is_first(lineup) and is_first(f"fault.{fault}"):
        HARMS[FAULTS[fault][0]]()


def strike_before(owner, call, place_of):
    def struck(*arguments):
        strike(place_of(*arguments))
        return inner(*arguments)

    inner = getattr(owner, call)
    setattr(owner, call, struck)


def place_of_transfer(_self, _connection, sent, received, _stages):
    has_tensors = any(each.is_cuda for _, each in sent + received)
    is_join = any(each.lacks for each in task.step_loop.all_meetings().seats)
    return "transfer" if not is_join else has_tensors and ("give" if sent else "take")


strike_before(nccl.Nccl, "_call", lambda _self, name, *_: {"CommInitRankConfig": "connect"}.get(name, name))
strike_before(tree_sum.TreeSum, "_gather", lambda *_: "sum")
strike_before(transfer.Transfer, "call", place_of_transfer)
strike_before(saving.Saver, "pack", lambda *_: "save")

os.environ["GPU_DOUBLE_BROKEN"] = str(NOTES / "broken.")
task = onward.Task(parts=7, seed=0, backend="nccl", exact=not has("inexact"), shard_optimizer=has("zero"))
torch.cuda.set_device(torch.cuda.device_count() - 1 - task.local_rank)  # No rank has the GPU of its number.
data = torch.utils.data.DataLoader(torch.randn(230, 16), 23, pin_memory=True)
torch.set_default_device("cuda")
model = nn.Sequential(nn.Linear(16, 130), nn.BatchNorm1d(130), nn.Dropout(0.1), nn.Linear(130, 130),
                      nn.Tanh(),
                      nn.Linear(130, 70), nn.Tanh(), nn.Linear(70, 1), nn.Sigmoid())
model[3].requires_grad_(False)
if has("fsdp"):
    from torch.distributed.fsdp import fully_shard
    for module in model[0], model[5], model:
        fully_shard(module, mesh=task.mesh)
optimizer, least = torch.optim.AdamW(model.parameters()), torch.ones(())
task.keep(model=model, optimizer=optimizer, least=least)
for _ in task.epochs(10 ** 6):
    for batch in task.steps(data):
        note("steps", f"{task.step} {os.getpid()}")
        is_calm = next_fault() is None and task.workers == 3
        if task.step > 1:
            strike("step")
        for x in task.split(batch):
            is_pinned = x.is_pinned()
            if double:
                double.stall(0.002)  # The GPU runs behind the host.
            x = x.cuda(non_blocking=True)
            if has("uneven") and task.rank == 1 and task.step == 1:
                model(x)
            # This loss asserts that its input is no rubbish.
            loss = nn.functional.binary_cross_entropy(model(x), (x[:, :1] > 0).float())
            loss.backward()
            task.metric("loss", loss)
            if has("stuck") and task.workers == 3:
                time.sleep(0.05)
                torch.empty(3 << 20, dtype=torch.uint8)
                torch.cuda.empty_cache()  # waits for NCCL's kernels
        nn.utils.clip_grad_norm_(model.parameters(), 1)
        optimizer.step()
        optimizer.zero_grad()
        least = torch.minimum(least, task.once(lambda: torch.rand(())))
        if FAULTS and task.workers < 3 or (NOTES / "hold").exists():
            time.sleep(1)  # Each step is done again for the comparison.
    is_over = not FAULTS or is_calm and task.workers == 3  # The last fault may have struck in this very step.
    if task.step + 1 >= number(10) and task.once(lambda: is_over and not (NOTES / "hold").exists()):
        break
report(model, steps=task.step + 1, loss=task.means["loss"], is_pinned=is_pinned,
       groups=sum(each.name == "onward-nccl" for each in threading.enumerate()))
