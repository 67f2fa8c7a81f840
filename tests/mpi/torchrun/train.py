"""An ordinary script of torchrun. The scenarios steer it by files in $CUES, which onward leaves alone.

kill.N, raise.N, hang.N, stop.N and change.N strike rank 1 once in step N. Steps are slow from the number in
the file slow on, and the setup takes the seconds in the file setup. Step N waits until wait.N is gone.
Rank 1 alone waits at the end of step N until lag.N is gone. A rank that waits for CUE creates reached.CUE.
A host raises from the step in the file sick.HOST on. The file other, which change.N leaves, gives
later starts another loss. With stuck.N, the rank on host n1 hangs once in step N, and the other one aborts
after some seconds, as NCCL's watchdog makes it.
"""
import hashlib
import os
import signal
import sys
import time

import torch
import torch.distributed as dist

STEPS, CUES = int(os.environ.get("STEPS", 60)), os.environ.get("CUES", "/nonexistent")
IS_OTHER = os.path.exists(f"{CUES}/other")


def await_removal(cue):
    for _ in range(6000):
        if not os.path.exists(f"{CUES}/{cue}"):
            break
        open(f"{CUES}/reached.{cue}", "w").close()
        time.sleep(0.1)


def obey(step, rank):
    for cue in ("kill", "change", "raise", "hang", "stop") if rank == 1 else ():
        if os.path.exists(f"{CUES}/{cue}.{step}"):
            os.remove(f"{CUES}/{cue}.{step}")
            if cue == "change":
                open(f"{CUES}/other", "w").close()
            if cue == "hang":
                time.sleep(3600)
            if cue != "raise":
                os.kill(os.getpid(), signal.SIGSTOP if cue == "stop" else signal.SIGKILL)
            raise RuntimeError("a read has failed")
    if os.path.exists(f"{CUES}/stuck.{step}"):
        time.sleep(10)
        if os.uname().nodename != "n1":
            os.remove(f"{CUES}/stuck.{step}")
            os.abort()
        time.sleep(3600)
    await_removal(f"wait.{step}")
    time.sleep(float(os.environ.get("PAUSE_S", 0)))
    sick = f"{CUES}/sick.{os.uname().nodename}"
    if os.path.exists(sick) and step >= int(open(sick).read()):
        raise RuntimeError("this host cannot read")
    if os.path.exists(f"{CUES}/slow") and step >= int(open(f"{CUES}/slow").read() or 0):
        time.sleep(1)


def main():
    if os.path.exists(f"{CUES}/setup"):
        time.sleep(int(open(f"{CUES}/setup").read()))
    dist.init_process_group("gloo")
    rank = dist.get_rank()
    torch.manual_seed(rank)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    model = torch.nn.Sequential(torch.nn.Linear(8, 512), torch.nn.Dropout(0.1), torch.nn.Linear(512, 512),
                                torch.nn.Linear(512, 512).requires_grad_(False), torch.nn.Linear(512, 1))
    for weight in model.parameters():
        dist.broadcast(weight.data, 0)
    weights = [each for each in model.parameters() if each.requires_grad]
    loader = torch.utils.data.DataLoader(torch.randn(40, 8), 4, shuffle=True, num_workers=1)
    step = 0
    with open(f"log.{rank}", "w") as log:
        while step < STEPS:
            for x in loader:
                step += 1
                obey(step, rank)
                scale = 1 + (IS_OTHER and step > 1)
                loss = (model(x) - scale * x.sum(1, keepdim=True)).square().mean()
                loss.backward()
                for weight in weights:  # An optimizer would import for seconds.
                    dist.all_reduce(weight.grad)
                    weight.data -= 1e-3 * weight.grad
                    weight.grad = None
                print(step, loss.item(), file=log)
                if rank == 0:
                    print("step", step, hashlib.sha256(model[2].weight.data.numpy()).hexdigest()[:12])
                else:
                    await_removal(f"lag.{step}")


main()
