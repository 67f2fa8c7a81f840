"""An ordinary DDP script, which spawns its two ranks unless a launcher has started them.

While the file $CUES/hold exists, rank 1 waits in step 12. It leaves its number and a child's variables there.
"""
import gc
import os
import socket
import subprocess
import time

import torch

CUES = os.environ.get("CUES", "/nonexistent")


def hold():
    with open(f"{CUES}/variables", "w") as variables:
        subprocess.run(["env"], stdout=variables, check=True)
    with open(f"{CUES}/pid", "w") as file:
        print(os.getpid(), file=file)
    while os.path.exists(f"{CUES}/hold"):
        time.sleep(0.1)


def train(rank):
    torch.distributed.init_process_group("gloo", rank=rank, world_size=2)
    torch.manual_seed(rank)
    model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(3, 1))
    optimizer = torch.optim.SGD(model.parameters(), lr=0.1, momentum=0.5)
    with open(f"log.{rank}", "w") as log:
        for step in range(20):
            if (step, rank) == (12, 1) and os.path.exists(f"{CUES}/hold"):
                hold()
            rows = torch.randn(8, 3)
            torch.nn.functional.mse_loss(model(rows), rows.sum(1, keepdim=True)).backward()
            optimizer.step()
            optimizer.zero_grad()
            print(step, model.module.weight.tolist(), file=log, flush=True)
    # While DDP holds the group, gloo's threads live on. One that takes the GIL during Python's exit aborts.
    del model
    gc.collect()
    torch.distributed.destroy_process_group()


if __name__ == "__main__" and "RANK" in os.environ:
    train(int(os.environ["RANK"]))
elif __name__ == "__main__":
    with socket.socket() as probe:
        probe.bind(("", 0))
        os.environ.update(MASTER_ADDR="127.0.0.1", MASTER_PORT=str(probe.getsockname()[1]))
    torch.multiprocessing.spawn(train, nprocs=2)
