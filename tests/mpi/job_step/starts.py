"""Starts the two ranks of ../torchrun/train.py in one of the ways that scripts have.

starts.py spawn        by torch.multiprocessing, from a parent that trains nothing
starts.py fork         the same, by fork
starts.py self         rank 0 executes this script once more, as Lightning does
starts.py slurm HOST   srun has started both, and rank 0 listens on HOST
"""
import os
import socket
import subprocess
import sys

import torch.multiprocessing

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "torchrun"))


def train(rank, host, port):
    os.environ.update(RANK=str(rank), WORLD_SIZE="2", MASTER_ADDR=host, MASTER_PORT=str(port))
    torch.multiprocessing.set_start_method("fork", force=True)  # Spawned loaders would import for long.
    __import__("train")


def find_port():
    with socket.socket() as probe:
        probe.bind(("", 0))
        return probe.getsockname()[1]


if __name__ == "__main__":
    way = sys.argv[1]
    if way == "slurm":
        train(os.environ["SLURM_PROCID"], sys.argv[2], 29500)
    elif way == "self" and "LOCAL_RANK" in os.environ:
        train(1, "127.0.0.1", sys.argv[2])
    elif way == "self":
        port = find_port()
        other = subprocess.Popen([sys.executable, __file__, way, str(port)], env={**os.environ, "LOCAL_RANK": "1"})
        train(0, "127.0.0.1", port)
        sys.exit(other.wait())
    else:
        torch.multiprocessing.start_processes(train, ("127.0.0.1", find_port()), 2, start_method=way)
