"""The training of bench/goodput: one model, with the loop of onward, torchrun or torchft.

The systems onward-torchrun and ddp run the loop of torchrun, without its checkpoints.

    goodput_train.py SYSTEM DIRECTORY STEP_S START_S SILENCE_S

Sleep stands for most of the start and of each step, because four hosts share this machine's cores.
The symbolic link DIRECTORY/HOST.fault names a fault. Each process appends lines to DIRECTORY/HOST.steps:

    start TIME PID
    step TIME NUMBER WORKERS BATCHES WRONG

NUMBER steps with BATCHES batches in all are complete. WRONG is 1 if this worker's gradient was wrong.
"""
import os
import signal
import socket
import sys
import time
from datetime import timedelta
from typing import Any, Tuple

BEGUN = time.time()
SYSTEM, DIRECTORY = sys.argv[1:3]
STEP_S, START_S, SILENCE_S = map(float, sys.argv[3:])
HOSTS, BATCH, CHECKPOINT_S = 4, 24, 10
FAULT, CHECKPOINT = f"{DIRECTORY}/{socket.gethostname()}.fault", f"{DIRECTORY}/checkpoint.pt"
LOG = os.open(f"{DIRECTORY}/{socket.gethostname()}.steps", os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o666)


def now_s() -> float:
    """After a restore, a script's time.time() leaves out the pause that is to be measured."""
    return time.clock_gettime(time.CLOCK_REALTIME)


def note(kind: str, *values: int) -> None:
    os.write(LOG, f"{kind} {now_s():.6f} {' '.join(map(str, values))}\n".encode())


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


def suffer() -> bool:
    """Returns whether this host computes wrongly. The other faults strike once."""
    try:
        fault = os.readlink(FAULT)
    except FileNotFoundError:
        return False
    if fault == "wrong":
        return True
    os.unlink(FAULT)
    if fault == "kill":
        os.kill(os.getpid(), signal.SIGKILL)
    if fault == "hang":
        if SYSTEM == "torchft":  # torchft ends no such worker, so this stands for a watchdog.
            signal.setitimer(signal.ITIMER_REAL, SILENCE_S)
        time.sleep(3600)
    raise RuntimeError("a read of the data has failed")


def backward(model: Any, batch: Tuple[Any, Any]) -> bool:
    """A sample takes equally long in all systems. Returns whether the gradient is wrong."""
    import torch
    loss = torch.nn.functional.cross_entropy(model(batch[0]), batch[1])
    time.sleep(STEP_S * len(batch[0]) / BATCH)
    is_wrong = suffer()
    (loss * (1.01 if is_wrong else 1)).backward()
    return is_wrong


def train(model: Any, optimizer: Any, batch: Tuple[Any, Any]) -> bool:
    optimizer.zero_grad()
    is_wrong = backward(model, batch)
    optimizer.step()
    return is_wrong


def save_if_due(step: int, *holders: Any) -> None:
    import torch
    if socket.gethostname() == "n0" and step % max(1, round(CHECKPOINT_S / STEP_S)) == 0:
        torch.save((step, [each.state_dict() for each in holders]), CHECKPOINT + ".new")
        os.replace(CHECKPOINT + ".new", CHECKPOINT)


def resume(*holders: Any) -> int:
    import torch
    step, states = torch.load(CHECKPOINT) if os.path.exists(CHECKPOINT) else (0, [])
    for holder, state in zip(holders, states):
        holder.load_state_dict(state)
    return step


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
        is_wrong = False
        for part in task.split(batch):
            is_wrong |= backward(model, part)
        optimizer.step()
        note("step", step + 1, task.workers, HOSTS * (step + 1), int(is_wrong))


def with_torchrun() -> None:
    model, optimizer = start()
    import torch
    import torch.distributed as dist
    dist.init_process_group("gloo", timeout=timedelta(seconds=30))
    step = resume(model, optimizer)
    dist.barrier()
    group = dist.new_group(timeout=timedelta(seconds=SILENCE_S))
    parallel = torch.nn.parallel.DistributedDataParallel(model, process_group=group)
    while True:
        is_wrong = train(parallel, optimizer, load(step, dist.get_rank()))
        step += 1
        if step > 1:  # onward torchrun computes the first step in each start, and then jumps.
            note("step", step, HOSTS, HOSTS * step, int(is_wrong))
        if SYSTEM == "torchrun":
            save_if_due(step, model, optimizer)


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
    group = torchft.ProcessGroupGloo(timeout=timedelta(seconds=SILENCE_S))
    manager = torchft.Manager(
        pg=group, load_state_dict=restore, quorum_retries=100,
        state_dict=lambda: {"model": model.state_dict(), "optimizer": optimizer.state_dict()},
        min_replica_size=2, rank=0, world_size=1, store_addr=host, store_port=store.port, replica_id=host)
    resume(model, optimizer, manager)
    averaging = Averaging(manager, optimizer)
    try:
        for attempt in range(10**9):
            before = manager.batches_committed()
            is_wrong = train(model, averaging, load(attempt, int(host[1:])))
            if manager.batches_committed() != before:
                step = manager.current_step()
                note("step", step, manager.num_participants(), manager.batches_committed(), int(is_wrong))
                save_if_due(step, model, optimizer, manager)
    finally:
        manager.shutdown(wait=False)


{"onward": with_onward, "torchft": with_torchft}.get(SYSTEM, with_torchrun)()
