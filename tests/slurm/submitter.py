"""Submits a training by submitit, and prints the job's ID and then its results: submitter.py FORM TASKS"""
import os
import sys
import time
from typing import List

import submitit

SEEN: List[float] = []


class Trainer:
    def __call__(self) -> float:
        import torch
        job = submitit.helpers.TorchDistributedEnvironment().export(set_cuda_visible_devices=False)
        torch.distributed.init_process_group("gloo")
        torch.manual_seed(job.rank)
        model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(8, 1))
        self.optimizer = torch.optim.Adam(model.parameters(), 0.01)
        for step in range(400):
            loss = model(torch.randn(4, 8)).square().mean()
            self.optimizer.zero_grad()
            loss.backward()
            self.optimizer.step()
            SEEN.append(loss.item())
            with open(f"steps.{job.rank}", "a") as log:
                print(step, loss.item(), file=log)
            if os.path.exists("../onward-runs/raise") and job.rank == 0:
                os.rename("../onward-runs/raise", "../onward-runs/raised")
                raise OSError("a read has failed")
            time.sleep(0.3 * os.path.exists("../onward-runs/slow"))
        return sum(SEEN)

    def checkpoint(self) -> submitit.helpers.DelayedSubmission:
        return submitit.helpers.DelayedSubmission(Trainer())


def submit(form: str, tasks: str) -> None:
    prefix = {"line": "onward srun ", "behind": "onward "}.get(form, "")
    executor = submitit.AutoExecutor("logs", slurm_python=prefix + sys.executable)
    executor.update_parameters(timeout_min=30, nodes=int(tasks), tasks_per_node=1, cpus_per_task=2,
                               slurm_use_srun=form != "line",
                               slurm_setup=['srun() { onward srun "$@"; }'] * (form == "setup"))
    job = executor.submit(Trainer())
    print(job.job_id, flush=True)
    print(job.results())


if __name__ == "__main__":
    submit(*sys.argv[1:])
