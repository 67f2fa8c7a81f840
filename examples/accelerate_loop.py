"""A loop written with Accelerate, which outlives its workers (doc/users/reference/trainers.md).

    onward run -n 3 --inject kill:worker=1@step=20 -- python3 accelerate_loop.py
"""
import torch
from accelerate import Accelerator
from accelerate.utils import send_to_device, set_seed
from torch import nn
from torch.utils.data import DataLoader, TensorDataset

import onward


def train(task: onward.Task, epochs: int) -> float:
    """Learns which of three numbers is the largest, and returns the accuracy."""
    if torch.cuda.is_available():
        torch.cuda.set_device(task.local_rank % torch.cuda.device_count())
    accelerator = Accelerator()  # believes that it runs in one process
    set_seed(0)
    x = torch.randn(1200, 3)
    loader = DataLoader(TensorDataset(x[:1000], x[:1000].argmax(1)), batch_size=100, shuffle=True)
    held_out = list(DataLoader(TensorDataset(x[1000:], x[1000:].argmax(1)), batch_size=50))
    model = nn.Sequential(nn.Linear(3, 32), nn.ReLU(), nn.Dropout(0.1), nn.Linear(32, 3))
    optimizer = torch.optim.AdamW(model.parameters(), lr=0.03)
    schedule = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, epochs * len(loader))
    model, optimizer, schedule = accelerator.prepare(model, optimizer, schedule)  # not the loader
    scaler = accelerator.scaler
    task.keep(model=model, optimizer=optimizer, schedule=schedule, scaler=scaler)

    def count_right(batch: list) -> int:
        inputs, labels = send_to_device(batch, accelerator.device)
        with torch.no_grad():
            return int((model(inputs).argmax(1) == labels).sum())

    accuracy = 0.0
    for _ in task.epochs(epochs):
        model.train()
        for batch in task.steps(loader):
            for part in task.split(batch):
                inputs, labels = send_to_device(part, accelerator.device)
                loss = nn.functional.cross_entropy(model(inputs), labels)
                accelerator.backward(loss)
                task.metric("loss", loss)
            accelerator.clip_grad_norm_(model.parameters(), 1.0)
            optimizer.step()
            schedule.step()
            optimizer.zero_grad()
        model.eval()
        accuracy = sum(task.map(count_right, held_out)) / 200
        task.metric("accuracy", accuracy)
    return accuracy


if __name__ == "__main__":
    main_task = onward.Task(parts=4)
    result = train(main_task, epochs=5)
    main_task.once(lambda: print(f"accuracy {result:.3f}"))
