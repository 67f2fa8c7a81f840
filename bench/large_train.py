"""The script of bench/large.py: large_train.py CASE GB NOTES SAVE_STEPS

Each rank has GB of state. In the case "sleep" each page of it changes in each step, and sleep stands for the
GPU. The case "fsdp" trains linear layers with FSDP2 and Adam. Unless SAVE_STEPS is 0, the script saves by
async_save and resumes by itself. The last rank appends "STEP TIME PID" to NOTES after each step.
"""
import glob
import os
import shutil
import sys
import time

import torch
import torch.distributed as dist

CASE, GB, NOTES, SAVE_STEPS = sys.argv[1], float(sys.argv[2]), sys.argv[3], int(sys.argv[4])
WIDTH = 4096


def begin_sleeping():
    weight = torch.nn.Parameter(torch.zeros(4))
    optimizer = torch.optim.SGD([weight], 0.1)
    shards = [torch.rand(2**24) + dist.get_rank() for _ in range(int(GB * 16))]

    def train(step):
        optimizer.zero_grad()
        (weight - step).square().sum().backward()
        optimizer.step()
        for shard in shards:
            shard[::1024] += 1
        time.sleep(0.5)
        dist.barrier()

    return train, lambda: {"weight": weight.data, f"shards{dist.get_rank()}": shards}, lambda state: None


def begin_sharding():
    from torch.distributed.fsdp import fully_shard
    torch.manual_seed(0)
    mesh, model = dist.device_mesh.init_device_mesh("cpu", (dist.get_world_size(),)), torch.nn.Sequential()
    for _ in range(max(1, round(GB * 2**30 * dist.get_world_size() / (12 * WIDTH**2)))):
        model.append(fully_shard(torch.nn.Linear(WIDTH, WIDTH), mesh=mesh))
    fully_shard(model, mesh=mesh)
    optimizer = torch.optim.Adam(model.parameters(), 1e-5)
    torch.manual_seed(dist.get_rank())

    def train(_step):
        (model(torch.randn(4, WIDTH)) - 1).square().mean().backward()
        optimizer.step()
        optimizer.zero_grad()

    def get():
        from torch.distributed.checkpoint.state_dict import get_state_dict
        return dict(zip(("model", "optimizer"), get_state_dict(model, optimizer)))

    def put(state):
        from torch.distributed.checkpoint.state_dict import set_state_dict
        set_state_dict(model, optimizer, model_state_dict=state["model"], optim_state_dict=state["optimizer"])

    return train, get, put


def list_saved():
    return sorted(int(path.split("/")[1]) for path in glob.glob("saved/*/.metadata"))


def main():
    dist.init_process_group("gloo")
    train, get, put = begin_sleeping() if CASE == "sleep" else begin_sharding()
    step, saving = 0, None
    if SAVE_STEPS:
        import torch.distributed.checkpoint as dcp
        group = dist.new_group()
        for step in list_saved()[-1:]:
            state = get()
            dcp.load(state, checkpoint_id=f"saved/{step}")
            put(state)
    while True:
        step += 1
        train(step)
        if dist.get_rank() == dist.get_world_size() - 1:
            with open(NOTES, "a") as notes:
                print(step, time.clock_gettime(time.CLOCK_MONOTONIC_RAW), os.getpid(), file=notes)
        if SAVE_STEPS and step % SAVE_STEPS == 0:
            if saving:
                saving.result()
            saving = dcp.async_save(get(), checkpoint_id=f"saved/{step}", process_group=group)
            for old in list_saved()[:-2] if dist.get_rank() == 0 else ():
                shutil.rmtree(f"saved/{old}")


main()
