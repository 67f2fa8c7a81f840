"""The training of bench/goodput: one model, with the loop of onward, torchrun or torchft.

    goodput_train.py SYSTEM DIRECTORY STEP_S START_S

Sleep stands for most of the start and of each step, because four hosts share this machine's cores.
Each process appends lines to DIRECTORY/HOST.steps:

    start TIME PID
    step TIME NUMBER WORKERS BATCHES    NUMBER steps are complete; the last one trained on BATCHES batches
    drop TIME                           this worker's batch was given up for good
"""
import os
import socket
import sys
import time
from datetime import timedelta
from typing import Any, Tuple

BEGUN = time.time()
SYSTEM, DIRECTORY, STEP_S, START_S = sys.argv[1], sys.argv[2], float(sys.argv[3]), float(sys.argv[4])
HOSTS, BATCH, CHECKPOINT_S = 4, 24, 10
LOG = os.open(f"{DIRECTORY}/{socket.gethostname()}.steps", os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o666)


def note(kind: str, *values: int) -> None:
    os.write(LOG, f"{kind} {time.time():.6f} {' '.join(map(str, values))}\n".encode())


def start() -> Tuple[Any, Any]:
    """Returns the model and its optimizer, START_S after the process began."""
    note("start", os.getpid())
    import torch
    if SYSTEM == "torchft":
        import torchft  # noqa: F401 - this import belongs to the start, too
    torch.set_num_threads(1)
    torch.manual_seed(0)
    model = torch.nn.Sequential(torch.nn.Linear(256, 256), torch.nn.ReLU(), torch.nn.Linear(256, 10))
    optimizer = torch.optim.SGD(model.parameters(), lr=0.01, momentum=0.9)
    time.sleep(max(0, BEGUN + START_S - time.time()))
    return model, optimizer


def load(step: int, part: int) -> Tuple[Any, Any]:
    import torch
    x = torch.randn(BATCH, 256, generator=torch.Generator().manual_seed(step * HOSTS + part))
    return x, x[:, :10].argmax(1)


def train(model: Any, optimizer: Any, batch: Tuple[Any, Any], sleep_s: float) -> None:
    import torch
    optimizer.zero_grad()
    loss = torch.nn.functional.cross_entropy(model(batch[0]), batch[1])
    time.sleep(sleep_s)
    loss.backward()
    optimizer.step()


def with_onward() -> None:
    """A worker notices a loss between two parts, so a long step gets more of them."""
    import onward
    task = onward.Task(parts=48 if STEP_S >= 0.5 else 12)
    model, optimizer = start()
    import torch
    task.keep(model=model, optimizer=optimizer)
    for step in task.steps(range(10**7)):
        batch = [torch.cat(each) for each in zip(*(load(step, host) for host in range(HOSTS)))]
        optimizer.zero_grad()
        part_s = STEP_S * task.workers / task.parts
        for x, y in task.split(batch):
            loss = torch.nn.functional.cross_entropy(model(x), y)
            time.sleep(part_s)
            loss.backward()
        optimizer.step()
        note("step", step + 1, task.workers, HOSTS)


def with_torchrun() -> None:
    model, optimizer = start()
    import torch
    import torch.distributed as dist
    dist.init_process_group("gloo", timeout=timedelta(seconds=30))
    path, step, workers = f"{DIRECTORY}/checkpoint.pt", 0, dist.get_world_size()
    if os.path.exists(path):
        step, weights, momenta = torch.load(path)
        model.load_state_dict(weights)
        optimizer.load_state_dict(momenta)
    parallel = torch.nn.parallel.DistributedDataParallel(model)
    while True:
        train(parallel, optimizer, load(step, dist.get_rank()), STEP_S)
        step += 1
        note("step", step, workers, workers)
        if dist.get_rank() == 0 and step % max(1, round(CHECKPOINT_S / STEP_S)) == 0:
            torch.save((step, model.state_dict(), optimizer.state_dict()), path + ".new")
            os.replace(path + ".new", path)


def with_torchft() -> None:
    """gloo waits only as long as the lighthouse waits for a heartbeat, or a silent host would cost more."""
    model, optimizer = start()
    import torch
    import torch.distributed as dist
    import torchft

    class Averaging(torchft.Optimizer):
        """With gloo, the DistributedDataParallel of torchft 0.2.0 ends each survivor whose sum fails."""

        def step(self, closure: Any = None) -> None:
            gradients = [parameter.grad for parameter in model.parameters()]
            flat = torch.nn.utils.parameters_to_vector(gradients)
            self.manager.allreduce(flat).wait()
            if self.manager.errored():  # Otherwise a worker without the lost neighbour waits for the limit.
                group.abort()
            torch.nn.utils.vector_to_parameters(flat, gradients)
            super().step(closure)

    def restore(state: Any) -> None:
        model.load_state_dict(state["model"])
        optimizer.load_state_dict(state["optimizer"])

    host = socket.gethostname()
    store = dist.TCPStore(host, 0, is_master=True, wait_for_workers=False)
    group = torchft.ProcessGroupGloo(timeout=timedelta(seconds=1))
    manager = torchft.Manager(
        pg=group, load_state_dict=restore,
        state_dict=lambda: {"model": model.state_dict(), "optimizer": optimizer.state_dict()},
        min_replica_size=2, rank=0, world_size=1, store_addr=host, store_port=store.port, replica_id=host)
    averaging = Averaging(manager, optimizer)
    for attempt in range(10**9):
        before = manager.batches_committed()
        train(model, averaging, load(attempt, int(host[1:])), STEP_S)
        if manager.batches_committed() == before:
            note("drop")
        else:
            note("step", manager.current_step(), manager.num_participants(), manager.num_participants())


{"onward": with_onward, "torchrun": with_torchrun, "torchft": with_torchft}[SYSTEM]()
